// Records with a merge state (records/state.ts) in the table: allocating them, completing a local
// write, expiry, and keeping the slot and the digests in line with the state.
//
// A collection without elements keeps its record, because its floor and its tombstones are needed
// for merging. The record is hidden from clients like the tombstone of a key.

import { nodeIndex, now } from "../clock";
import { setNoted } from "../collections/element";
import { TREE_COUNT } from "../collections/nodes";
import { addRemoved, dropRemoved, findRemoved, removedCount } from "../collections/removed";
import { hasExpiringFields, kindOf, SCORES_AT, sizeAt } from "../collections/shape";
import { combineInit } from "../counters/combine";
import { beginWrite, endWrite, isRecording, pendingFrom, pendingKey, pendingStamp, restampAll } from "../disk/tracking";
import { copyCalled } from "../memory/bytes";
import { arenaTake } from "../records/arena";
import { floorNode, floorStamp } from "../records/floors";
import {
  ENTRY_NAME,
  ENTRY_PATCH,
  ENTRY_PUT,
  entryDatabase,
  entryHash,
  entryName,
  entryNameLength,
  entryType,
  journalClear,
  journalKey,
  journalLength,
  journalStart,
  KEY_VISIBLE,
  KEY_WHOLE,
  nextEntry,
  noteLostEntry,
} from "../records/journal";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  isMerged,
  recordBytes,
  recordExpiry,
  recordFlags,
  recordHash,
  recordIsJournaled,
  recordKey,
  recordKeyLength,
  recordNode,
  recordSetAccess,
  recordSetExpiry,
  recordSetFlags,
  recordSetJournaled,
  recordSetMerged,
  recordSetStamp,
  recordSetValueLength,
  recordStamp,
  recordValue,
  recordValueLength,
} from "../records/record";
import {
  LIVE_SUM_AT,
  STATE_BYTES,
  stateDigest,
  stateExpiry,
  stateHasPassed,
  stateOf,
  stateRaiseFloor,
  stateSetExpiry,
  stateSetPassed,
} from "../records/state";
import { keepsTombstones } from "../records/tombstones";
import { hasAllTypes } from "../ring-format";
import { noteReady } from "./awaited";
import { countGone, recordDigestWith } from "./digests";
import { EVICTION_FLOOR_NODE, evictionFloor } from "./evictions";
import { listingChanges } from "./listing";
import { noteDirty } from "./dirty-keys";
import { LISTS, observers, WAITS } from "./observers";
import {
  COUNTED_FIELDS_ONLY,
  COUNTED_WITH_FIELDS,
  DATABASES,
  MARK_TOMBSTONE,
  MARK_VOLATILE,
  recountFields,
  slotMarks,
  slotRecord,
  slotSet,
  tableFind,
} from "./table";
import { tableInsert, tableReserve } from "./table-grow";
import { accessAfter, discard, freeElements, freeTombstonesOf, MAX_WASTE_BYTES } from "./written";
import { logTombstone, saveReplaced, undoOn } from "./undo-log";

/** True once any record has had a merge state. Until then, checks for a state can be skipped. */
export let hasStates: bool = false;

export function statesInit(): void {
  hasStates = false;
  combineInit();
}

export function noteStates(): void {
  hasStates = true;
}

/** Returns the slot of a record. */
function slotOfRecord(database: u32, record: u32): u32 {
  return tableFind(database, recordHash(record), recordKey(record), recordKeyLength(record));
}

/**
 * Gives a key a new record for a collection whose root has `valueLength` bytes. The record inherits
 * the old one's stamp, visibility and merge state. The stamp of a string or a tombstone becomes the
 * floor. The old value is freed, but stays readable until the next command. Returns 0 at the ceiling.
 */
export function stateWrite(database: u32, hash: u32, key: u32, keyLength: u32, valueLength: u32): u32 {
  const slot = tableFind(database, hash, key, keyLength);
  if (undoOn) saveReplaced(database, hash, key, keyLength, slot);
  if (slot == 0 && !tableReserve(database, hash)) return 0;
  const record = arenaTake(recordBytes(keyLength, valueLength + STATE_BYTES));
  if (record == 0) return 0;
  hasStates = true;
  store<u32>(record, hash);
  memory.fill(record + 8, 0, 16);
  store<u32>(record, keyLength, 24);
  recordSetValueLength(record, valueLength);
  recordSetAccess(record, accessAfter(slot == 0 ? 0 : slotRecord(slot), FLAG_OBJECT), FLAG_OBJECT | database);
  recordSetMerged(record, true);
  copyCalled(recordKey(record), key, keyLength);
  const state = stateOf(record);
  memory.fill(state, 0, STATE_BYTES);
  if (slot == 0) tableInsert(database, hash, record, 0);
  else inherit(database, slot, record);
  const evicted: u64 = slot == 0 ? evictionFloor(database, hash) : 0;
  if (evicted != 0) stateRaiseFloor(state, evicted, EVICTION_FLOOR_NODE);
  if (database < DATABASES) raiseToDatabaseFloor(state, database);
  return record;
}

function inherit(database: u32, slot: u32, record: u32): void {
  const old = slotRecord(slot);
  const state = stateOf(record);
  memory.copy(record + 8, old + 8, 16);
  recordSetFlags(record, recordFlags(record) | (recordFlags(old) & FLAG_TOMBSTONE));
  recordSetJournaled(record, recordIsJournaled(old));
  if (recordFlags(old) & FLAG_OBJECT) {
    memory.copy(state, stateOf(old), STATE_BYTES);
    memory.fill(stateOf(old), 0, STATE_BYTES);
  } else {
    countGone(old);
    stateRaiseFloor(state, recordStamp(old), recordNode(old));
  }
  slotSet(database, slot, record, slotMarks(slot));
  discard(old);
}

/** Raises a state's floor to just above that of its database. Returns true if it was lower. */
export function raiseToDatabaseFloor(state: u32, database: u32): bool {
  const next = floorNode(database) + 1;
  return floorStamp(database) != 0 && stateRaiseFloor(state, floorStamp(database) + (next >> 16), next & 0xffff);
}

/** Resets the state of a record whose elements are all gone, as a deletion with the given stamp would. */
export function stateReset(record: u32, stamp: u64, node: u32): void {
  const state = stateOf(record);
  freeTombstonesOf(record);
  store<u64>(state, 0, LIVE_SUM_AT);
  stateRaiseFloor(state, stamp, node);
  stateSetExpiry(state, 0, 0, 0);
}

/** Bytes of the root of an empty collection. */
const EMPTY_BYTES: u32 = 8;

/** Frees all elements of a record's collection, without tombstones. Returns its new record. */
export function stateEmpty(database: u32, record: u32): u32 {
  const kind = kindOf(record);
  freeElements(record);
  store<u32>(recordValue(record), kind);
  store<u64>(stateOf(record), 0, LIVE_SUM_AT);
  if (recordValueLength(record) <= MAX_WASTE_BYTES) return record;
  const smaller = stateWrite(database, recordHash(record), recordKey(record), recordKeyLength(record), EMPTY_BYTES);
  if (smaller == 0) return record;
  store<u32>(recordValue(smaller), kind);
  return smaller;
}

/** Updates a record's visibility, expiry and digest after its state or its elements have changed. */
export function statePublish(database: u32, record: u32, isVisible: bool): void {
  const state = stateOf(record);
  const slot = slotOfRecord(database, record);
  const expiry = isVisible && stateHasPassed(state) ? 0 : stateExpiry(state);
  const hasFields = isVisible && hasExpiringFields(record);
  let marks = MARK_TOMBSTONE;
  // A slot has no spare bit for fields that expire, so such a hash is marked like a volatile key.
  if (isVisible) marks = expiry != 0 || hasFields ? MARK_VOLATILE : 0;
  if (observers & LISTS) listingChanges(database, slot, marks);
  if (observers & WAITS) noteReady(database, recordHash(record));
  recordSetExpiry(record, expiry);
  slotSet(database, slot, record, marks);
  if (database >= DATABASES) return;
  noteDirty(record);
  let counted: u8 = hasFields && expiry == 0 ? COUNTED_FIELDS_ONLY : 0;
  // An index of field expiries that has become empty remains until the next lookup.
  if (hasFields && load<u32>(recordValue(record) + SCORES_AT, TREE_COUNT) != 0) counted |= COUNTED_WITH_FIELDS;
  recountFields(database, record, counted);
  recordSetFlags(record, (recordFlags(record) & ~FLAG_TOMBSTONE) | (isVisible ? 0 : FLAG_TOMBSTONE));
  recordDigestWith(record, stateDigest(state));
}

/** Publishes a change that has no stamp of its own, such as an expiry, and journals it. */
export function stateChanged(database: u32, record: u32, flags: u32): void {
  statePublish(database, record, sizeAt(record) != 0);
  if (database < DATABASES && isRecording()) journalKey(record, flags);
}

/** Applies the expiry of a record's state, which covers all of its elements. */
export function stateExpire(database: u32, record: u32): void {
  const wasVisible = !(recordFlags(record) & FLAG_TOMBSTONE);
  const empty = stateEmpty(database, record);
  freeTombstonesOf(empty);
  stateSetPassed(stateOf(empty));
  if (wasVisible) stateChanged(database, empty, KEY_VISIBLE);
  else statePublish(database, empty, false);
}

/**
 * Adjusts the expiry of a state for a local write. An expiry that the writer has seen pass becomes
 * a floor, so that a late extension cannot bring back the old elements.
 */
export function stateWrittenAt(state: u32, stamp: u64): void {
  const expiry = stateExpiry(state);
  if (expiry == 0) return;
  if (stateHasPassed(state)) stateRaiseFloor(state, min(expiry << 16, stamp), 0);
  else if (expiry <= stamp >> 16) stateSetExpiry(state, expiry, stamp, nodeIndex);
}

/** Completes the pending write, if there is one: updates the tombstones, and stamps the record. */
export function completeWrite(): void {
  const stamp = pendingStamp;
  if (stamp == 0) return;
  endWrite();
  const key = journalStart() + pendingKey;
  const database = entryDatabase(key);
  const slot = tableFind(database, entryHash(key), entryName(key), entryNameLength(key));
  const record = slot == 0 ? 0 : slotRecord(slot);
  if (record != 0 && isMerged(record)) {
    if (keepsTombstones()) updateTombstones(record, stamp);
    stateWrittenAt(stateOf(record), stamp);
    recordSetStamp(record, stamp, nodeIndex);
    statePublish(database, record, sizeAt(record) != 0);
  }
  if (!isRecording()) journalClear();
}

function updateTombstones(record: u32, stamp: u64): void {
  const state = stateOf(record);
  const end = journalStart() + journalLength();
  for (let entry = journalStart() + pendingFrom; entry < end; entry = nextEntry(entry)) {
    const type = entryType(entry);
    if (type <= ENTRY_NAME || type == ENTRY_PATCH) continue;
    // journalElement() must not merge a later entry into one that has been handled.
    store<u8>(entry, <u8>ENTRY_NAME);
    if (type == ENTRY_PUT && !findRemoved(state, entryName(entry), entryNameLength(entry))) continue;
    if (undoOn) logTombstone(record, entryName(entry), entryNameLength(entry));
    if (type == ENTRY_PUT) {
      dropRemoved(state);
    } else if (addRemoved(state, entryName(entry), entryNameLength(entry), stamp, nodeIndex, 0)) {
      setNoted(isRecording());
    } else {
      noteLostEntry();
    }
  }
}

/**
 * A replica drops the elements when the old expiry passes. If that is this close, in ms, the replica
 * may hear of the new expiry too late, so a collection of up to FEW_RESENT elements is sent whole.
 * Anti-entropy repairs the other cases.
 */
const NEAR_EXPIRY_MS: u64 = 5000;
const FEW_RESENT: u32 = 512;
/** The same for any collection while the ring may have members that cannot be compared. */
const LEGACY_NEAR_EXPIRY_MS: u64 = 3_600_000;

/** Sets the expiry of a visible record as a local write. */
export function stateWriteExpiry(database: u32, record: u32, expiry: u64): void {
  completeWrite();
  const state = stateOf(record);
  const before = recordExpiry(record);
  const stamp = beginWrite(record);
  stateWrittenAt(state, stamp);
  stateSetExpiry(state, expiry, stamp, nodeIndex);
  if (database >= DATABASES) {
    statePublish(database, record, true);
    return;
  }
  const isFew = sizeAt(record) + removedCount(state) <= FEW_RESENT;
  const isNear = hasAllTypes ? isFew && before < now + NEAR_EXPIRY_MS : before < now + LEGACY_NEAR_EXPIRY_MS;
  if (before != 0 && isNear) journalKey(record, KEY_WHOLE);
  completeWrite();
}

/**
 * Completes a record from stateWrite() whose root has been copied from another key. The collection
 * replaces whatever the key held, and all of its elements count as written now.
 */
export function stateAdopt(database: u32, record: u32, expiry: u64): void {
  completeWrite();
  const state = stateOf(record);
  const stamp = beginWrite(record);
  stateReset(record, stamp, nodeIndex);
  if (expiry != 0) stateSetExpiry(state, expiry, stamp, nodeIndex);
  if (database >= DATABASES) {
    statePublish(database, record, true);
    return;
  }
  restampAll(record);
  journalKey(record, KEY_WHOLE);
  completeWrite();
}
