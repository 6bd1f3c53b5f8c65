// Merges counter strings with whatever another member has written to the key.
//
// A plain write that is newer than everything in a counter replaces it like any other record. An
// older string becomes the counter's base. An older tombstone, collection or counter of the other
// form counts as a deletion at its newest stamp.

import { noteChange } from "../clock";
import { Counter, formOf } from "../counters/block";
import {
  hasValue,
  held,
  loadDeleted,
  loadValue,
  mergeCounters,
  oldestNews,
  other,
  result,
  resultBlock,
  resultBlockLength,
} from "../counters/combine";
import {
  COUNTER_STATE_BYTES,
  counterBlock,
  counterLength,
  counterValue,
  isCounterFrame,
  putCounterState,
} from "../counters/record";
import { MERGE_CHANGED, MERGE_NO_MEMORY } from "../records/merge-results";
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
  frameStamp,
  frameValue,
  frameValueLength,
  isNewer,
  KEY_HEADER_BYTES,
} from "../ring/links/frames";
import { beginString, formOfRecord, loadCounter, loadRecord, storeResult } from "../table/counter-strings";
import { noteDeath, noteMerged } from "../table/graves";
import { slotRecord, tableFind } from "../table/table";

/** Loads the parts of a frame. With FRAME_OBJECT in `flags`, it must be a counter's. */
function loadWrite(counter: Counter, value: u32, length: u32, stamp: u64, expiryAndNode: u64, flags: u32): void {
  loadDeleted(counter, stamp, <u32>expiryAndNode & 0xffff, expiryAndNode >> 16);
  if (flags & FRAME_OBJECT) loadCounter(counter, counterValue(value), counterLength(value), counterBlock(value));
  else if (!(flags & FRAME_TOMBSTONE)) loadValue(counter, value, length - (flags & FRAME_TAGGED ? TAG_BYTES : 0));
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
  beginString(database, isNewest ? formOf(counterBlock(value), 1) : formOfRecord(record));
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
  beginString(frameDatabase(newer), formOf(counterBlock(frameValue(newer)), 1));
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
