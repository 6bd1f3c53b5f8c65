// Lists, addressed by rank. In a large list, each element has a number that is stable under pushes
// and pops, so that a recorded change can safely be applied twice. A leaf's block stores the number
// of its first element, and the other elements follow consecutively. Some numbers are left unused
// between leaves. A change in the middle of a list renumbers a leaf, and the whole leaf is
// recorded.

import { giveBlock, takeBlock } from "../collections/blocks";
import {
  extraAt,
  extraLength,
  nameAt,
  nameLength,
  newExtraLength,
  openElement,
  prepare,
  putPrepared,
  unprepare,
} from "../collections/element";
import { LIST } from "../collections/kinds";
import { elementAt, leafCount } from "../collections/leaf";
import { block, leaf, leafEnd, nextLeaf, ownWay } from "../collections/nodes";
import { NO_MEMORY, place, placeIn, removeAt, removeSeveral, seekEnd, seekRank, takeOut } from "../collections/tree";
import { trackAdded } from "../disk/tracking";
import { RING } from "../features";
import { compareBytes } from "../memory/bytes";
import {
  elementAdded,
  elementChanges,
  elementsGo,
  isLarge,
  mayOverwrite,
  putSmall,
  record,
  removeSmall,
  root,
  rootEnd,
  size,
  tree,
} from "./collection";
import { keepPlace, placeAtEnd, placeBetween } from "./list-places";
import { noteRun } from "./notes";
import { FEW, removeMany } from "./ranges";
import { saveBlock } from "../collections/block-log";

/** The gap of unused numbers that is left before a renumbered leaf. */
const SPARE: u64 = 64;

/** Returns the number of the first element of the current leaf. */
// @ts-ignore: decorator
@inline
function firstNumber(): u64 {
  return load<u64>(block, 8);
}

/** Returns the element at `rank`, which must exist. */
export function elementOf(rank: u32): u32 {
  if (!isLarge) return elementAt(root, rootEnd, rank);
  if (rank == 0 || rank + 1 == size()) {
    seekEnd(tree, rank != 0);
    return elementAt(leaf, leafEnd, rank == 0 ? 0 : leafCount(leaf) - 1);
  }
  seekRank(tree, rank);
  return elementAt(leaf, leafEnd, place);
}

/** Pushes an element to the front or the back. Returns false if there is no memory. */
export function push(front: bool, at: u32, length: u32): bool {
  if (RING && newExtraLength == 0) placeAtEnd(front);
  if (!prepare(at, length, 0, 0, false)) return false;
  if (putSmall(front ? 0 : leafCount(root))) return true;
  while (isLarge) {
    seekEnd(tree, !front);
    const element = placeIn(tree, LIST, place, 0);
    if (element == NO_MEMORY) break;
    if (element == 0) continue;
    putPrepared(element);
    elementAdded(element);
    if (front) store<u64>(block, firstNumber() - 1, 8);
    noteOne(front ? 0 : leafCount(leaf) - 1);
    return true;
  }
  unprepare();
  return false;
}

function noteOne(index: u32): void {
  const number = firstNumber() + index;
  noteRun(number, number + 1, leaf, leafEnd, index, 1);
}

/** Removes `count` elements from one end. The list must have at least that many. */
export function pop(front: bool, count: u32): void {
  if (!isLarge) {
    for (let left = count; left != 0; left--) removeSmall(front ? 0 : leafCount(root) - 1);
    return;
  }
  if (count >= FEW && removeMany(front ? 0 : size() - count, count)) return;
  let left = count;
  while (left != 0) {
    seekEnd(tree, !front);
    ownWay(tree);
    const elements = leafCount(leaf);
    const taken = left < elements ? left : elements;
    const from = front ? firstNumber() : firstNumber() + elements - taken;
    noteRun(from, from + taken, 0, 0, 0, 0);
    left -= taken;
    if (front) store<u64>(block, from + taken, 8);
    elementsGo(front ? 0 : elements - taken, taken);
    removeSeveral(tree, LIST, front ? 0 : elements - taken, taken);
  }
}

/** Removes the element at `rank`. */
export function removeElement(rank: u32): void {
  if (!isLarge) {
    removeSmall(rank);
    return;
  }
  seekRank(tree, rank);
  elementsGo(place, 1);
  const from = firstNumber();
  const to = from + leafCount(leaf);
  if (leafCount(leaf) == 1) {
    noteRun(from, to, 0, 0, 0, 0);
    removeAt(tree, LIST, place);
    return;
  }
  takeOut(tree, LIST, place);
  noteRun(from, to, leaf, leafEnd, 0, leafCount(leaf));
}

/** Replaces the element at `rank`, which must exist. Returns false if there is no memory. */
export function setElement(rank: u32, at: u32, length: u32): bool {
  openElement(elementOf(rank), false);
  if (nameLength == length && mayOverwrite(nameAt, length)) {
    if (RING) elementChanges();
    memory.copy(nameAt, at, length);
    if (RING) trackAdded(record);
    if (!RING && isLarge) {
      seekRank(tree, rank);
      noteOne(place);
    }
    return true;
  }
  if (RING) {
    // Two elements must not have the same place.
    keepPlace();
    removeElement(rank);
    return insertElement(rank, at, length);
  }
  // Insert first, so that the list is never empty.
  if (!insertElement(rank, at, length)) return false;
  removeElement(rank + 1);
  return true;
}

/** Inserts an element before `rank`, or at the end. Returns false if there is no memory. */
export function insertElement(rank: u32, at: u32, length: u32): bool {
  if (rank == 0 || rank == size()) return push(rank == 0, at, length);
  if (RING && newExtraLength == 0) {
    while (!placeBetween(elementOf(rank - 1), elementOf(rank))) if (!renewPlaces()) return false;
  }
  if (!prepare(at, length, 0, 0, false)) return false;
  if (putSmall(rank)) return true;
  while (isLarge) {
    seekRank(tree, rank);
    const element = placeIn(tree, LIST, place, 0);
    if (element == NO_MEMORY) break;
    if (element == 0) continue;
    putPrepared(element);
    elementAdded(element);
    makeWay(rank);
    return true;
  }
  unprepare();
  return false;
}

/** Gives every element a short place by moving each from the front to the back. */
function renewPlaces(): bool {
  for (let left = size(); left != 0; left--) {
    openElement(elementOf(0), false);
    const length = nameLength;
    const copy = takeBlock(length + 8);
    if (copy == 0) return false;
    memory.copy(copy + 8, nameAt, length);
    const isPushed = push(false, copy + 8, length);
    giveBlock(copy);
    if (!isPushed) return false;
    pop(true, 1);
  }
  return true;
}

/** The rank at which findPlace() has found its place, or at which the place belongs. */
export let foundRank: u32 = 0;

/** Opens the element of a ring's list that has a place and returns true, if there is one. */
export function findPlace(wanted: u32, length: u32): bool {
  let low: u32 = 0;
  let high = size();
  for (let probes: u32 = 0; low < high; probes++) {
    // Most writes are at an end.
    foundRank = probes == 0 ? high - 1 : probes == 1 ? low : (low + high) >> 1;
    openElement(elementOf(foundRank), false);
    const order = compareBytes(extraAt(), extraLength(), wanted, length);
    if (order == 0) return true;
    if (order < 0) low = foundRank + 1;
    else high = foundRank;
  }
  foundRank = low;
  return false;
}

/**
 * Renumbers the following leaves whose numbers collide with the leaf at `rank`, which has gained an
 * element. Records every element whose number changed.
 */
function makeWay(rank: u32): void {
  const first = rank - place;
  seekRank(tree, first);
  let number = firstNumber() + leafCount(leaf);
  const from = firstNumber();
  let to = number;
  let leaves: u32 = 1;
  while (nextLeaf(true) && firstNumber() < number) {
    to = firstNumber() + leafCount(leaf);
    if (!RING) saveBlock(block, load<u32>(block));
    store<u64>(block, number + SPARE, 8);
    number += SPARE + leafCount(leaf);
    leaves++;
  }
  noteRun(from, to > number ? to : number, 0, 0, 0, 0);
  seekRank(tree, first);
  while (leaves != 0) {
    noteRun(firstNumber(), firstNumber() + leafCount(leaf), leaf, leafEnd, 0, leafCount(leaf));
    nextLeaf(true);
    leaves--;
  }
}
