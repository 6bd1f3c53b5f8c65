// Divides bulk work among the turns of the event loop, so that small requests are served in between.

import { inNextTurn, type Turns } from "./next-turn.ts";

export class TurnBudget {
  readonly #runtime: Turns;
  readonly #turnBytes: number;
  #spentBytes = 0;
  readonly #waiting = new Set<() => void>();

  constructor(runtime: Turns, turnBytes: number) {
    this.#runtime = runtime;
    this.#turnBytes = turnBytes;
  }

  /** False if further work must call wait(). */
  get isAvailable(): boolean {
    return !this.#isSpent && this.#waiting.size === 0;
  }

  get #isSpent(): boolean {
    return this.#spentBytes >= this.#turnBytes;
  }

  spend(bytes: number): void {
    if (this.#isSpent) return;
    this.#spentBytes += bytes;
    if (this.#isSpent) inNextTurn(this.#runtime, () => this.#renew());
  }

  /**
   * Calls `task` after the tasks that already wait, as soon as the budget allows. A task should do a
   * small part of its work, and then wait again unless the budget is available.
   */
  wait(task: () => void): void {
    this.#waiting.add(task);
  }

  #renew(): void {
    this.#spentBytes = 0;
    for (const task of this.#waiting) {
      if (this.#isSpent) return;
      this.#waiting.delete(task);
      task();
    }
  }
}
