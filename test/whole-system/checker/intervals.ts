// Arithmetic on intervals of time.
import type { Interval } from "../history.ts";

export const lengthOf = ({ began, ended }: Interval): number => ended - began;

export const contains = ({ began, ended }: Interval, at: number): boolean =>
  began <= at && at <= ended;

export const overlap = (one: Interval, other: Interval): boolean =>
  one.began <= other.ended && other.began <= one.ended;

export const intersection = (one: Interval, other: Interval): Interval => ({
  began: Math.max(one.began, other.began),
  ended: Math.min(one.ended, other.ended),
});

/** Returns the parts of `whole` between the given times. */
export function gapsIn(whole: Interval, times: readonly number[]): Interval[] {
  const inside = times.filter((at) => contains(whole, at)).sort((a, b) => a - b);
  return [...inside, whole.ended].map((ended, i) => ({
    began: inside[i - 1] ?? whole.began,
    ended,
  }));
}

export const longestGap = (whole: Interval, times: readonly number[]): number =>
  Math.max(...gapsIn(whole, times).map(lengthOf));

/** Returns the parts of `whole` that are in none of the `holes`. */
export function without(whole: Interval, holes: readonly Interval[]): Interval[] {
  let parts = [whole];
  for (const hole of holes) {
    parts = parts
      .flatMap(({ began, ended }) => [
        { began, ended: Math.min(ended, hole.began) },
        { began: Math.max(began, hole.ended), ended },
      ])
      .filter((part) => lengthOf(part) > 0);
  }
  return parts;
}

/** Returns the interval from the beginning of the first fault to the end of the last. */
export const spanOf = (faults: readonly Interval[]): Interval => ({
  began: Math.min(...faults.map(({ began }) => began)),
  ended: Math.max(...faults.map(({ ended }) => ended)),
});
