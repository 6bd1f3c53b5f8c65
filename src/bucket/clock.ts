// The clock that dates the log: this machine's, unless the store's replies contradict it.
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";

/** A `Date` header is rounded down to this many ms. */
const DATE_MS = 1000;
/** The machine's clock is used while it is this close to the store's, in ms. */
const TOLERANCE_MS = 1000;

export class BucketClock {
  readonly #runtime: Runtime;
  readonly #log: Logger;
  /** Bounds of the store's time minus the monotonic time, which a step of the clock cannot change. */
  #bounds: { readonly low: number; readonly high: number } | undefined;
  #hasWarned = false;

  constructor(runtime: Runtime, log: Logger) {
    this.#runtime = runtime;
    this.#log = log;
  }

  now(): number {
    return this.#runtime.now() + this.correctionMs;
  }

  /** How far the store's clock is ahead of the machine's. 0 if they agree, or the store has none. */
  get correctionMs(): number {
    if (this.#bounds === undefined) return 0;
    const { low, high } = this.#bounds;
    const own = this.#runtime.now() - this.#runtime.monotonic();
    return own < low - TOLERANCE_MS || own > high + TOLERANCE_MS ? low - own : 0;
  }

  /** Takes the date of a reply to a request that was sent at the monotonic time `sentAt`. */
  noteDate(date: number, sentAt: number): void {
    const latest = { low: date - this.#runtime.monotonic(), high: date + DATE_MS - sentAt };
    const known = this.#bounds ?? latest;
    const low = Math.max(known.low, latest.low);
    const high = Math.min(known.high, latest.high);
    // Earlier replies no longer apply after a drift or a suspension.
    this.#bounds = low <= high ? { low, high } : latest;
    const { correctionMs } = this;
    if (correctionMs === 0 || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#log.warn(
      `This machine's clock is ${correctionMs > 0 ? "behind" : "ahead of"} the store's. The times in the bucket follow the store's clock. Synchronize both clocks.`,
      { seconds: Math.round(Math.abs(correctionMs) / 1000) },
    );
  }
}
