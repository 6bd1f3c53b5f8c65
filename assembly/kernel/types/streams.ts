// Streams: finds, adds and removes the elements of the open stream, and reads its metadata.
// stream-elements.ts describes the layout.

import { nodeIndex } from "../clock";
import { elementStamp, nameAt, nameLength, openElement, prepare, valueAt } from "../collections/element";
import { STREAM } from "../collections/kinds";
import { elementAt, leafCount } from "../collections/leaf";
import { elementsBefore, leaf, leafEnd, nextLeaf } from "../collections/nodes";
import { orderOf, sought } from "../collections/order";
import { elementWord, findRemoved } from "../collections/removed";
import { SCORES_AT } from "../collections/shape";
import { leafPlace, place, removeSeveral, seek } from "../collections/tree";
import { isMerging } from "../disk/tracking";
import { RING } from "../features";
import { mix } from "../records/hash-bytes";
import { stateExpiry, stateExpiryStamp, stateFloor, stateOf } from "../records/state";
import { create, elementsGo, isLarge, record, removeSmall, root, rootEnd, size, tree } from "./collection";
import { elementOf } from "./lists";
import { overwrite } from "./named";
import { noteElement, noteGoneElement } from "./notes";
import { putOrdered } from "./ordered";
import { FEW, removeMany } from "./ranges";
import { FACT_BYTES, ID_BYTES, isEntryName, LAST, REMOVED, SHARE_NAME_BYTES } from "./stream-elements";
import { walkFrom, walkOn } from "./walk";

export { ID_BYTES };

/** The ID 0-0, followed by the metadata of a new stream. These zeros are never written to. */
const none: u32 = <u32>memory.data(ID_BYTES + FACT_BYTES, 8);

/** Creates an empty stream with space for `live` bytes of entries. */
export function createStream(live: u32): bool {
  return create(STREAM, 2, live + FACT_BYTES + ID_BYTES + 4) && ensureFacts();
}

/** Adds the element with the ID 0-0 if it is missing. Returns false if there is no memory. */
export function ensureFacts(): bool {
  return findEntry(none, ID_BYTES) || putEntry(none, ID_BYTES, none + ID_BYTES, FACT_BYTES);
}

const shareName: u32 = <u32>memory.data(SHARE_NAME_BYTES, 8);

/** Returns the name of the metadata that this node writes, which has OWN_NAME_BYTES. */
function ownName(): u32 {
  if (RING) store<u16>(shareName, bswap<u16>(<u16>nodeIndex), ID_BYTES + 1);
  return shareName;
}

const OWN_NAME_BYTES: u32 = RING ? SHARE_NAME_BYTES : ID_BYTES;

/** Returns the address of the metadata that this node writes. It is valid until the next write. */
export function ownFacts(): u32 {
  return findEntry(ownName(), OWN_NAME_BYTES) ? valueAt : none + ID_BYTES;
}

export function setOwnFacts(facts: u32): bool {
  return putEntry(ownName(), OWN_NAME_BYTES, facts, FACT_BYTES);
}

/** The results of readLast(): the last ID, and the number of entries that have been removed. */
export let lastMs: u64 = 0;
export let lastSequence: u64 = 0;
export let removedEntries: u64 = 0;

/** True once a standalone node has imported metadata shares from a ring. */
let hasShares: bool = RING;

function isShareName(name: u32, length: u32): bool {
  return length > ID_BYTES && load<u8>(name, ID_BYTES) == 0;
}

/** Reads the metadata of the open stream, and opens its last element. */
export function readLast(): void {
  lastMs = 0;
  lastSequence = 0;
  removedEntries = 0;
  walkFrom(0);
  openElement(walkOn(), true);
  for (let left = size(); ; ) {
    raiseLast(load<u64>(valueAt, LAST), load<u64>(valueAt, LAST + 8));
    removedEntries += load<u64>(valueAt, REMOVED);
    if (!hasShares || --left == 0) break;
    openElement(walkOn(), true);
    if (!isShareName(nameAt, nameLength)) break;
  }
  openElement(elementOf(size() - 1), true);
  raiseLast(bswap(load<u64>(nameAt)), bswap(load<u64>(nameAt, 8)));
}

function raiseLast(ms: u64, sequence: u64): void {
  if (ms < lastMs || (ms == lastMs && sequence < lastSequence)) return;
  lastMs = ms;
  lastSequence = sequence;
}

/**
 * A large stream has no second tree. In a ring, the tree's count and height hold a u64 instead: the
 * lowest ms among the entries that have been merged since it was reset. It is never replicated.
 */
const MERGED_FROM_AT: u32 = SCORES_AT + 4;

/**
 * Returns that ms, or all bits set if nothing has been merged, and resets it if `resets`. A small
 * stream always returns 0.
 */
export function streamMergedFrom(resets: bool): u64 {
  if (!RING) return u64.MAX_VALUE;
  if (!isLarge) return 0;
  const ms = load<u64>(root, MERGED_FROM_AT);
  if (resets) store<u64>(root, u64.MAX_VALUE, MERGED_FROM_AT);
  return ms;
}

export function streamIsLarge(): bool {
  return isLarge;
}

/** Returns the stamp of the last known deletion of an element that does not exist, or 0. */
export function streamRemovedAt(name: u32, length: u32): u64 {
  if (!RING) return 0;
  return findRemoved(stateOf(record), name, length) ? elementStamp() : stateFloor(stateOf(record));
}

/** In a ring, returns a digest of the stamps of the stream's creation, its expiry and one entry. */
export function streamStamps(id: u32): u64 {
  if (!RING) return 0;
  let digest = mix(stateExpiryStamp(stateOf(record))) ^ stateExpiry(stateOf(record));
  if (findEntry(none, ID_BYTES)) digest = mix(digest) ^ elementWord();
  return findEntry(id, ID_BYTES) ? mix(digest) ^ elementWord() : digest;
}

/** Returns the number of elements before an ID. */
export function rankOfId(ms: u64, sequence: u64): u32 {
  putId(wanted, ms, sequence);
  return rankOfName(wanted, ID_BYTES);
}

const wanted: u32 = <u32>memory.data(16, 8);

/** Writes an ID as the name of an element. */
export function putId(at: u32, ms: u64, sequence: u64): void {
  store<u64>(at, bswap(ms));
  store<u64>(at, bswap(sequence), 8);
}

/** Returns the number of elements before a name, which need not exist. */
export function rankOfName(name: u32, length: u32): u32 {
  placeOfName(name, length);
  return isLarge ? elementsBefore() + index : index;
}

/**
 * The results of placeOfName(): the leaf, its end, and the index at which the name is or would be.
 */
let at: u32 = 0;
let end: u32 = 0;
let index: u32 = 0;

function placeOfName(name: u32, length: u32): void {
  sought(bswap(load<u64>(name)), name, length, 0);
  if (isLarge) {
    seek(tree, STREAM);
    at = leaf;
    end = leafEnd;
    index = place;
  } else {
    at = root;
    end = rootEnd;
    index = leafPlace(root, rootEnd, STREAM);
  }
}

/** Opens the element with a name and returns true, if the open stream has one. */
export function findEntry(name: u32, length: u32): bool {
  placeOfName(name, length);
  return index < leafCount(at) && orderOf(elementAt(at, end, index), STREAM) == 0;
}

/** Adds or replaces an element. Returns false if there is no memory. */
export function putEntry(name: u32, length: u32, value: u32, bytes: u32): bool {
  if (!RING && isShareName(name, length)) hasShares = true;
  if (RING && isMerging && isLarge && isEntryName(name)) {
    const ms = min(bswap(load<u64>(name)), u64.MAX_VALUE - 1);
    store<u64>(root, min(ms, load<u64>(root, MERGED_FROM_AT)), MERGED_FROM_AT);
  }
  if (findEntry(name, length)) {
    if (overwrite(STREAM, value, bytes)) {
      noteElement(name, length, value, bytes);
      return true;
    }
    removeFound(1);
  }
  return addEntry(name, length, value, bytes, false);
}

/**
 * Adds an element with a new name, for which sought() has been called. `atEnd` says that it sorts
 * after all other elements.
 */
export function addEntry(name: u32, length: u32, value: u32, bytes: u32, atEnd: bool): bool {
  if (!prepare(name, length, value, bytes, true) || !putOrdered(atEnd)) return false;
  noteElement(name, length, value, bytes);
  return true;
}

/** Removes the element with a name. Returns false if there is none. */
export function removeEntry(name: u32, length: u32): bool {
  if (!findEntry(name, length)) return false;
  removeFound(1);
  return true;
}

/** Removes `count` elements, which must exist, starting at the position of a name. */
export function removeFrom(name: u32, length: u32, count: u32): void {
  if (count >= FEW && removeMany(rankOfName(name, length), count)) return;
  for (let left = count; left != 0; ) {
    placeOfName(name, length);
    if (index == leafCount(at)) {
      // The position is the end of a leaf, so the elements start in the next leaf.
      nextLeaf(true);
      at = leaf;
      end = leafEnd;
      index = 0;
    }
    const taken = min(left, leafCount(at) - index);
    removeFound(taken);
    left -= taken;
  }
}

/** Removes elements of one leaf, starting at the position that placeOfName() has found. */
function removeFound(count: u32): void {
  if (!isLarge) {
    for (let left = count; left != 0; left--) removeSmall(index);
    return;
  }
  for (let i = index; i < index + count; i++) {
    openElement(elementAt(at, end, i), true);
    // The metadata is removed only to be replaced, and earlier releases cannot load its removal.
    if (nameLength != ID_BYTES || isEntryName(nameAt)) noteGoneElement(nameAt, nameLength);
  }
  elementsGo(index, count);
  removeSeveral(tree, STREAM, index, count);
}
