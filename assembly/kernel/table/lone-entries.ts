// Allocates the records of a standalone node. entries.ts does the same for a ring.

import { copyBytes } from "../memory/bytes";
import { noteMovedRecord } from "../disk/changes";
import { arenaFree, arenaTake } from "../records/arena";
import { isHighDatabase } from "../records/databases";
import { EXPIRES, formOf, hasExpiryPlace, headerOf, loneBegin, loneForm, loneWaste } from "../records/lone-record";
import {
  FLAG_OBJECT,
  FLAG_TAGGED,
  recordAccess,
  recordFlags,
  recordKey,
  recordKeyLength,
  recordRoom,
  recordSetAccess,
  recordSetDatabase,
  recordStamp,
  recordValueLength,
  TAG_BYTES,
} from "../records/record";
import { listingChanges } from "./listing";
import { LISTS, observers } from "./observers";
import { slotMarks, slotRecord, slotSet } from "./table";
import { tableInsert, tableReserve } from "./table-grow";
import { accessAfter, discard, fill, MAX_WASTE_BYTES } from "./written";
import { logKey, logsKeys, saveLongString } from "./lone-undo-log";

/** See entryPut(). */
export function entryPutAlone(
  database: u32,
  slot: u32,
  hash: u32,
  key: u32,
  keyLength: u32,
  valueLength: u32,
  flags: u32,
  marks: u32,
  slack: u32,
  expires: bool,
): u32 {
  const bodyLength = valueLength + (flags & FLAG_TAGGED ? TAG_BYTES : 0);
  const form = formOf(keyLength, bodyLength, expires || isHighDatabase(database), slack, (flags & FLAG_TAGGED) != 0);
  const old = slot == 0 ? 0 : slotRecord(slot);
  if (logsKeys) {
    const logged = logKey(database, hash, key, keyLength, slot);
    // A string that gets spare capacity is growing, and keeps its bytes.
    if (old != 0 && slack == 0) saveLongString(logged, old);
  }
  if (old != 0) {
    if (observers & LISTS) listingChanges(database, slot, marks);
    const isPlace = loneForm(old) >= form && recordRoom(old) - bodyLength <= loneWaste(old, MAX_WASTE_BYTES);
    if (isPlace && !(recordFlags(old) & FLAG_OBJECT)) {
      fill(old, database, valueLength, flags, accessAfter(old, flags));
      if (slotMarks(slot) != marks) slotSet(database, slot, old, marks);
      return old;
    }
  } else if (!tableReserve(database, hash)) {
    return 0;
  }
  const record = begin(form, key, keyLength, valueLength, bodyLength + slack);
  if (record == 0) return 0;
  fill(record, database, valueLength, flags, accessAfter(old, flags));
  if (old == 0) {
    tableInsert(database, hash, record, marks);
  } else {
    slotSet(database, slot, record, marks);
    discard(old);
  }
  return record;
}

/** Allocates a record with a key and `room` bytes after it. Returns 0 at the memory ceiling. */
function begin(form: u32, key: u32, keyLength: u32, valueLength: u32, room: u32): u32 {
  const record = arenaTake((headerOf(form) + keyLength + room + 7) & ~7);
  if (record == 0) return 0;
  loneBegin(record, form, keyLength, valueLength);
  copyBytes(recordKey(record), key, keyLength);
  return record;
}

/**
 * Returns the record in a slot, after moving it to a layout with an expiry field if it had none.
 * Returns 0 at the memory ceiling.
 */
export function expiryPlace(database: u32, slot: u32): u32 {
  const old = slotRecord(slot);
  if (hasExpiryPlace(old)) return old;
  const length = recordValueLength(old);
  const record = begin(EXPIRES, recordKey(old), recordKeyLength(old), length, length);
  if (record == 0) return 0;
  recordSetAccess(record, recordAccess(old), recordFlags(old));
  store<u64>(record, recordStamp(old), 8);
  store<u64>(record, 0, 16);
  memory.copy(recordKey(record) + recordKeyLength(old), recordKey(old) + recordKeyLength(old), length);
  slotSet(database, slot, record, slotMarks(slot));
  noteMovedRecord(old, record);
  arenaFree(old);
  return record;
}

/**
 * Allocates an internal record, which no command has written, with a key and a value of
 * `valueLength` bytes. Returns 0 at the memory ceiling.
 */
export function loneRecord(database: u32, key: u32, keyLength: u32, valueLength: u32): u32 {
  const record = begin(formOf(keyLength, valueLength, isHighDatabase(database), 0, false), key, keyLength, valueLength, valueLength);
  if (record != 0) recordSetDatabase(record, 0, 0, database);
  return record;
}
