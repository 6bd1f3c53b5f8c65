/**
 * Compares implementations of one operation by running them in alternating turns and taking the
 * median of each.
 */

import { median } from "./quantile.ts";

export interface Contender {
  readonly name: string;
  /** Runs the operation `times` times. A returned promise is awaited. */
  run(times: number): unknown;
}

/** Length of one turn, in milliseconds. */
const TURN_MS = 30;

/**
 * Returns the median nanoseconds per operation, by name. Each contender gets `repetitions` turns
 * after two uncounted ones. `now` is the clock, in milliseconds.
 */
export async function interleave(
  contenders: readonly Contender[],
  repetitions = 7,
  now = () => performance.now(),
): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  const samples = new Map<string, number[]>();
  for (let repetition = -2; repetition < repetitions; repetition++) {
    for (const { name, run } of contenders) {
      const count = times.get(name) ?? 1;
      const began = now();
      await run(count);
      const tookMs = Math.max(now() - began, 0.001);
      if (repetition < 0) {
        times.set(name, Math.max(1, Math.round((count * TURN_MS) / tookMs)));
      } else {
        samples.set(name, [...(samples.get(name) ?? []), (tookMs * 1e6) / count]);
      }
    }
  }
  return new Map([...samples].map(([name, values]) => [name, median(values)]));
}
