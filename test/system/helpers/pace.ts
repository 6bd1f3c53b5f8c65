/** Slows the background load of a test while the test only waits, which saves processor time. */
import { setTimeout as sleep } from "node:timers/promises";
import { breadth } from "../../breadth.ts";

export class Pace {
  readonly #pauseMs: number;
  #isSlow = false;

  /** `pauseMs` is the average pause of a slowed loop. Breadth runs are never slowed. */
  constructor(pauseMs: number) {
    this.#pauseMs = pauseMs;
  }

  /** A loop awaits this after each step. The pause is random, so that loops do not run in step. */
  async next(): Promise<void> {
    if (this.#isSlow) await sleep(2 * this.#pauseMs * Math.random());
  }

  /** Slows the loops until `work` has finished. */
  async slowDuring(work: () => Promise<unknown>): Promise<void> {
    this.#isSlow = breadth(true, false);
    try {
      await work();
    } finally {
      this.#isSlow = false;
    }
  }
}
