/** Gives work on the whole state short slices of time, one in each turn of the event loop, so that clients come in between. */
import type { Runtime } from "../base/runtime.ts";

/** How long a slice is, in ms, unless a piece takes longer: clients shall have at least half of a turn that is full. */
const SLICE_MS = 1;
/** Pieces of a slice at most: there are runtimes whose clock stands still within a turn. */
const MAX_PIECES = 16;

export type SlicesRuntime = Pick<Runtime, "after" | "monotonic" | "nextTurn">;

export class Slices {
  readonly #runtime: SlicesRuntime;
  #until = 0;
  #pieces = 0;

  constructor(runtime: SlicesRuntime) {
    this.#runtime = runtime;
  }

  /** A slice begins. */
  begin(): void {
    this.#until = this.#runtime.monotonic() + SLICE_MS;
    this.#pieces = 0;
  }

  /** Whether the slice is over; to be asked behind each piece. */
  isOver(): boolean {
    return ++this.#pieces >= MAX_PIECES || this.#runtime.monotonic() >= this.#until;
  }

  /** Calls `task` in the next turn, or after `restMs`, which leave time to other processes, too. */
  goOn(task: () => void, restMs = 0): void {
    const runtime = this.#runtime;
    if (restMs > 0 || runtime.nextTurn === undefined) runtime.after(restMs, task);
    else runtime.nextTurn(task);
  }
}
