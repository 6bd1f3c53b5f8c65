/**
 * Schedules long work in time slices. Only one slice runs per event loop turn, however much work is
 * queued, so that other clients are served between slices.
 */

import { inNextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";
import { SpareWriter } from "../../codec/resp-writer.ts";
import type { ChangeFeed } from "../changes/feed.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import type { Steps, Unfinished } from "./steps.ts";

/** The length of a slice in milliseconds, unless a single step takes longer. */
const SLICE_MS = 2;
/**
 * The maximum number of steps in a slice. In some runtimes, the clock does not advance within a
 * turn.
 */
const MAX_STEPS = 64;
/** The assumed run time of a step in those runtimes, in ms. */
const STEP_MS = 0.2;

export class Slicer {
  /** The writer for work that ends in its first slice. */
  readonly writers = new SpareWriter();
  /** The write commands that continue in later slices, for which CLIENT PAUSE waits. */
  readonly writes = new Set<Promise<unknown>>();
  readonly #runtime: Pick<Runtime, "now" | "monotonic" | "after" | "nextTurn">;
  readonly #store: Pick<EmbeddedStore, "setNow" | "afterCommand" | "estimatedWorkMs">;
  readonly #waiting: (() => void)[] = [];

  constructor(
    runtime: Pick<Runtime, "now" | "monotonic" | "after" | "nextTurn">,
    store: Pick<EmbeddedStore, "setNow" | "afterCommand" | "estimatedWorkMs">,
  ) {
    this.#runtime = runtime;
    this.#store = store;
  }

  /**
   * Runs steps for one slice, or until `isEnough` returns true. Returns true if the steps are
   * finished, false if more remain, or the work that they wait for. The store's time must have been
   * set. Errors from the steps propagate.
   */
  run(steps: Steps, isEnough: () => boolean): boolean | Unfinished {
    const end = this.#runtime.monotonic() + SLICE_MS;
    for (let count = 0; count < MAX_STEPS; count++) {
      const { done, value } = steps.next();
      if (done) return true;
      this.#store.estimatedWorkMs += STEP_MS;
      if (value !== undefined) return value;
      if (isEnough() || this.#runtime.monotonic() >= end) break;
    }
    return false;
  }

  /**
   * Runs a slice in a later turn, and resolves to true if the steps are finished. The slice waits
   * while a script holds the changes of `pausedBy`.
   */
  async next(steps: Steps, isEnough: () => boolean, pausedBy?: ChangeFeed): Promise<boolean> {
    await this.turn();
    while (pausedBy?.isHeld) {
      await pausedBy.released();
      await this.turn();
    }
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

  /** Lists a write command in `writes` until `finishing` has settled. */
  noteWrite(finishing: Promise<unknown>): void {
    const forget = () => void this.writes.delete(finishing);
    this.writes.add(finishing);
    finishing.then(forget, forget);
  }

  /** Waits for a later event loop iteration in which no other time-sliced task runs. */
  turn(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#waiting.length === 1) this.#expect();
    });
  }

  /** Resumes the longest-waiting work in the next turn. */
  #expect(): void {
    inNextTurn(this.#runtime, () => {
      const [first] = this.#waiting.splice(0, 1);
      if (this.#waiting.length !== 0) this.#expect();
      first?.();
    });
  }
}
