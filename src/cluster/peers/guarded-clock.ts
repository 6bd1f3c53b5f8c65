/**
 * A wall clock that is checked against the monotonic clock. After a jump, the wall clock is not
 * trusted until other members confirm the new time, because a stamp from the future would win over
 * every other write until that time arrives.
 */
import type { Follower } from "../../base/runtime.ts";

/**
 * The largest step of the wall clock that is accepted without confirmation, in ms. Time
 * synchronization makes smaller steps.
 */
export const MAX_CLOCK_STEP_MS = 1000;
/** A correction changes only in steps of at least this size, in ms. */
export const MIN_CORRECTION_STEP_MS = 100;
/** Links with a longer round-trip time are too imprecise to correct the clock by, in ms. */
export const MAX_PRECISE_RTT_MS = 500;

export class GuardedClock {
  readonly #wall: () => number;
  readonly #monotonic: () => number;
  readonly #maxStepMs: number;
  readonly #follow: Follower;
  /** The wall clock minus the monotonic clock, at the last trusted reading. */
  #base = 0;
  /** The last reading of the wall clock, or NaN if that reading was not trusted. */
  #believed = Number.NaN;
  #correctionMs = 0;
  /** The value of `#base` when the correction last changed. */
  #correctedBase = 0;

  /**
   * `wall` returns ms since the Unix epoch, and `monotonic` returns ms that never decrease. A step
   * larger than `maxStepMs` is not trusted. `follow` applies the fake time of a test to now().
   */
  constructor(
    wall: () => number,
    monotonic: () => number,
    maxStepMs = MAX_CLOCK_STEP_MS,
    follow: Follower = (realMs) => realMs,
  ) {
    this.#follow = follow;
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
    return this.#follow(this.realNow());
  }

  /** Like now(), but without the fake time of a test. */
  realNow(): number {
    return this.#read() + this.#correctionMs;
  }

  /** The offset that now() adds to the wall clock to agree with the majority of members, in ms. */
  get correctionMs(): number {
    return this.#correctionMs;
  }

  correctBy(ms: number): void {
    this.#correctionMs = Math.round(ms);
    this.#correctedBase = this.#base;
  }

  /**
   * Reduces the correction by as much as the wall clock has moved in its direction. A member that is
   * cut off would otherwise go on correcting a clock that has been set right.
   */
  #reduceCorrection(): void {
    const sign = Math.sign(this.#correctionMs);
    const movedMs = sign * (this.#base - this.#correctedBase);
    if (movedMs < MIN_CORRECTION_STEP_MS) return;
    const leftMs = Math.abs(this.#correctionMs) - movedMs;
    this.correctBy(leftMs < MIN_CORRECTION_STEP_MS ? 0 : sign * leftMs);
  }

  #read(): number {
    const wall = this.#wall();
    // Fast path: this is called for many clients within one millisecond.
    if (wall === this.#believed) return wall;
    const monotonic = this.#monotonic();
    const expected = this.#base + monotonic;
    const stepMs = wall - expected;
    // A jump to the corrected time needs no confirmation, because the majority has that time.
    if (Math.min(Math.abs(stepMs), Math.abs(stepMs - this.#correctionMs)) <= this.#maxStepMs) {
      this.#base = wall - monotonic;
      this.#believed = wall;
      this.#reduceCorrection();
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
