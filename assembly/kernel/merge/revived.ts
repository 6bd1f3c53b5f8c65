// Collections whose expiry had been applied when a write arrived that cancelled or extended it. They
// lack the elements that were dropped, so the host fetches those from other replicas.
//
//   entry   0 u32 database   4 u32 length of the key   8 key

import { copyCalled } from "../memory/bytes";
import { recordDatabase, recordKey, recordKeyLength } from "../records/record";

/** Keys that do not fit are left to the next comparison of their range. */
const CAPACITY: u32 = 8192;
const entries: u32 = <u32>memory.data(8192, 8);
let length: u32 = 0;

export function noteRevived(held: u32): void {
  const keyLength = recordKeyLength(held);
  if (<u64>length + 8 + keyLength > CAPACITY) return;
  store<u32>(entries + length, recordDatabase(held));
  store<u32>(entries + length, keyLength, 4);
  copyCalled(entries + length + 8, recordKey(held), keyLength);
  length += 8 + keyLength;
}

export function revivedStart(): u32 {
  return entries;
}

/** Returns the length of the entries at revivedStart(), and forgets them. */
export function revivedTake(): u32 {
  const taken = length;
  length = 0;
  return taken;
}
