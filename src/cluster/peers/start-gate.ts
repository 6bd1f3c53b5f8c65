// Delays work that a node cannot do yet because it has just started. The work waits for a limited
// time, and resumes in its original order.

import type { Runtime } from "../../base/runtime.ts";

export interface StartGateParts {
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly isReady: () => boolean;
  /** Returns how long the first caller may wait, in ms. Later callers resume at the same time. */
  readonly waitMs: () => number;
}

/** The interval at which readiness is checked, in ms. */
const LOOK_MS = 20;

export class StartGate {
  readonly #parts: StartGateParts;
  #open: Promise<void> | undefined;
  /** True if a wait has timed out since the node was last ready. Callers then no longer wait. */
  #isTired = false;

  constructor(parts: StartGateParts) {
    this.#parts = parts;
  }

  /** True if wait() would return at once although the node is not ready. */
  get hasTimedOut(): boolean {
    return this.#isTired && !this.#parts.isReady();
  }

  /**
   * Returns a promise that resolves when the node is ready or the wait times out. Returns undefined
   * if there is no need to wait.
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
