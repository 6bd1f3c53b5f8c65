// Counter strings in the table (records/counter.ts): increments, expiry, and merging them with
// whatever another member has written to the key.
//
// A plain write that is newer than everything in a counter replaces it like any other record. An
// older string becomes the counter's base. An older tombstone, collection or counter of the other
// form counts as a deletion at its newest stamp.

import { expiredUpTo, mintStamp, noteChange } from "../clock";
import { copyCalled } from "../memory/bytes";
import { MERGE_CHANGED, MERGE_EQUAL, MERGE_NO_MEMORY } from "../merge/merge";
import {
  COUNTER_STATE_BYTES,
  COUNTER_TAIL_BYTES,
  counterBlock,
  counterLength,
  counterValue,
  isCounterFrame,
  isCounterRecord,
  putCounterState,
  recordBlock,
} from "../records/counter";
import { floorNode, floorStamp } from "../records/floors";
import { hashBytes, mix } from "../records/hash-bytes";
import { effectsOn } from "../records/journal";
import { keyHash } from "../records/key-hash";
import {
  FLAG_OBJECT,
  FLAG_RAW,
  FLAG_TOMBSTONE,
  recordBytes,
  recordDatabase,
  recordExpiry,
  recordFlags,
  recordHash,
  recordKey,
  recordKeyLength,
  recordNode,
  recordSetFlags,
  recordSetMerged,
  recordSetValueLength,
  recordSize,
  recordStamp,
  recordValue,
  recordValueLength,
  TAG_BYTES,
} from "../records/record";
import { DIGEST_AT, stateOf } from "../records/state";
import { hasAllTypes } from "../ring-format";
import {
  FRAME_OBJECT,
  FRAME_TAGGED,
  FRAME_TOMBSTONE,
  frameDatabase,
  frameExpiryAndNode,
  frameFlags,
  frameKeyLength,
  frameStamp,
  frameValue,
  frameValueLength,
  isNewer,
  KEY_HEADER_BYTES,
} from "../ring/links/frames";
import { countGone, recordDigestWith, recordWord } from "../table/digests";
import { entryPutCalled, makePlain } from "../table/entries";
import { noteDeath, noteMerged } from "../table/graves";
import { GONE, listingChanges } from "../table/listing";
import { LISTS, observers } from "../table/observers";
import { completeWrite, noteStates } from "../table/states";
import { DATABASES, MARK_TOMBSTONE, MARK_VOLATILE, slotRecord, slotSet, tableFind } from "../table/table";
import { MAX_WASTE_BYTES, written } from "../table/written";
import { SKETCH } from "./amounts";
import { Counter, formOf } from "./block";
import {
  beginCounter,
  expireCounter,
  hasValue,
  held,
  increment,
  loadBlock,
  loadDeleted,
  loadValue,
  mergeCounters,
  oldestNews,
  other,
  result,
  resultBlock,
  resultBlockLength,
} from "./combine";

/** The form of the counter that is being merged or written. */
let form: u32 = 0;

/** Returns true if increments in a database are written as shares. */
export function writesShares(database: u32): bool {
  // Only the journal can send a counter's frame to the other replicas.
  return hasAllTypes && effectsOn && database < DATABASES;
}

function begin(database: u32, ofForm: u32): void {
  form = ofForm;
  beginCounter(ofForm, floorStamp(database), floorNode(database) + 1);
}

function formOfRecord(record: u32): u32 {
  return formOf(recordBlock(record), 1);
}

/** Loads a counter, or a deletion if the counter has the other form. */
function loadCounter(counter: Counter, value: u32, length: u32, block: u32): void {
  if (formOf(block, 1) == form) loadBlock(counter, value, length, block);
  else loadDeleted(counter, counter.stamp, counter.node, 0);
}

/** Loads a record of any type into `held`. */
function loadRecord(record: u32): void {
  const flags = recordFlags(record);
  loadDeleted(held, recordStamp(record), recordNode(record), flags & FLAG_OBJECT ? 0 : recordExpiry(record));
  if (isCounterRecord(record)) loadCounter(held, recordValue(record), recordValueLength(record), recordBlock(record));
  else if (!(flags & (FLAG_OBJECT | FLAG_TOMBSTONE))) loadValue(held, recordValue(record), recordValueLength(record));
}

/** Loads the parts of a frame. With FRAME_OBJECT in `flags`, it must be a counter's. */
function loadWrite(counter: Counter, value: u32, length: u32, stamp: u64, expiryAndNode: u64, flags: u32): void {
  loadDeleted(counter, stamp, <u32>expiryAndNode & 0xffff, expiryAndNode >> 16);
  if (flags & FRAME_OBJECT) loadCounter(counter, counterValue(value), counterLength(value), counterBlock(value));
  else if (!(flags & FRAME_TOMBSTONE)) loadValue(counter, value, length - (flags & FRAME_TAGGED ? TAG_BYTES : 0));
}

/** Stores `result` in place of the record in a slot, which is 0 if the key has none. */
function storeResult(database: u32, slot: u32, hash: u32, key: u32, keyLength: u32): i32 {
  const old = slot == 0 ? 0 : slotRecord(slot);
  const length = result.length;
  const expiryAndNode = (result.expiry << 16) | result.node;
  const digest = hashBytes(result.value, length, hashBytes(resultBlock, resultBlockLength, mix(result.stamp) + expiryAndNode));
  const bodyLength = length + COUNTER_TAIL_BYTES + resultBlockLength;
  if (old != 0 && isCounterRecord(old)) {
    if (recordWord(old) == digest) return MERGE_EQUAL;
    // Only a plain record can be overwritten in place.
    if (recordSize(old) - recordBytes(keyLength, bodyLength) <= MAX_WASTE_BYTES) makePlain(old);
  }
  const isHidden = !hasValue(result) || result.expiry - 1 < expiredUpTo;
  const flags = isHidden ? FLAG_TOMBSTONE : form == SKETCH ? FLAG_RAW : 0;
  const marks = isHidden ? MARK_TOMBSTONE : result.expiry != 0 ? MARK_VOLATILE : 0;
  const record = entryPutCalled(database, slot, hash, key, keyLength, bodyLength, flags, marks);
  if (record == 0) return MERGE_NO_MEMORY;
  noteStates();
  countGone(record);
  store<u64>(record, result.stamp, 8);
  store<u64>(record, expiryAndNode, 16);
  recordSetValueLength(record, length);
  recordSetMerged(record, true);
  memory.copy(recordValue(record), result.value, length);
  const tail = stateOf(record);
  store<u64>(tail, 0, DIGEST_AT);
  store<u32>(tail, resultBlockLength, 8);
  copyCalled(tail + COUNTER_TAIL_BYTES, resultBlock, resultBlockLength);
  recordDigestWith(record, digest);
  return MERGE_CHANGED;
}

/**
 * Stores the result of an increment or of PFADD as a change of this node's share. The key must be a
 * string or missing, and keeps its expiry. Returns false if the caller must write a plain string.
 */
export function writeCounterString(database: u32, key: u32, keyLength: u32, value: u32, length: u32, ofForm: u32): bool {
  if (!writesShares(database)) return false;
  completeWrite();
  const hash = keyHash(key, keyLength);
  const slot = tableFind(database, hash, key, keyLength);
  begin(database, ofForm);
  if (slot != 0) loadRecord(slotRecord(slot));
  const hasExpired = held.expiry != 0 && (held.expiry <= expiredUpTo || !hasValue(held));
  return increment(value, length, mintStamp(), hasExpired) && storeResult(database, slot, hash, key, keyLength) != MERGE_NO_MEMORY;
}

/** Sets the expiry of the counter in a slot, and keeps its shares. Returns false if there is no memory. */
export function writeCounterExpiry(database: u32, slot: u32, expiry: u64): bool {
  const record = slotRecord(slot);
  begin(database, formOfRecord(record));
  loadRecord(record);
  if (!expireCounter(expiry, mintStamp())) return false;
  return storeResult(database, slot, recordHash(record), recordKey(record), recordKeyLength(record)) != MERGE_NO_MEMORY;
}

/** Hides the expired counter in a slot. It keeps its shares, because a newer expiry may still arrive. */
export function hideCounter(database: u32, slot: u32): void {
  const record = slotRecord(slot);
  if (observers & LISTS) listingChanges(database, slot, GONE);
  recordSetFlags(record, database | FLAG_TOMBSTONE);
  slotSet(database, slot, record, MARK_TOMBSTONE);
  written(record);
}

/**
 * Merges a write into a key. The write is a valid counter frame, or it is older than the counter at
 * the key. `flags` are those of its frame. Returns a MERGE_ result other than MERGE_STALE.
 */
export function mergeCounterString(
  database: u32,
  hash: u32,
  key: u32,
  keyLength: u32,
  value: u32,
  length: u32,
  stamp: u64,
  expiryAndNode: u64,
  flags: u32,
): i32 {
  const slot = tableFind(database, hash, key, keyLength);
  const record = slot == 0 ? 0 : slotRecord(slot);
  const isNewest = record == 0 || isNewer(stamp, <u32>expiryAndNode & 0xffff, recordStamp(record), recordNode(record));
  begin(database, isNewest ? formOf(counterBlock(value), 1) : formOfRecord(record));
  if (record != 0) loadRecord(record);
  loadWrite(other, value, length, stamp, expiryAndNode, flags);
  const outcome = mergeCounters() ? storeResult(database, slot, hash, key, keyLength) : MERGE_NO_MEMORY;
  if (outcome != MERGE_CHANGED) return outcome;
  noteChange();
  noteMerged(key, keyLength, oldestNews);
  if (!hasValue(result)) noteDeath(key, keyLength, stamp);
  return outcome;
}

/** Merges an older deletion into a counter, and drops what the floor of its database covers. */
export function mergeCounterDeletion(record: u32, stamp: u64, node: u32): void {
  mergeCounterString(recordDatabase(record), recordHash(record), recordKey(record), recordKeyLength(record), 0, 0, stamp, node, FRAME_TOMBSTONE);
}

function loadFrame(counter: Counter, frame: u32): void {
  const isCollection = (frameFlags(frame) & FRAME_OBJECT) != 0 && !isCounterFrame(frame);
  const expiryAndNode = frameExpiryAndNode(frame) & (isCollection ? 0xffff : u64.MAX_VALUE);
  loadWrite(counter, frameValue(frame), frameValueLength(frame), frameStamp(frame), expiryAndNode, isCollection ? FRAME_TOMBSTONE : frameFlags(frame));
}

/**
 * Merges a valid counter frame with a frame of the same key that is not newer, without storing the
 * result. Returns the length of the frame that putMergedFrame() writes, or 0 if there is no memory.
 */
export function mergeCounterFrames(newer: u32, older: u32): u32 {
  begin(frameDatabase(newer), formOf(counterBlock(frameValue(newer)), 1));
  loadFrame(held, newer);
  loadFrame(other, older);
  return mergeCounters() ? KEY_HEADER_BYTES + frameKeyLength(newer) + COUNTER_STATE_BYTES + result.length + resultBlockLength : 0;
}

/** Writes the result of mergeCounterFrames(), whose arguments must still be readable. */
export function putMergedFrame(at: u32, bytes: u32, newer: u32): void {
  memory.copy(at, newer, KEY_HEADER_BYTES + frameKeyLength(newer));
  store<u32>(at, bytes);
  store<u64>(at, (result.expiry << 16) | result.node, 16);
  putCounterState(frameValue(at), result.stamp, result.node, hasValue(result), result.value, result.length, resultBlock, resultBlockLength);
}
