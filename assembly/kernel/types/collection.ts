// The collection that a command works with: one is open at a time. Its record moves when it grows,
// which is noted here.

import { isNamed, isOther, newBytes, openElement, preparedHash, putPrepared } from "../collections/element";
import { hasValues, LIST } from "../collections/kinds";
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
import { openMark } from "../collections/readers";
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
import { lastStamp, nodeIndex } from "../clock";
import { noteFreed, noteWhole } from "../disk/changes";
import { beginWrite, isMerging, trackAdded, trackAllGone, trackGone } from "../disk/tracking";
import { RING } from "../features";
import { elementHash } from "../records/key-hash";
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
  recordStamp,
  recordValue,
  recordValueLength,
} from "../records/record";
import { stateExpiry, stateOf, stateSetExpiry } from "../records/state";
import { keepsTombstones } from "../records/tombstones";
import { entryChanged, entryFind, entryRefresh, entryRemove, entryWrite, foundSlot } from "../table/entries";
import { completeWrite, stateEmpty, statePublish, stateReset, stateWrite, stateWrittenAt } from "../table/states";
import { DATABASES, slotRecord, tableFind } from "../table/table";

/** The number of the first element when a list becomes large: others come on both sides. */
const MIDDLE: u64 = 1 << 63;
/**
 * Small collections that take more bytes are WIDE leaves: in others a name is soon compared with
 * all.
 */
const MOST_NARROW: u32 = 256;

/**
 * The record of the collection that is open, 0 for none; its value, and where that ends; what it
 * is.
 */
export let record: u32 = 0;
export let root: u32 = 0;
export let rootEnd: u32 = 0;
export let kind: u32 = 0;
export let isLarge: bool = false;
/** Its trees. */
export let tree: u32 = 0;
export let scores: u32 = 0;

let database: u32 = 0;
let key: u32 = 0;
let keyLength: u32 = 0;
let keyHash: u32 = 0;

/** Opens what is in a record, which is a collection or 0, of a key. */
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

/** Opens the collection whose root of `bytes` bytes lies at an address, only to read it. */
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

/** Elements of the collection that is open. */
export function size(): u32 {
  return isLarge ? load<u32>(tree, TREE_COUNT) : leafCount(root);
}

/** The flags of the encoding: see encoding.ts. */
// @ts-ignore: decorator
@inline
export function flags(): u32 {
  return flagsAt(root);
}
// @ts-ignore: decorator
@inline
export function setFlags(value: u32): void {
  setFlagsAt(root, value);
}

/**
 * Makes an empty collection at the key, which has none, with room for `count` elements of `bytes`
 * bytes in all. False: there is no memory.
 */
export function create(ofKind: u32, count: u32, bytes: u32): bool {
  const live = LEAF_HEADER + count + bytes + (RING && ofKind == LIST ? count * PLACE_BYTES : 0);
  const isWide = live > MOST_NARROW;
  const old = RING ? replacedRecord() : 0;
  const wasVisible = old != 0 && !(recordFlags(old) & FLAG_TOMBSTONE);
  const wasOtherKind = old != 0 && isMerged(old) && (!(recordFlags(old) & FLAG_OBJECT) || kindOf(old) != ofKind);
  if (!write(isWide ? live + count : live, 0, true)) return false;
  store<u32>(root, ofKind | (isWide ? WIDE : 0));
  kind = ofKind;
  isLarge = false;
  if (RING) beginState(wasVisible, wasOtherKind);
  return true;
}

/** The room that a new list reserves for the place of each element. */
const PLACE_BYTES: u32 = 16;

/** Returns the record that create() will replace in a ring, or 0. It may be hidden. */
function replacedRecord(): u32 {
  let slot = tableFind(database, keyHash, key, keyLength);
  if (slot != 0 && !isMerging) {
    entryRefresh(database, slot);
    slot = tableFind(database, keyHash, key, keyLength);
  }
  return slot == 0 ? 0 : slotRecord(slot);
}

/** Prepares the merge state that a new collection has inherited from the key's previous record. */
function beginState(wasVisible: bool, wasOtherKind: bool): void {
  const state = stateOf(record);
  // The newest stamp of the type that is replaced becomes the floor.
  if (wasOtherKind) stateReset(state, recordStamp(record), recordNode(record));
  if (isMerging) return;
  const stamp = beginWrite(record);
  if (wasVisible) stateReset(state, stamp, nodeIndex);
  stateWrittenAt(state, stamp);
  // A collection that was emptied has lost its expiry, as a deleted key would have.
  if (stateExpiry(state) != 0) stateSetExpiry(state, 0, stamp, nodeIndex);
  statePublish(database, record, true);
}

/**
 * Gives the key a new record with a value of `wanted` bytes or a few more, but no more than a leaf
 * can have; `isNew`: it had none.
 */
function write(wanted: u32, expiry: u64, isNew: bool): bool {
  const bytes = min(wanted, MAX_LEAF);
  const head = (RING ? RECORD_HEADER_BYTES : headerOf(formOf(keyLength, bytes, expiry != 0, 0, false))) + keyLength;
  // What a record is rounded up by is used, too, up to what a leaf of a tree can take over.
  const whole = min(((head + bytes + 7) & ~7) - head, MAX_LEAF);
  // Who follows changes hears of the collection once, not of each size that it had on the way.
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
 * Makes a small collection larger, so that the element of prepare() fits; it may be a large one
 * then. False: there is no memory. What has lost elements may lose more, and gets a quarter more
 * than it needs. Else there is room until the number of elements is even, and from 16 on a multiple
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

/** Gives a small collection room for `bytes` bytes. */
function resize(bytes: u32): bool {
  const from = root;
  const end = rootEnd;
  const head = <u32>load<u8>(from);
  const count = leafCount(from);
  const isWide = bytes > MOST_NARROW;
  // The blocks of long elements go with them.
  store<u8>(from, <u8>(head & ~HAS_LONG));
  // With tags it needs one byte more for each element, and for those that are to come.
  const isWell = write(isWide && !(head & WIDE) ? bytes + count + 4 : bytes, recordExpiry(record), false);
  store<u8>(from, <u8>head);
  if (!isWell) return false;
  store<u32>(root, (head & ~WIDE) | (isWide ? WIDE : 0));
  leafMove(root, rootEnd, from, end, 0, count, hasValues(kind));
  return true;
}

/**
 * Gives a collection that was made with room for more no more than it needs, if it is a small one.
 * Without memory it stays as it is.
 */
export function fit(): void {
  if (isLarge) return;
  const live = leafLive(root);
  // Without tags it needs a byte less for each element.
  const least = live <= MOST_NARROW && slotShift(root) != 0 ? live - leafCount(root) : live;
  if (rootEnd - root >= least + 8) resize(least);
}

/** Makes a tree of a small collection; that of scores is left to sorted.ts. */
export function enlarge(): bool {
  const from = root;
  const end = rootEnd;
  const head = <u32>load<u8>(root);
  const count = leafCount(root);
  // With tags, if it has none yet.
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

/** Frees a leaf whose elements are still somebody else's. */
function releaseEmpty(block: u32): void {
  store<u8>(block, 0, LEAF_AT);
  releaseTree(block, 0);
}

/**
 * Puts the element of prepare() into a small collection, at a place. False: it is a large one now,
 * or, if it is not, there is no memory.
 */
export function putSmall(index: u32): bool {
  while (!isLarge) {
    // Nobody looks for an element of a list by its tag.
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
 * The place of the element with a name in a small collection, -1 for none; what openElement() reads
 * of it is known.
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

/** Removes the element at a place of a small collection. */
export function removeSmall(index: u32): void {
  if (RING) elementGoes(elementAt(root, rootEnd, index));
  leafRemove(root, rootEnd, index, hasValues(kind));
}

/** In a ring, stamps an element that has just been added to the open collection. */
// @ts-ignore: decorator
@inline
export function elementAdded(element: u32): void {
  if (!RING) return;
  openElement(element, hasValues(kind));
  trackAdded(record);
}

/** In a ring, records that an element is about to be removed from the open collection. */
// @ts-ignore: decorator
@inline
export function elementGoes(element: u32): void {
  if (!RING) return;
  openElement(element, hasValues(kind));
  trackGone(record);
}

/** The same for elements of the leaf that was sought. */
// @ts-ignore: decorator
@inline
export function elementsGo(first: u32, count: u32): void {
  if (RING) for (let index = first; index < first + count; index++) elementGoes(elementAt(leaf, leafEnd, index));
}

/** In a ring, gives the element that openElement() has read a new stamp. */
export function restamp(): void {
  if (!RING) return;
  trackGone(record);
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
