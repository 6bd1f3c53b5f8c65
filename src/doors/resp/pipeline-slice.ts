// Limits how long the pipelined commands of one client run before other clients are served.

import { nextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";

/** The run time after which a pipeline yields, in ms. */
const SLICE_MS = 10;
/** The assumed run time of a command where the clock does not advance within a turn, in ms. */
const COMMAND_MS = 0.01;

export interface SliceHost {
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "nextTurn">;
  readonly store: { readonly estimatedWorkMs: number };
}

export class PipelineSlice {
  readonly #host: SliceHost;
  readonly #session: { readonly hostMs: number };
  /** The number of commands in this slice, and both measures of work before the first. */
  #commands = 0;
  #hostMs = 0;
  #estimatedMs = 0;

  constructor(host: SliceHost, session: { readonly hostMs: number }) {
    this.#host = host;
    this.#session = session;
  }

  /** Starts a slice. */
  begin(): void {
    this.#commands = 0;
  }

  /**
   * Call it after input that has run since `startMs`. Returns a promise of the next slice if this
   * slice is used up. The kernel cannot pause, but a socket delivers many chunks in one turn.
   */
  after(startMs: number): Promise<void> | undefined {
    const { runtime } = this.#host;
    return runtime.monotonic() - startMs < SLICE_MS ? undefined : nextTurn(runtime);
  }

  /** True if the commands on the host have used up this slice. */
  get isUsedUp(): boolean {
    if (this.#commands === 0) return false;
    // The clock of a Worker stands still within a turn, so only the estimate grows there.
    const usedMs =
      this.#session.hostMs - this.#hostMs ||
      this.#host.store.estimatedWorkMs - this.#estimatedMs + this.#commands * COMMAND_MS;
    return usedMs >= SLICE_MS;
  }

  /**
   * Call it before each command on the host. Returns undefined if the command may run now, and
   * otherwise a promise of the next slice. A command of a running transaction never waits.
   */
  admit(isInTransaction = false): Promise<void> | undefined {
    const { runtime, store } = this.#host;
    if (this.#commands++ === 0) {
      this.#hostMs = this.#session.hostMs;
      this.#estimatedMs = store.estimatedWorkMs;
      return undefined;
    }
    if (isInTransaction || !this.isUsedUp) return undefined;
    this.begin();
    return nextTurn(runtime);
  }
}
