// The search area of GEOSEARCH and GEORADIUS: a circle, or a box aligned north-south and east-west.

import { degrees, distance, EARTH_RADIUS_METERS, radians } from "./distance.ts";
import { type Cell, cellAt, extentOf, neighbor, type Place } from "./grid.ts";

/** A search area. Lengths are in meters. */
export type Area = { readonly center: Place } & (
  | { readonly radius: number }
  | { readonly width: number; readonly height: number }
);

/**
 * Returns the distance of a point from the center in meters, or undefined if the point is outside
 * the area.
 */
export function distanceInside(area: Area, place: Place): number | undefined {
  const { center } = area;
  if ("radius" in area) {
    const far = distance(center, place);
    return far > area.radius ? undefined : far;
  }
  const east = distance(place, { ...place, longitude: center.longitude });
  const north = distance(place, { ...place, latitude: center.latitude });
  if (east > area.width / 2 || north > area.height / 2) return undefined;
  return distance(center, place);
}

/** Half the circumference of the earth in the map projection, in meters. */
const MAP_HALF_METERS = 20037726.37;

/**
 * Estimates, from the size of an area, the grid precision (in steps) at which nine cells cover it.
 */
function stepsFor(meters: number, latitude: number): number {
  if (meters === 0) return 26;
  let steps = -1;
  for (let reached = meters; reached < MAP_HALF_METERS; reached *= 2) steps++;
  // Cells become narrower towards the poles.
  if (Math.abs(latitude) > 66) steps--;
  if (Math.abs(latitude) > 80) steps--;
  return Math.max(1, Math.min(26, steps));
}

/** Returns the bounding box of an area in degrees. */
function bounds(area: Area) {
  const { longitude, latitude } = area.center;
  const [width, height] =
    "radius" in area ? [area.radius, area.radius] : [area.width / 2, area.height / 2];
  const north = degrees(height / EARTH_RADIUS_METERS);
  // The area spans the most longitude on the side nearer to the pole.
  const edge = latitude < 0 ? latitude - north : latitude + north;
  const east = degrees(width / EARTH_RADIUS_METERS / Math.cos(radians(edge)));
  return {
    west: longitude - east,
    east: longitude + east,
    south: latitude - north,
    north: latitude + north,
  };
}

/**
 * The cell offsets in Redis's search order: center, north, south, east, west, and then the corners.
 */
const AROUND = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],

  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

/** Returns the distinct cells that cover an area. */
export function cellsOver(area: Area): Cell[] {
  const { center } = area;
  const edges = bounds(area);
  const reach =
    "radius" in area ? area.radius : Math.sqrt((area.width / 2) ** 2 + (area.height / 2) ** 2);
  let steps = stepsFor(reach, center.latitude);
  let middle = cellAt(center, steps);
  const around = (east: number, north: number) => extentOf(neighbor(middle, east, north));
  const isTooSmall =
    around(0, 1).latitude[1] < edges.north ||
    around(0, -1).latitude[0] > edges.south ||
    around(1, 0).longitude[1] < edges.east ||
    around(-1, 0).longitude[0] > edges.west;
  if (steps > 1 && isTooSmall) middle = cellAt(center, --steps);
  const { longitude, latitude } = extentOf(middle);
  const isOutside = (east: number, north: number) =>
    (north < 0 && latitude[0] < edges.south) ||
    (north > 0 && latitude[1] > edges.north) ||
    (east < 0 && longitude[0] < edges.west) ||
    (east > 0 && longitude[1] > edges.east);
  const cells: Cell[] = [];
  for (const [east, north] of AROUND) {
    if (steps >= 2 && isOutside(east!, north!)) continue;
    const cell = neighbor(middle, east!, north!);
    // In a coarse grid, the neighbors on opposite sides can be the same cell.
    const isKnown = cells.some(({ column, row }) => column === cell.column && row === cell.row);
    if (!isKnown) cells.push(cell);
  }
  return cells;
}
