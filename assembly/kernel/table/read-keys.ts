// Lists the keys that clients read, so that a region can report them to the regions that run writes.

import { bufferInit, bufferStart } from "../memory/buffer";
import { PAGE_BYTES } from "../memory/pages";
import { listRecord, takeList } from "../records/key-list";

const list: u32 = <u32>memory.data(12, 4);

export let listsReads: bool = false;

export function readKeysInit(): void {
  bufferInit(list);
  listsReads = false;
}

export function listReads(enabled: bool): void {
  listsReads = enabled;
}

/** Keys that do not fit are omitted, so a busy node lists a sample of its reads. */
export function noteRead(record: u32): void {
  if (listsReads) listRecord(list, record, PAGE_BYTES);
}

export function readKeysStart(): u32 {
  return bufferStart(list);
}

/** Returns the length of the entries at readKeysStart(), and forgets them. */
export function readKeysTake(): u32 {
  return takeList(list);
}
