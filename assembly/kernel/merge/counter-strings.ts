// Merges counter strings with whatever another member has written to the key.
//
// A plain write that is newer than everything in a counter replaces it like any other record. An
// older string becomes the counter's base. An older tombstone, collection or counter of the other
// form counts as a deletion at its last write. A later change of its expiry applies to the result.

import { FRAME_AT } from "../../generated/frames";
import { expiredUpTo, noteChange } from "../clock";
import { DECIMAL } from "../counters/amounts";
import { Counter, formOf, headerOf } from "../counters/block";
import {
  hasValue,
  held,
  loadDeleted,
  mergeCounters,
  oldestNews,
  other,
  result,
  resultBlock,
  resultBlockLength,
} from "../counters/combine";
import { LastWrite } from "../counters/last-write";
import {
  COUNTER_STATE_BYTES,
  counterBlock,
  counterLength,
  counterValue,
  isCounterFrame,
  isCounterRecord,
  putCounterState,
  recordBlock,
} from "../counters/record";
import { MERGE_CHANGED, MERGE_EQUAL, MERGE_NO_MEMORY } from "../records/merge-results";
import {
  recordDatabase,
  recordHash,
  recordKey,
  recordKeyLength,
  recordNode,
  recordStamp,
  TAG_BYTES,
} from "../records/record";
import {
  FRAME_OBJECT,
  FRAME_TAGGED,
  FRAME_TOMBSTONE,
  frameDatabase,
  frameExpiryAndNode,
  frameFlags,
  frameKeyLength,
  frameNode,
  frameStamp,
  frameValue,
  frameValueLength,
  isNewer,
  KEY_HEADER_BYTES,
} from "../ring/links/frames";
import { separatesExpiry } from "../ring-format";
import { beginString, formOfRecord, loadCounter, loadLaterChanges, loadRecord, loadString, storeResult } from "../table/counter-strings";
import { drop } from "../table/entries";
import { noteDeath, noteMerged } from "../table/graves";
import { insistsOnRemovals } from "../table/room";
import { slotRecord, tableFind } from "../table/table";

/** Loads the parts of a frame. With FRAME_OBJECT in `flags`, it must be a counter's. */
function loadWrite(counter: Counter, value: u32, length: u32, stamp: u64, expiryAndNode: u64, flags: u32): void {
  loadDeleted(counter, stamp, <u32>expiryAndNode & 0xffff, expiryAndNode >> 16);
  if (flags & FRAME_OBJECT) loadCounter(counter, counterValue(value), counterLength(value), counterBlock(value));
  else if (!(flags & FRAME_TOMBSTONE)) loadString(counter, value, length - (flags & FRAME_TAGGED ? TAG_BYTES : 0), (flags & FRAME_TAGGED) != 0);
}

const ofFirst = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));
const ofSecond = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));

/** Returns the form in which two strings merge, given the newest stamp of each, and its block or 0. */
function commonForm(first: u32, firstStamp: u64, firstNode: u32, second: u32, secondStamp: u64, secondNode: u32): u32 {
  if (!separatesExpiry) {
    return formOf(first == 0 || (second != 0 && isNewer(secondStamp, secondNode, firstStamp, firstNode)) ? second : first, 1);
  }
  if (first == 0) ofFirst.readPlain(firstStamp, firstNode);
  else ofFirst.readCounter(first, firstStamp, firstNode, 0);
  if (second == 0) ofSecond.readPlain(secondStamp, secondNode);
  else ofSecond.readCounter(second, secondStamp, secondNode, 0);
  // The last write decides. A value without increments would fit either form.
  if (ofFirst.incrementStamp != 0 && !ofFirst.precedes(ofSecond)) return formOf(first, 1);
  return ofSecond.incrementStamp != 0 && !ofSecond.precedes(ofFirst) ? formOf(second, 1) : DECIMAL;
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
  const heldBlock = record != 0 && isCounterRecord(record) ? recordBlock(record) : 0;
  const heldStamp = record == 0 ? <u64>0 : recordStamp(record);
  const heldNode = record == 0 ? 0 : recordNode(record);
  const block = flags & FRAME_OBJECT ? counterBlock(value) : 0;
  beginString(database, commonForm(heldBlock, heldStamp, heldNode, block, stamp, <u32>expiryAndNode & 0xffff));
  if (record != 0) loadRecord(record);
  loadWrite(other, value, length, stamp, expiryAndNode, flags);
  return storeMerged(database, slot, hash, key, keyLength, block == 0 ? 0 : value);
}

/** Merges `held` and `other`, and stores the result. For `state`, see storeResult(). */
function storeMerged(database: u32, slot: u32, hash: u32, key: u32, keyLength: u32, state: u32): i32 {
  if (!mergeCounters()) return MERGE_NO_MEMORY;
  const outcome = storeResult(database, slot, hash, key, keyLength, state);
  if (outcome == MERGE_NO_MEMORY && insistsOnRemovals && slot != 0) return applyOnlyRemoval(database, slot);
  if (outcome != MERGE_CHANGED) return outcome;
  noteChange();
  noteMerged(key, keyLength, oldestNews);
  if (!hasValue(result)) noteDeath(key, keyLength, other.stamp);
  return outcome;
}

/**
 * Handles a merge whose result does not fit into memory. Deletes the local value if the incoming write
 * has expired or replaced it, and skips a write that removes nothing. Otherwise the merge fails.
 */
function applyOnlyRemoval(database: u32, slot: u32): i32 {
  const record = slotRecord(slot);
  const isGone = !hasValue(result) || result.expiry - 1 < expiredUpTo;
  if (recordStamp(record) < (isGone ? result.stamp : result.baseStamp)) return dropWithoutTombstone(database, slot);
  const keepsBase = isCounterRecord(record) && headerOf(recordBlock(record)).baseStamp == result.baseStamp;
  return keepsBase && !isGone ? MERGE_EQUAL : MERGE_NO_MEMORY;
}

/**
 * Deletes an outdated key when there is no memory for its new value or tombstone. The replica fetches
 * the key's current state when it catches up.
 */
export function dropWithoutTombstone(database: u32, slot: u32): i32 {
  drop(database, slot);
  noteChange();
  return MERGE_CHANGED;
}

/** Merges the last write of a collection that a string has replaced, as a deletion, and its later expiry. */
export function mergeReplacedIntoString(database: u32, slot: u32, key: u32, keyLength: u32, last: LastWrite): i32 {
  const record = slotRecord(slot);
  beginString(database, isCounterRecord(record) ? formOfRecord(record) : DECIMAL);
  loadRecord(record);
  loadDeleted(other, last.stamp, last.node, 0);
  loadLaterChanges(other, last);
  if (!isCounterRecord(record) && !isNewer(other.stamp, other.node, held.stamp, held.node)) return MERGE_EQUAL;
  return storeMerged(database, slot, recordHash(record), key, keyLength, 0);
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
  const block = counterBlock(frameValue(newer));
  const olderBlock = isCounterFrame(older) ? counterBlock(frameValue(older)) : 0;
  beginString(frameDatabase(newer), commonForm(block, frameStamp(newer), frameNode(newer), olderBlock, frameStamp(older), frameNode(older)));
  loadFrame(held, newer);
  loadFrame(other, older);
  return mergeCounters() ? KEY_HEADER_BYTES + frameKeyLength(newer) + COUNTER_STATE_BYTES + result.length + resultBlockLength : 0;
}

/** Writes the result of mergeCounterFrames(), whose arguments must still be readable. */
export function putMergedFrame(at: u32, bytes: u32, newer: u32): void {
  memory.copy(at, newer, KEY_HEADER_BYTES + frameKeyLength(newer));
  store<u32>(at, bytes);
  store<u64>(at, (result.expiry << 16) | result.node, FRAME_AT.expiryAndNode);
  putCounterState(frameValue(at), result.stamp, result.node, hasValue(result), result.value, result.length, resultBlock, resultBlockLength);
}
