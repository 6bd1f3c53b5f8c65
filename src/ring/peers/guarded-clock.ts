/**
 * A wall clock that is checked against the monotonic clock. After a jump, the wall clock is not
 * trusted until other members confirm the new time, because a stamp from the future would win over
 * every other write until that time arrives.
 */
/**
 * The largest step of the wall clock that is accepted without confirmation, in ms. Time
 * synchronization makes smaller steps.
 */
export const MAX_CLOCK_STEP_MS = 1000;

export class GuardedClock {
  readonly #wall: () => number;
  readonly #monotonic: () => number;
  readonly #maxStepMs: number;
  /** The wall clock minus the monotonic clock, at the last trusted reading. */
  #base = 0;
  /** The last reading of the wall clock, or NaN if that reading was not trusted. */
  #believed = Number.NaN;
  #correctionMs = 0;

  /**
   * `wall` returns ms since the Unix epoch, and `monotonic` returns ms that never decrease. A step
   * larger than `maxStepMs` is not trusted.
   */
  constructor(wall: () => number, monotonic: () => number, maxStepMs = MAX_CLOCK_STEP_MS) {
    this.#wall = wall;
    this.#monotonic = monotonic;
    this.#maxStepMs = maxStepMs;
    this.#base = wall() - monotonic();
  }

  /**
   * Returns the time in ms since the Unix epoch. While the wall clock is in doubt, returns the time
   * that it would show if it had not jumped.
   */
  now(): number {
    return this.#read() + this.#correctionMs;
  }

  /** The offset that now() adds to the wall clock to agree with the majority of members, in ms. */
  get correctionMs(): number {
    return this.#correctionMs;
  }

  correctBy(ms: number): void {
    this.#correctionMs = Math.round(ms);
  }

  #read(): number {
    const wall = this.#wall();
    // Fast path: this is called for many clients within one millisecond.
    if (wall === this.#believed) return wall;
    const monotonic = this.#monotonic();
    const expected = this.#base + monotonic;
    if (Math.abs(wall - expected) <= this.#maxStepMs) {
      this.#base = wall - monotonic;
      this.#believed = wall;
      return wall;
    }
    this.#believed = Number.NaN;
    return Math.floor(expected);
  }

  /** True if the wall clock has jumped and no other member has confirmed the new time. */
  get isInDoubt(): boolean {
    this.now();
    return Number.isNaN(this.#believed);
  }

  /** Trusts the current wall clock. Call this when other members have confirmed it. */
  believe(): void {
    this.#base = this.#wall() - this.#monotonic();
  }
}
