/** Estimates when a member's memory will be full while its tombstones pile up. */

export interface MemorySample {
  /** In ms of Runtime.monotonic(). */
  readonly at: number;
  readonly bytes: number;
  readonly tombstones: number;
}

/** The number of samples over which the growth is averaged: five minutes by default. */
const MAX_SAMPLES = 300;

export class MemoryTrend {
  readonly #samples: MemorySample[] = [];

  add(sample: MemorySample): void {
    if (this.#samples.push(sample) > MAX_SAMPLES) this.#samples.shift();
  }

  clear(): void {
    this.#samples.length = 0;
  }

  /** Returns the time until the data reaches a size, unless it or the tombstones do not grow. */
  msUntil(limitBytes: number): number | undefined {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined) return undefined;
    if (last.tombstones <= first.tombstones || last.bytes <= first.bytes) return undefined;
    const msPerByte = (last.at - first.at) / (last.bytes - first.bytes);
    return Math.max(0, Math.round((limitBytes - last.bytes) * msPerByte));
  }
}
