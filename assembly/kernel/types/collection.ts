// The open collection, which the current command works on. Only one collection is open at a time.
// This module tracks its record, which moves when the collection grows.

import { expiryOf, isNamed, isOther, newBytes, openElement, preparedHash, putPrepared } from "../collections/element";
import { hasValues, LIST, MODULE } from "../collections/kinds";
import {
  deadBytes,
  elementAt,
  HAS_LONG,
  LEAF_HEADER,
  leafCount,
  leafFind,
  leafInsert,
  leafLive,
  leafMove,
  leafRemove,
  leafTakes,
  noteLong,
  slotShift,
  WIDE,
} from "../collections/leaf";
import { leaf, LEAF_AT, leafEnd, MAX_LEAF, newLeaf, TREE_COUNT } from "../collections/nodes";
import { mark, openMark } from "../collections/readers";
import { releaseTree } from "../collections/release";
import {
  flagsAt,
  KIND_MASK,
  kindOf,
  LARGE,
  MARK_AT,
  ROOT_BYTES,
  SCORES_AT,
  setFlagsAt,
  TREE_AT,
} from "../collections/shape";
import { expiredUpTo, lastStamp, nodeIndex } from "../clock";
import { noteFreed, noteWhole } from "../disk/changes";
import { beginWrite, isMerging, trackAdded, trackAllGone, trackGone } from "../disk/tracking";
import { RING } from "../features";
import { elementHash } from "../records/key-hash";
import { isHighDatabase } from "../records/databases";
import { formOf, headerOf, loneValueOfEach } from "../records/lone-record";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  isMerged,
  RECORD_HEADER_BYTES,
  recordExpiry,
  recordFlags,
  recordKey,
  recordNode,
  recordSetStamp,
  recordStamp,
  recordValue,
  recordValueLength,
} from "../records/record";
import { stateExpiry, stateOf, stateSetExpiry, stateSetPassed } from "../records/state";
import { separatesExpiry } from "../ring-format";
import { keepsTombstones } from "../records/tombstones";
import { entryChanged, entryFind, entryRefreshForWrite, entryRemove, entryWrite, foundSlot } from "../table/entries";
import { lastWriteWithoutElements } from "../table/last-write";
import { completeWrite, stateEmpty, statePublish, stateReset, stateWrite, stateWrittenAt } from "../table/states";
import { DATABASES, slotRecord, tableFind } from "../table/table";
import { ELEMENT_CHANGED, ELEMENT_REMOVED, logAdded, logElement, undoOn } from "../table/undo-log";
import { logsBlocks } from "../collections/block-log";
import { MAX_SHARING_BYTES, saveBlockAround } from "../collections/blocks";

/** The number of the first element when a list becomes large, so that both ends can grow. */
const MIDDLE: u64 = 1 << 63;
/**
 * Small collections above this size in bytes use WIDE leaves. Below it, comparing a name with every
 * element is fast enough.
 */
const MOST_NARROW: u32 = 256;

/** The open collection: its record (0 if none), the start and end of its value, and its kind. */
export let record: u32 = 0;
export let root: u32 = 0;
export let rootEnd: u32 = 0;
export let kind: u32 = 0;
export let isLarge: bool = false;
/** The trees of the open collection. */
export let tree: u32 = 0;
export let scores: u32 = 0;

let database: u32 = 0;
let key: u32 = 0;
let keyLength: u32 = 0;
let keyHash: u32 = 0;

/** Opens the collection of a key. `at` is the record of a collection, or 0 if there is none. */
export function openRecord(at: u32, ofDatabase: u32, hash: u32, keyAt: u32, length: u32): void {
  if (RING) completeWrite();
  database = ofDatabase;
  key = keyAt;
  keyLength = length;
  keyHash = hash;
  openMark(0);
  if (at == 0) record = 0;
  else attach(at);
}

function attach(at: u32): void {
  setRoot(RING ? recordValue(at) : loneValueOfEach(at), recordValueLength(at));
  record = at;
  if (isLarge) openMark(load<u32>(root, MARK_AT));
}

/** Opens a collection read-only from a root of `bytes` bytes at `at`. */
export function openRoot(at: u32, bytes: u32): void {
  record = 0;
  setRoot(at, bytes);
}

// @ts-ignore: decorator
@inline
function setRoot(at: u32, bytes: u32): void {
  root = at;
  rootEnd = at + bytes;
  kind = <u32>load<u8>(root) & KIND_MASK;
  isLarge = (load<u8>(root) & LARGE) != 0;
  tree = root + TREE_AT;
  scores = root + SCORES_AT;
}

/** Returns the number of elements in the open collection. */
export function size(): u32 {
  return isLarge ? load<u32>(tree, TREE_COUNT) : leafCount(root);
}

/** Returns the encoding flags. See encoding.ts. */
// @ts-ignore: decorator
@inline
export function flags(): u32 {
  return flagsAt(root);
}

export function setFlags(value: u32): void {
  if (kind != MODULE) setFlagsAt(root, value);
}

/**
 * Creates an empty collection at a key that has none, with space for `count` elements of `bytes`
 * bytes in total. Returns false if there is no memory.
 */
export function create(ofKind: u32, count: u32, bytes: u32): bool {
  const live = LEAF_HEADER + count + bytes + (RING && ofKind == LIST ? count * PLACE_BYTES : 0);
  const isWide = live > MOST_NARROW;
  const old = RING ? replacedRecord() : 0;
  const wasVisible = old != 0 && !(recordFlags(old) & FLAG_TOMBSTONE);
  const wasOtherKind = old != 0 && isMerged(old) && (!(recordFlags(old) & FLAG_OBJECT) || kindOf(old) != ofKind);
  const followsHidden = RING && separatesExpiry && wasOtherKind && !wasVisible && !isMerging;
  const length = isWide ? live + count : live;
  if (!(RING && followsHidden ? writeOverHidden(old, length) : write(length, 0, true))) return false;
  store<u32>(root, ofKind | (isWide ? WIDE : 0));
  kind = ofKind & KIND_MASK;
  isLarge = false;
  if (RING) beginState(wasVisible, wasOtherKind && !followsHidden);
  return true;
}

/**
 * Like write(), over a hidden record of another type. Its last write becomes the floor, as in a merge.
 * A later expiry is inherited, so that beginState() clears it on all replicas.
 */
function writeOverHidden(old: u32, wanted: u32): bool {
  const last = lastWriteWithoutElements(old);
  recordSetStamp(old, last.stamp, last.node);
  const isWritten = write(wanted, 0, true);
  recordSetStamp(isWritten ? record : old, last.newestStamp, last.newestNode);
  if (!isWritten) return false;
  const state = stateOf(record);
  stateReset(record, last.stamp, last.node);
  if (!last.hasLaterExpiry()) return true;
  stateSetExpiry(state, last.expiry, last.expiryStamp, last.expiryNode);
  if (stateExpiry(state) - 1 < expiredUpTo) stateSetPassed(state);
  return true;
}

/** The number of bytes that a new list reserves for the place of each element. */
const PLACE_BYTES: u32 = 16;

/** Returns the record that create() will replace in a ring, or 0. It may be hidden. */
function replacedRecord(): u32 {
  let slot = tableFind(database, keyHash, key, keyLength);
  if (slot != 0 && !isMerging) {
    entryRefreshForWrite(database, slot);
    slot = tableFind(database, keyHash, key, keyLength);
  }
  return slot == 0 ? 0 : slotRecord(slot);
}

/** Prepares the merge state that a new collection has inherited from the key's previous record. */
function beginState(wasVisible: bool, wasOtherKind: bool): void {
  const state = stateOf(record);
  // The newest stamp of the type that is replaced becomes the floor.
  if (wasOtherKind) stateReset(record, recordStamp(record), recordNode(record));
  if (isMerging) return;
  const stamp = beginWrite(record);
  if (wasVisible) stateReset(record, stamp, nodeIndex);
  stateWrittenAt(state, stamp);
  // A collection that was emptied has lost its expiry, as a deleted key would have.
  if (stateExpiry(state) != 0) stateSetExpiry(state, 0, stamp, nodeIndex);
  statePublish(database, record, true);
}

/**
 * Gives the key a new record with a value of at least `wanted` bytes, capped at the maximum size of
 * a leaf. `isNew` means that the key had no record.
 */
function write(wanted: u32, expiry: u64, isNew: bool): bool {
  const bytes = min(wanted, MAX_LEAF);
  const head = (RING ? RECORD_HEADER_BYTES : headerOf(formOf(keyLength, bytes, expiry != 0 || isHighDatabase(database), 0, false))) + keyLength;
  // Use the record's padding too, up to the size that a tree leaf can take over.
  const whole = min(((head + bytes + 7) & ~7) - head, MAX_LEAF);
  // Consumers of changes see the collection once, not at every intermediate size.
  noteFreed(record);
  const at = RING
    ? stateWrite(database, keyHash, key, keyLength, whole)
    : entryWrite(database, keyHash, key, keyLength, whole, FLAG_OBJECT, expiry, 0, isNew ? 0 : lastStamp);
  if (at == 0) return false;
  // The key may lie in the record that was just freed.
  if (RING) key = recordKey(at);
  record = at;
  root = recordValue(at);
  rootEnd = root + whole;
  return true;
}

/**
 * Grows a small collection so that the element of prepare() fits, which may turn it into a large
 * one. Returns false if there is no memory.
 *
 * A collection that has lost elements may lose more, and gets a quarter more space than it needs.
 * Otherwise the capacity is rounded up to an even number of elements, or from 16 on to a multiple
 * of 4.
 */
export function grow(): bool {
  const slot: u32 = 1 << slotShift(root);
  const live = leafLive(root) + newBytes + slot;
  if (live > MAX_LEAF || !leafTakes(root, newBytes)) return enlarge();
  const count = leafCount(root) + 1;
  const others = (0 - count) & (count < 16 ? 1 : 3);
  return resize(live + (deadBytes(root) != 0 ? live >> 2 : others * (newBytes + slot)));
}

/** Resizes a small collection to `bytes` bytes. */
function resize(bytes: u32): bool {
  const from = root;
  const end = rootEnd;
  const head = <u32>load<u8>(from);
  const count = leafCount(from);
  const isWide = bytes > MOST_NARROW;
  // The blocks of long elements move to the new record, so they must not be freed.
  store<u8>(from, <u8>(head & ~HAS_LONG));
  // Tags need one more byte for each element, including future ones.
  const isWell = write(isWide && !(head & WIDE) ? bytes + count + 4 : bytes, recordExpiry(record), false);
  store<u8>(from, <u8>head);
  if (!isWell) return false;
  store<u32>(root, (head & ~WIDE) | (isWide ? WIDE : 0));
  leafMove(root, rootEnd, from, end, 0, count, hasValues(kind));
  return true;
}

/**
 * Shrinks an over-allocated small collection to the size that it needs. Does nothing if there is no
 * memory.
 */
export function fit(): void {
  if (isLarge) return;
  const live = leafLive(root);
  // Without tags, each element needs one byte less.
  const least = live <= MOST_NARROW && slotShift(root) != 0 ? live - leafCount(root) : live;
  if (rootEnd - root >= least + 8) resize(least);
}

/** Converts a small collection to a tree. sorted.ts builds the tree of scores. */
export function enlarge(): bool {
  const from = root;
  const end = rootEnd;
  const head = <u32>load<u8>(root);
  const count = leafCount(root);
  // Leave space for tags, in case the leaf has none yet.
  const first = newLeaf(leafLive(root) + count);
  if (first == 0) return false;
  leafMove(first + LEAF_AT, first + load<u32>(first), root, rootEnd, 0, count, hasValues(kind));
  store<u8>(from, <u8>(head & ~HAS_LONG));
  if (!write(ROOT_BYTES, recordExpiry(record), false)) {
    store<u8>(from, <u8>head);
    releaseEmpty(first);
    return false;
  }
  memory.fill(root, 0, ROOT_BYTES);
  store<u8>(root, <u8>((head & ~(HAS_LONG | WIDE)) | LARGE));
  attach(record);
  store<u32>(tree, first);
  store<u32>(tree, count, TREE_COUNT);
  if (kind == LIST) store<u64>(first, MIDDLE, 8);
  if (!RING) noteWhole(record);
  return true;
}

/** Frees a leaf without freeing its elements, which another leaf still owns. */
function releaseEmpty(block: u32): void {
  store<u8>(block, 0, LEAF_AT);
  releaseTree(block, 0);
}

/**
 * Inserts the element of prepare() into a small collection at `index`. Returns false if the
 * collection is now large (check `isLarge`) or there is no memory.
 */
export function putSmall(index: u32): bool {
  while (!isLarge) {
    // List elements are never searched by tag.
    const tag = slotShift(root) != 0 && kind != LIST ? <u32>preparedHash() : 0;
    const at = leafInsert(root, rootEnd, index, newBytes, tag, hasValues(kind));
    if (at != 0) {
      if (putPrepared(at)) noteLong(root);
      elementAdded(at);
      return true;
    }
    if (!grow()) return false;
  }
  return false;
}

/**
 * Returns the index of the named element in a small collection, or -1. A found element is left
 * open, as by openElement().
 */
export function findSmall(name: u32, length: u32): i32 {
  const pairs = hasValues(kind);
  if (slotShift(root) != 0) return leafFind(root, rootEnd, <u32>elementHash(name, length) & 0xff, name, length, pairs);
  const last = <u32>load<u8>(name + length - 1);
  for (let index: u32 = 0; index < leafCount(root); index++) {
    const element = rootEnd - (<u32>load<u8>(root + index, LEAF_HEADER) << 2);
    if (!isOther(element, pairs, length, last) && isNamed(element, pairs, name, length)) return <i32>index;
  }
  return -1;
}

/**
 * Returns true if the caller may overwrite bytes at an address in an element of the open collection.
 * `bytes` is the size of that element. Otherwise the element must be replaced.
 */
// @ts-ignore: decorator
@inline
export function mayOverwrite(at: u32, bytes: u32): bool {
  return mark == 0 && (RING || !logsBlocks || saveElement(at, bytes));
}

function saveElement(at: u32, bytes: u32): bool {
  // The undo log has a copy of the record.
  if (at - root <= rootEnd - root) return true;
  if (bytes > MAX_SHARING_BYTES) return false;
  saveBlockAround(at - 1);
  return true;
}

/** Removes the element at `index` from a small collection. */
export function removeSmall(index: u32): void {
  if (RING) elementGoes(elementAt(root, rootEnd, index));
  leafRemove(root, rootEnd, index, hasValues(kind));
}

/** In a ring, stamps an element that has just been added to the open collection. */
// @ts-ignore: decorator
@inline
export function elementAdded(element: u32): void {
  if (!RING) return;
  if (undoOn) logAdded(record, element);
  openElement(element, hasValues(kind));
  trackAdded(record);
}

/** In a ring, records that an element is about to be removed from the open collection. */
// @ts-ignore: decorator
@inline
export function elementGoes(element: u32): void {
  if (!RING) return;
  openElement(element, hasValues(kind));
  if (undoOn) logElement(record, ELEMENT_REMOVED, expiryOf(element));
  trackGone(record);
}

/** Like elementGoes(), for a range of elements in the current leaf. */
// @ts-ignore: decorator
@inline
export function elementsGo(first: u32, count: u32): void {
  if (RING) for (let index = first; index < first + count; index++) elementGoes(elementAt(leaf, leafEnd, index));
}

/** In a ring, records that the open element is about to be overwritten in place. trackAdded() must follow. */
export function elementChanges(): void {
  if (undoOn) logElement(record, ELEMENT_CHANGED, 0);
  trackGone(record);
}

/** In a ring, gives the element that openElement() has read a new stamp. */
export function restamp(): void {
  if (!RING) return;
  elementChanges();
  trackAdded(record);
}

/** Ends a write. The key gets a new stamp, or disappears if its collection is empty. */
export function settle(): void {
  if (size() == 0) {
    removeKey();
    return;
  }
  shrink();
  if (!RING) {
    entryChanged(record);
  } else if (database < DATABASES) {
    beginWrite(record);
    completeWrite();
  } else {
    statePublish(database, record, true);
  }
}

/** Moves a small collection that has lost most of its elements to a smaller record, if possible. */
export function shrink(): void {
  const live: u32 = isLarge ? 0 : leafLive(root);
  if (live * 3 < rootEnd - root && live != 0) resize(live + (live >> 2));
}

/** Removes all elements of the open collection, and ends the write. */
export function removeKey(): void {
  if (keepsTombstones() && database < DATABASES) {
    // Deleting the key would also delete elements that other members have added concurrently.
    beginWrite(record);
    trackAllGone(record);
    stateEmpty(database, record);
    completeWrite();
  } else if (entryFind(database, keyHash, key, keyLength) != 0) {
    // The look-up itself removes a hash with expiring fields if it has none left.
    entryRemove(database, foundSlot);
  }
  record = 0;
}
