// The operations that commands use on the table's entries: lookup with expiry, writing, removal,
// and tombstones.
//
// Addresses of records and slots are valid until the next entryWrite(), entryRemove(), or lookup
// that may expire a key.

import { accessClock, expiredUpTo, mintStamp, nodeIndex, noteChange, retainedBelow } from "../clock";
import { hasExpiringFields } from "../collections/shape";
import { isCounterRecord } from "../counters/record";
import { noteFreed, noteGone } from "../disk/changes";
import { RING } from "../features";
import { copyBytes } from "../memory/bytes";
import { arenaFree, arenaTake } from "../records/arena";
import { KEY_VISIBLE } from "../records/journal";
import { loneWaste } from "../records/lone-record";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  isMerged,
  isPlainIn,
  nextAccess,
  recordBytes,
  recordDatabase,
  recordExpiry,
  recordExpiryAndNode,
  recordFlags,
  recordHash,
  recordKey,
  recordKeyLength,
  recordRoom,
  recordSetExpiry,
  recordSetStamp,
  recordSize,
  recordStamp,
} from "../records/record";
import { stateHasPassed, stateOf } from "../records/state";
import { keepsTombstones } from "../records/tombstones";
import { noteReady } from "./awaited";
import { getsSeparateExpiry, hideCounter, writeCounterExpiry } from "./counter-strings";
import { countGone, digestsOn, noteStamp, recordStampWith } from "./digests";
import { noteDirty } from "./dirty-keys";
import { floorLimit, noteEvicted, noteLookup } from "./evictions";
import { expireFields } from "./expired-fields";
import { GONE, listingChanges } from "./listing";
import { expiryPlace } from "./lone-entries";
import { lookupsInit } from "./lookups";
import { LISTS, observers, WAITS } from "./observers";
import { entryPut, entryPutCalled, makePlain } from "./put";
import { stateChanged, stateEmpty, stateExpire, stateWriteExpiry } from "./states";
import {
  DATABASES,
  isKey,
  MARK_FIELDS,
  MARK_TOMBSTONE,
  MARK_VOLATILE,
  slotMarks,
  slotRecord,
  slotSet,
  tableEntries,
  tableFind,
  tableFindHinted,
  tableRemove,
  tableTombstones,
} from "./table";
import { discard, fill, MAX_WASTE_BYTES, written } from "./written";
import { saveString, undoOn } from "./undo-log";
import { canUndo, setLogsBlocks } from "../collections/block-log";
import { logKey, logRemoval, logsKeys, logSlot } from "./lone-undo-log";


/** The number of entries that have expired. */
export let expiredEntries: u64 = 0;

/** The slot of the record that entryFind() has returned. */
export let foundSlot: u32 = 0;

export function entriesInit(): void {

  expiryHeld = false;
  expiredEntries = 0;
  isEvicting = false;
  evictedEntries = 0;
  lookupsInit();
}

/**
 * Returns the live record of a key and sets `foundSlot`, or returns 0. Expires the key if it is
 * due.
 */
export function entryFind(database: u32, hash: u32, key: u32, length: u32): u32 {
  const slot = tableFindHinted(database, hash, key, length);
  if (RING && floorLimit != 0) noteLookup(database, hash, key, length, slot);
  if (slot == 0) return 0;
  if (!RING && logsKeys) logKey(database, hash, key, length, slot);
  const marks = slotMarks(slot);
  const record = slotRecord(slot);
  if (marks != 0) {
    if (marks & MARK_TOMBSTONE) return 0;
    if (entryExpire(database, slot)) return 0;
  }
  foundSlot = slot;
  return record;
}

/**
 * Creates or replaces the entry of a key, in place if it fits. The caller fills in `valueLength`
 * bytes. The old value stays readable until the next call. Returns the record, or 0 at the memory
 * ceiling, with nothing changed.
 *
 * - `flags`: FLAG_OBJECT, FLAG_RAW or FLAG_TAGGED.
 * - `expiry`: in ms since the epoch, or 0.
 * - `slack`: the bytes to reserve after the value.
 * - `stamp`: used instead of a new stamp when a value is only moved to a larger record. Stamps
 *   count writes, and replicas may need to move a value at different times.
 */
export function entryWrite(
  database: u32,
  hash: u32,
  key: u32,
  keyLength: u32,
  valueLength: u32,
  flags: u32,
  expiry: u64,
  slack: u32,
  stamp: u64 = 0,
): u32 {
  const slot = tableFindHinted(database, hash, key, keyLength);
  const marks: u32 = expiry != 0 ? MARK_VOLATILE : 0;
  const record = entryPut(database, slot, hash, key, keyLength, valueLength, flags, marks, slack, expiry != 0);
  if (record == 0) return 0;
  recordStampWith(record, stamp != 0 ? stamp : mintStamp(), (expiry << 16) | <u64>nodeIndex);
  return record;
}

/**
 * The fast path of entryPut(). It overwrites a plain string without an expiry in place, if the
 * key's record is in `slot` and the new value fits. The caller has checked the memory limit, and
 * sets the stamp, the node and an expiry of 0. Returns the record, or 0, with nothing changed, if
 * entryPut() is needed.
 */
// @ts-ignore: decorator
@inline
export function entryOverwrite(
  slot: u32,
  database: u32,
  key: u32,
  keyLength: u32,
  value: u32,
  valueLength: u32,
): u32 {
  if (slotMarks(slot) != 0) return 0;
  const record = slotRecord(slot);
  if (!isPlainIn(record, database) || isMerged(record) || !isKey(record, key, keyLength)) return 0;
  const left = RING ? recordSize(record) - recordBytes(keyLength, valueLength) : recordRoom(record) - valueLength;
  if (left > (RING ? MAX_WASTE_BYTES : loneWaste(record, MAX_WASTE_BYTES))) return 0;
  fill(record, database, valueLength, 0, nextAccess(record));
  copyBytes(recordKey(record) + keyLength, value, valueLength);
  return record;
}

/**
 * Gives a live record a new stamp because its value is changed in place. A counter becomes a plain
 * string.
 */
export function entryChanged(record: u32): void {
  if (isMerged(record)) makePlain(record);
  written(record);
  noteDirty(record);
  if (!RING && observers & WAITS) noteReady(recordDatabase(record), recordHash(record));
  const stamp = mintStamp();
  if (RING && digestsOn) noteStamp(record, stamp, nodeIndex);
  recordSetStamp(record, stamp, nodeIndex);
}

/**
 * Sets the expiry (ms since the epoch, or 0 for none) of the record in a slot, with a new stamp.
 * Returns false if there is no memory.
 */
export function entrySetExpiry(database: u32, slot: u32, expiry: u64): bool {
  if (RING && isCounterRecord(slotRecord(slot))) return writeCounterExpiry(database, slot, expiry);
  if (RING && getsSeparateExpiry(database, slotRecord(slot)) && writeCounterExpiry(database, slot, expiry)) return true;
  if (isMerged(slotRecord(slot))) {
    stateWriteExpiry(database, slotRecord(slot), expiry);
    return true;
  }
  const record = RING || expiry == 0 ? slotRecord(slot) : expiryPlace(database, slot);
  if (!RING && record == 0) return false;
  recordSetExpiry(record, expiry);
  entryChanged(record);
  slotSet(database, slot, record, (slotMarks(slot) & MARK_FIELDS) | (expiry != 0 ? MARK_VOLATILE : 0));
  return true;
}

/**
 * Removes the live entry in a slot. In a replicated table, this leaves a tombstone with a new
 * stamp.
 */
export function entryRemove(database: u32, slot: u32): void {
  if (keepsTombstones() && database < DATABASES) {
    entryBury(database, slot, mintStamp(), <u64>nodeIndex);
    return;
  }
  if (!RING && logsKeys) logSlot(database, slot);
  noteChange();
  drop(database, slot);
}

/**
 * Writes a tombstone for a missing key if the table is replicated. Returns false at the memory
 * ceiling.
 */
export function entryBuryMissing(database: u32, hash: u32, key: u32, length: u32): bool {
  if (!keepsTombstones() || database >= DATABASES) return true;
  const slot = tableFind(database, hash, key, length);
  if (slot != 0) {
    // The slot has a tombstone, or an expired entry whose removal is paused.
    entryBury(database, slot, mintStamp(), <u64>nodeIndex);
    return true;
  }
  const record = entryPutCalled(database, 0, hash, key, length, 0, FLAG_TOMBSTONE, MARK_TOMBSTONE);
  if (record == 0) return false;
  recordStampWith(record, mintStamp(), <u64>nodeIndex);
  return true;
}

let isEvicting: bool = false;
export let evictedEntries: u64 = 0;

/**
 * While this is set, entries that are removed without a tombstone are counted and reported as
 * evicted.
 */
export function setEvicting(evicting: u32): void {
  isEvicting = evicting != 0;
}

/**
 * Evicts a plain string, but leaves the tombstone that its expiry would leave. A replica that has
 * missed the write then cannot bring an earlier value back.
 */
export function evictToTombstone(database: u32, slot: u32): void {
  const record = slotRecord(slot);
  evictedEntries++;
  entryBury(database, slot, recordStamp(record), recordExpiryAndNode(record));
}

/** Removes the entry in a slot without leaving a tombstone. */
export function drop(database: u32, slot: u32): void {
  if (observers & LISTS) listingChanges(database, slot, GONE);
  const record = slotRecord(slot);
  // Entries that a flush has detached already count as removed.
  if (database < DATABASES) {
    countGone(record);
    noteGone(record, isEvicting);
    noteDirty(record);
    if (isEvicting) evictedEntries++;
    if (RING && isEvicting) noteEvicted(record);
  }
  const wasLogging = !RING && canUndo && setLogsBlocks(logRemoval(database, slot));
  tableRemove(database, slot);
  discard(record);
  if (!RING) setLogsBlocks(wasLogging);
}

/**
 * Expires the live entry in a slot if it is due, and returns true if so. While expiry is paused or
 * the entry is retained, it stays in the table but is invisible. If a hash is not due, this removes
 * its expired fields.
 */
export function entryExpire(database: u32, slot: u32): bool {
  const record = slotRecord(slot);
  const isVolatile = (slotMarks(slot) & MARK_VOLATILE) != 0;
  if (!isVolatile || recordExpiry(record) - 1 >= expiredUpTo) {
    const hasFields = RING ? isVolatile && hasExpiringFields(record) : (slotMarks(slot) & MARK_FIELDS) != 0;
    if (!hasFields || !expireFields(database, slot, record)) return false;
    if (keepsTombstones() && database < DATABASES) stateChanged(database, stateEmpty(database, record), KEY_VISIBLE);
    else drop(database, slot);
    return true;
  }
  if (!expiryHeld && !isRetained(database, slot)) expire(database, slot);
  return true;
}

/** Returns true if the entry in a slot must outlast its expiry, because the clock may be wrong. */
// @ts-ignore: decorator
@inline
export function isRetained(database: u32, slot: u32): bool {
  return RING && retainedBelow != 0 && recordStamp(slotRecord(slot)) < retainedBelow && database < DATABASES;
}

/**
 * Applies the expiry of the entry in a slot, also if it is a hidden collection, which no look-up or
 * sweep visits. The slot's record may change.
 */
export function entryRefresh(database: u32, slot: u32): void {
  const record = slotRecord(slot);
  if (!(slotMarks(slot) & MARK_TOMBSTONE)) entryExpire(database, slot);
  else if (recordFlags(record) & FLAG_OBJECT && recordExpiry(record) - 1 < expiredUpTo && !stateHasPassed(stateOf(record))) stateExpire(database, record);
}

/** Like entryRefresh(), before a write that replaces the entry. An expired entry never stays. */
export function entryRefreshForWrite(database: u32, slot: u32): void {
  if (slotMarks(slot) & MARK_VOLATILE && recordExpiry(slotRecord(slot)) - 1 < expiredUpTo) expire(database, slot);
  else entryRefresh(database, slot);
}

/** True if expired entries stay in the table, invisible to clients (CLIENT PAUSE). */
export let expiryHeld: bool = false;

/** Pauses (1) or resumes (0) the removal of expired entries. */
export function holdExpiry(held: u32): void {
  expiryHeld = held != 0;
}

function expire(database: u32, slot: u32): void {
  expiredEntries++;
  // The tombstone of an expired key has the stamp of the write that set the expiry, so every
  // replica arrives at the same tombstone.
  const record = slotRecord(slot);
  if (!keepsTombstones() || database >= DATABASES) drop(database, slot);
  else if (RING && isCounterRecord(record)) hideCounter(database, slot);
  else if (isMerged(record)) stateExpire(database, record);
  else entryBury(database, slot, recordStamp(record), recordExpiryAndNode(record));
}

/**
 * Replaces the entry in a slot with a tombstone. The expiry in `expiryAndNode` is that of an
 * expired value, or 0 for a deletion.
 */
export function entryBury(database: u32, slot: u32, stamp: u64, expiryAndNode: u64): void {
  if (!RING) {
    drop(database, slot);
    return;
  }
  if (observers & LISTS) listingChanges(database, slot, GONE);
  let record = slotRecord(slot);
  if (undoOn) saveString(record);
  if (isMerged(record)) makePlain(record);
  const keyLength = recordKeyLength(record);
  const small = recordBytes(keyLength, 0);
  const next = recordSize(record) - small > MAX_WASTE_BYTES ? arenaTake(small) : 0;
  if (next != 0) {
    store<u32>(next, load<u32>(record));
    memory.copy(next + 8, record + 8, 20);
    memory.copy(recordKey(next), recordKey(record), keyLength);
    noteFreed(record);
    arenaFree(record);
    record = next;
  }
  fill(record, database, 0, FLAG_TOMBSTONE, accessClock);
  recordStampWith(record, stamp, expiryAndNode);
  slotSet(database, slot, record, MARK_TOMBSTONE);
}

/**
 * Returns the number of live entries in a database. Expired entries count until a lookup or sweep
 * finds them.
 */
export function entriesCount(database: u32): u32 {
  return tableEntries(database) - tableTombstones(database);
}
