// The wall clock of a simulated process.

/**
 * A wall clock that can be skewed, drift and jump relative to simulated time, which always advances
 * evenly.
 */
export class SimClock {
  /** The simulated time and the wall time at which the current rate took effect, in ms. */
  #from = 0;
  #wall: number;
  #rate = 1;

  /** `start` is the wall time at simulated time 0, in ms since the epoch. */
  constructor(start: number) {
    this.#wall = start;
  }

  /** Returns the wall time at a simulated time, in whole ms since the epoch. */
  wall(worldMs: number): number {
    return Math.floor(this.#exact(worldMs));
  }

  /** Moves the wall clock forwards or backwards by `byMs`. */
  jump(worldMs: number, byMs: number): void {
    this.#rebase(worldMs);
    this.#wall += byMs;
  }

  /** Makes the wall clock run `rate` times as fast as simulated time from now on. */
  drift(worldMs: number, rate: number): void {
    this.#rebase(worldMs);
    this.#rate = rate;
  }

  /** Sets the wall clock to `wallMs` and removes any drift. */
  correct(worldMs: number, wallMs: number): void {
    this.#from = worldMs;
    this.#wall = wallMs;
    this.#rate = 1;
  }

  #rebase(worldMs: number): void {
    this.#wall = this.#exact(worldMs);
    this.#from = worldMs;
  }

  #exact(worldMs: number): number {
    return this.#wall + (worldMs - this.#from) * this.#rate;
  }
}
