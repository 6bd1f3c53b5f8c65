/**
 * The time of the log: it goes on from the last entry by the monotonic clock of who leads, and nears the wall clock slowly. So a new leader
 * whose clock is a minute ahead does not end every lock.
 */

export interface ClockParts {
  /** In ms since the epoch. */
  wall(): number;
  /** In ms, on a clock that never goes back. */
  monotonic(): number;
}

/** How much faster or slower than the monotonic clock it runs to near the wall clock, as a share. */
const SLEW = 0.05;

export class LogClock {
  readonly #parts: ClockParts;
  /** Time of the last entry that was applied. */
  #applied = 0;
  #heardAt = 0;
  /** What was heard last was old already: how much time has passed since only the wall clock knows. */
  #isOld = true;
  /** From which time it goes on, with a fraction, and since when on the monotonic clock. */
  #time = 0;
  #since = 0;
  /** Times of entries that this member has stamped, and that were not applied yet. */
  readonly #stamped: number[] = [];

  constructor(parts: ClockParts) {
    this.#parts = parts;
  }

  /** An entry is applied. `isOld`: it was in a log that was kept, so that it was not heard of when it was made. */
  applied(time: number, isOld: boolean): void {
    const stamped = this.#stamped;
    this.#applied = Math.max(this.#applied, time);
    this.#heardAt = this.#parts.monotonic();
    this.#isOld = isOld;
    while (stamped.length !== 0 && stamped[0]! < time) stamped.shift();
    // Time goes on from when this member has stamped it, or it would stand still while entries are agreed on.
    if (stamped[0] === time) stamped.shift();
    else {
      stamped.length = 0;
      this.#time = this.#applied;
      this.#since = this.#heardAt;
    }
  }

  /** How old the last entry is, in ms; Infinity: nobody knows. */
  get age(): number {
    return this.#isOld ? Number.POSITIVE_INFINITY : this.#parts.monotonic() - this.#heardAt;
  }

  /** The time for an entry that this member stamps, in ms since the epoch: never before one that was applied. */
  stamp(): number {
    const wall = this.#parts.wall();
    const now = this.#parts.monotonic();
    if (this.#isOld) this.#time = Math.max(this.#time, wall);
    else {
      const passed = now - this.#since;
      const even = this.#time + passed;
      const most = passed * SLEW;
      this.#time = even + Math.min(most, Math.max(-most, wall - even));
    }
    this.#since = now;
    const time = Math.floor(this.#time);
    this.#stamped.push(time);
    return time;
  }
}
