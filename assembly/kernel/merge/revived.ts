// Collections that may lack elements, which the host fetches from other replicas. Either a write has
// cancelled or extended an expiry that had been applied, or a write has followed an eviction.

import { bufferInit, bufferStart } from "../memory/buffer";
import { PAGE_BYTES } from "../memory/pages";
import { listRecord, takeList } from "../records/key-list";

const list: u32 = <u32>memory.data(12, 4);

export function revivedInit(): void {
  bufferInit(list);
}

/** Keys that do not fit are left to the next comparison or copy of their range. */
export function noteRevived(held: u32): void {
  listRecord(list, held, PAGE_BYTES);
}

export function revivedStart(): u32 {
  return bufferStart(list);
}

/** Returns the length of the entries at revivedStart(), and forgets them. */
export function revivedTake(): u32 {
  return takeList(list);
}
