// Finds, writes and removes elements by name, in hashes, sets and the score tree of a sorted set.

import {
  expiryOf,
  extraLength,
  nameLength,
  newExpiry,
  newExtraLength,
  overwriteExtra,
  prepare,
  setNewExpiry,
  unprepare,
  valueAt,
  valueLength,
} from "../collections/element";
import { hasValues, SCORES } from "../collections/kinds";
import { eachAt, elementAt, leafCount, leafFind } from "../collections/leaf";
import { nameHash } from "../collections/name-hash";
import { leaf, leafEnd } from "../collections/nodes";
import { mark } from "../collections/readers";
import { insertHashed, removeAt, seekHash, seekToLook, takeOut } from "../collections/tree";
import { trackAdded } from "../disk/tracking";
import { RING } from "../features";
import { copyBytes } from "../memory/bytes";
import { elementHash } from "../records/key-hash";
import {
  elementAdded,
  elementChanges,
  elementGoes,
  elementsGo,
  findSmall,
  isLarge,
  kind,
  mayOverwrite,
  putSmall,
  record,
  removeSmall,
  root,
  rootEnd,
  scores,
  tree,
} from "./collection";
import { forgetExpiry, noteExpiry } from "./expiring";
import { noteElement, noteGoneElement } from "./notes";

/** The results of put(). */
export const PUT_OVER: i32 = 0;
export const PUT_NEW: i32 = 1;
export const PUT_NOTHING: i32 = -1;

/**
 * Returns the element of a tree with a name, or 0. Sets `foundIndex`, but may not record the path
 * to the leaf.
 */
export function findIn(tree: u32, kind: u32, name: u32, length: u32): u32 {
  foundHash = nameHash(kind, name, length);
  seekToLook(tree, foundHash);
  foundIndex = leafFind(leaf, leafEnd, <u32>foundHash & 0xff, name, length, hasValues(kind));
  return foundIndex < 0 ? 0 : eachAt(leaf, leafEnd, foundIndex);
}

let foundIndex: i32 = 0;
let foundHash: u64 = 0;

/**
 * Opens and returns the element with a name in the open hash or set. Returns 0 if there is none.
 */
export function find(name: u32, length: u32): u32 {
  if (isLarge) return findIn(tree, kind, name, length);
  foundIndex = findSmall(name, length);
  return foundIndex < 0 ? 0 : elementAt(root, rootEnd, foundIndex);
}

/** Removes the element with a name. Returns true if it existed. */
export function remove(name: u32, length: u32): bool {
  if (isLarge) {
    const element = findIn(tree, kind, name, length);
    if (element == 0) return false;
    const expiry = expiryOf(element);
    noteGoneElement(name, length);
    elementGoes(element);
    removeFound(tree, kind);
    if (expiry != 0) forgetExpiry(expiry, name, length);
    return true;
  }
  if (find(name, length) == 0) return false;
  removeSmall(foundIndex);
  return true;
}

/** Like remove(), for a given tree. */
export function removeIn(tree: u32, kind: u32, name: u32, length: u32): bool {
  if (findIn(tree, kind, name, length) == 0) return false;
  removeFound(tree, kind);
  return true;
}

function removeFound(tree: u32, kind: u32): void {
  seekHash(tree, foundHash);
  removeAt(tree, kind, foundIndex);
}

/**
 * Overwrites the value of the element that was found, in place. Returns false if the length differs
 * or a reader holds the collection. `kind` is that of the element's tree.
 */
export function overwrite(kind: u32, value: u32, length: u32): bool {
  if (RING && (extraLength() != newExtraLength || mark != 0)) return false;
  if (hasValues(kind) && (valueLength != length || !mayOverwrite(valueAt, nameLength + length))) return false;
  if (RING && kind != SCORES) elementChanges();
  if (hasValues(kind)) copyBytes(valueAt, value, length);
  // A set's member is stamped again too, so that it wins over an earlier removal elsewhere.
  if (RING && kind != SCORES) {
    overwriteExtra();
    trackAdded(record);
  }
  return true;
}

/** True if the element that putIn() will find has a different expiry than the new element. */
let isOther: bool = false;

/** Like putIn(), if the new field or any field of the hash has an expiry. */
function putExpiring(name: u32, length: u32, value: u32, second: u32): i32 {
  const expiry = newExpiry;
  const element = findIn(tree, kind, name, length);
  const before = element == 0 ? 0 : expiryOf(element);
  isOther = before != expiry;
  const outcome = putIn(tree, kind, name, length, value, second);
  setNewExpiry(0);
  if (!isOther || outcome == PUT_NOTHING) return outcome;
  isOther = false;
  if (before != 0) forgetExpiry(before, name, length);
  return expiry == 0 || noteExpiry(expiry, name, length) ? outcome : PUT_NOTHING;
}

/**
 * Writes an element to the open collection. Returns PUT_OVER, PUT_NEW, or PUT_NOTHING if there is
 * no memory. In a large hash, the element gets the expiry of a preceding setNewExpiry().
 */
export function put(name: u32, length: u32, value: u32, second: u32): i32 {
  if (isLarge) {
    const expiry = newExpiry;
    const isPlain = expiry == 0 && load<u32>(scores) == 0;
    const outcome = isPlain ? putIn(tree, kind, name, length, value, second) : putExpiring(name, length, value, second);
    noteElement(name, length, value, second, expiry);
    return outcome;
  }
  const pairs = hasValues(kind);
  const element = find(name, length);
  if (element != 0 && overwrite(kind, value, second)) return PUT_OVER;
  if (!prepare(name, length, value, second, pairs)) return PUT_NOTHING;
  let index = leafCount(root);
  if (element != 0) {
    // The element keeps its position.
    index = foundIndex;
    removeSmall(index);
  }
  if (!putSmall(index)) {
    if (!isLarge) unprepare();
    if (!isLarge || !insert(tree, kind, elementHash(name, length))) return PUT_NOTHING;
  }
  return element != 0 ? PUT_OVER : PUT_NEW;
}

/** Like put(), for a given tree. */
export function putIn(tree: u32, kind: u32, name: u32, length: u32, value: u32, second: u32): i32 {
  const pairs = hasValues(kind);
  const hash = nameHash(kind, name, length);
  seekToLook(tree, hash);
  const index = leafFind(leaf, leafEnd, <u32>hash & 0xff, name, length, pairs);
  if (index >= 0 && !isOther && overwrite(kind, value, second)) return PUT_OVER;
  if (!prepare(name, length, value, second, pairs)) return PUT_NOTHING;
  if (index >= 0) {
    seekHash(tree, hash);
    if (kind != SCORES) elementsGo(index, 1);
    takeOut(tree, kind, index);
  }
  if (!insert(tree, kind, hash)) return PUT_NOTHING;
  return index >= 0 ? PUT_OVER : PUT_NEW;
}

/** Adds an element whose name is not yet in the tree. Returns false if there is no memory. */
export function addIn(tree: u32, kind: u32, name: u32, length: u32, value: u32, second: u32): bool {
  return prepare(name, length, value, second, hasValues(kind)) && insert(tree, kind, nameHash(kind, name, length));
}

/** Inserts the prepared element into a tree. Returns false if there is no memory. */
function insert(tree: u32, kind: u32, hash: u64): bool {
  const element = insertHashed(tree, kind, hash);
  if (element != 0 && kind != SCORES) elementAdded(element);
  return element != 0;
}
