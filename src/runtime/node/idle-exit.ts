/** Runs last tasks when the event loop has ended, after the application's `beforeExit` handlers. */
import { afterTurn } from "./after-turn.ts";
import { Holds } from "./background-runtime.ts";
import { performance } from "./real-time.ts";

/** A round is brief if the loop ends this soon after the turn that IdleExit has added, in ms. */
const BRIEF_MS = 2;
/** Ends the rounds of a handler that uses a node each time, and starts no other work. */
const MAX_BRIEF_ROUNDS = 10;

/**
 * Node.js emits `beforeExit` in rounds, until no handler starts new work. Handlers may still use a
 * node, even after a wait, and nothing announces the last round. This class therefore adds one turn
 * to each round. It runs its tasks when a whole round has been brief and has taken no hold.
 */
export class IdleExit {
  readonly holds = new Holds();
  readonly #tasks = new Set<() => void>();
  /** The value of `holds.taken` at the start of the previous round. */
  #taken = 0;
  /** The time of the turn that was added to the previous round. */
  #turnedAt = Number.NEGATIVE_INFINITY;
  #briefRounds = 0;

  /** Calls `task` once before the process exits. Returns a function that cancels the call. */
  add(task: () => void): () => void {
    if (this.#tasks.size === 0) process.prependListener("beforeExit", this.#round);
    this.#tasks.add(task);
    return () => this.#remove(task);
  }

  #remove(task: () => void): void {
    this.#tasks.delete(task);
    if (this.#tasks.size === 0) process.off("beforeExit", this.#round);
  }

  readonly #round = (): void => {
    const takenBefore = this.#taken;
    const wasBrief = performance.now() - this.#turnedAt < BRIEF_MS;
    this.#taken = this.holds.taken;
    this.#briefRounds = wasBrief ? this.#briefRounds + 1 : 0;
    afterTurn(() => {
      const isUnused = wasBrief && this.holds.taken === takenBefore;
      const isRepeating = this.#briefRounds >= MAX_BRIEF_ROUNDS && this.holds.isEmpty;
      if (isUnused || isRepeating) this.#runTasks();
      else if (this.#tasks.size !== 0) this.#awaitRound();
    });
  };

  /** The time of handlers that ran before this one would make every round look long. */
  #awaitRound(): void {
    process.off("beforeExit", this.#round).prependListener("beforeExit", this.#round);
    this.#turnedAt = performance.now();
  }

  #runTasks(): void {
    for (const task of [...this.#tasks]) {
      this.#remove(task);
      task();
    }
  }
}
