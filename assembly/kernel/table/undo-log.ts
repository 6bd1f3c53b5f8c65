// The undo log of a script in a ring. It records what the script's writes replace, so that
// ../undo.ts can restore every key with its old stamps if the script is refused or aborted.
//
// Before a key's first write, its record is copied. What lies outside the record is not copied:
//
// - The elements of a collection, and its tombstones, are logged one by one as they change. If all of
//   them are freed at once, the log takes over their memory instead.
// - The bytes of a long string are logged as they are overwritten, and copied if it is replaced.
//
//   key      0 u32 next key in the bucket   4 u32 previous key   8 u32 newest change
//           12 u32 the copy of a record that has the value   16 u32 length of the journal
//           20 u8 database   21 u8 marks of the slot   22 u8 flags   24 copy of the record
//   change   0 u32 previous change of the key   4 u8 type   8 one of:
//            - a copy of the old element or tombstone (copyOpen() in collections/element.ts)
//            - u32 length and the name of an element or tombstone that was added
//            - u32 offset, u32 length and the old bytes of a string
//
// Entries refer to each other by offset, because the buffer moves when it grows.

import { copyTree } from "../collections/copy-tree";
import { copyOpen, openCopyBytes, openElement } from "../collections/element";
import { hasValues } from "../collections/kinds";
import { HAS_LONG, leafOwn } from "../collections/leaf";
import { TREE_BYTES } from "../collections/nodes";
import { findRemoved } from "../collections/removed";
import { isLargeAt, kindOf, LARGE, MARK_AT, SCORES_AT, TREE_AT } from "../collections/shape";
import { mergeName, mergeNameLength } from "../disk/tracking";
import { bufferClear, bufferInit, bufferLength, bufferStart, bufferTake } from "../memory/buffer";
import { copyCalled, sameBytes } from "../memory/bytes";
import { holdJournal, journalLength, journalSeal } from "../records/journal";
import {
  FLAG_OBJECT,
  isMerged,
  isStaging,
  RECORD_HEADER_BYTES,
  recordBodyLength,
  recordDatabase,
  recordFlags,
  recordHash,
  recordIsTagged,
  recordKey,
  recordKeyLength,
  recordSize,
  recordValue,
  recordValueLength,
} from "../records/record";
import { REMOVED_AT, stateOf } from "../records/state";
import { DATABASES, isKey, slotMarks, slotRecord } from "./table";
import { RING } from "../features";
import { saveLoneBytes } from "./lone-undo-log";

const NEXT_IN_BUCKET: u32 = 0;
export const PREVIOUS_KEY: u32 = 4;
export const NEWEST_CHANGE: u32 = 8;
export const VALUE_COPY: u32 = 12;
export const JOURNAL_LENGTH: u32 = 16;
export const DATABASE: u32 = 20;
export const MARKS: u32 = 21;
export const FLAGS: u32 = 22;
export const RECORD_COPY: u32 = 24;

/** The key had no record. */
export const WAS_MISSING: u32 = 1;
/** The key's current record still has the old value, or the old tombstones, apart from logged changes. */
export const LOGS_VALUE: u32 = 2;
export const LOGS_TOMBSTONES: u32 = 4;
/** The log has taken over the memory of the collection, or of its tombstones. */
export const OWNS_VALUE: u32 = 8;
export const OWNS_TOMBSTONES: u32 = 16;

export const CHANGE_TYPE: u32 = 4;
export const CHANGE_BYTES: u32 = 8;

export const ELEMENT_ADDED: u32 = 0;
export const ELEMENT_REMOVED: u32 = 1;
/** The element was overwritten in place, and has kept its expiry. */
export const ELEMENT_CHANGED: u32 = 2;
export const TOMBSTONE_ADDED: u32 = 3;
export const TOMBSTONE_CHANGED: u32 = 4;
export const STRING_CHANGED: u32 = 5;

/** A script whose log would be larger cannot be undone. */
const MAX_LOG_BYTES: u32 = 256 * 1024 * 1024;
/** Longer strings are not copied before their first write. */
const MAX_COPIED_BYTES: u32 = 1024;
const MIN_BUCKETS: u32 = 8;

const log: u32 = <u32>memory.data(12, 4);
/** A hash table of the keys: u32 offset of the first key in each bucket. */
const buckets: u32 = <u32>memory.data(12, 4);
let keyCount: u32 = 0;

/** True while the log has all writes since undoBegin(). */
export let undoOn: bool = false;
/** The offset of the newest key, or 0. No entry has the offset 0. */
export let newestKey: u32 = 0;

export function undoInit(): void {
  bufferInit(log);
  bufferInit(buckets);
  undoOn = false;
  keyCount = 0;
  newestKey = 0;
}

/** Stops logging, so that the script can no longer be undone. */
export function stopLogging(): void {
  undoOn = false;
  holdJournal(false);
}

/** Starts, suspends or resumes logging. */
export function setLogging(enabled: bool): void {
  undoOn = enabled;
}

export function clearLog(): void {
  bufferClear(log);
  bufferClear(buckets);
  keyCount = 0;
  newestKey = 0;
}

/** Returns the address of an entry. It is valid until the next entry is added. */
export function logAt(offset: u32): u32 {
  return bufferStart(log) + offset;
}

/** Adds an entry and returns its offset. Returns 0, and stops logging, if there is no memory. */
function append(bytes: u32): u32 {
  const length = bufferLength(log);
  const offset = max<u32>(length, 8);
  if (<u64>offset + bytes <= MAX_LOG_BYTES && bufferTake(log, offset - length + ((bytes + 7) & ~7)) != 0) return offset;
  stopLogging();
  return 0;
}

// ---- Keys

function bucketOf(hash: u32): u32 {
  return bufferStart(buckets) + ((hash << 2) & (bufferLength(buckets) - 1));
}

/** Returns the offset of a key's entry, or 0. */
export function findLogged(database: u32, hash: u32, key: u32, length: u32): u32 {
  if (keyCount == 0) return 0;
  let offset = load<u32>(bucketOf(hash));
  while (offset != 0) {
    const entry = logAt(offset);
    if (<u32>load<u8>(entry, DATABASE) == database && isKey(entry + RECORD_COPY, key, length)) break;
    offset = load<u32>(entry, NEXT_IN_BUCKET);
  }
  return offset;
}

/** Like findLogged(), for the key of a record. */
export function loggedKeyOf(record: u32): u32 {
  return isStaging(record) ? 0 : findLogged(recordDatabase(record), recordHash(record), recordKey(record), recordKeyLength(record));
}

function hasFlag(offset: u32, flag: u32): bool {
  return offset != 0 && (load<u8>(logAt(offset), FLAGS) & flag) != 0;
}

function replaceFlag(offset: u32, before: u32, after: u32): void {
  store<u8>(logAt(offset), <u8>((load<u8>(logAt(offset), FLAGS) & ~before) | after), FLAGS);
}

function addToBucket(offset: u32): void {
  const bucket = bucketOf(recordHash(logAt(offset) + RECORD_COPY));
  store<u32>(logAt(offset), load<u32>(bucket), NEXT_IN_BUCKET);
  store<u32>(bucket, offset);
}

/** Doubles the hash table if it is full. Returns false, and stops logging, if there is no memory. */
function reserveBucket(): bool {
  const bytes = bufferLength(buckets);
  if (keyCount << 2 < bytes) return true;
  if (bufferTake(buckets, max(bytes, MIN_BUCKETS << 2)) == 0) {
    stopLogging();
    return false;
  }
  memory.fill(bufferStart(buckets), 0, bufferLength(buckets));
  for (let offset = newestKey; offset != 0; offset = load<u32>(logAt(offset), PREVIOUS_KEY)) addToBucket(offset);
  return true;
}

/** Returns the number of bytes of a record that are in use. */
export function usedBytesOf(record: u32): u32 {
  return isMerged(record) ? recordSize(record) : recordValue(record) - record + recordBodyLength(record);
}

/** Returns true if a collection has memory outside its record. */
function hasBlocks(record: u32): bool {
  return (load<u8>(recordValue(record)) & (LARGE | HAS_LONG)) != 0;
}

/** Adds a key that is not logged yet. `slot` is 0 if the key has no record. */
export function addKey(database: u32, hash: u32, key: u32, length: u32, slot: u32): void {
  const record = slot == 0 ? 0 : slotRecord(slot);
  let flags: u32 = 0;
  let bytes = RECORD_HEADER_BYTES + length;
  if (record == 0) {
    flags = WAS_MISSING;
  } else if (recordFlags(record) & FLAG_OBJECT) {
    flags = (hasBlocks(record) ? LOGS_VALUE : 0) | (load<u32>(stateOf(record), REMOVED_AT) != 0 ? LOGS_TOMBSTONES : 0);
    bytes = usedBytesOf(record);
  } else if (recordValueLength(record) > MAX_COPIED_BYTES && !isMerged(record) && !recordIsTagged(record)) {
    flags = LOGS_VALUE;
  } else {
    bytes = usedBytesOf(record);
  }
  const offset = reserveBucket() ? append(RECORD_COPY + bytes) : 0;
  if (offset == 0) return;
  const entry = logAt(offset);
  const copy = entry + RECORD_COPY;
  if (record != 0) {
    copyCalled(copy, record, bytes);
  } else {
    store<u32>(copy, hash);
    store<u32>(copy, length, 24);
    copyCalled(recordKey(copy), key, length);
  }
  journalSeal();
  store<u32>(entry, newestKey, PREVIOUS_KEY);
  store<u32>(entry, 0, NEWEST_CHANGE);
  store<u32>(entry, offset + RECORD_COPY, VALUE_COPY);
  store<u32>(entry, journalLength(), JOURNAL_LENGTH);
  store<u8>(entry, <u8>database, DATABASE);
  store<u8>(entry, <u8>(slot == 0 ? 0 : slotMarks(slot)), MARKS);
  store<u8>(entry, <u8>flags, FLAGS);
  addToBucket(offset);
  newestKey = offset;
  keyCount++;
}

/**
 * Called before a key gets another record. The key may be missing from the command's keys, as the
 * target of MOVE is. `slot` is 0 if the key has no record.
 */
export function saveReplaced(database: u32, hash: u32, key: u32, length: u32, slot: u32): void {
  if (database >= DATABASES) return;
  if (findLogged(database, hash, key, length) == 0) addKey(database, hash, key, length, slot);
  if (slot != 0 && undoOn) saveString(slotRecord(slot));
}

// ---- Whole values

/** Copies a record as the value of a logged key. Returns false if there is no memory. */
function copyValue(key: u32, record: u32, flag: u32): bool {
  const bytes = recordValue(record) - record + recordValueLength(record);
  const offset = append(bytes);
  if (offset == 0) return false;
  memory.copy(logAt(offset), record, bytes);
  store<u32>(logAt(key), offset, VALUE_COPY);
  replaceFlag(key, LOGS_VALUE, flag);
  return true;
}

/** Called before a record is replaced or deleted. Copies it if it is a long string. */
export function saveString(record: u32): void {
  if (isMerged(record) || recordValueLength(record) <= MAX_COPIED_BYTES) return;
  const key = loggedKeyOf(record);
  if (hasFlag(key, LOGS_VALUE)) copyValue(key, record, 0);
}

/** Called before a record's collection is freed. Returns true if the log has taken it over instead. */
export function takeCollection(record: u32): bool {
  // A collection that moves to another record leaves a leaf without blocks behind.
  if (!hasBlocks(record)) return false;
  const key = loggedKeyOf(record);
  return hasFlag(key, LOGS_VALUE) && copyValue(key, record, OWNS_VALUE);
}

/** Called before a collection moves to another key, which gives all of its elements new stamps. */
export function saveRenamed(record: u32): void {
  const key = loggedKeyOf(record);
  if (!hasFlag(key, LOGS_VALUE) || !copyValue(key, record, OWNS_VALUE)) return;
  const value = recordValue(logAt(load<u32>(logAt(key), VALUE_COPY)));
  let isCopied: bool;
  if (isLargeAt(record)) {
    const hasScores = load<u32>(value, SCORES_AT) != 0;
    store<u32>(value, 0, MARK_AT);
    store<u32>(value, copyTree(value + TREE_AT), TREE_AT);
    store<u32>(value, copyTree(value + SCORES_AT), SCORES_AT);
    isCopied = load<u32>(value, TREE_AT) != 0 && hasScores == (load<u32>(value, SCORES_AT) != 0);
  } else {
    isCopied = leafOwn(value, value + recordValueLength(record));
  }
  if (!isCopied) stopLogging();
}

/** Called before all tombstones of a record are freed. May take them over, which leaves it none. */
export function takeTombstones(record: u32): void {
  const tree = stateOf(record) + REMOVED_AT;
  const key = load<u32>(tree) == 0 ? 0 : loggedKeyOf(record);
  if (!hasFlag(key, LOGS_TOMBSTONES)) return;
  memory.copy(stateOf(logAt(key) + RECORD_COPY) + REMOVED_AT, tree, TREE_BYTES);
  memory.fill(tree, 0, TREE_BYTES);
  replaceFlag(key, LOGS_TOMBSTONES, OWNS_TOMBSTONES);
}

// ---- Changes

/** Adds a change of a key, and returns the address of its `bytes` bytes, or 0 if there is no memory. */
function addChange(key: u32, type: u32, bytes: u32): u32 {
  const offset = append(CHANGE_BYTES + bytes);
  if (offset == 0) return 0;
  const change = logAt(offset);
  store<u32>(change, load<u32>(logAt(key), NEWEST_CHANGE));
  store<u8>(change, <u8>type, CHANGE_TYPE);
  store<u32>(logAt(key), offset, NEWEST_CHANGE);
  return change + CHANGE_BYTES;
}

/** Adds a change with a copy of the open element or tombstone. */
function addCopy(key: u32, type: u32, pairs: bool, expiry: u64): void {
  const at = addChange(key, type, openCopyBytes());
  if (at != 0) copyOpen(at, pairs, expiry);
}

function addName(key: u32, type: u32, name: u32, length: u32): void {
  const at = addChange(key, type, 4 + length);
  if (at == 0) return;
  store<u32>(at, length);
  copyCalled(at + 4, name, length);
}

/** Returns the entry of a collection whose elements are logged, or 0. */
function keyWithElements(record: u32): u32 {
  const key = loggedKeyOf(record);
  // The key was not announced, so its old record is lost.
  if (key == 0 && !isStaging(record)) stopLogging();
  return hasFlag(key, LOGS_VALUE) ? key : 0;
}

/** Called after an element has been added to a collection. Changes which element is open. */
export function logAdded(record: u32, element: u32): void {
  const key = keyWithElements(record);
  if (key == 0) return;
  const kind = kindOf(record);
  openElement(element, hasValues(kind));
  const name = mergeName(kind);
  const length = mergeNameLength(kind);
  const newest = load<u32>(logAt(key), NEWEST_CHANGE);
  // If the element replaces the one that was just removed, undoing the removal overwrites it.
  if (newest != 0 && <u32>load<u8>(logAt(newest), CHANGE_TYPE) == ELEMENT_REMOVED) {
    openElement(logAt(newest) + CHANGE_BYTES, hasValues(kind));
    if (mergeNameLength(kind) == length && sameBytes(mergeName(kind), name, length)) return;
  }
  addName(key, ELEMENT_ADDED, name, length);
}

/** Called before the open element of a collection is removed or overwritten, as `type` says. */
export function logElement(record: u32, type: u32, expiry: u64): void {
  const key = keyWithElements(record);
  if (key != 0) addCopy(key, type, hasValues(kindOf(record)), expiry);
}

/** Called before the tombstone of an element is added, replaced or freed. Opens it, if it exists. */
export function logTombstone(record: u32, name: u32, length: u32): void {
  const key = loggedKeyOf(record);
  if (!hasFlag(key, LOGS_TOMBSTONES)) return;
  if (findRemoved(stateOf(record), name, length)) addCopy(key, TOMBSTONE_CHANGED, true, 0);
  else addName(key, TOMBSTONE_ADDED, name, length);
}

/** Called before the bytes from `start` to `end` of a string are overwritten. `record` may be 0. */
export function undoSaveBytes(record: u32, start: u32, end: u32): void {
  if (!RING) {
    saveLoneBytes(record, start, end);
    return;
  }
  const key = undoOn && record != 0 ? loggedKeyOf(record) : 0;
  if (!hasFlag(key, LOGS_VALUE)) return;
  const last = min(end, recordValueLength(logAt(key) + RECORD_COPY));
  const at = start < last ? addChange(key, STRING_CHANGED, 8 + last - start) : 0;
  if (at == 0) return;
  store<u32>(at, start);
  store<u32>(at, last - start, 4);
  copyCalled(at + 8, recordValue(record) + start, last - start);
}
