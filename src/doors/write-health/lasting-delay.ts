/** Decides whether delays have lasted long enough to be reported, and when they have ended. */

/** Without further evidence, a finding ends this long after the last delay, in ms. */
export const HOLD_MS = 20_000;
/** Delays add up across idle periods of up to this length, so that rare writes count too. In ms. */
const MEMORY_MS = 300_000;

export class LastingDelay {
  readonly #limitMs: number;
  readonly #recoveryMs: number;
  /** The time with delays, minus the recovery since. At most #limitMs. */
  #levelMs = 0;
  #hasReachedLimit = false;
  #delayedAt = Number.NEGATIVE_INFINITY;
  /** Earlier time has been counted, or must not be counted. */
  #countedUntil = Number.NEGATIVE_INFINITY;

  /** The finding begins after `limitMs` with delays, and ends after `recoveryMs` without. */
  constructor(limitMs: number, recoveryMs: number) {
    this.#limitMs = limitMs;
    this.#recoveryMs = recoveryMs;
  }

  isFound(now: number): boolean {
    return this.#hasReachedLimit && now - this.#delayedAt < HOLD_MS;
  }

  /** Records a wait that has taken `waitMs` up to `now`. Overlapping waits count once. */
  delayed(now: number, waitMs: number): void {
    if (now - this.#delayedAt > MEMORY_MS) this.clear();
    const newMs = Math.min(waitMs, now - this.#countedUntil);
    this.#levelMs = Math.min(this.#limitMs, this.#levelMs + newMs);
    this.#hasReachedLimit ||= this.#levelMs === this.#limitMs;
    this.#delayedAt = this.#countedUntil = now;
  }

  /** Records that work was done without delay during `passedMs`. */
  recovered(passedMs: number): void {
    this.#levelMs -= (passedMs * this.#limitMs) / this.#recoveryMs;
    if (this.#levelMs <= 0) this.clear();
  }

  /** Excludes the time before `time` from the waits that are recorded later. */
  ignoreBefore(time: number): void {
    this.#countedUntil = Math.max(this.#countedUntil, time);
  }

  clear(): void {
    this.#levelMs = 0;
    this.#hasReachedLimit = false;
  }
}
