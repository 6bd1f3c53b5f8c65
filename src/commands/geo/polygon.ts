// The polygon of GEOSEARCH BYPOLYGON. As in Valkey, its edges are straight lines in longitude and
// latitude, so they do not cross the antimeridian.

import { degrees, radians } from "./distance.ts";
import type { Bounds, Place } from "./grid.ts";

export interface Polygon {
  /** The mean of the vertices on the sphere. Distances are measured from this point. */
  readonly center: Place;
  readonly vertices: readonly Place[];
  readonly bounds: Bounds;
}

export function polygonOf(vertices: readonly Place[]): Polygon {
  const bounds = { west: 180, east: -180, south: 90, north: -90 };
  let [x, y, z] = [0, 0, 0];
  for (const { longitude, latitude } of vertices) {
    bounds.west = Math.min(bounds.west, longitude);
    bounds.east = Math.max(bounds.east, longitude);
    bounds.south = Math.min(bounds.south, latitude);
    bounds.north = Math.max(bounds.north, latitude);
    x += Math.cos(radians(latitude)) * Math.cos(radians(longitude));
    y += Math.cos(radians(latitude)) * Math.sin(radians(longitude));
    z += Math.sin(radians(latitude));
  }
  const center = {
    longitude: degrees(Math.atan2(y, x)),
    latitude: degrees(Math.atan2(z, Math.sqrt(x * x + y * y))),
  };
  return { center, vertices, bounds };
}

/** A place is inside a polygon if a ray from it to the east crosses an odd number of edges. */
export function contains({ vertices }: Polygon, { longitude, latitude }: Place): boolean {
  let isInside = false;
  let to = vertices.at(-1)!;
  for (const from of vertices) {
    if (from.latitude > latitude !== to.latitude > latitude) {
      const east = (to.longitude - from.longitude) * (latitude - from.latitude);
      if (longitude < from.longitude + east / (to.latitude - from.latitude)) isInside = !isInside;
    }
    to = from;
  }
  return isInside;
}
