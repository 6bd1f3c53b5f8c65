/**
 * Detects the pauses of this process, such as a suspension, a garbage collection or a long command,
 * as gaps between the ticks of a regular timer. The process receives nothing during a pause, so its
 * peers and clients must not be blamed for that silence. Each user has its own threshold.
 *
 * Leases, expiry and the age of a command must not use this, because they count real time.
 * All times are in ms of Runtime.monotonic().
 */

export class PauseDetector {
  /** The time between the last two ticks. It includes no time in which the timer was stopped. */
  gapMs = 0;
  readonly #watches: PauseWatch[] = [];
  /** The time of the last tick. Undefined while the timer is stopped. */
  #tickedAt: number | undefined;

  /** Must be called on each tick of the timer, before the users of the detector run. */
  tick(now: number): void {
    for (const watch of this.#watches) watch.measure(now);
    this.gapMs = now - (this.#tickedAt ?? now);
    this.start(now);
  }

  /** Records that the timer has been started again. */
  start(now: number): void {
    this.#tickedAt = now;
    for (const watch of this.#watches) watch.noteRunning(now);
  }

  /** Records that the timer has been stopped on purpose, as that of an idle node is. */
  stop(): void {
    this.#tickedAt = undefined;
    for (const watch of this.#watches) watch.noteRunning(undefined);
  }

  /**
   * Returns how long the process has run between the last two ticks. The part of the gap beyond
   * `thresholdMs` is a pause. Add up the results for a clock that omits pauses.
   */
  runningMs(thresholdMs: number): number {
    return Math.min(this.gapMs, thresholdMs);
  }

  /** Returns a watch for a user that must learn of a pause before it handles the delayed input. */
  watch(thresholdMs: number): PauseWatch {
    const watch = new PauseWatch(thresholdMs);
    watch.noteRunning(this.#tickedAt);
    this.#watches.push(watch);
    return watch;
  }
}

/** Reports each gap of at least a threshold once, even before the tick that follows the gap. */
export class PauseWatch {
  readonly #thresholdMs: number;
  #runningAt: number | undefined;
  #unreportedMs = 0;

  constructor(thresholdMs: number) {
    this.#thresholdMs = thresholdMs;
  }

  /** Returns the total length of the pauses since the last call, or 0. */
  take(now: number): number {
    this.measure(now);
    const pausedMs = this.#unreportedMs;
    this.#unreportedMs = 0;
    return pausedMs;
  }

  /** Starts the next gap. A user may call this between ticks, when its own input has been read. */
  noteRunning(now: number | undefined): void {
    this.#runningAt = now;
  }

  /** Records the current gap if it has reached the threshold. */
  measure(now: number): void {
    const gapMs = now - (this.#runningAt ?? now);
    if (gapMs < this.#thresholdMs) return;
    this.#unreportedMs += gapMs;
    this.#runningAt = now;
  }
}
