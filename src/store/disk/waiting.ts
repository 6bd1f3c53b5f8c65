/**
 * Those who wait until what has changed is kept, in rounds: one for each time that it is written or
 * synced.
 */

/**
 * `round`: all who were told this number, or a lower one, need not wait any more. `isKept`: whether
 * what they wait for is kept.
 */
export type WaitingTask = (round: number, isKept: boolean) => void;

export class Waiting {
  #tasks = new Set<WaitingTask>();
  #round = 1;

  get isEmpty(): boolean {
    return this.#tasks.size === 0;
  }

  /**
   * Has `task` called once with the number that this returns, or a later one; never before it
   * returns.
   */
  add(task: WaitingTask): number {
    this.#tasks.add(task);
    return this.#round;
  }

  /** Begins another round; returns what calls those who have waited in this one. */
  endRound(): (isKept: boolean) => void {
    const round = this.#round++;
    const tasks = this.#tasks;
    this.#tasks = new Set();
    return (isKept) => {
      for (const task of tasks) task(round, isKept);
    };
  }
}
