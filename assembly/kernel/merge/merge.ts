// Merges a state frame into the table. Replicas that have merged the same frames hold the same data,
// whatever the order and however often a frame arrived:
//
// - For each element, the write or removal with the newest stamp wins.
// - Everything older than the floor is deleted. The higher floor wins.
// - The newest expiry wins. When it passes, it deletes the elements that are older than its time.
// - If a key was written with two types, the type with the newest write wins, and the newest write
//   of the other type becomes the floor. A change of an expiry is not such a write (last-write.ts).
// - Counters merge by their shares (counters/combine.ts).

import { isFarAhead, noteChange, now } from "../clock";
import {
  elementNode,
  elementStamp,
  extraAt,
  extraLength,
  nameAt,
  nameLength,
  setNewExtra,
  setNoted,
  valueAt,
  valueLength,
} from "../collections/element";
import { HASH, LIST, SORTED_SET, STREAM } from "../collections/kinds";
import { addRemoved, clearRemoved, dropRemoved, findRemoved, openRemoved, removedCount, removedExpiry } from "../collections/removed";
import { kindOf, sizeAt } from "../collections/shape";
import { BASE_DELETED, headerOf, shareCount } from "../counters/block";
import { hasLostNewest, oldestNews, result } from "../counters/combine";
import { isPastGrace } from "../counters/dropped";
import { LastWrite } from "../counters/last-write";
import { COUNTER, COUNTER_STATE_BYTES, counterBlock, isCounterRecord } from "../counters/record";
import { changesOn } from "../disk/changes";
import { mergeAs, mergeName, mergeNameLength, setMerging } from "../disk/tracking";
import { liftCeiling } from "../memory/pages";
import { floorNode, floorStamp } from "../records/floors";
import { ENTRY_NAME, journalElement, journalKey, KEY_VISIBLE } from "../records/journal";
import { MERGE_CHANGED, MERGE_EQUAL, MERGE_NO_MEMORY, MERGE_STALE } from "../records/merge-results";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  isMerged,
  recordFlags,
  recordHash,
  recordKey,
  recordKeyLength,
  recordNode,
  recordSetStamp,
  recordSize,
  recordStamp,
} from "../records/record";
import {
  isBelowFloor,
  stateDigest,
  stateExpiry,
  stateExpiryNode,
  stateExpiryStamp,
  stateFloor,
  stateFloorNode,
  stateHasPassed,
  stateLiveVersion,
  stateOf,
  stateRaiseFloor,
  stateSetExpiry,
  stateSetPassed,
} from "../records/state";
import { FRAME_OBJECT, isNewer } from "../ring/links/frames";
import { separatesExpiry } from "../ring-format";
import { evictedUpTo, isRegion } from "../table/evictions";
import { isSettled, noteDeath, noteMerged, refusedBy } from "../table/graves";
import { fits, insistsOnRemovals, isRefusing, makeRoom, makeRoomInPlace } from "../table/room";
import { completeWrite, raiseToDatabaseFloor, stateChanged, stateEmpty } from "../table/states";
import { slotRecord, tableFind } from "../table/table";
import { create, fit, isLarge, kind, openRecord, record, shrink, size } from "../types/collection";
import { isCounterBlock } from "../types/counter-elements";
import { isFilterOpen } from "../types/filters/elements";
import { FACT_BYTES, ID_BYTES, isEntryName } from "../types/stream-elements";
import { ensureFacts } from "../types/streams";
import { walkFrom, walkOn } from "../types/walk";
import { findByName, openByAddress, putItem, removeFound } from "./by-name";
import { mergeCounterItem } from "./counter-elements";
import { dropWithoutTombstone, mergeCounterDeletion, mergeCounterString, mergeReplacedIntoString } from "./counter-strings";
import { flushJournal } from "./effects";
import { mergeFilterItem } from "./filters";
import { encodedClear, encodedLength, encodedStart, encodedTake, encodedTruncate } from "./frame-writer";
import { lastWriteOfElement, lastWriteOfFrame, lastWriteOfItem, lastWriteOfRecord } from "./last-write";
import { noteRevived } from "./revived";
import {
  COUNT_AT,
  EXPIRY_NODE_AT,
  EXPIRY_STAMP_AT,
  FLOOR_AT,
  FLOOR_NODE_AT,
  itemExpiry,
  itemExtra,
  itemExtraLength,
  itemIsLive,
  itemName,
  itemNameLength,
  itemNode,
  itemStamp,
  itemValue,
  itemValueLength,
  readItem,
  setItem,
  STATE_HEADER_BYTES,
} from "./state-format";

/** After MERGE_STALE: the stamp of what this node holds. */
export let winnerStamp: u64 = 0;
export let winnerNode: u32 = 0;

/** The record's digest and live version before the merge. */
let digestBefore: u64 = 0;
let versionBefore: u64 = 0;
let wasHidden: bool = false;
/** The expiry that had been applied before the merge, or 0. */
let passedBefore: u64 = 0;
/** True if the current frame does not fit, so that only its removals are merged. */
let omitsAdditions: bool = false;

function lose(stamp: u64, node: u32): i32 {
  winnerStamp = stamp;
  winnerNode = node;
  return MERGE_STALE;
}

/** Merges a value for which isValidState() is true. Returns a MERGE_ result. */
export function mergeState(
  database: u32,
  hash: u32,
  key: u32,
  keyLength: u32,
  value: u32,
  length: u32,
  stamp: u64,
  expiryAndNode: u64,
): i32 {
  const node = <u32>expiryAndNode & 0xffff;
  const frameKind = <u32>load<u8>(value);
  completeWrite();
  if (!isNewer(stamp, node, floorStamp(database), floorNode(database))) return lose(floorStamp(database), floorNode(database));
  omitsAdditions = false;
  if (!makeRoom(keyLength + length)) {
    const growth = growthBy(database, hash, key, keyLength, value, length, expiryAndNode >> 16);
    if (!makeRoomInPlace(growth, growth)) {
      if (!insistsOnRemovals || isRefusing) return MERGE_NO_MEMORY;
      if (!mayRemove(tableFind(database, hash, key, keyLength), keyLength, value, length, expiryAndNode >> 16)) return MERGE_EQUAL;
      omitsAdditions = true;
    }
  }
  const slot = tableFind(database, hash, key, keyLength);
  const held = slot == 0 ? 0 : slotRecord(slot);
  const isSameKind = held != 0 && (recordFlags(held) & FLAG_OBJECT) != 0 && kindOf(held) == frameKind;
  const grave = refusedBy(key, keyLength, stamp);
  if (held == 0 && grave != 0) return lose(grave, 0);
  const areCounters = frameKind == COUNTER && held != 0 && isCounterRecord(held);
  const isOtherType = held != 0 && !isSameKind && !areCounters;
  if (isOtherType && isContested(held, frameKind, stamp, node)) {
    const ours = lastWriteOfRecord(held);
    const theirs = lastWriteOfFrame(value, length, stamp, node, expiryAndNode >> 16);
    // The last writes are equal if both sides know only of the same deletion. Any fixed rule will do.
    const isTie = isMerged(held) && !ours.precedes(theirs) && !theirs.precedes(ours);
    if (isTie ? frameKind < (isCounterRecord(held) ? COUNTER : kindOf(held)) : ours.precedes(theirs)) {
      beginReplacing(held, ours);
      return endReplacing(database, hash, key, keyLength, ours, mergeFrame(database, hash, key, keyLength, value, length, stamp, expiryAndNode, held, false, grave != 0));
    }
    const isOlder = isNewer(ours.newestStamp, ours.newestNode, stamp, node);
    const outcome = mergeReplaced(database, slot, key, keyLength, theirs);
    if (outcome == MERGE_NO_MEMORY) return outcome;
    return isOlder ? lose(ours.newestStamp, ours.newestNode) : theirs.incrementStamp == stamp ? lose(stamp, node) : outcome;
  }
  if (isOtherType && !isNewer(stamp, node, recordStamp(held), recordNode(held))) {
    if (stamp == recordStamp(held) && node == recordNode(held)) return MERGE_EQUAL;
    lose(recordStamp(held), recordNode(held));
    if (!isMerged(held)) return MERGE_STALE;
    const last = lastWriteOfFrame(value, length, stamp, node, 0);
    mergeFloor(database, held, separatesExpiry ? last.stamp : stamp, separatesExpiry ? last.node : node);
    return MERGE_STALE;
  }
  return mergeFrame(database, hash, key, keyLength, value, length, stamp, expiryAndNode, held, isSameKind, grave != 0);
}

/**
 * Returns true if the newest stamps cannot decide between a record and a frame of another type,
 * because either may be the stamp of an expiry. A plain string counts as a frame of the kind COUNTER.
 */
export function isContested(held: u32, frameKind: u32, stamp: u64, node: u32): bool {
  // Below the horizon, the tombstones that would show later writes may have been freed.
  if (!separatesExpiry || isSettled(recordKey(held), recordKeyLength(held), stamp)) return false;
  if (recordFlags(held) & FLAG_OBJECT) return !isBelowFloor(stateOf(held), stamp, node);
  return frameKind != COUNTER && (isMerged(held) || !(recordFlags(held) & FLAG_TOMBSTONE));
}

/** Gives a record the stamp of its last write, so that the type that replaces it deletes nothing later. */
export function beginReplacing(held: u32, last: LastWrite): void {
  recordSetStamp(held, last.stamp, last.node);
}

/** Passes on what followed the last write to the replaced record. Takes and returns a MERGE_ result. */
export function endReplacing(database: u32, hash: u32, key: u32, keyLength: u32, last: LastWrite, outcome: i32): i32 {
  const slot = tableFind(database, hash, key, keyLength);
  if (slot == 0) return outcome;
  const held = slotRecord(slot);
  if (outcome == MERGE_NO_MEMORY) {
    if (recordStamp(held) == last.stamp && recordNode(held) == last.node) recordSetStamp(held, last.newestStamp, last.newestNode);
    return outcome;
  }
  if (last.newestStamp == last.stamp && last.newestNode == last.node) return outcome;
  return mergeReplaced(database, slot, key, keyLength, last) == MERGE_NO_MEMORY ? MERGE_NO_MEMORY : outcome;
}

/** Merges what remains of the type that has lost: its last write as a deletion, a later expiry, and its newest stamp. */
function mergeReplaced(database: u32, slot: u32, key: u32, keyLength: u32, last: LastWrite): i32 {
  const held = slotRecord(slot);
  if (!(recordFlags(held) & FLAG_OBJECT)) return mergeReplacedIntoString(database, slot, key, keyLength, last);
  beginMerge(held);
  openRecord(held, database, recordHash(held), key, keyLength);
  raiseFloor(database, last.stamp, last.node, true);
  if (last.hasLaterExpiry()) mergeExpiry(database, last.expiry, last.expiryStamp, last.expiryNode, last.newestStamp, last.newestNode);
  else mergeExpiry(database, 0, 0, 0, last.newestStamp, last.newestNode);
  return endMerge(database) ? MERGE_CHANGED : MERGE_EQUAL;
}

/** Merges a frame into `held`, or replaces `held` if it has another type. For `isBuried`, see mergeItem(). */
function mergeFrame(
  database: u32,
  hash: u32,
  key: u32,
  keyLength: u32,
  value: u32,
  length: u32,
  stamp: u64,
  expiryAndNode: u64,
  held: u32,
  isSameKind: bool,
  isBuried: bool,
): i32 {
  const node = <u32>expiryAndNode & 0xffff;
  const frameKind = <u32>load<u8>(value);
  if (frameKind == COUNTER) {
    const outcome = mergeCounterString(database, hash, key, keyLength, value, length, stamp, expiryAndNode, FRAME_OBJECT);
    return outcome != MERGE_NO_MEMORY && hasLostNewest ? lose(result.stamp, result.node) : outcome;
  }
  beginMerge(held);
  openRecord(isSameKind ? held : 0, database, hash, key, keyLength);
  const count = load<u32>(value, COUNT_AT);
  if (!isSameKind && !create(frameKind, count, length - STATE_HEADER_BYTES)) {
    setMerging(false);
    const replaced = insistsOnRemovals ? tableFind(database, hash, key, keyLength) : 0;
    return replaced == 0 ? MERGE_NO_MEMORY : dropWithoutTombstone(database, replaced);
  }
  let isStale = !mergeHeader(database, value, stamp, node, expiryAndNode >> 16);
  let hasMemory = true;
  const end = value + length;
  for (let at = value + STATE_HEADER_BYTES; at < end && hasMemory; ) {
    at = readItem(at, end);
    if (omitsAdditions && isAddition()) continue;
    const isNewest = itemStamp == stamp && itemNode == node;
    const outcome = omitsAdditions && !isLarge ? mergeItemAboveCeiling(key, keyLength, isBuried) : mergeItem(key, keyLength, isBuried);
    hasMemory = outcome != MERGE_NO_MEMORY;
    if (outcome == MERGE_STALE && isNewest) isStale = true;
  }
  if (!isSameKind) fit();
  // The frame may have only the newest elements of a collection that was evicted here.
  if (isRegion && held == 0 && load<u64>(value, FLOOR_AT) < evictedUpTo(hash)) noteRevived(record);
  lose(recordStamp(record), recordNode(record));
  const hasChanged = endMerge(database);
  if (!hasMemory) return MERGE_NO_MEMORY;
  return isStale ? MERGE_STALE : hasChanged ? MERGE_CHANGED : MERGE_EQUAL;
}

/**
 * Merges an element while ignoring the memory ceiling. Even a removal can enlarge a small collection,
 * by adding a field's expiry or a stream's metadata.
 */
function mergeItemAboveCeiling(key: u32, keyLength: u32, isBuried: bool): i32 {
  const wasLifted = liftCeiling(1);
  const outcome = mergeItem(key, keyLength, isBuried);
  liftCeiling(wasLifted);
  return outcome;
}

/** Merges a deletion that is not newer than a record with a merge state. The record may move. */
export function mergeFloor(database: u32, held: u32, stamp: u64, node: u32): void {
  completeWrite();
  if (isCounterRecord(held)) {
    mergeCounterDeletion(held, stamp, node);
    return;
  }
  beginMerge(held);
  openRecord(held, database, recordHash(held), recordKey(held), recordKeyLength(held));
  raiseFloor(database, stamp, node, true);
  endMerge(database);
}

function beginMerge(held: u32): void {
  setMerging(true);
  const hasState = held != 0 && (recordFlags(held) & FLAG_OBJECT) != 0;
  digestBefore = hasState ? stateDigest(stateOf(held)) ^ recordStamp(held) : 0;
  versionBefore = hasState ? stateLiveVersion(stateOf(held)) : 0;
  passedBefore = hasState && stateHasPassed(stateOf(held)) ? stateExpiry(stateOf(held)) : 0;
  wasHidden = held == 0 || (recordFlags(held) & FLAG_TOMBSTONE) != 0;
}

/** Publishes the open collection, and returns true if the merge has changed it. */
function endMerge(database: u32): bool {
  if (kind == STREAM && size() + removedCount(stateOf(record)) != 0) {
    // The floor or an expiry may have covered the stream's first element but not the later writes.
    // The substitute's stamp is constant, because a local write can raise the floor without a merge.
    mergeAs(0, 0);
    if (!ensureFacts()) dropElements(database);
  }
  setMerging(false);
  shrink();
  const held = size() == 0 ? stateEmpty(database, record) : record;
  const state = stateOf(held);
  if ((stateDigest(state) ^ recordStamp(held)) == digestBefore) return false;
  if (stateFloor(state) >> 16 < passedBefore && !stateHasPassed(state)) noteRevived(held);
  const isHidden = sizeAt(held) == 0;
  const isVisible = isHidden != wasHidden || (!isHidden && stateLiveVersion(state) != versionBefore);
  stateChanged(database, held, isVisible ? KEY_VISIBLE : 0);
  noteChange();
  flushJournal();
  return true;
}

/** Merges floor, expiry and newest stamp. Returns false if the frame's own write has lost. */
function mergeHeader(database: u32, value: u32, stamp: u64, node: u32, expiry: u64): bool {
  raiseFloor(database, load<u64>(value, FLOOR_AT), load<u16>(value, FLOOR_NODE_AT), false);
  const state = stateOf(record);
  const expiryStamp = load<u64>(value, EXPIRY_STAMP_AT);
  const expiryNode = <u32>load<u16>(value, EXPIRY_NODE_AT);
  const isOvertaken = isNewer(stateExpiryStamp(state), stateExpiryNode(state), expiryStamp, expiryNode);
  mergeExpiry(database, expiry, expiryStamp, expiryNode, stamp, node);
  return !isBelowFloor(stateOf(record), stamp, node) && !(isOvertaken && expiryStamp == stamp && expiryNode == node);
}

/** Merges an expiry, and the newest stamp of the state that it comes from, into the open collection. */
function mergeExpiry(database: u32, expiry: u64, expiryStamp: u64, expiryNode: u32, stamp: u64, node: u32): void {
  const state = stateOf(record);
  const isNews = isNewer(expiryStamp, expiryNode, stateExpiryStamp(state), stateExpiryNode(state));
  if (isNews && !isBelowFloor(state, expiryStamp, expiryNode)) {
    stateSetExpiry(state, expiry, expiryStamp, expiryNode);
    noteMerged(recordKey(record), recordKeyLength(record), expiryStamp);
  }
  const newest = recordStamp(record);
  if (isNewer(stamp, node, newest, recordNode(record))) recordSetStamp(record, stamp, node);
  // An expiry has passed if a write has a later time. The clock is left to look-ups, so that a
  // series of old frames, from a disk or from hints, can extend an expiry before it is applied.
  if (stateExpiry(state) - 1 < recordStamp(record) >> 16 && !stateHasPassed(state)) {
    stateSetPassed(state);
    dropOlder(database, stateExpiry(state) << 16, 0, newest);
  }
}

function raiseFloor(database: u32, stamp: u64, node: u32, isDeletion: bool): void {
  const state = stateOf(record);
  const isRaised = stateRaiseFloor(state, stamp, node);
  if (!raiseToDatabaseFloor(state, database) && !isRaised) return;
  const key = recordKey(record);
  const keyLength = recordKeyLength(record);
  if (isRaised && (isDeletion || size() != 0)) noteDeath(key, keyLength, stamp);
  // A floor below the horizon is no news: this replica had it, and has freed it with the record.
  if (isRaised && !isSettled(key, keyLength, stamp)) noteMerged(key, keyLength, stamp);
  dropOlder(database, stateFloor(state), stateFloorNode(state), recordStamp(record));
}

function dropElements(database: u32): void {
  const empty = stateEmpty(database, record);
  openRecord(empty, database, recordHash(empty), recordKey(empty), recordKeyLength(empty));
}

/** Drops the elements and tombstones that are older than a stamp. None is newer than `newest`. */
function dropOlder(database: u32, stamp: u64, node: u32, newest: u64): void {
  if (newest < stamp) {
    clearRemoved(stateOf(record));
    if (size() != 0) dropElements(database);
    return;
  }
  for (let rank = size(); rank != 0; rank--) {
    walkFrom(rank - 1);
    openByAddress(walkOn());
    if (!isWrittenBefore(stamp, node)) continue;
    const length = mergeNameLength(kind);
    const name = encodedTake(length);
    if (name == 0) break;
    memory.copy(name, mergeName(kind), length);
    if (findByName(name, length)) removeFound(name, length);
    encodedTruncate(0);
  }
  encodedClear();
  const state = stateOf(record);
  for (let rank = removedCount(state); rank != 0; rank--) {
    openRemoved(state, rank - 1);
    if (isWrittenBefore(stamp, node)) dropRemoved(state);
  }
  if (kind == HASH || kind == SORTED_SET) trimCounters();
}

/** Returns true if all writes to the open element or tombstone are older than a stamp. */
function isWrittenBefore(stamp: u64, node: u32): bool {
  const last = lastWriteOfElement();
  return isNewer(stamp, node, last.stamp, last.node);
}

/** Applies the floor to the bases and shares of the counters that are newer than the floor. */
function trimCounters(): void {
  // The names are listed first, because a changed counter may move to another rank.
  const live = size();
  if (live != 0) walkFrom(0);
  for (let rank: u32 = 0; rank < live + removedCount(stateOf(record)); rank++) {
    if (rank < live) openByAddress(walkOn());
    else openRemoved(stateOf(record), rank - live);
    const entry = extraLength() == 0 ? 0 : encodedTake(4 + nameLength);
    if (entry == 0) continue;
    store<u32>(entry, nameLength);
    memory.copy(entry + 4, nameAt, nameLength);
  }
  for (let entry = encodedStart(); entry < encodedStart() + encodedLength(); entry += 4 + load<u32>(entry)) {
    setItem(0, 0, false, entry + 4, load<u32>(entry), 0);
    const isLive = findByName(itemName, itemNameLength);
    const isRemoved = !isLive && findRemoved(stateOf(record), itemName, itemNameLength);
    if (isCounterBlock(extraAt(), extraLength()) && mergeCounterItem(isLive, isRemoved) == MERGE_CHANGED) storeItem(isLive, isRemoved);
  }
  encodedClear();
}

/**
 * Merges the current item into the open collection. `isBuried` says that the frame is so old that
 * the tombstone of a missing element may have been freed (table/graves.ts).
 */
function mergeItem(key: u32, keyLength: u32, isBuried: bool): i32 {
  const state = stateOf(record);
  if (isBelowFloor(state, itemStamp, itemNode)) return MERGE_STALE;
  if (stateHasPassed(state) && itemStamp >> 16 < stateExpiry(state)) return MERGE_EQUAL;
  if (isFilterOpen()) {
    // Filters have no element tombstones, so only the deletion of the whole key can have been freed.
    const merged = isBuried && !findByName(itemName, itemNameLength) ? MERGE_STALE : mergeFilterItem();
    if (merged == MERGE_CHANGED) noteMerged(key, keyLength, itemStamp);
    return merged;
  }
  const bringsCounter = isCounterBlock(itemExtra, itemExtraLength);
  if (bringsCounter) {
    const last = lastWriteOfItem();
    if (isBelowFloor(state, last.stamp, last.node) || (stateHasPassed(state) && last.stamp >> 16 < stateExpiry(state))) return dropCounterItem();
  }
  let writtenAt = itemIsLive ? itemStamp : max(itemStamp, itemExpiry << 16);
  const isLive = findByName(itemName, itemNameLength);
  const isRemoved = !isLive && findRemoved(state, itemName, itemNameLength);
  const exists = isLive || isRemoved;
  const isOlder = exists && isNewer(elementStamp(), elementNode(), itemStamp, itemNode);
  const isEqual = exists && elementStamp() == itemStamp && elementNode() == itemNode;
  if (!exists && isBuried) return itemIsLive ? MERGE_STALE : MERGE_EQUAL;
  // This replica has freed the tombstone, and the sender will do so too.
  if (!exists && !itemIsLive && isSettled(key, keyLength, writtenAt)) return MERGE_EQUAL;
  // A plain write that is newer than all writes to a counter replaces it like any other element.
  const holdsCounter = exists && isCounterBlock(extraAt(), extraLength());
  let combines = isOlder ? holdsCounter : bringsCounter && (holdsCounter || !isEqual);
  if (separatesExpiry && exists && holdsCounter != bringsCounter) {
    if (bringsCounter && lastWriteOfItem().precedes(lastWriteOfElement())) return isOlder ? MERGE_STALE : dropCounterItem();
    combines = bringsCounter || !isWrittenBefore(itemStamp, itemNode);
  }
  let hasLost = false;
  if (combines) {
    const stamp = itemStamp;
    const merged = mergeCounterItem(isLive, isRemoved);
    if (merged == MERGE_NO_MEMORY) return merged;
    hasLost = bringsCounter ? hasLostNewest : result.baseStamp != stamp;
    if (merged != MERGE_CHANGED) return hasLost ? MERGE_STALE : MERGE_EQUAL;
    writtenAt = oldestNews;
  } else if (isOlder && !holdsCounter) {
    return MERGE_STALE;
  } else if (isEqual && isLive != itemIsLive && isFarAhead(itemExpiry) && (isLive || removedExpiry() == itemExpiry)) {
    // A wrong clock has expired the field, so the field wins over its tombstone.
    if (isLive) return MERGE_EQUAL;
  } else if (isEqual && (isRemoved || (itemIsLive && !replacesEmptyFacts()))) {
    // The tombstone of an expired field has the same stamp as the field, and wins.
    return MERGE_EQUAL;
  }
  noteMerged(key, keyLength, writtenAt);
  if (!storeItem(isLive, isRemoved)) return MERGE_NO_MEMORY;
  if (!itemIsLive) noteDeath(key, keyLength, writtenAt);
  return hasLost ? MERGE_STALE : MERGE_CHANGED;
}

/**
 * Returns the MERGE_ result for a counter item whose writes have all been replaced. An increment is
 * lost. A change of the expiry has succeeded, as if it had run before the replacement.
 */
function dropCounterItem(): i32 {
  return lastWriteOfItem().incrementStamp == itemStamp ? MERGE_STALE : MERGE_EQUAL;
}

/**
 * Returns true if the current item is a stream's metadata, and the open element is the empty
 * substitute from endMerge(). Members of 0.2.0 give the substitute the floor's stamp, which is also
 * the stamp of the metadata if the stream was imported or copied.
 */
function replacesEmptyFacts(): bool {
  const isFacts = kind == STREAM && itemNameLength == ID_BYTES && !isEntryName(itemName);
  return isFacts && memory.compare(itemValue, valueAt, FACT_BYTES) > 0;
}

/** Stores the current item, directly after its element has been looked up. Returns false if there is no memory. */
function storeItem(isLive: bool, isRemoved: bool): bool {
  if (itemIsLive) {
    if (!putItem(isLive)) return false;
    if (isRemoved && findRemoved(stateOf(record), itemName, itemNameLength)) dropRemoved(stateOf(record));
  } else {
    if (isLive) removeFound(itemName, itemNameLength);
    setNewExtra(itemExtra, itemExtraLength);
    if (!addRemoved(stateOf(record), itemName, itemNameLength, itemStamp, itemNode, itemExpiry)) return false;
    setNoted(changesOn);
  }
  if (changesOn && journalKey(record, 0)) journalElement(ENTRY_NAME, itemName, itemNameLength);
  return true;
}

/** Returns true if a frame gives a new expiry to the plain string in a record, or to an older value. */
function changesOnlyExpiry(held: u32, value: u32): bool {
  if (isMerged(held) || <u32>load<u8>(value) != COUNTER) return false;
  return shareCount(counterBlock(value)) == 0 && headerOf(counterBlock(value)).baseStamp <= recordStamp(held);
}

/** Returns true if a frame may remove data from the entry in `slot`, or has tombstones that can be stored. */
function mayRemove(slot: u32, keyLength: u32, value: u32, length: u32, expiry: u64): bool {
  const isLive = slot != 0 && !(recordFlags(slotRecord(slot)) & FLAG_TOMBSTONE);
  if (<u32>load<u8>(value) == COUNTER) return isLive && (expiry - 1 < now || headerOf(counterBlock(value)).baseKind == BASE_DELETED);
  if (isLive || !fits(keyLength + length)) return isLive;
  for (let at = value + STATE_HEADER_BYTES; at < value + length; ) {
    at = readItem(at, value + length);
    if (!itemIsLive) return true;
  }
  return length == STATE_HEADER_BYTES;
}

/** Returns true if the current item is live data, or a tombstone that removes nothing and does not fit. */
function isAddition(): bool {
  if (!itemIsLive) return !fits(itemNameLength) && !findByName(itemName, itemNameLength);
  // The sender may not have noticed yet that a field has expired.
  if (kind == HASH && itemExpiry - 1 < now) return !findByName(itemName, itemNameLength);
  return kind != STREAM || isEntryName(itemName);
}

/** Estimates how many bytes a frame adds, so that removals and expiries are accepted when memory is full. */
function growthBy(database: u32, hash: u32, key: u32, keyLength: u32, value: u32, length: u32, expiry: u64): u32 {
  const slot = tableFind(database, hash, key, keyLength);
  const held = slot == 0 ? 0 : slotRecord(slot);
  const isSameKind = held != 0 && (recordFlags(held) & FLAG_OBJECT) != 0 && kindOf(held) == <u32>load<u8>(value);
  if (held != 0 && changesOnlyExpiry(held, value)) return 0;
  // The value of such a frame is dropped on arrival.
  if (held != 0 && <u32>load<u8>(value) == COUNTER && isPastGrace(expiry)) return 0;
  if (!isSameKind) return held != 0 && isCounterRecord(held) && length <= recordSize(held) + COUNTER_STATE_BYTES ? 0 : keyLength + length;
  openRecord(held, database, hash, key, keyLength);
  let growth: i64 = 0;
  const end = value + length;
  for (let at = value + STATE_HEADER_BYTES; at < end; ) {
    at = readItem(at, end);
    // Trimming a stream and reading it in a group write metadata, and both help to free memory.
    if (!itemIsLive || (kind == STREAM && !isEntryName(itemName))) continue;
    if (!findByName(itemName, itemNameLength)) growth += itemNameLength + itemValueLength + 1;
    else if (kind != SORTED_SET && isNewer(itemStamp, itemNode, elementStamp(), elementNode())) {
      growth += <i64>itemValueLength - (kind == LIST ? nameLength : valueLength);
    }
  }
  return <u32>max<i64>(growth, 0);
}
