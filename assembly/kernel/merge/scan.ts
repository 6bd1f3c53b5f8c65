// Scans the elements and tombstones of a collection in slices, for copies, snapshots and repairs.
// The cursor stays valid whatever is written between two slices: an element that does not change
// during the scan is visited exactly once. The live elements come first, then the tombstones.
//
//   cursor   0 u8 phase   1 u8 kind   8 u64 hash or sort key of the next element
//            16 u64 the record's stamp when the scan began   24 name of the next element, if sorted

import { elementStamp, extraLength, nameAt, nameLength, openElement } from "../collections/element";
import { isHashed, LIST, SORTED_SET } from "../collections/kinds";
import { elementAt, leafCount } from "../collections/leaf";
import { highestKey, leaf, leafEnd, lowestKey, readKeys } from "../collections/nodes";
import { openedKey, sought } from "../collections/order";
import { elementWord, findRemoved, removedAt, removedCount } from "../collections/removed";
import { seekHash } from "../collections/tree";
import { mergeName, mergeNameLength } from "../disk/tracking";
import { copyCalled } from "../memory/bytes";
import { hashBytes } from "../records/hash-bytes";
import { elementHash } from "../records/key-hash";
import { recordStamp } from "../records/record";
import { REMOVED_AT, stateExpiryStamp, stateOf } from "../records/state";
import { hasWord, withIdentity } from "../table/digests";
import { isLarge, kind, record, size, tree } from "../types/collection";
import { findPlace, foundRank } from "../types/lists";
import { rankOfSought } from "../types/sorted";
import { rankOfName } from "../types/streams";
import { walkFrom, walkOn } from "../types/walk";
import { openByAddress, takeLiveItem, takeRemovedItem } from "./by-name";
import { encodedLength, encodedTake, encodedTruncate, encodeItem } from "./frame-writer";
import { itemIsLive, itemName, itemNameLength, itemStamp, readItem, STATE_HEADER_BYTES } from "./state-format";

const CURSOR_BYTES: u32 = 24;
const PHASE_LIVE: u8 = 0;
const PHASE_REMOVED: u8 = 1;
/** The number of elements after which a slice ends. It takes about a millisecond. */
const SLICE_ELEMENTS: u32 = 8192;

let since: u64 = 0;
let until: u64 = 0;
let horizon: u64 = 0;
let wanted: u32 = 0;
let wantedCount: u32 = 0;
let listsWords: bool = false;

let position: u64 = 0;
let visited: u32 = 0;
let maxBytes: u32 = 0;

/**
 * Selects what scanState() encodes: the elements that were written between two stamps, except for
 * the tombstones that may be freed at `freedUpTo`. Unless `count` is 0, an element must also have
 * one of the ascending words at `words`.
 */
export function scanSelect(oldest: u64, newest: u64, freedUpTo: u64, words: u32, count: u32): void {
  since = oldest;
  until = newest;
  horizon = freedUpTo;
  wanted = words;
  wantedCount = count;
}

/**
 * Encodes the next slice of the collection that encodeState() has opened, up to about `bytes`. With
 * `asWords`, it encodes a u64 for each element instead of frames. The cursor of the following slice
 * is appended. Returns the length of that cursor, or 0 at the end. The first cursor is empty.
 */
export function scanState(cursor: u32, length: u32, bytes: u32, asWords: bool): u32 {
  const state = stateOf(record);
  // A replica that has missed a new expiry may have dropped all elements at the old one.
  if (stateExpiryStamp(state) >= since && stateExpiryStamp(state) <= until) since = 0;
  listsWords = asWords;
  maxBytes = bytes;
  visited = 0;
  if (asWords) encodedTruncate(0);
  const resumes = length != 0 && <u32>load<u8>(cursor, 1) == kind;
  const began = resumes ? load<u64>(cursor, 16) : recordStamp(record);
  position = resumes ? load<u64>(cursor, 8) : 0;
  if (!resumes || load<u8>(cursor) == PHASE_LIVE) {
    if (isLarge && isHashed(kind)) {
      if (size() != 0 && !scanHashed(tree, true)) return putCursor(PHASE_LIVE, began, 0, 0);
    } else if (!scanRanks(resumes && isLarge ? rankOf(cursor + CURSOR_BYTES, length - CURSOR_BYTES) : 0)) {
      return putCursor(PHASE_LIVE, began, mergeName(kind), mergeNameLength(kind));
    } else if (resumes && kind == SORTED_SET && !asWords && wantedCount == 0) {
      scanMoved(began);
    }
    position = 0;
  }
  if (removedCount(state) == 0 || scanHashed(state + REMOVED_AT, false)) return 0;
  return putCursor(PHASE_REMOVED, began, 0, 0);
}

/**
 * Encodes the tombstones of the collection that encodeState() has opened, from a hash on and up to
 * about `bytes`. Returns the hash at which the next slice starts, or 0 at the end.
 */
export function scanRemoved(from: u64, bytes: u32): u64 {
  const state = stateOf(record);
  scanSelect(0, u64.MAX_VALUE, 0, 0, 0);
  listsWords = false;
  maxBytes = bytes;
  visited = 0;
  position = from;
  return removedCount(state) == 0 || scanHashed(state + REMOVED_AT, false) ? 0 : position;
}

function putCursor(phase: u8, began: u64, name: u32, length: u32): u32 {
  const at = encodedTake(CURSOR_BYTES + length);
  if (at == 0) return 0;
  store<u64>(at, <u64>phase | (<u64>kind << 8));
  store<u64>(at, position, 8);
  store<u64>(at, began, 16);
  copyCalled(at + CURSOR_BYTES, name, length);
  return CURSOR_BYTES + length;
}

function isSliceFull(): bool {
  return visited >= SLICE_ELEMENTS || (visited != 0 && encodedLength() >= maxBytes);
}

/** Visits whole leaves of a tree that is ordered by hash. Returns true at its end. */
function scanHashed(hashed: u32, isLive: bool): bool {
  while (!isSliceFull()) {
    seekHash(hashed, position);
    readKeys();
    // The leaf may have been joined with one that was already visited.
    const isPartial = lowestKey < position;
    for (let index: u32 = 0; index < leafCount(leaf); index++) {
      const element = elementAt(leaf, leafEnd, index);
      if (isLive) openByAddress(element);
      else openElement(element, true);
      if (!isPartial || elementHash(nameAt, nameLength) >= position) visit(isLive);
    }
    if (highestKey == u64.MAX_VALUE) return true;
    position = highestKey + 1;
  }
  return false;
}

/** Returns the rank at which a scan of a sorted collection resumes. */
function rankOf(name: u32, length: u32): u32 {
  if (kind == LIST) {
    findPlace(name, length);
    return foundRank;
  }
  if (kind != SORTED_SET) return rankOfName(name, length);
  sought(position, name, length, 0);
  return rankOfSought();
}

/** Visits the elements from a rank on. Returns true at the end, or else opens the next element. */
function scanRanks(first: u32): bool {
  if (first < size()) walkFrom(first);
  for (let rank = first; rank < size(); rank++) {
    openByAddress(walkOn());
    if (isLarge && isSliceFull()) {
      if (kind == SORTED_SET) position = openedKey(kind);
      return false;
    }
    visit(true);
  }
  return true;
}

/**
 * Encodes the members that were written during the scan of a sorted set. A new score may have moved
 * them to the part that had already been visited. This takes about 40 ms per million members.
 */
function scanMoved(began: u64): void {
  if (recordStamp(record) == began || size() == 0) return;
  const before = since;
  since = max(since, began + 1);
  walkFrom(0);
  for (let left = size(); left != 0; left--) {
    openByAddress(walkOn());
    if (elementStamp() >= since) visit(true);
  }
  since = before;
}

function visit(isLive: bool): void {
  visited++;
  // A write adds to the shares of a counter instead of replacing them, so older writes are still in it.
  const hasShares = kind != LIST && extraLength() != 0;
  if (elementStamp() < since || (elementStamp() > until && !hasShares)) return;
  if (!isLive && removedAt() <= horizon) return;
  if (listsWords) {
    const at = encodedTake(8);
    if (at != 0) store<u64>(at, wordOf(isLive));
    return;
  }
  if (wantedCount != 0 && !hasWord(wanted, wantedCount, wordOf(isLive), hasShares)) return;
  if (isLive) takeLiveItem();
  else takeRemovedItem();
  encodeItem();
}

/** Returns 64 bits that are the same on all replicas for this version of the open element. */
function wordOf(isLive: bool): u64 {
  if (!isLive) return withIdentity(hashBytes(nameAt, nameLength, 0), ~elementWord());
  return withIdentity(hashBytes(mergeName(kind), mergeNameLength(kind), 0), elementWord());
}

/**
 * Appends the tombstones that a scan leaves out at `freedUpTo`, but that the sender of a state needs
 * because it still holds their elements.
 */
export function encodeBuried(value: u32, length: u32, freedUpTo: u64): void {
  const end = value + length;
  for (let at = value + STATE_HEADER_BYTES; at < end; ) {
    at = readItem(at, end);
    if (at == 0) return;
    if (!itemIsLive || itemStamp > freedUpTo) continue;
    if (!findRemoved(stateOf(record), itemName, itemNameLength) || removedAt() > freedUpTo) continue;
    takeRemovedItem();
    encodeItem();
  }
}
