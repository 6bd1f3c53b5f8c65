/**
 * Computes phi, which measures how unusual a member's silence is: a silence this long occurs once
 * in 10^phi intervals. Phi is 0.4 after the mean interval and 4.3 after ten times as long. It is
 * only reported to operators, and failure detection does not use it.
 */

/** The weight of each new interval in the moving average. */
const SHARE = 0.1;
/**
 * An interval is capped at this multiple of the mean, because a long outage says nothing about a
 * member's normal traffic.
 */
const LONGEST_OF_USUAL = 3;

export class Phi {
  readonly #leastMs: number;
  #meanMs: number;
  #heardAt: number;

  /** `usualMs` is the interval between messages from an idle member. All times are in ms. */
  constructor(usualMs: number, now: number) {
    this.#leastMs = usualMs;
    this.#meanMs = usualMs;
    this.#heardAt = now;
  }

  heard(now: number): void {
    const interval = Math.min(now - this.#heardAt, this.#meanMs * LONGEST_OF_USUAL);
    this.#heardAt = now;
    // Keep the mean at or above the idle interval, because a burst of traffic may stop at any time.
    this.#meanMs = Math.max(this.#leastMs, this.#meanMs + (interval - this.#meanMs) * SHARE);
  }

  /** Excludes `ms` during which this process was paused. */
  pass(ms: number): void {
    this.#heardAt += ms;
  }

  at(now: number): number {
    return Math.max(0, now - this.#heardAt) / (this.#meanMs * Math.LN10);
  }
}
