/**
 * Tracks the tasks that wait for changes to become durable. The tasks are grouped in rounds, one
 * for each write or sync.
 */
import type { QueueProgress } from "../../base/bottlenecks.ts";

/**
 * Called when `round` and all earlier rounds have finished. `isKept` is true if their changes were
 * stored.
 */
export type WaitingTask = (round: number, isKept: boolean) => void;

export class Waiting {
  #tasks = new Set<WaitingTask>();
  #round = 1;
  #begun = 0;
  #ended = 0;

  /** Counts the rounds that have tasks. */
  get progress(): QueueProgress {
    return { begun: this.#begun, ended: this.#ended };
  }

  get isEmpty(): boolean {
    return this.#tasks.size === 0;
  }

  /**
   * Registers `task`, and returns the current round. The task is called once, after this method has
   * returned, with that round or a later one.
   */
  add(task: WaitingTask): number {
    if (this.isEmpty) this.#begun++;
    this.#tasks.add(task);
    return this.#round;
  }

  /** Starts a new round. Returns a function that calls the tasks of the round that has ended. */
  endRound(): (isKept: boolean) => void {
    const round = this.#round++;
    const tasks = this.#tasks;
    this.#tasks = new Set();
    return (isKept) => {
      if (tasks.size !== 0) this.#ended++;
      for (const task of tasks) task(round, isKept);
    };
  }
}
