// Element tombstones in a ring. Each collection keeps them in a hidden tree in its merge state, so
// commands, ranks and counts never see them. A tombstone has the element's name and the stamp of the
// removal. The tombstone of an expired field has the field's stamp, and the expiry as its value.

import { liftCeiling } from "../memory/pages";
import { hashBytes, mix } from "../records/hash-bytes";
import { elementHash } from "../records/key-hash";
import { REMOVED_AT, REMOVED_SUM_AT } from "../records/state";
import {
  elementNode,
  elementStamp,
  extraAt,
  extraLength,
  nameAt,
  nameLength,
  newBytes,
  openElement,
  prepare,
  setElementStamp,
  unprepare,
  valueAt,
  valueLength,
} from "./element";
import { HASH } from "./kinds";
import { elementAt, LEAF_HEADER, leafFind } from "./leaf";
import { leaf, leafEnd, TREE_BYTES, TREE_COUNT } from "./nodes";
import { freeTree } from "./shape";
import { insertHashed, place, plant, removeAt, seekHash, seekRank } from "./tree";

/** The number of element tombstones in all collections. */
export let removedElements: f64 = 0;

let foundIndex: i32 = 0;

export function removedInit(): void {
  removedElements = 0;
}

/** Returns the word that the open element contributes to the sums of its merge state. */
export function elementWord(): u64 {
  const word = mix(hashBytes(nameAt, nameLength, elementStamp()) + elementNode());
  return extraLength() == 0 ? word : hashBytes(extraAt(), extraLength(), word);
}

export function removedCount(state: u32): u32 {
  return load<u32>(state, REMOVED_AT + TREE_COUNT);
}

/** Opens the tombstone of an element and returns true, if there is one. */
export function findRemoved(state: u32, name: u32, length: u32): bool {
  if (removedCount(state) == 0) return false;
  const hash = elementHash(name, length);
  seekHash(state + REMOVED_AT, hash);
  foundIndex = leafFind(leaf, leafEnd, <u32>hash & 0xff, name, length, true);
  return foundIndex >= 0;
}

/** Opens the tombstone with a rank below removedCount(). */
export function openRemoved(state: u32, rank: u32): void {
  seekRank(state + REMOVED_AT, rank);
  foundIndex = place;
  openElement(elementAt(leaf, leafEnd, place), true);
}

/** Returns the time at which the field of the open tombstone expired, or 0 if it was removed. */
export function removedExpiry(): u64 {
  return valueLength == 0 ? 0 : load<u64>(valueAt);
}

/** Returns the stamp from which the element of the open tombstone has been gone. */
export function removedAt(): u64 {
  return max(elementStamp(), removedExpiry() << 16);
}

/** Frees the tombstone that findRemoved() or openRemoved() has just opened. */
export function dropRemoved(state: u32): void {
  if (removedCount(state) == 1) {
    clearRemoved(state);
    return;
  }
  store<u64>(state, load<u64>(state, REMOVED_SUM_AT) - elementWord(), REMOVED_SUM_AT);
  removedElements--;
  removeAt(state + REMOVED_AT, HASH, foundIndex);
}

/** Frees all tombstones of a merge state. */
export function clearRemoved(state: u32): void {
  removedElements -= removedCount(state);
  freeTree(state + REMOVED_AT, 0);
  memory.fill(state + REMOVED_AT, 0, TREE_BYTES);
  store<u64>(state, 0, REMOVED_SUM_AT);
}

const expiryValue: u32 = <u32>memory.data(8, 8);

/**
 * Adds or replaces the tombstone of an element, and opens it. A removal must succeed even if memory
 * is full, so this ignores the ceiling. Returns false if there is no memory at all.
 */
export function addRemoved(state: u32, name: u32, length: u32, stamp: u64, node: u32, expiry: u64): bool {
  if (findRemoved(state, name, length)) dropRemoved(state);
  store<u64>(expiryValue, expiry);
  const wasLifted = liftCeiling(1);
  const element = insert(state + REMOVED_AT, name, length, expiry == 0 ? 0 : 8);
  liftCeiling(wasLifted);
  if (element == 0) return false;
  openElement(element, true);
  setElementStamp(stamp, node);
  store<u64>(state, load<u64>(state, REMOVED_SUM_AT) + elementWord(), REMOVED_SUM_AT);
  removedElements++;
  return true;
}

function insert(tree: u32, name: u32, length: u32, valueBytes: u32): u32 {
  if (!prepare(name, length, expiryValue, valueBytes, true)) return 0;
  if (load<u32>(tree) != 0 || plant(tree, LEAF_HEADER + newBytes + 2)) return insertHashed(tree, HASH, elementHash(name, length));
  unprepare();
  return 0;
}
