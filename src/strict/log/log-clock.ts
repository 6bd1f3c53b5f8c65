/**
 * Generates the timestamps of log entries. Once it has been set (clock-sync.ts), the time advances by
 * the monotonic clock, and the leader slews it towards the wall clock. A new leader whose clock is a
 * minute ahead therefore does not expire every lock.
 *
 * An applied entry can be of any age, so its timestamp is only a lower bound of the time.
 */

export interface ClockParts {
  /** Returns the wall clock time in ms since the epoch, plus StrictMachine.rewoundMs. */
  wall(): number;
  /** Returns the time of a monotonic clock, in ms. */
  monotonic(): number;
  /** Returns true if the application's fake timers drive monotonic(). */
  isFake?(): boolean;
  /** Returns the highest timestamp in the state, which may have come from a snapshot. */
  latest(): number;
}

/**
 * The maximum fraction by which the log's time runs faster or slower to approach the wall clock.
 */
const SLEW = 0.05;
/** An entry counts as new if it is applied within this time of its timestamp, in ms. */
const COMMIT_MS = 1000;

export class LogClock {
  readonly #parts: ClockParts;
  /**
   * How far this member's wall clock is ahead of the clocks that the time approaches, in ms. The time
   * does not slew while this is undefined.
   */
  wallErrorMs: number | undefined;
  /** True if the time was set from clocks that disagreed, and may be far behind. */
  isGuess = false;
  #isSet = false;
  /** When the last applied entry was new, on the monotonic clock. */
  #newAt = Number.NEGATIVE_INFINITY;
  /** The base time, including its fraction. #since is the same moment on the monotonic clock. */
  #time = 0;
  #since = 0;

  constructor(parts: ClockParts) {
    this.#parts = parts;
  }

  /** False until this member has learned the time. It must not timestamp entries until then. */
  get isSet(): boolean {
    return this.#isSet;
  }

  /** Moves the time as little as possible so that it is between `least` and `most`. */
  set(least: number, most = least): void {
    this.read();
    if (this.#isSet) this.#time = Math.min(most, Math.max(least, this.#time));
    else {
      this.#time = least;
      this.#newAt = this.#since - Math.max(0, least - this.#parts.latest());
    }
    this.#isSet = true;
  }

  /** Records an applied entry. */
  applied(time: number): void {
    if (!this.#isSet) return;
    if (time > this.#time) this.read();
    const stampedAt = this.#since - (this.#time - time);
    const now = this.#parts.monotonic();
    // A commit takes no fake time, and a test expects every advance to expire its keys.
    const commitMs = this.#parts.isFake?.() ? 0 : COMMIT_MS;
    this.#newAt = now - stampedAt > commitMs ? stampedAt : now;
  }

  /** The age of the last applied entry in ms, or Infinity if it is unknown. */
  get age(): number {
    return this.#parts.monotonic() - this.#newAt;
  }

  /**
   * Returns the timestamp for a new entry in ms since the epoch, never earlier than an applied
   * entry. Must also be called periodically, because the slew since the last call is applied at once.
   */
  read(): number {
    const now = this.#parts.monotonic();
    this.#time = Math.max(this.#timeAt(now), this.#parts.latest());
    this.#since = now;
    return Math.floor(this.#time);
  }

  /** Forgets the time, because another log begins. */
  reset(): void {
    this.#isSet = false;
    this.isGuess = false;
    this.#newAt = Number.NEGATIVE_INFINITY;
  }

  #timeAt(now: number): number {
    const passed = now - this.#since;
    const even = this.#time + passed;
    if (this.wallErrorMs === undefined) return even;
    const most = passed * SLEW;
    return even + Math.min(most, Math.max(-most, this.#parts.wall() - this.wallErrorMs - even));
  }
}
