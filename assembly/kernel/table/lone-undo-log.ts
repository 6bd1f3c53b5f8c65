// The undo log of keys, for a script on a standalone node or in a strict database. A record is copied
// when a write command first finds it, and ../lone-undo.ts can put it back. The blocks of collections
// have their own log (collections/block-log.ts). The bytes of a long string are logged as they are
// overwritten, and are copied only if the string is replaced.
//
//   key      0 u32 next key in the bucket   4 u32 previous key   8 u32 hash   12 u32 database
//           16 u32 length of the change feed   20 u32 marks of the slot   24 u32 state
//           28 i32 creation count of a watched key, or -1   32 u32 newest change
//           36 u32 the copy of the value   40 u32 size of the changes   44 u32 for lone-undo.ts
//           48 copy of the record
//   change   0 u32 previous change of the key   4 u32 offset   8 u32 length   12 the old bytes
//
// Entries refer to each other by offset, because the buffer moves when it grows.

import {
  blockLogInit,
  breakLog,
  canUndo,
  clearBlockLog,
  copyAt,
  logsBlocks,
  retainedBytes,
  setLogsBlocks,
  takeCopy,
} from "../collections/block-log";
import { commitBlocks } from "../collections/block-undo";
import { tellIfPending, tellPending } from "../disk/changes";
import { framesLength } from "../disk/region";
import { bufferClear, bufferInit, bufferTake } from "../memory/buffer";
import { copyCalled } from "../memory/bytes";
import { headerOf, LONG, loneBegin, loneTaken } from "../records/lone-record";
import {
  FLAG_OBJECT,
  FLAG_TAGGED,
  isStaging,
  recordBodyLength,
  recordDatabase,
  recordFlags,
  recordHash,
  recordKey,
  recordKeyLength,
  recordValue,
  recordValueLength,
} from "../records/record";
import { madeCountAt, observers, WATCHES } from "./observers";
import { DATABASES, isKey, slotHash, slotMarks, slotRecord, STAGING } from "./table";

const NEXT_IN_BUCKET: u32 = 0;
export const PREVIOUS_KEY: u32 = 4;
export const HASH: u32 = 8;
export const DATABASE: u32 = 12;
export const FRAMES_LENGTH: u32 = 16;
export const MARKS: u32 = 20;
export const STATE: u32 = 24;
export const MADE_COUNT: u32 = 28;
export const NEWEST_CHANGE: u32 = 32;
export const VALUE_COPY: u32 = 36;
const CHANGED_BYTES: u32 = 40;
export const RESTORED: u32 = 44;
export const RECORD_COPY: u32 = 48;

/** The states: the key had no record; the log has its value; its current record still has the value. */
export const WAS_MISSING: u32 = 0;
export const HAS_VALUE: u32 = 1;
const LOGS_VALUE: u32 = 2;

export const CHANGE_OFFSET: u32 = 4;
export const CHANGE_LENGTH: u32 = 8;
export const CHANGE_BYTES: u32 = 12;

/** Longer strings are not copied before their first write. */
const MAX_COPIED_BYTES: u32 = 1024;
/** "HYLL", which starts a HyperLogLog. Its commands do not announce the bytes that they overwrite. */
const SKETCH_MAGIC: u32 = 0x4c4c5948;
/** A write that lacks memory gives up undoing only if that frees at least this much. */
const MIN_FREED_BYTES: u64 = 1024 * 1024;

/** A hash table of the keys: u32 offset of the first key in each bucket. It starts in static memory. */
const FIRST_BUCKETS: u32 = 64;
const firstBuckets: u32 = <u32>memory.data(FIRST_BUCKETS * 4, 16);
const moreBuckets: u32 = <u32>memory.data(12, 4);
let buckets: u32 = 0;
let bucketCount: u32 = 0;
let keyCount: u32 = 0;

/** The offset of the newest key, or 0. */
export let newestLoneKey: u32 = 0;
/** The offset in the change feed at which the frames of the script begin. */
export let firstFrame: u32 = 0;
/** True while a write command of a script runs, and the script can be undone. */
export let logsKeys: bool = false;

export function loneUndoInit(): void {
  blockLogInit();
  bufferInit(moreBuckets);
  clearKeyLog();
}

export function clearKeyLog(): void {
  for (let at: u32 = 0; at < FIRST_BUCKETS * 4; at += 16)
    v128.store(firstBuckets + at, i32x4.splat(0));
  if (bucketCount > FIRST_BUCKETS) bufferClear(moreBuckets);
  buckets = firstBuckets;
  bucketCount = FIRST_BUCKETS;
  keyCount = 0;
  newestLoneKey = 0;
  logsKeys = false;
  clearBlockLog();
}

/** Marks the start (true) or the end of a write command of a script. */
// @ts-ignore: decorator
@inline
export function undoWriting(writes: bool): void {
  setLogsBlocks(writes);
  logsKeys = logsBlocks;
}

/** Makes the writes so far final. If there are any, the script can no longer be undone. */
export function undoStop(): void {
  if (newestLoneKey == 0) return;
  commitBlocks();
  clearKeyLog();
}

/** Gives up undoing to reclaim the deleted values that the log retains. Returns false if it retains little. */
export function freeRetained(): bool {
  if (retainedBytes < MIN_FREED_BYTES || newestLoneKey == 0) return false;
  undoStop();
  return true;
}

// ---- Keys

// @ts-ignore: decorator
@inline
function bucketOf(hash: u32): u32 {
  return buckets + ((hash & (bucketCount - 1)) << 2);
}

/** Returns the offset of a key's entry, or 0. */
export function findLoneKey(database: u32, hash: u32, key: u32, length: u32): u32 {
  let offset = load<u32>(bucketOf(hash));
  while (offset != 0) {
    const entry = copyAt(offset);
    if (
      load<u32>(entry, HASH) == hash &&
      load<u32>(entry, DATABASE) == database &&
      isKey(entry + RECORD_COPY, key, length)
    )
      break;
    offset = load<u32>(entry, NEXT_IN_BUCKET);
  }
  return offset;
}

/** Like findLoneKey(), for the key of a record. */
export function loneKeyOf(record: u32): u32 {
  if (keyCount == 0 || isStaging(record)) return 0;
  return findLoneKey(
    recordDatabase(record),
    recordHash(record),
    recordKey(record),
    recordKeyLength(record),
  );
}

function addToBucket(offset: u32): void {
  const bucket = bucketOf(load<u32>(copyAt(offset), HASH));
  store<u32>(copyAt(offset), load<u32>(bucket), NEXT_IN_BUCKET);
  store<u32>(bucket, offset);
}

/** Enlarges the hash table. Without memory for that, the log breaks. */
function addBuckets(): void {
  bufferClear(moreBuckets);
  const larger = bufferTake(moreBuckets, bucketCount << 4);
  if (larger == 0) {
    breakLog();
    buckets = firstBuckets;
    bucketCount = FIRST_BUCKETS;
    memory.fill(buckets, 0, FIRST_BUCKETS << 2);
    return;
  }
  buckets = larger;
  bucketCount <<= 2;
  memory.fill(buckets, 0, bucketCount << 2);
  for (let offset = newestLoneKey; offset != 0; offset = load<u32>(copyAt(offset), PREVIOUS_KEY))
    addToBucket(offset);
}

function isCopiedLater(record: u32): bool {
  if (
    recordFlags(record) & (FLAG_OBJECT | FLAG_TAGGED) ||
    recordValueLength(record) <= MAX_COPIED_BYTES
  )
    return false;
  return load<u32>(recordValue(record)) != SKETCH_MAGIC;
}

/** Logs a key unless it is logged, and returns the offset of its entry, or 0. `slot` is 0 if it has no record. */
export function logKey(database: u32, hash: u32, key: u32, length: u32, slot: u32): u32 {
  if (database >= DATABASES || !canUndo) return 0;
  const found = findLoneKey(database, hash, key, length);
  if (found != 0) return found;
  const record = slot == 0 ? 0 : slotRecord(slot);
  // The frames of earlier commands must not be mixed with those that an undo removes.
  if (keyCount == 0) {
    tellPending();
    firstFrame = framesLength;
  } else if (record != 0) {
    tellIfPending(record);
  }
  const state = record == 0 ? WAS_MISSING : isCopiedLater(record) ? LOGS_VALUE : HAS_VALUE;
  const head = record == 0 ? headerOf(LONG) + length : recordValue(record) - record;
  const bytes = state == HAS_VALUE ? head + recordBodyLength(record) : head;
  const offset = takeCopy(RECORD_COPY + bytes);
  if (offset == 0) return 0;
  const entry = copyAt(offset);
  const copy = entry + RECORD_COPY;
  if (record != 0) {
    copyCalled(copy, record, bytes);
  } else {
    loneTaken(copy, 0);
    loneBegin(copy, LONG, length, 0);
    copyCalled(recordKey(copy), key, length);
  }
  const made = observers & WATCHES ? madeCountAt(database, hash, key, length) : 0;
  store<u32>(entry, newestLoneKey, PREVIOUS_KEY);
  store<u32>(entry, hash, HASH);
  store<u32>(entry, database, DATABASE);
  store<u32>(entry, framesLength, FRAMES_LENGTH);
  store<u32>(entry, slot == 0 ? 0 : slotMarks(slot), MARKS);
  store<u32>(entry, state, STATE);
  store<i32>(entry, made == 0 ? -1 : load<i32>(made), MADE_COUNT);
  store<u32>(entry, 0, NEWEST_CHANGE);
  store<u32>(entry, offset + RECORD_COPY + head, VALUE_COPY);
  store<u64>(entry, 0, CHANGED_BYTES);
  addToBucket(offset);
  newestLoneKey = offset;
  if (++keyCount > bucketCount) addBuckets();
  return offset;
}

/** Like logKey(), for the entry in a slot. */
export function logSlot(database: u32, slot: u32): void {
  const record = slotRecord(slot);
  logKey(database, slotHash(slot), recordKey(record), recordKeyLength(record), slot);
}

/**
 * Called before the entry in a slot is removed, also by expiry or eviction. Returns true if its blocks
 * must be retained.
 */
export function logRemoval(database: u32, slot: u32): bool {
  if (database >= DATABASES) return database == STAGING && logsBlocks;
  const record = slotRecord(slot);
  const key = findLoneKey(database, slotHash(slot), recordKey(record), recordKeyLength(record));
  saveLongString(key, record);
  return key != 0;
}

/**
 * Prepares the log of blocks for a change that is no write of the script, such as the expiry of fields.
 * Returns the argument of the setLogsBlocks() that must follow.
 */
export function logBlocksIfLogged(record: u32): bool {
  return setLogsBlocks(isStaging(record) ? logsBlocks : loneKeyOf(record) != 0);
}

// ---- Long strings

/** Copies the value of a logged key, if only its record has it. `key` may be 0. */
export function saveLongString(key: u32, record: u32): void {
  if (key == 0 || !canUndo || load<u32>(copyAt(key), STATE) != LOGS_VALUE) return;
  const bytes = recordValueLength(copyAt(key) + RECORD_COPY);
  const offset = takeCopy(bytes);
  if (offset == 0) return;
  memory.copy(copyAt(offset), recordValue(record), bytes);
  store<u32>(copyAt(key), offset, VALUE_COPY);
  store<u32>(copyAt(key), HAS_VALUE, STATE);
}

/** Called before the bytes from `start` to `end` of a string are overwritten. `record` may be 0. */
export function saveLoneBytes(record: u32, start: u32, end: u32): void {
  const key =
    logsKeys && canUndo && record != 0 && recordValueLength(record) > MAX_COPIED_BYTES
      ? loneKeyOf(record)
      : 0;
  if (key == 0 || load<u32>(copyAt(key), STATE) != LOGS_VALUE) return;
  const length = recordValueLength(copyAt(key) + RECORD_COPY);
  const last = min(end, length);
  if (start >= last) return;
  const changed = load<u32>(copyAt(key), CHANGED_BYTES) + CHANGE_BYTES + last - start;
  if (changed > length) {
    saveLongString(key, record);
    return;
  }
  const offset = takeCopy(CHANGE_BYTES + last - start);
  if (offset == 0) return;
  const change = copyAt(offset);
  store<u32>(change, load<u32>(copyAt(key), NEWEST_CHANGE));
  store<u32>(change, start, CHANGE_OFFSET);
  store<u32>(change, last - start, CHANGE_LENGTH);
  copyCalled(change + CHANGE_BYTES, recordValue(record) + start, last - start);
  store<u32>(copyAt(key), offset, NEWEST_CHANGE);
  store<u32>(copyAt(key), changed, CHANGED_BYTES);
}
