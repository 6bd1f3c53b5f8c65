/**
 * Describes the part of the ring that a member answers for in a query. An index stores the ring
 * position of each document as a float64, its token. Positions of more than 53 bits are rounded,
 * which preserves their order.
 */

import type { Placement } from "../../cluster/placement/placement.ts";
import type { ReplicaSet } from "../../cluster/placement/topology.ts";
import type { Scope } from "../../search/index/view.ts";

/** The tokens above `after`, up to and including `end`. Lists of ranges are in ascending order. */
export type TokenRange = [after: number, end: number];

/** Returns the ranges of the selected replica sets. Adjacent ranges are joined. */
export function tokenRanges(
  { intervals, sets }: Placement,
  isSelected: (set: ReplicaSet) => boolean,
): TokenRange[] {
  const ranges: TokenRange[] = [];
  let after = -1;
  for (const interval of intervals) {
    const end = Number(interval.end);
    if (isSelected(sets[interval.set]!)) {
      const last = ranges.at(-1);
      if (last?.[1] === after) last[1] = end;
      else ranges.push([after, end]);
    }
    after = end;
  }
  return ranges;
}

/** Returns true if this member serves reads for all of the ranges. */
export function holdsRanges(placement: Placement, ranges: readonly TokenRange[]): boolean {
  const held = tokenRanges(placement, ({ local }) => local.includes(placement.topology.self));
  return ranges.every(([after, end]) => startOfRangeAt(held, end) <= after);
}

/** Returns the scope that accepts the ranges, or undefined if they are the whole ring. */
export function scopeOf(
  { intervals }: Placement,
  ranges: readonly TokenRange[],
): Scope | undefined {
  const isWhole = startOfRangeAt(ranges, Number(intervals.at(-1)!.end)) < 0;
  return isWhole ? undefined : (token) => startOfRangeAt(ranges, token) < token;
}

/** Returns `after` of the first range that ends at or above a token, or infinity if none does. */
function startOfRangeAt(ranges: readonly TokenRange[], token: number): number {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (ranges[middle]![1] < token) low = middle + 1;
    else high = middle;
  }
  return low < ranges.length ? ranges[low]![0] : Number.POSITIVE_INFINITY;
}
