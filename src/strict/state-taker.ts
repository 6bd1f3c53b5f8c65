/** How a state that lies on a disk, or comes from another member, gets into a table. */
import type { LogIndex } from "../raft/position.ts";
import { loadWithoutCeiling } from "../store/disk/ceiling.ts";
import { EntryTaker } from "../store/disk/entry-taker.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { StatePart } from "./moving-state.ts";

const PAGE_BYTES = 65536;

/** Takes a state in, part by part. */
export interface StateTaker {
  take(part: Uint8Array): void;
  /** The same of a MovingState, with what `beginning` says first. */
  begin(beginning: Uint8Array): void;
  takeMoving(part: StatePart): void;
  /** Takes in one part of what has changed on the way, behind all pages; false: there is no more, and finish() comes next. */
  takeChange(): boolean;
  /** All parts were taken: they are the state at an index. */
  finish(index: LogIndex): void;
}

/** Takes in frames as a disk has them. Throws OutOfMemory. */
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
    store.releaseObjects();
  }
}
