// Applies the records of other nodes. The last write wins in any order of arrival, so replicas that
// have seen the same records hold the same data. Tombstones and floors count as records.
// Collections and counters are merged (merge/merge.ts).

import { APPLIED } from "../../../generated/ring";
import { expiredUpTo, noteChange, now } from "../../clock";
import { STORED } from "../../counters/last-write";
import { COUNTER, isCounterRecord } from "../../counters/record";
import { RING } from "../../features";
import { copyBytes } from "../../memory/bytes";
import { mergeCounterString } from "../../merge/counter-strings";
import { lastWriteOfRecord } from "../../merge/last-write";
import { beginReplacing, endReplacing, isContested, mergeFloor, mergeState, winnerNode, winnerStamp } from "../../merge/merge";
import { isValidState } from "../../merge/state-format";
import { arenaHasRoom } from "../../records/arena";
import { floorNode, floorStamp } from "../../records/floors";
import { MERGE_STALE } from "../../records/merge-results";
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
  recordKeyLength,
  recordNode,
  recordStamp,
  recordValue,
  TAG_BYTES,
} from "../../records/record";
import { recordStampWith } from "../../table/digests";
import { entryBury, entryOverwrite } from "../../table/entries";
import { isRegion } from "../../table/evictions";
import { isTrusting, newestGrave, noteDeath, refusedBy } from "../../table/graves";
import { entryPut, entryPutCalled } from "../../table/put";
import { staysEvicted } from "../../table/region-cache";
import { fits, hasRoom, insistsOnRemovals, makeRoom, makeRoomInPlace } from "../../table/room";
import { completeWrite } from "../../table/states";
import { MARK_TOMBSTONE, MARK_VOLATILE, slotMarks, slotRecord, tableFind, tableFindAt } from "../../table/table";
import { bytesOf } from "../../types/copy";
import { FRAME_OBJECT, FRAME_TAGGED, FRAME_TOMBSTONE, isNewer } from "../links/frames";

/** The record has been stored. */
export const APPLY_APPLIED: i32 = APPLIED.applied;
/** The table already holds the record. */
export const APPLY_EQUAL: i32 = APPLIED.equal;
/** The table holds a newer record, or the floor covers this one. See heldStamp. */
export const APPLY_STALE: i32 = APPLIED.stale;
/** There is no memory for the record. */
export const APPLY_NO_MEMORY: i32 = APPLIED.noMemory;
/** The record's stamp is too far ahead of this node's clock. */
export const APPLY_TOO_FAR_AHEAD: i32 = APPLIED.tooFarAhead;
/** The host must handle it: a malformed state frame, or any state frame on a standalone node. */
export const APPLY_OBJECT: i32 = APPLIED.object;

/**
 * After a stale record or an applied tombstone: the stamp and node that the table held for the key,
 * or the floor if that is newer. Both are 0 if there was nothing.
 */
export let heldStamp: u64 = 0;
export let heldNode: u32 = 0;
/** True if the applied tombstone removed a live key. */
export let heldAlive: bool = false;

/**
 * Applies a record and returns an APPLY_ result. `expiryAndNode` is as in a record. `flags` may
 * have FRAME_TOMBSTONE (no value), FRAME_OBJECT (a state frame) or FRAME_TAGGED. An expired string
 * becomes a tombstone with the same stamp. The caller has checked that the stamp is not too far
 * ahead, and has observed it.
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

/** Like entryApply(), with a slot that tableFindAt() tries first. */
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
  const isCopyToRegion = RING && isRegion && isTrusting;
  if (isCopyToRegion && staysEvicted(hash, stamp, expiryAndNode >> 16, valueLength, flags) && tableFind(database, hash, key, keyLength) == 0) return APPLY_EQUAL;
  if (flags & FRAME_OBJECT) return RING ? applyState(database, hash, key, keyLength, value, valueLength, stamp, expiryAndNode) : APPLY_OBJECT;
  const node = <u32>expiryAndNode & 0xffff;
  let beforeStamp = floorStamp(database);
  let beforeNode = floorNode(database);
  if (!isNewer(stamp, node, beforeStamp, beforeNode)) {
    // The floor already represents this deletion.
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
      const wasAlive = (recordFlags(record) & FLAG_TOMBSTONE) == 0 && recordExpiry(record) - 1 >= now;
      const deletesMerged = RING && (flags & FRAME_TOMBSTONE) != 0 && isMerged(record) && wasAlive;
      if (RING && isMerged(record) && !mergeOlder(record, key, keyLength, value, valueLength, stamp, expiryAndNode, flags)) return APPLY_NO_MEMORY;
      stale(beforeStamp, beforeNode);
      // A deletion that has removed every element or share has succeeded, despite the newer stamp. If
      // it were refused, its next attempt would find nothing, and DEL would reply 0.
      if (!deletesMerged || !(slotMarks(tableFind(database, hash, key, keyLength)) & MARK_TOMBSTONE)) return APPLY_STALE;
      heldAlive = true;
      return APPLY_APPLIED;
    }
  } else if (RING && stamp <= newestGrave) {
    const grave = refusedBy(key, keyLength, stamp);
    if (grave != 0) return flags & FRAME_TOMBSTONE ? APPLY_EQUAL : stale(grave, 0);
  }
  const expiry = expiryAndNode >> 16;
  if (flags & FRAME_TOMBSTONE || (expiry != 0 && expiry <= (RING ? expiredUpTo : now))) {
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
 * Returns the bytes that are added by replacing a record. This is 0 if only the expiry changes, and
 * otherwise at least 1.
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
function mergeOlder(record: u32, key: u32, keyLength: u32, value: u32, length: u32, stamp: u64, expiryAndNode: u64, flags: u32): bool {
  const database = recordDatabase(record);
  const hash = recordHash(record);
  const node = <u32>expiryAndNode & 0xffff;
  if (isCounterRecord(record)) return mergeCounterString(database, hash, key, keyLength, value, length, stamp, expiryAndNode, flags) != APPLY_NO_MEMORY;
  if (!(flags & FRAME_TOMBSTONE) && isContested(record, COUNTER, stamp, node)) {
    completeWrite();
    const last = lastWriteOfRecord(record);
    if (last.isBefore(stamp, node, STORED)) {
      beginReplacing(record, last);
      const outcome = entryApply(database, hash, key, keyLength, value, length, stamp, expiryAndNode, flags);
      return endReplacing(database, hash, key, keyLength, last, outcome) != APPLY_NO_MEMORY;
    }
  }
  mergeFloor(database, record, stamp, node);
  return true;
}

/** Merges a state frame. The MERGE_ results have the same numbers as the APPLY_ results. */
function applyState(database: u32, hash: u32, key: u32, keyLength: u32, value: u32, length: u32, stamp: u64, expiryAndNode: u64): i32 {
  if (!isValidState(value, length, stamp, <u32>expiryAndNode & 0xffff, expiryAndNode >> 16)) return APPLY_OBJECT;
  const merged = mergeState(database, hash, key, keyLength, value, length, stamp, expiryAndNode);
  return merged == MERGE_STALE ? stale(winnerStamp, winnerNode) : merged;
}

/** Saves the stamp that the table holds, and returns APPLY_STALE. */
function stale(stamp: u64, node: u32): i32 {
  heldStamp = stamp;
  heldNode = node;
  return APPLY_STALE;
}

/**
 * The fast path of entryApplyAt(), for a plain value that overwrites an older one in place. Returns
 * false, with nothing changed, if entryApplyAt() is needed.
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
  // A standalone node has no tombstones.
  if (!RING && slot == 0) return APPLY_EQUAL;
  const bytes = recordBytes(keyLength, 0);
  // There is nothing to remove, and the memory that is left below the ceiling is needed for copying.
  if (RING && insistsOnRemovals && slot == 0 && !fits(bytes)) return APPLY_EQUAL;
  // Deletions succeed at the memory limit. Only the ceiling stops a deletion that needs a new
  // record.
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

/** Returns true if the entry in a slot is neither a tombstone nor expired. */
function isAlive(slot: u32): bool {
  const marks = slotMarks(slot);
  if (marks & MARK_TOMBSTONE) return false;
  return recordExpiry(slotRecord(slot)) - 1 >= now;
}
