/**
 * Generates the timestamps of log entries. The time advances from the last entry by the leader's
 * monotonic clock, and slews towards the wall clock. A new leader whose clock is a minute ahead
 * therefore does not expire every lock.
 */

export interface ClockParts {
  /** Returns the wall clock time in ms since the epoch, plus StrictMachine.rewoundMs. */
  wall(): number;
  /** Returns the time of a monotonic clock, in ms. */
  monotonic(): number;
}

/**
 * The maximum fraction by which the log's time runs faster or slower to approach the wall clock.
 */
const SLEW = 0.05;

export class LogClock {
  readonly #parts: ClockParts;
  /** How far this member's wall clock is ahead of that of most voters, in ms. */
  wallErrorMs = 0;
  /** The timestamp of the last applied entry. */
  #applied = 0;
  #heardAt = 0;
  /**
   * Whether the last entry was replayed. Only the wall clock shows how much time has passed since.
   */
  #isOld = true;
  /** The base time, including its fraction. #since is the same moment on the monotonic clock. */
  #time = 0;
  #since = 0;
  /** The timestamps that this member has issued for entries that are not applied yet. */
  readonly #stamped: number[] = [];

  constructor(parts: ClockParts) {
    this.#parts = parts;
  }

  /** Records an applied entry. `isOld` is true if the entry is replayed from a persisted log. */
  applied(time: number, isOld: boolean): void {
    const stamped = this.#stamped;
    this.#applied = Math.max(this.#applied, time);
    this.#heardAt = this.#parts.monotonic();
    this.#isOld = isOld;
    while (stamped.length !== 0 && stamped[0]! < time) stamped.shift();
    // For this member's own entry, keep the base time. Otherwise the clock would stall during
    // commits.
    if (stamped[0] === time) stamped.shift();
    else {
      stamped.length = 0;
      this.#time = this.#applied;
      this.#since = this.#heardAt;
    }
  }

  /** The age of the last applied entry in ms, or Infinity if it is unknown. */
  get age(): number {
    return this.#isOld ? Number.POSITIVE_INFINITY : this.#parts.monotonic() - this.#heardAt;
  }

  /**
   * Returns the timestamp for a new entry in ms since the epoch, never earlier than an applied
   * entry.
   */
  stamp(): number {
    const now = this.#parts.monotonic();
    this.#time = this.#timeAt(now);
    this.#since = now;
    const time = Math.floor(this.#time);
    this.#stamped.push(time);
    return time;
  }

  /** Returns the timestamp that a new entry would get. */
  peek(): number {
    return Math.floor(this.#timeAt(this.#parts.monotonic()));
  }

  /** Forgets all entries, because another log begins. */
  reset(): void {
    this.#applied = 0;
    this.#stamped.length = 0;
    this.applied(0, true);
  }

  #timeAt(now: number): number {
    const wall = this.#parts.wall();
    if (this.#isOld) return Math.max(this.#time, wall);
    const passed = now - this.#since;
    const even = this.#time + passed;
    const most = passed * SLEW;
    return even + Math.min(most, Math.max(-most, wall - this.wallErrorMs - even));
  }
}
