// Who has to hear of keys that come and go: one test for all of them where entries are made and
// removed.

import { recordKey, recordKeyLength, recordValue } from "../records/record";
import { slotRecord, tableFind, WATCHED } from "./table";

/** Clients watch missing keys (watched.ts). */
export const WATCHES: u32 = 1;
/** A listing is under way (listing.ts). */
export const LISTS: u32 = 2;
/** Clients wait at keys (awaited.ts). */
export const WAITS: u32 = 4;

/** Of those above, who is there now. */
export let observers: u32 = 0;

export function observersInit(): void {
  observers = 0;
}

/** Notes that an observer begins, or ends. */
export function observe(observer: u32, on: bool): void {
  observers = on ? observers | observer : observers & ~observer;
}

/** Where the value of a watched key says how often that has been made. */
export const MADE: u32 = 4;

/** Notes for those who watch the key of a record that it is made. */
export function noteMade(database: u32, hash: u32, record: u32): void {
  const slot = tableFind(WATCHED + database, hash, recordKey(record), recordKeyLength(record));
  if (slot == 0) return;
  const value = recordValue(slotRecord(slot));
  store<u32>(value, load<u32>(value, MADE) + 1, MADE);
}
