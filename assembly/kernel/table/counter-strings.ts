// Counter strings in the table (counters/record.ts): loading and storing them, increments, and expiry.

import { expiredUpTo, mintStamp } from "../clock";
import { DECIMAL, SKETCH } from "../counters/amounts";
import { Counter, formOf } from "../counters/block";
import {
  beginCounter,
  expireCounter,
  hasValue,
  held,
  increment,
  loadBlock,
  loadDeleted,
  loadValue,
  result,
  resultBlock,
  resultBlockLength,
} from "../counters/combine";
import { COUNTER_TAIL_BYTES, isCounterRecord, recordBlock } from "../counters/record";
import { copyCalled } from "../memory/bytes";
import { floorNode, floorStamp } from "../records/floors";
import { hashBytes, mix } from "../records/hash-bytes";
import { effectsOn } from "../records/journal";
import { keyHash } from "../records/key-hash";
import { MERGE_CHANGED, MERGE_EQUAL, MERGE_NO_MEMORY } from "../records/merge-results";
import {
  FLAG_OBJECT,
  FLAG_RAW,
  FLAG_TAGGED,
  FLAG_TOMBSTONE,
  recordBytes,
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
} from "../records/record";
import { DIGEST_AT, stateOf } from "../records/state";
import { hasAllTypes } from "../ring-format";
import { countGone, recordDigestWith, recordWord } from "./digests";
import { GONE, listingChanges } from "./listing";
import { LISTS, observers } from "./observers";
import { entryPutCalled, makePlain } from "./put";
import { completeWrite, noteStates } from "./states";
import { DATABASES, MARK_TOMBSTONE, MARK_VOLATILE, slotRecord, slotSet, tableFind } from "./table";
import { MAX_WASTE_BYTES, written } from "./written";
import { isLimitedAt } from "./max-memory";

/** The form of the counter that is being merged or written. */
let form: u32 = 0;

/** Returns true if increments in a database are written as shares. */
export function writesShares(database: u32): bool {
  // Only the journal can send a counter's frame to the other replicas.
  return hasAllTypes && effectsOn && database < DATABASES;
}

export function beginString(database: u32, ofForm: u32): void {
  form = ofForm;
  beginCounter(ofForm, floorStamp(database), floorNode(database) + 1);
}

export function formOfRecord(record: u32): u32 {
  return formOf(recordBlock(record), 1);
}

/** Loads a counter, or a deletion if the counter has the other form. */
export function loadCounter(counter: Counter, value: u32, length: u32, block: u32): void {
  if (formOf(block, 1) == form) loadBlock(counter, value, length, block);
  else loadDeleted(counter, counter.stamp, counter.node, 0);
}

/** Loads a record of any type into `held`. */
export function loadRecord(record: u32): void {
  const flags = recordFlags(record);
  loadDeleted(held, recordStamp(record), recordNode(record), flags & FLAG_OBJECT ? 0 : recordExpiry(record));
  if (isCounterRecord(record)) loadCounter(held, recordValue(record), recordValueLength(record), recordBlock(record));
  else if (!(flags & (FLAG_OBJECT | FLAG_TOMBSTONE))) loadValue(held, recordValue(record), recordValueLength(record));
}

/** Stores `result` in place of the record in a slot, which is 0 if the key has none. */
export function storeResult(database: u32, slot: u32, hash: u32, key: u32, keyLength: u32): i32 {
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
  beginString(database, ofForm);
  if (slot != 0) loadRecord(slotRecord(slot));
  const hasExpired = held.expiry != 0 && (held.expiry <= expiredUpTo || !hasValue(held));
  return increment(value, length, mintStamp(), hasExpired) && storeResult(database, slot, hash, key, keyLength) != MERGE_NO_MEMORY;
}

let isExpirySeparate: bool = false;

/**
 * Sets whether a plain string whose expiry changes becomes a counter without shares. A counter's
 * value keeps its old stamp, so a concurrent SET or DEL on another member still replaces the value.
 */
export function setSeparateExpiry(enabled: u32): void {
  isExpirySeparate = enabled != 0;
}

/** More than a string grows when it becomes a counter without shares. */
const SEPARATE_EXPIRY_BYTES: u32 = 128;

/**
 * Returns true if a plain string gets its expiry from writeCounterExpiry(). A counter has no tag, and
 * replicas at their memory limit would refuse it.
 */
export function getsSeparateExpiry(database: u32, record: u32): bool {
  if (!isExpirySeparate || isLimitedAt(SEPARATE_EXPIRY_BYTES)) return false;
  return writesShares(database) && (recordFlags(record) & (FLAG_OBJECT | FLAG_TAGGED)) == 0;
}

/**
 * Sets the expiry of the string in a slot, and keeps the stamp of its value and any shares. Returns
 * false if there is no memory.
 */
export function writeCounterExpiry(database: u32, slot: u32, expiry: u64): bool {
  const record = slotRecord(slot);
  beginString(database, isCounterRecord(record) ? formOfRecord(record) : DECIMAL);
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
