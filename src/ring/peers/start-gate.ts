// Holds back what a node cannot do yet because it has just started, for a while and in the order in
// which it came.

import type { Runtime } from "../../base/runtime.ts";

export interface StartGateParts {
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly isReady: () => boolean;
  /** How long the first may wait, in ms; those behind it wait no longer than it does. */
  readonly waitMs: () => number;
}

/** How often it looks whether the node is ready, in ms. */
const LOOK_MS = 20;

export class StartGate {
  readonly #parts: StartGateParts;
  #open: Promise<void> | undefined;
  /** Whether it has waited in vain since the node was ready last: then it waits no more. */
  #isTired = false;

  constructor(parts: StartGateParts) {
    this.#parts = parts;
  }

  /**
   * Resolves when the node is ready, or that has taken too long; undefined: nothing is to be waited
   * for.
   */
  wait(): Promise<void> | undefined {
    if (this.#open !== undefined) return this.#open;
    const { isReady } = this.#parts;
    if (isReady()) this.#isTired = false;
    else if (!this.#isTired) this.#open = this.#untilReady();
    return this.#open;
  }

  async #untilReady(): Promise<void> {
    const { runtime, isReady, waitMs } = this.#parts;
    const deadline = runtime.monotonic() + waitMs();
    for (;;) {
      const left = deadline - runtime.monotonic();
      if (isReady() || left <= 0) break;
      await new Promise<void>((resolve) => {
        runtime.after(Math.min(LOOK_MS, left), resolve);
      });
    }
    this.#open = undefined;
    this.#isTired = !isReady();
  }
}
