/**
 * The election timeout, counted in ticks. The timeout is randomized on every reset, so that two
 * members rarely start an election at the same time.
 */
import type { RaftLimits } from "./limits.ts";

export class ElectionTimer {
  readonly #limits: RaftLimits;
  #random: number;
  #ticks = 0;
  #timeout = 0;

  /** `seed` can be any number. */
  constructor(limits: RaftLimits, seed: number) {
    this.#limits = limits;
    this.#random = seed >>> 0;
    this.rest();
  }

  /** Restarts the timer with a new random timeout. */
  rest(): void {
    this.#ticks = 0;
    this.#timeout = this.#limits.electionTicks + this.#draw(this.#limits.electionTicks);
  }

  /** Restarts the timer with the same timeout, after a message from the leader. */
  heard(): void {
    this.#ticks = 0;
  }

  /** Advances the timer by one tick. Returns true if the timeout has elapsed. */
  tick(): boolean {
    this.#ticks++;
    return this.#ticks >= this.#timeout;
  }

  /**
   * Shortens the timeout when the leader is known to be gone. The remaining time only lets the
   * other members notice the loss too.
   */
  hurry(): void {
    const left = 1 + this.#draw(this.#limits.heartbeatTicks + 1);
    this.#ticks = Math.max(this.#ticks, this.#timeout - left);
  }

  get hasJustBegun(): boolean {
    return this.#ticks === 0;
  }

  /** Whether the leader was heard recently enough to be considered alive. */
  get isFresh(): boolean {
    return this.#ticks < this.#limits.electionTicks;
  }

  /** Returns a random integer in [0, count). */
  #draw(count: number): number {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#random / 2 ** 32) * count);
  }
}
