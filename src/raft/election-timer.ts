/** When a member has waited long enough for a leader: a number of ticks that is drawn anew each time, so that two seldom stand at once. */
import type { RaftLimits } from "./limits.ts";

export class ElectionTimer {
  readonly #limits: RaftLimits;
  #random: number;
  #ticks = 0;
  #timeout = 0;

  /** `seed`: any number. */
  constructor(limits: RaftLimits, seed: number) {
    this.#limits = limits;
    this.#random = seed >>> 0;
    this.rest();
  }

  /** Begins anew, with another patience. */
  rest(): void {
    this.#ticks = 0;
    this.#timeout = this.#limits.electionTicks + this.#draw(this.#limits.electionTicks);
  }

  /** The leader was heard. */
  heard(): void {
    this.#ticks = 0;
  }

  /** A tick has passed; whether that was the last. */
  tick(): boolean {
    this.#ticks++;
    return this.#ticks >= this.#timeout;
  }

  /** The leader is gone: there is nothing to wait for but that the others find out. */
  hurry(): void {
    const left = 1 + this.#draw(this.#limits.heartbeatTicks + 1);
    this.#ticks = Math.max(this.#ticks, this.#timeout - left);
  }

  get hasJustBegun(): boolean {
    return this.#ticks === 0;
  }

  /** Whether a leader that was heard last may still be taken for alive. */
  get isFresh(): boolean {
    return this.#ticks < this.#limits.electionTicks;
  }

  /** A number from 0 on and below `count`. */
  #draw(count: number): number {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#random / 2 ** 32) * count);
  }
}
