// Records changes to individual elements of the open collection, if it is large. A small collection
// is recorded whole.

import { changesOn, noteWritten } from "../disk/changes";
import { tellElement, tellGone, tellRun } from "../disk/elements";
import { RING } from "../features";
import { isLarge, kind, record } from "./collection";

/** Records that an element was set. `expiry` is the expiry of a hash field, if it has one. */
export function noteElement(name: u32, length: u32, value: u32, bytes: u32, expiry: u64 = 0): void {
  if (!RING && isNoted()) tellElement(record, kind, name, length, value, bytes, expiry);
}

export function noteGoneElement(name: u32, length: u32): void {
  if (!RING && isNoted()) tellGone(record, name, length);
}

/** Records a change to a list. See tellRun(). */
export function noteRun(from: u64, to: u64, leaf: u32, end: u32, index: u32, count: u32): void {
  if (!RING && isNoted()) tellRun(record, from, to, leaf, end, index, count);
}

function isNoted(): bool {
  if (!changesOn || !isLarge) return false;
  noteWritten(record);
  return true;
}
