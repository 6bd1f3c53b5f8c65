// The durations of one command: their sum, and a histogram for percentiles.

import { Counter } from "../../engine/counters.ts";

/** The number of buckets per doubling of the duration. Each bound is 9% above the previous one. */
const STEPS = 8;
/** The first bucket ends at 2^-4 µs, and the last at 2^28 µs (268 s). */
const [LOWEST_POWER, HIGHEST_POWER] = [-4, 28];
const BUCKETS = (HIGHEST_POWER - LOWEST_POWER) * STEPS + 1;

/** Returns the bucket of a duration, given as the base-2 logarithm of its microseconds. */
const bucketOf = (power: number): number =>
  Math.min(Math.max(Math.ceil((power - LOWEST_POWER) * STEPS), 0), BUCKETS - 1);

const boundOf = (bucket: number): number => 2 ** (bucket / STEPS + LOWEST_POWER);

export class Durations {
  readonly microseconds = new Counter();
  /** The number of calls in the histogram. */
  calls = 0;
  readonly #buckets = new Float64Array(BUCKETS);

  /** Adds `calls` calls of 2^`power` µs to the histogram. */
  track(power: number, calls: number): void {
    this.#buckets[bucketOf(power)]! += calls;
    this.calls += calls;
  }

  /** Returns the upper bound of the bucket that holds a percentile, in µs. */
  percentile(percent: number): number {
    const rank = Math.max(1, (this.calls * percent) / 100);
    let calls = 0;
    return boundOf(
      this.#buckets.findIndex((count) => {
        calls += count;
        return calls >= rank;
      }),
    );
  }

  /**
   * Returns the number of calls that took at most 1, 2, 4, … µs. Bounds that add no calls are
   * omitted.
   */
  cumulative(): [microseconds: number, calls: number][] {
    const steps: [number, number][] = [];
    let calls = 0;
    for (const [bucket, count] of this.#buckets.entries()) {
      calls += count;
      const isBound = bucket % STEPS === 0 && boundOf(bucket) >= 1;
      if (isBound && calls > (steps.at(-1)?.[1] ?? 0)) steps.push([boundOf(bucket), calls]);
    }
    return steps;
  }

  reset(): void {
    this.microseconds.reset();
    this.#buckets.fill(0);
    this.calls = 0;
  }
}
