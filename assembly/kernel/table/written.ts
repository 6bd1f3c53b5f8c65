// Bookkeeping for records that are written, replaced or deleted.

import { accessClock, countsFrequency } from "../clock";
import { clearRemoved } from "../collections/removed";
import { freeCollection } from "../collections/shape";
import { noteFreed, noteWritten } from "../disk/changes";
import { RING } from "../features";
import { arenaFree } from "../records/arena";
import { isJournalHeld, journalKey, KEY_VISIBLE } from "../records/journal";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  isStaging,
  nextAccess,
  recordAccess,
  recordDatabase,
  recordFlags,
  recordHash,
  recordSetDatabase,
  recordSetValueLength,
} from "../records/record";
import { stateOf } from "../records/state";
import { noteReady } from "./awaited";
import { noteDirty } from "./dirty-keys";
import { observers, WAITS } from "./observers";
import { takeCollection, takeTombstones, undoOn } from "./undo-log";

/** Maximum number of bytes that a value may leave unused before its record is reallocated. */
export const MAX_WASTE_BYTES: u32 = 64;

/** The record that was last written, changed or turned into a tombstone. */
export let writtenRecord: u32 = 0;

/** Records that a record was written, for the journal or the disk. */
// @ts-ignore: decorator
@inline
export function written(record: u32): void {
  writtenRecord = record;
  if (RING && isJournalHeld) journalWritten(record);
  else noteWritten(record);
}

function journalWritten(record: u32): void {
  if (!isStaging(record) && !journalKey(record, KEY_VISIBLE)) noteWritten(record);
}

/**
 * Returns the access bits for a record with `flags` that replaces `old`, which may be 0. With an LFU
 * policy, a key keeps its frequency when its value is overwritten or moved.
 */
// @ts-ignore: decorator
@inline
export function accessAfter(old: u32, flags: u32): u32 {
  return countsFrequency() ? frequencyAfter(old, flags) : accessClock;
}

function frequencyAfter(old: u32, flags: u32): u32 {
  if (old == 0 || recordFlags(old) & FLAG_TOMBSTONE) return accessClock;
  // A command has already counted its access when it opened the collection.
  return flags & recordFlags(old) & FLAG_OBJECT ? recordAccess(old) : nextAccess(old);
}

/** Sets a record's value length, flags and access bits. The caller writes the value. */
// @ts-ignore: decorator
@inline
export function fill(record: u32, database: u32, valueLength: u32, flags: u32, access: u32): void {
  if (!RING) written(record);
  recordSetValueLength(record, valueLength);
  recordSetDatabase(record, access, flags, database);
  // The journal needs the record's database, which is part of the flags.
  if (RING) written(record);
  noteDirty(record);
  if (!RING && flags & FLAG_OBJECT && observers & WAITS) noteReady(database, recordHash(record));
}

/** Frees a record that is no longer in any slot, with its collection. */
export function discard(record: u32): void {
  noteFreed(record);
  if (recordFlags(record) & FLAG_OBJECT) freeValue(record);
  arenaFree(record);
}

/** Frees the collection of a record, and its element tombstones. */
export function freeValue(record: u32): void {
  if (observers & WAITS) noteReady(recordDatabase(record), recordHash(record));
  freeElements(record);
  if (RING) freeTombstonesOf(record);
}

/** Frees the elements of a record's collection, unless the undo log takes them over. */
// @ts-ignore: decorator
@inline
export function freeElements(record: u32): void {
  if (!(RING && undoOn && takeCollection(record))) freeCollection(record);
}

/** Frees the element tombstones of a record, unless the undo log takes them over. */
export function freeTombstonesOf(record: u32): void {
  if (undoOn) takeTombstones(record);
  clearRemoved(stateOf(record));
}
