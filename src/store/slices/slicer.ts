/**
 * Gives long work its slices of time: one in each turn of the event loop, whatever work there is,
 * so that clients come in between.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import type { Steps, Unfinished } from "./steps.ts";

/** How long a slice is, in ms, unless a step takes longer. */
const SLICE_MS = 2;
/** Steps of a slice at most: there are runtimes whose clock stands still within a turn. */
const MAX_STEPS = 64;

export class Slicer {
  readonly #runtime: Pick<Runtime, "now" | "monotonic" | "after" | "nextTurn">;
  readonly #store: Pick<EmbeddedStore, "setNow" | "afterCommand">;
  readonly #waiting: (() => void)[] = [];

  constructor(
    runtime: Pick<Runtime, "now" | "monotonic" | "after" | "nextTurn">,
    store: Pick<EmbeddedStore, "setNow" | "afterCommand">,
  ) {
    this.#runtime = runtime;
    this.#store = store;
  }

  /**
   * Does steps for one slice, or until `isEnough`. Returns whether that were all, or whom they wait
   * for. The time must have been set; throws what they throw.
   */
  run(steps: Steps, isEnough: () => boolean): boolean | Unfinished {
    const end = this.#runtime.monotonic() + SLICE_MS;
    for (let count = 0; count < MAX_STEPS; count++) {
      const { done, value } = steps.next();
      if (done) return true;
      if (value !== undefined) return value;
      if (isEnough() || this.#runtime.monotonic() >= end) break;
    }
    return false;
  }

  /** The same in a turn to come; whether those were all. */
  async next(steps: Steps, isEnough: () => boolean): Promise<boolean> {
    await this.#turn();
    this.#store.setNow(this.#runtime.now());
    let outcome: boolean | Unfinished;
    try {
      outcome = this.run(steps, isEnough);
    } finally {
      this.#store.afterCommand();
    }
    if (typeof outcome === "boolean") return outcome;
    await outcome.over;
    return false;
  }

  #turn(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#waiting.length === 1) this.#expect();
    });
  }

  /** Has who waits longest go on in the next turn. */
  #expect(): void {
    const runtime = this.#runtime;
    const task = () => {
      const [first] = this.#waiting.splice(0, 1);
      if (this.#waiting.length !== 0) this.#expect();
      first?.();
    };
    if (runtime.nextTurn === undefined) runtime.after(0, task);
    else runtime.nextTurn(task);
  }
}
