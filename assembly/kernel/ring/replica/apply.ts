// Applying records of other nodes by stamp: the newer of two wins, whichever comes first, so that
// replicas that have seen the same records hold the same. Tombstones and floors count as records.

import { mergeCounterString } from "../../counters/strings";
import { MERGE_STALE, mergeFloor, mergeState, winnerNode, winnerStamp } from "../../merge/merge";
import { isValidState } from "../../merge/state-format";
import { arenaHasRoom } from "../../records/arena";
import { noteChange, now } from "../../clock";
import { RING } from "../../features";
import { isCounterRecord } from "../../records/counter";
import { recordStampWith } from "../../table/digests";
import { copyBytes } from "../../memory/bytes";
import { entryBury, entryOverwrite, entryPut, entryPutCalled } from "../../table/entries";
import { newestGrave, noteDeath, refusedBy } from "../../table/graves";
import { floorNode, floorStamp } from "../../records/floors";
import {
  FLAG_OBJECT,
  FLAG_TAGGED,
  FLAG_TOMBSTONE,
  isMerged,
  recordBodyLength,
  recordBytes,
  recordDatabase,
  recordExpiry,
  recordFlags,
  recordHash,
  recordKey,
  recordKeyLength,
  recordNode,
  recordStamp,
  recordValue,
  TAG_BYTES,
} from "../../records/record";
import { hasRoom, makeRoom, makeRoomInPlace } from "../../table/room";
import { MARK_TOMBSTONE, MARK_VOLATILE, slotMarks, slotRecord, tableFind, tableFindAt } from "../../table/table";
import { bytesOf } from "../../types/copy";
import { FRAME_OBJECT, FRAME_TAGGED, FRAME_TOMBSTONE, isNewer } from "../links/frames";

/** The record is in the table now. */
export const APPLY_APPLIED: i32 = 0;
/** The table holds it already. */
export const APPLY_EQUAL: i32 = 1;
/** The table holds a newer one, or its floor is not below: see heldStamp. */
export const APPLY_STALE: i32 = 2;
/** There is no memory for it. */
export const APPLY_NO_MEMORY: i32 = 3;
/** Its stamp is too far ahead of this node's clock. */
export const APPLY_TOO_FAR_AHEAD: i32 = 4;
/** The host must handle it: a malformed state frame, or any state frame on a standalone node. */
export const APPLY_OBJECT: i32 = 5;

/**
 * Of what was stale, and of a tombstone: stamp and node of what was held for the key (a floor
 * included, where that is newer), 0 and 0 for nothing.
 */
export let heldStamp: u64 = 0;
export let heldNode: u32 = 0;
/** Whether a tombstone that was applied removed something that was alive. */
export let heldAlive: bool = false;

/**
 * Applies a record by stamp. `expiryAndNode` as in a record; `flags`: FRAME_TOMBSTONE (no value),
 * FRAME_OBJECT (always APPLY_OBJECT), FRAME_TAGGED. One that has expired already becomes a
 * tombstone with its stamp. The stamp must not be too far ahead, and has been observed. Returns an
 * APPLY_.
 */
export function entryApply(
  database: u32,
  hash: u32,
  key: u32,
  keyLength: u32,
  value: u32,
  valueLength: u32,
  stamp: u64,
  expiryAndNode: u64,
  flags: u32,
): i32 {
  return entryApplyAt(0, database, hash, key, keyLength, value, valueLength, stamp, expiryAndNode, flags);
}

/** The same with the slot that tableFindAt() may try first. */
// @ts-ignore: decorator
@inline
export function entryApplyAt(
  hint: u32,
  database: u32,
  hash: u32,
  key: u32,
  keyLength: u32,
  value: u32,
  valueLength: u32,
  stamp: u64,
  expiryAndNode: u64,
  flags: u32,
): i32 {
  if (flags & FRAME_OBJECT) return RING ? applyState(database, hash, key, keyLength, value, valueLength, stamp, expiryAndNode) : APPLY_OBJECT;
  const node = <u32>expiryAndNode & 0xffff;
  let beforeStamp = floorStamp(database);
  let beforeNode = floorNode(database);
  if (!isNewer(stamp, node, beforeStamp, beforeNode)) {
    // That a key is gone by this very floor is held.
    if (flags & FRAME_TOMBSTONE && stamp == beforeStamp && node == beforeNode) return APPLY_EQUAL;
    return stale(beforeStamp, beforeNode);
  }
  let slot = tableFindAt(hint, database, hash, key, keyLength);
  if (slot != 0) {
    const record = slotRecord(slot);
    beforeStamp = recordStamp(record);
    beforeNode = recordNode(record);
    if (!isNewer(stamp, node, beforeStamp, beforeNode)) {
      if (stamp == beforeStamp && node == beforeNode) return APPLY_EQUAL;
      if (isMerged(record) && !mergeOlder(record, value, valueLength, stamp, expiryAndNode, flags)) return APPLY_NO_MEMORY;
      return stale(beforeStamp, beforeNode);
    }
  } else if (RING && stamp <= newestGrave) {
    const grave = refusedBy(key, keyLength, stamp);
    if (grave != 0) return flags & FRAME_TOMBSTONE ? APPLY_EQUAL : stale(grave, 0);
  }
  const expiry = expiryAndNode >> 16;
  if (flags & FRAME_TOMBSTONE || (expiry != 0 && expiry <= now)) {
    stale(beforeStamp, beforeNode);
    return bury(database, slot, hash, key, keyLength, stamp, expiryAndNode);
  }
  const bytes = recordBytes(keyLength, valueLength);
  if (!hasRoom(bytes)) {
    const growth = slot == 0 ? bytes : growthOf(slotRecord(slot), bytes, value, valueLength, flags);
    if (!makeRoomInPlace(bytes, growth)) return APPLY_NO_MEMORY;
    slot = tableFind(database, hash, key, keyLength);
  }
  const marks: u32 = expiry != 0 ? MARK_VOLATILE : 0;
  const tagged = (flags & FRAME_TAGGED) != 0;
  const length = tagged ? valueLength - TAG_BYTES : valueLength;
  const record = entryPut(database, slot, hash, key, keyLength, length, tagged ? FLAG_TAGGED : 0, marks, 0, expiryAndNode != 0);
  if (record == 0) return APPLY_NO_MEMORY;
  recordStampWith(record, stamp, expiryAndNode);
  copyBytes(recordValue(record), value, valueLength);
  noteChange();
  return APPLY_APPLIED;
}

/**
 * Bytes that are added where a record takes the place of another one: 0 for the same value, which
 * only expires otherwise, else at least 1.
 */
function growthOf(record: u32, bytes: u32, value: u32, valueLength: u32, frameFlags: u32): u32 {
  const flags = recordFlags(record);
  let taken = <u64>recordBytes(recordKeyLength(record), recordBodyLength(record));
  if (flags & FLAG_OBJECT) taken += RING ? <u64>bytesOf(record) : 0;
  else if (!(flags & FLAG_TOMBSTONE) && ((flags & FLAG_TAGGED) != 0) == ((frameFlags & FRAME_TAGGED) != 0)) {
    const isSame = recordBodyLength(record) == valueLength && memory.compare(recordValue(record), value, valueLength) == 0;
    if (isSame) return 0;
  }
  return bytes > taken ? <u32>(bytes - taken) : 1;
}

/** Merges a plain write that is older than a collection or a counter. Returns false if there is no memory. */
function mergeOlder(record: u32, value: u32, length: u32, stamp: u64, expiryAndNode: u64, flags: u32): bool {
  const database = recordDatabase(record);
  if (isCounterRecord(record)) {
    const key = recordKey(record);
    return mergeCounterString(database, recordHash(record), key, recordKeyLength(record), value, length, stamp, expiryAndNode, flags) != APPLY_NO_MEMORY;
  }
  mergeFloor(database, record, stamp, <u32>expiryAndNode & 0xffff);
  return true;
}

/** Merges a state frame. The MERGE_ results have the same numbers as the APPLY_ results. */
function applyState(database: u32, hash: u32, key: u32, keyLength: u32, value: u32, length: u32, stamp: u64, expiryAndNode: u64): i32 {
  if (!isValidState(value, length, stamp, <u32>expiryAndNode & 0xffff, expiryAndNode >> 16)) return APPLY_OBJECT;
  const merged = mergeState(database, hash, key, keyLength, value, length, stamp, expiryAndNode);
  return merged == MERGE_STALE ? stale(winnerStamp, winnerNode) : merged;
}

/** Notes what is held. */
function stale(stamp: u64, node: u32): i32 {
  heldStamp = stamp;
  heldNode = node;
  return APPLY_STALE;
}

/**
 * As entryApplyAt() for a plain value, where all that it does is to overwrite one that is older:
 * the common case. False, with nothing done, when entryApplyAt() must look closer.
 */
// @ts-ignore: decorator
@inline
export function applyOver(
  slot: u32,
  database: u32,
  key: u32,
  keyLength: u32,
  value: u32,
  valueLength: u32,
  stamp: u64,
  node: u64,
): bool {
  if (stamp <= recordStamp(slotRecord(slot)) || stamp <= floorStamp(database) || !hasRoom(recordBytes(keyLength, valueLength))) return false;
  const record = entryOverwrite(slot, database, key, keyLength, value, valueLength);
  if (record == 0) return false;
  recordStampWith(record, stamp, node);
  noteChange();
  return true;
}

function bury(database: u32, slot: u32, hash: u32, key: u32, keyLength: u32, stamp: u64, expiryAndNode: u64): i32 {
  heldAlive = slot != 0 && isAlive(slot);
  // A node that is alone keeps no tombstones.
  if (!RING && slot == 0) return APPLY_EQUAL;
  const bytes = recordBytes(keyLength, 0);
  // Deletions go through at the memory limit; only the ceiling stops those that need a new record.
  if (slot == 0 && !arenaHasRoom(bytes)) {
    if (!makeRoom(bytes)) return APPLY_NO_MEMORY;
    slot = tableFind(database, hash, key, keyLength);
  }
  noteDeath(key, keyLength, stamp);
  if (slot != 0) {
    entryBury(database, slot, stamp, expiryAndNode);
  } else {
    const record = entryPutCalled(database, 0, hash, key, keyLength, 0, FLAG_TOMBSTONE, MARK_TOMBSTONE);
    if (record == 0) return APPLY_NO_MEMORY;
    recordStampWith(record, stamp, expiryAndNode);
  }
  noteChange();
  return APPLY_APPLIED;
}

/** Whether the entry in a slot is neither a tombstone nor expired. */
function isAlive(slot: u32): bool {
  const marks = slotMarks(slot);
  if (marks & MARK_TOMBSTONE) return false;
  return recordExpiry(slotRecord(slot)) - 1 >= now;
}
