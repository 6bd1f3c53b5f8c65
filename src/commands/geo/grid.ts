// Encodes coordinates as the 52-bit scores of a geospatial index. The map is halved 26 times along
// each axis, and each bit records which half contains the point. The even bits hold the latitude,
// and the odd bits hold the longitude.

export interface Place {
  readonly longitude: number;
  readonly latitude: number;
}

/** The minimum and maximum coordinates of a grid, in degrees. */
interface Extent {
  readonly longitude: readonly [number, number];
  readonly latitude: readonly [number, number];
}

/** The extent used for scores, which is that of a Mercator map. */
export const MAP: Extent = {
  longitude: [-180, 180],
  latitude: [-85.05112878, 85.05112878],
};
/** The extent used for standard geohashes. */
const EARTH: Extent = { longitude: [-180, 180], latitude: [-90, 90] };

/** The number of times that the finest grid is divided. */
export const MOST_STEPS = 26;
const HALF_BITS = 2 ** 26;

/** A cell of a grid that was divided `steps` times, identified by its column and row. */
export interface Cell {
  readonly column: number;
  readonly row: number;
  readonly steps: number;
}

export function cellAt({ longitude, latitude }: Place, steps: number, extent = MAP): Cell {
  const part = (degree: number, [least, most]: readonly [number, number]) =>
    Math.floor(((degree - least) / (most - least)) * (1 << steps));
  return {
    column: part(longitude, extent.longitude),
    row: part(latitude, extent.latitude),
    steps,
  };
}

/**
 * Returns the cell `east` columns to the east and `north` rows to the north, wrapping around at the
 * edges.
 */
export function neighbor({ column, row, steps }: Cell, east: number, north: number): Cell {
  const size = 1 << steps;
  // The maximum coordinate has a column of its own, which must not wrap if the offset is 0.
  const moved = (number: number, by: number) => (by === 0 ? number : (number + by + size) % size);
  return { column: moved(column, east), row: moved(row, north), steps };
}

/** Returns the first score in a cell (inclusive) and the end of its scores (exclusive). */
export function scoresOf({ column, row, steps }: Cell): readonly [number, number] {
  const finer = 1 << (MOST_STEPS - steps);
  const first = interleaved(row * finer, column * finer);
  return [first, first + finer * finer];
}

/** Returns the bounds of a cell in degrees. */
export function extentOf({ column, row, steps }: Cell): Extent {
  const size = 1 << steps;
  const from = (number: number, [least, most]: readonly [number, number]) =>
    [
      least + (number / size) * (most - least),
      least + ((number + 1) / size) * (most - least),
    ] as const;
  return { longitude: from(column, MAP.longitude), latitude: from(row, MAP.latitude) };
}

export const scoreOf = (place: Place): number => scoresOf(cellAt(place, MOST_STEPS))[0];

/** Returns the center of the cell that a score encodes. */
export function placeOf(score: number): Place {
  const [row, column] = separated(score);
  const { longitude, latitude } = extentOf({ column, row, steps: MOST_STEPS });
  return { longitude: middle(longitude, MAP.longitude), latitude: middle(latitude, MAP.latitude) };
}

const middle = (
  [from, to]: readonly [number, number],
  [least, most]: readonly [number, number],
): number => Math.max(least, Math.min(most, (from + to) / 2));

const LETTERS = "0123456789bcdefghjkmnpqrstuvwxyz";

/** Returns the 11-character geohash of a point. The last character is always "0". */
export function geohashOf(place: Place): string {
  const { column, row } = cellAt(place, MOST_STEPS, EARTH);
  const bits = interleaved(row, column);
  let text = "";
  for (let left = 47; left > 0; left -= 5) text += LETTERS[Math.floor(bits / 2 ** left) % 32];
  return `${text}0`;
}

/** Interleaves two 26-bit numbers into the even and odd bits of the result. */
function interleaved(even: number, odd: number): number {
  const high = spread(even >>> 13) + spread(odd >>> 13) * 2;
  return high * HALF_BITS + spread(even & 0x1fff) + spread(odd & 0x1fff) * 2;
}

function separated(bits: number): readonly [even: number, odd: number] {
  if (bits < 0 || bits >= HALF_BITS * HALF_BITS || Number.isNaN(bits)) return separatedByBits(bits);
  const high = Math.floor(bits / HALF_BITS);
  const low = Math.floor(bits % HALF_BITS);
  return [
    gathered(high) * 2 ** 13 + gathered(low),
    gathered(high >>> 1) * 2 ** 13 + gathered(low >>> 1),
  ];
}

/** De-interleaves a score outside the valid range, treating it as a 64-bit integer. */
function separatedByBits(score: number): readonly [even: number, odd: number] {
  const isInside = score > -(2 ** 63) && score < 2 ** 64;
  let bits = isInside ? BigInt.asUintN(64, BigInt(Math.trunc(score))) : 2n ** 63n;
  let [even, odd] = [0, 0];
  for (let power = 1; bits !== 0n; power *= 2, bits >>= 2n) {
    if ((bits & 1n) !== 0n) even += power;
    if ((bits & 2n) !== 0n) odd += power;
  }
  return [even, odd];
}

/** Inserts a 0 bit between each two of 14 bits. */
function spread(bits: number): number {
  let wide = (bits | (bits << 8)) & 0x00ff00ff;
  wide = (wide | (wide << 4)) & 0x0f0f0f0f;
  wide = (wide | (wide << 2)) & 0x33333333;
  return (wide | (wide << 1)) & 0x55555555;
}

/** Reverses spread(), ignoring the bits in between. */
function gathered(wide: number): number {
  let bits = wide & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0x1fff;
}
