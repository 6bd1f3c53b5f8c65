// Streams: entries in the order of their ids. The name of an element is its id, 16 bytes, the
// highest first; its value is how many items there are, and each of them, fields and values by
// turns, behind its length (see putLength()).
//
// In front of all lies an element with the id 0-0, which no entry can have. It holds what a stream
// knows of itself:
//
//   0 u64, 8 u64  the last id, where that is above the last entry's      16 u64, 24 u64  the highest id that was deleted
//  32 i64         entries that were added and are gone                   40 u32  number of the next group   44 u32  0
//
// Between it and the entries are its groups, with names that begin with that id and go on:
// src/store/commands/stream/groups.ts draws them.

import { nameAt, nameLength, openElement, prepare, valueAt } from "../collections/element";
import { STREAM } from "../collections/kinds";
import { elementAt, leafCount } from "../collections/leaf";
import { elementsBefore, leaf, leafEnd, nextLeaf } from "../collections/nodes";
import { orderOf, sought } from "../collections/order";
import { leafPlace, place, removeSeveral, seek } from "../collections/tree";
import { create, elementsGo, isLarge, removeSmall, root, rootEnd, size, tree } from "./collection";
import { elementOf } from "./lists";
import { overwrite } from "./named";
import { noteElement, noteGoneElement } from "./notes";
import { putOrdered } from "./ordered";
import { FEW, removeMany } from "./ranges";

export const ID_BYTES: u32 = 16;
export const FACT_BYTES: u32 = 48;
export const LAST: u32 = 0;
export const DELETED: u32 = 16;
export const REMOVED: u32 = 32;

/** The id 0-0, and the facts of a new stream. Nothing is ever written here. */
const none: u32 = <u32>memory.data(ID_BYTES + FACT_BYTES, 8);

/** Makes an empty stream with room for `live` bytes of entries. */
export function createStream(live: u32): bool {
  return create(STREAM, 2, live + FACT_BYTES + ID_BYTES + 4) && ensureFacts();
}

/** Adds the element with the ID 0-0 if it is missing. Returns false if there is no memory. */
export function ensureFacts(): bool {
  return findEntry(none, ID_BYTES) || putEntry(none, ID_BYTES, none + ID_BYTES, FACT_BYTES);
}

/**
 * Where the facts of the open stream are, to be read until something is sought, added or removed.
 */
export function factsAt(): u32 {
  openElement(elementOf(0), true);
  return valueAt;
}

export function setFacts(facts: u32): bool {
  return putEntry(none, ID_BYTES, facts, FACT_BYTES);
}

/** The last id of the open stream. */
export let lastMs: u64 = 0;
export let lastSequence: u64 = 0;

export function readLast(): void {
  const facts = factsAt();
  lastMs = load<u64>(facts, LAST);
  lastSequence = load<u64>(facts, LAST + 8);
  openElement(elementOf(size() - 1), true);
  const ms = bswap(load<u64>(nameAt));
  const sequence = bswap(load<u64>(nameAt, 8));
  if (ms < lastMs || (ms == lastMs && sequence < lastSequence)) return;
  lastMs = ms;
  lastSequence = sequence;
}

/** Elements in front of an id. */
export function rankOfId(ms: u64, sequence: u64): u32 {
  putId(wanted, ms, sequence);
  return rankOfName(wanted, ID_BYTES);
}

const wanted: u32 = <u32>memory.data(16, 8);

/** Writes an id as the name of an element. */
export function putId(at: u32, ms: u64, sequence: u64): void {
  store<u64>(at, bswap(ms));
  store<u64>(at, bswap(sequence), 8);
}

/** Elements in front of the place where a name is, or would be. */
export function rankOfName(name: u32, length: u32): u32 {
  placeOfName(name, length);
  return isLarge ? elementsBefore() + index : index;
}

/** Where a name is, or would be: the leaf, its end, and the place in it. */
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

/**
 * Whether the open stream has an element with this name. What openElement() reads is known then.
 */
export function findEntry(name: u32, length: u32): bool {
  placeOfName(name, length);
  return index < leafCount(at) && orderOf(elementAt(at, end, index), STREAM) == 0;
}

/** Gives a name its value, whatever it had. False: there is no memory. */
export function putEntry(name: u32, length: u32, value: u32, bytes: u32): bool {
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
 * Adds an element whose name sought() knows, and nobody has; `atEnd`: it comes behind all others.
 */
export function addEntry(name: u32, length: u32, value: u32, bytes: u32, atEnd: bool): bool {
  if (!prepare(name, length, value, bytes, true) || !putOrdered(atEnd)) return false;
  noteElement(name, length, value, bytes);
  return true;
}

/** Removes the element with a name; whether there was one. */
export function removeEntry(name: u32, length: u32): bool {
  if (!findEntry(name, length)) return false;
  removeFound(1);
  return true;
}

/** Removes `count` elements from a name on, or from where it would be; there are so many. */
export function removeFrom(name: u32, length: u32, count: u32): void {
  if (count >= FEW && removeMany(rankOfName(name, length), count)) return;
  for (let left = count; left != 0; ) {
    placeOfName(name, length);
    if (index == leafCount(at)) {
      // It would be at the end of the leaf in front.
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

/** Removes elements of one leaf from the place on that was found. */
function removeFound(count: u32): void {
  if (!isLarge) {
    for (let left = count; left != 0; left--) removeSmall(index);
    return;
  }
  for (let i = index; i < index + count; i++) {
    openElement(elementAt(at, end, i), true);
    noteGoneElement(nameAt, nameLength);
  }
  elementsGo(index, count);
  removeSeveral(tree, STREAM, index, count);
}
