/**
 * Applies the entries without scripts in time slices, and measures the run time of all entries. An
 * entry with slow commands pauses between two commands, or within a long COPY. The machine is not
 * settled meanwhile, so no client sees a part of the entry.
 */
import type { LogIndex } from "../../raft/position.ts";
import type { RunSteps } from "../scripts/script-run.ts";
import type { Applied, RepliesWanted, StrictMachine } from "./machine.ts";

/** How long a member applies entries or runs reads before it returns to the event loop, in ms. */
export const SLICE_MS = 20;
/** The size of the replies that a client's pipeline should produce in one step. */
export const SLICE_REPLY_BYTES = 1024 * 1024;

export interface EntrySlicesParts {
  readonly machine: StrictMachine;
  readonly wanted: RepliesWanted;
  /** Returns the time in ms of Runtime.monotonic(). */
  now(): number;
  /** Stops applying entries until the next turn of the event loop. */
  rest(): void;
}

export class EntrySlices {
  readonly #parts: EntrySlicesParts;
  readonly #isOver = (): boolean => this.#parts.now() - this.#sliceAt >= SLICE_MS;
  #paused: RunSteps<Applied> | undefined;
  #sliceAt = 0;
  #index: LogIndex = 0;
  /** The run time of all entries so far, and that of the latest entry, in ms. */
  totalMs = 0;
  entryMs = 0;

  constructor(parts: EntrySlicesParts) {
    this.#parts = parts;
  }

  /** Whether an entry is partly applied. */
  get isPaused(): boolean {
    return this.#paused !== undefined;
  }

  /** Starts a slice of the entry at `index`, whether or not it has scripts. */
  begin(index: LogIndex): void {
    if (index !== this.#index) this.entryMs = 0;
    this.#index = index;
    this.#sliceAt = this.#parts.now();
  }

  end(): void {
    const ms = this.#parts.now() - this.#sliceAt;
    this.totalMs += ms;
    this.entryMs += ms;
  }

  /** Applies an entry for the current slice. Returns undefined if it must be called again. */
  apply(command: Uint8Array): Applied | undefined {
    const { machine, wanted, rest } = this.#parts;
    const paused = this.#paused;
    const steps = paused ?? machine.steps(command, this.#index, wanted, undefined, this.#isOver);
    const step = steps.next();
    if (step.done !== true) {
      this.#paused = steps;
      // Change stream subscribers must not see a part of a transaction.
      machine.store!.changes.hold(true);
      rest();
      return undefined;
    }
    this.#paused = undefined;
    // Let reads and state copies run before the next entry can unsettle the machine again.
    if (paused !== undefined) {
      machine.store!.changes.hold(false);
      if (machine.wake()) rest();
    }
    return step.value;
  }

  /** Discards a partly applied entry, because the state is being replaced. */
  reset(): void {
    this.#paused?.return(undefined as never);
    this.#paused = undefined;
  }
}
