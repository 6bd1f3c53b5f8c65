// Tracks which features must be notified when keys are created or removed, so that a single test
// covers all of them.

import { recordKey, recordKeyLength, recordValue } from "../records/record";
import { slotRecord, tableFind, WATCHED } from "./table";

/** Clients watch missing keys (watched.ts). */
export const WATCHES: u32 = 1;
/** A listing is running (listing.ts). */
export const LISTS: u32 = 2;
/** Clients are blocked on keys (awaited.ts). */
export const WAITS: u32 = 4;
/** Search indexes follow some keys (dirty-keys.ts). */
export const INDEXES: u32 = 8;

/** The active observers, as a combination of the flags above. */
export let observers: u32 = 0;

export function observersInit(): void {
  observers = 0;
}

/** Activates or deactivates an observer. */
export function observe(observer: u32, on: bool): void {
  observers = on ? observers | observer : observers & ~observer;
}

/** Offset of the creation count in the value of a watched key. */
export const MADE: u32 = 4;

/** Returns the address of a key's creation count, or 0 if the key is not watched. */
export function madeCountAt(database: u32, hash: u32, key: u32, length: u32): u32 {
  const slot = tableFind(WATCHED + database, hash, key, length);
  return slot == 0 ? 0 : recordValue(slotRecord(slot)) + MADE;
}

/** Increments the creation count of a record's key, if the key is watched. */
export function noteMade(database: u32, hash: u32, record: u32): void {
  const at = madeCountAt(database, hash, recordKey(record), recordKeyLength(record));
  if (at != 0) store<u32>(at, load<u32>(at) + 1);
}
