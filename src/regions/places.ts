/** The regions in which Cloudflare places Durable Objects, and the choice of the nearest one. */

/** A location hint of Cloudflare. */
export type RegionName =
  "wnam" | "enam" | "sam" | "weur" | "eeur" | "apac" | "apac-ne" | "apac-se" | "oc" | "afr" | "me";

/** The approximate latitude and longitude of each region's datacenters, in degrees. */
const CENTERS: Readonly<Record<RegionName, readonly [number, number]>> = {
  wnam: [40, -120],
  enam: [39, -78],
  sam: [-23, -47],
  weur: [50, 4],
  eeur: [50, 21],
  apac: [15, 115],
  "apac-ne": [36, 135],
  "apac-se": [1, 104],
  oc: [-34, 151],
  afr: [-26, 28],
  me: [25, 52],
};

export const REGION_NAMES = Object.keys(CENTERS) as readonly RegionName[];

/** The position of a client, as in `request.cf`. */
export interface Position {
  readonly latitude?: unknown;
  readonly longitude?: unknown;
}

/** Returns the region at the shortest great-circle distance, or undefined for an unknown position. */
export function nearestRegion(
  regions: readonly RegionName[],
  position: Position | undefined,
): RegionName | undefined {
  const latitude = Number.parseFloat(String(position?.latitude));
  const longitude = Number.parseFloat(String(position?.longitude));
  if (!Number.isFinite(latitude + longitude)) return undefined;
  const closeness = (region: RegionName) => {
    const [north, east] = CENTERS[region];
    return sin(north) * sin(latitude) + cos(north) * cos(latitude) * cos(east - longitude);
  };
  return regions.reduce((best, region) => (closeness(region) > closeness(best) ? region : best));
}

const sin = (degrees: number): number => Math.sin((degrees * Math.PI) / 180);
const cos = (degrees: number): number => Math.cos((degrees * Math.PI) / 180);
