/** Loads a state from disk or from another member into a table. */
import type { LogIndex } from "../../raft/position.ts";
import { loadWithoutCeiling } from "../../store/disk/ceiling.ts";
import { EntryTaker } from "../../store/disk/entry-taker.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { StatePart } from "./moving-state.ts";

const PAGE_BYTES = 65536;

/** Loads a state one part at a time. */
export interface StateLoader {
  /** The table that is being filled. */
  readonly store: EmbeddedStore | undefined;
  take(part: Uint8Array): void;
  /** Starts loading a MovingState. `beginning` is the source's StrictMachine.beginning. */
  begin(beginning: Uint8Array): void;
  takeMoving(part: StatePart): void;
  /**
   * Applies one part of the changes, after all pages. Returns false when finish() should be called.
   */
  takeChange(): boolean;
  /** Installs the loaded state as the state at `index`. */
  finish(index: LogIndex): void;
}

/** Loads frames in the disk format. Throws OutOfMemory. */
export function takeFrames(store: EmbeddedStore, frames: Uint8Array): void {
  loadWithoutCeiling(store.kernel, () => loadFrames(store, frames));
}

function loadFrames(store: EmbeddedStore, frames: Uint8Array): void {
  const { kernel, memory } = store;
  const pages = Math.ceil((frames.length + 8) / PAGE_BYTES);
  const address = kernel.takePages(pages, 1) >>> 0;
  if (address === 0) throw store.outOfMemory();
  try {
    memory.bytes.set(frames, address);
    const isTaken = new EntryTaker(store).take({ from: 0, address, length: frames.length });
    if (!isTaken) throw new Error("the state of the strict databases cannot be read");
  } finally {
    kernel.freePages(address, pages);
  }
}
