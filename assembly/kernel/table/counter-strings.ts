// Counter strings in the table (counters/record.ts): loading and storing them, increments, and expiry.

import { expiredUpTo, lastStamp, mintStamp } from "../clock";
import { DECIMAL, SKETCH } from "../counters/amounts";
import { BASE_DELETED, BASE_NUMBER, BASE_OTHER, BASE_UNKNOWN, Counter, formOf, headerOf, shareCount } from "../counters/block";
import {
  beginCounter,
  expireCounter,
  hasValue,
  held,
  increment,
  loadBlock,
  loadDeleted,
  loadValue,
  other,
  result,
  resultBlock,
  resultBlockLength,
} from "../counters/combine";
import { canDropValue, droppedBlockLength, dropValue, isPastGrace, placeholderLength } from "../counters/dropped";
import { LastWrite } from "../counters/last-write";
import {
  COUNTER_TAIL_BYTES,
  counterBlock,
  counterBlockLength,
  counterDigest,
  isCounterRecord,
  recordBlock,
  recordBlockLength,
  setRecordBlockLength,
} from "../counters/record";
import { EMPTY_SKETCH, EMPTY_SKETCH_BYTES } from "../counters/sketches";
import { copyCalled, sameBytes } from "../memory/bytes";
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
import { DIGEST_AT, STATE_BYTES, stateDigest, stateOf, stateRaiseFloor, stateSetExpiry } from "../records/state";
import { hasAllTypes, separatesExpiry } from "../ring-format";
import { countGone, recordDigestWith, recordWord } from "./digests";
import { scheduleDrop } from "./drop-schedule";
import { EVICTION_FLOOR_NODE, evictionFloor } from "./evictions";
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
  const next = floorNode(database) + 1;
  beginCounter(ofForm, floorStamp(database) + (next >> 16), next & 0xffff, false);
}

export function formOfRecord(record: u32): u32 {
  return formOf(recordBlock(record), 1);
}

/** Loads a counter of either form, after loadDeleted() has loaded its stamp and its expiry. */
export function loadCounter(counter: Counter, value: u32, length: u32, block: u32): void {
  if (formOf(block, 1) == form) loadBlock(counter, value, length, block);
  else if (separatesExpiry) loadOtherForm(counter, value, length, block);
  else loadDeleted(counter, counter.stamp, counter.node, 0);
}

const ofOtherForm = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));

/** Loads a counter of the other form: as a plain value if it has no increments, or else as a deletion. */
function loadOtherForm(counter: Counter, value: u32, length: u32, block: u32): void {
  const last = ofOtherForm.readCounter(block, counter.stamp, counter.node, counter.expiry);
  const baseKind = headerOf(block).baseKind;
  const isPlain = last.incrementStamp == 0 && (shareCount(block) != 0 || baseKind == BASE_NUMBER || baseKind == BASE_OTHER);
  loadDeleted(counter, last.stamp, last.node, isPlain ? last.expiry : 0);
  if (isPlain) loadValue(counter, value, length);
  loadLaterChanges(counter, last);
}

/** Adds the newest stamp to the write that has been loaded, and the expiry if it was changed later. */
export function loadLaterChanges(counter: Counter, last: LastWrite): void {
  counter.stamp = last.newestStamp;
  counter.node = last.newestNode;
  if (!last.hasLaterExpiry()) return;
  counter.expiryStamp = last.expiryStamp;
  counter.expiryNode = <u16>last.expiryNode;
  counter.expiry = last.expiry;
}

/** Like loadValue(), for a string that may be followed by a tag. */
export function loadString(counter: Counter, value: u32, length: u32, isTagged: bool): void {
  loadValue(counter, value, length);
  if (!isTagged || !separatesExpiry || form == SKETCH) return;
  counter.baseKind = BASE_OTHER;
  counter.baseHigh = load<u32>(value + length);
  counter.baseLow = 0;
}

/** Loads a record of any type into `held`. */
export function loadRecord(record: u32): void {
  const flags = recordFlags(record);
  loadDeleted(held, recordStamp(record), recordNode(record), flags & FLAG_OBJECT ? 0 : recordExpiry(record));
  if (isCounterRecord(record)) loadCounter(held, recordValue(record), recordValueLength(record), recordBlock(record));
  else if (!(flags & (FLAG_OBJECT | FLAG_TOMBSTONE))) loadString(held, recordValue(record), recordValueLength(record), (flags & FLAG_TAGGED) != 0);
}

const emptyState: u32 = <u32>memory.data(STATE_BYTES, 8);

/**
 * Returns the digest of `result`. A deleted key has no type, so a deleted counter has the digest of an
 * empty collection. Which of the two a replica holds depends on the order of the frames.
 */
function digestOfResult(expiryAndNode: u64): u64 {
  const isDeleted = result.count == 0 && result.cutoff == 0 && (result.baseKind == BASE_DELETED || result.baseStamp == 0);
  if (!isDeleted || !separatesExpiry) {
    return hashBytes(result.value, result.length, hashBytes(resultBlock, resultBlockLength, mix(result.stamp) + expiryAndNode));
  }
  memory.fill(emptyState, 0, STATE_BYTES);
  if (result.expiryStamp != result.baseStamp || result.expiryNode != result.baseNode) {
    stateSetExpiry(emptyState, result.expiry, result.expiryStamp, result.expiryNode);
  }
  stateRaiseFloor(emptyState, result.baseStamp, result.baseNode);
  return stateDigest(emptyState);
}

/**
 * Stores `result` in place of the record in a slot, which is 0 if the key has none. `state` is the value
 * of the counter frame from which `other` was loaded, or 0.
 */
export function storeResult(database: u32, slot: u32, hash: u32, key: u32, keyLength: u32, state: u32): i32 {
  const old = slot == 0 ? 0 : slotRecord(slot);
  const isCounter = old != 0 && isCounterRecord(old);
  const hasSameStamp = isCounter && recordStamp(old) == result.stamp && recordNode(old) == result.node;
  const expiryAndNode = (result.expiry << 16) | result.node;
  let digest = digestOfResult(expiryAndNode);
  if (hasSameStamp && recordWord(old) == digest) return MERGE_EQUAL;
  const blockLength = isPastGrace(result.expiry) ? dropResultValue() : resultBlockLength;
  if (result.expiry != 0) {
    // The value may have been dropped, here or by a sender whose clock is ahead.
    const isCurrent = state != 0 && other.stamp == result.stamp && other.node == result.node && other.expiry == result.expiry;
    let sent: u64 = isCurrent ? counterDigest(state, other.stamp) : 0;
    if (sent != 0 && !isResultBlock(counterBlock(state), counterBlockLength(state), blockLength)) sent = 0;
    if (hasSameStamp && holdsDroppedResult(old, blockLength)) {
      // Replicas that differ only in their digests agree on the one that both can compute.
      if (isCurrent && sent != recordWord(old)) recordDigestWith(old, digest);
      return MERGE_EQUAL;
    }
    if (sent != 0) digest = sent;
  }
  const length = result.length;
  const bodyLength = length + COUNTER_TAIL_BYTES + blockLength;
  // Only a plain record can be overwritten in place.
  if (isCounter && recordSize(old) - recordBytes(keyLength, bodyLength) <= MAX_WASTE_BYTES) makePlain(old);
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
  setRecordBlockLength(record, blockLength);
  copyCalled(tail + COUNTER_TAIL_BYTES, resultBlock, blockLength);
  recordDigestWith(record, digest);
  if (isHidden) scheduleDrop(record);
  return MERGE_CHANGED;
}

/** Drops the value of `result`, if it has one, and returns the length of its block. */
function dropResultValue(): u32 {
  if (!canDropValue(resultBlock, result.value, result.length)) return resultBlockLength;
  dropValue(resultBlock);
  result.value = EMPTY_SKETCH;
  result.length = placeholderLength(resultBlock);
  return droppedBlockLength(resultBlock);
}

/** Returns true if `result` has no value, and a counter with the same stamp equals it. */
function holdsDroppedResult(record: u32, blockLength: u32): bool {
  const lacksValue = form == SKETCH ? result.length == EMPTY_SKETCH_BYTES : headerOf(resultBlock).baseKind == BASE_UNKNOWN;
  return lacksValue && recordExpiry(record) == result.expiry && isResultBlock(recordBlock(record), recordBlockLength(record), blockLength);
}

function isResultBlock(block: u32, length: u32, resultLength: u32): bool {
  return length == resultLength && sameBytes(block, resultBlock, length);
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
  else if (evictionFloor(database, hash) > floorStamp(database)) loadDeleted(held, evictionFloor(database, hash), EVICTION_FLOOR_NODE, 0);
  const hasExpired = held.expiry != 0 && (held.expiry <= expiredUpTo || !hasValue(held));
  const stamp = mintStamp();
  // A sketch with the stamp of its base cannot be distinguished from a plain value.
  if (separatesExpiry && ofForm == SKETCH && stamp == held.baseStamp) return false;
  return increment(value, length, stamp, hasExpired) && storeResult(database, slot, hash, key, keyLength, 0) != MERGE_NO_MEMORY;
}

/** The newest stamp when setSeparateExpiry() was enabled, or 0 if it is disabled. */
let separateUpTo: u64 = 0;

/**
 * Sets whether a plain string or hash field whose expiry changes becomes a counter without shares. A
 * counter's value keeps its old stamp, so a concurrent write or deletion on another member still
 * replaces the value.
 */
export function setSeparateExpiry(enabled: u32): void {
  separateUpTo = enabled != 0 ? lastStamp : 0;
}

/**
 * Returns true if a value keeps its stamp when its expiry changes. A value that was written in the same
 * step, as by HSETEX, need not: no other member has seen it, and a plain value takes less memory.
 */
export function keepsStamp(database: u32, stamp: u64): bool {
  return stamp <= separateUpTo && writesShares(database);
}

/** More than a string grows when it becomes a counter without shares. */
const SEPARATE_EXPIRY_BYTES: u32 = 128;

/** Returns true if a plain string gets its expiry from writeCounterExpiry(). */
export function getsSeparateExpiry(database: u32, record: u32): bool {
  if (recordFlags(record) & FLAG_OBJECT || !keepsStamp(database, recordStamp(record))) return false;
  // Members of 0.3.0 know no tag in a counter, and refuse a counter at their memory limit.
  return separatesExpiry || !(recordFlags(record) & FLAG_TAGGED || isLimitedAt(SEPARATE_EXPIRY_BYTES));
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
  return storeResult(database, slot, recordHash(record), recordKey(record), recordKeyLength(record), 0) != MERGE_NO_MEMORY;
}

/** Hides the expired counter in a slot. It keeps its shares, because a newer expiry may still arrive. */
export function hideCounter(database: u32, slot: u32): void {
  const record = slotRecord(slot);
  if (observers & LISTS) listingChanges(database, slot, GONE);
  recordSetFlags(record, database | FLAG_TOMBSTONE);
  slotSet(database, slot, record, MARK_TOMBSTONE);
  written(record);
  scheduleDrop(record);
}
