// Inner nodes of a tree, and the current path from the root node ("top") to a leaf. Identifiers
// call the path the "way". The leaf at its end is the current leaf.
//
//   tree   0 u32 top   4 u32 elements   8 u32 height: nodes above each leaf
//   node   0 u32 bytes   4 u32 age   8 u32 children   12 u32 height
//         16 per child: u64 key, u32 block, u32 elements
//   leaf   0 u32 bytes   4 u32 age   8 u64 number of the first element (lists only)
//         16 the leaf (leaf.ts)
//
// The elements of a child are at or above its key, and below the key of the next child. The key of
// the first child is ignored.

import { loadBytes } from "../memory/bytes";
import { leafCount, leafMove, WIDE } from "./leaf";
import { giveBlock, takeBlock } from "./blocks";
import { forgetReaders, isRead, mark } from "./readers";
import { countStep } from "../progress";
import { RING } from "../features";
import { logsBlocks, saveBlock } from "./block-log";

export const TREE_BYTES: u32 = 12;
export const TREE_TOP: u32 = 0;
export const TREE_COUNT: u32 = 4;
export const TREE_HEIGHT: u32 = 8;

export const LEAF_AT: u32 = 16;
/** Maximum size of a leaf or node in bytes, including the header. */
const MAX_BLOCK: u32 = 1024;
export const MAX_LEAF: u32 = MAX_BLOCK - LEAF_AT;

const CHILDREN: u32 = 8;
const HEIGHT: u32 = 12;
const CHILD_AT: u32 = 16;
const CHILD_BYTES: u32 = 16;
const MAX_CHILDREN: u32 = (MAX_BLOCK - CHILD_AT) / CHILD_BYTES;

/** The current path. For each level from the top: u32 node, u32 index of the child. */
const path: usize = memory.data(16 * 8, 8);
export let pathLength: u32 = 0;

/** The current leaf: its block, its start and its end. */
export let block: u32 = 0;
export let leaf: u32 = 0;
export let leafEnd: u32 = 0;

// @ts-ignore: decorator
@inline
export function childCount(node: u32): u32 {
  return load<u32>(node, CHILDREN);
}
// @ts-ignore: decorator
@inline
export function childKey(node: u32, index: u32): u64 {
  return load<u64>(node + (index << 4), CHILD_AT);
}
// @ts-ignore: decorator
@inline
export function childAt(node: u32, index: u32): u32 {
  return load<u32>(node + (index << 4), CHILD_AT + 8);
}
/** Returns where the address of a child is stored. */
export function childReference(node: u32, index: u32): u32 {
  return node + (index << 4) + CHILD_AT + 8;
}
export function setChildAt(node: u32, index: u32, child: u32): void {
  store<u32>(node + (index << 4), child, CHILD_AT + 8);
}
export function setChildCount(node: u32, count: u32): void {
  store<u32>(node, count, CHILDREN);
}
// @ts-ignore: decorator
@inline
export function childElements(node: u32, index: u32): u32 {
  return load<u32>(node + (index << 4), CHILD_AT + 12);
}
export function setChildKey(node: u32, index: u32, key: u64): void {
  store<u64>(node + (index << 4), key, CHILD_AT);
}
export function setChildElements(node: u32, index: u32, count: u32): void {
  store<u32>(node + (index << 4), count, CHILD_AT + 12);
}
// @ts-ignore: decorator
@inline
export function nodeOf(level: u32): u32 {
  return load<u32>(path + (level << 3));
}
// @ts-ignore: decorator
@inline
export function placeOf(level: u32): u32 {
  return load<u32>(path + (level << 3), 4);
}

/** Records that the path goes through child `index` of `node` at `level`. */
// @ts-ignore: decorator
@inline
export function pass(level: u32, node: u32, index: u32): void {
  store<u32>(path + (level << 3), node);
  store<u32>(path + (level << 3), index, 4);
}

/** Prefetches a whole leaf. A search would otherwise wait for one cache line after another. */
export function loadBlock(block: u32): void {
  loadBytes(block + 64, block + load<u32>(block));
}

/** The top of the tree that seekHash() last descended, or 0 if the path has changed since. */
export let wayTop: u32 = 0;

// @ts-ignore: decorator
@inline
export function keepWay(top: u32): void {
  wayTop = top;
}

/** Ends the path at the leaf in block `at`, which becomes the current leaf. */
// @ts-ignore: decorator
@inline
export function arrive(at: u32, length: u32): void {
  wayTop = 0;
  pathLength = length;
  block = at;
  leaf = at + LEAF_AT;
  leafEnd = at + load<u32>(at);
}

/** Returns the node that corresponds to the current leaf's parent in a copy of the tree's nodes. */
export function nodeInCopy(top: u32): u32 {
  let node = top;
  for (let level: u32 = 0; level + 1 < pathLength; level++) node = childAt(node, placeOf(level));
  return node;
}

/** Returns the number of elements before the current leaf. */
export function elementsBefore(): u32 {
  let sum: u32 = 0;
  for (let level: u32 = 0; level < pathLength; level++) {
    const node = nodeOf(level);
    for (let other = placeOf(level); other != 0; other--) sum += childElements(node, other - 1);
  }
  return sum;
}

/**
 * Copies the current leaf and the nodes above it if a reader may need them (copy-on-write), and
 * saves them to the undo log. Must be called before the leaf is changed.
 */
export function ownWay(tree: u32): void {
  if (!RING && logsBlocks) saveWay();
  if (mark == 0) return;
  for (let level: u32 = 0; level <= pathLength; level++) {
    const old = level == pathLength ? block : nodeOf(level);
    if (!isRead(old)) continue;
    const bytes = load<u32>(old);
    const own = takeBlock(bytes);
    if (own == 0) {
      forgetReaders();
      return;
    }
    memory.copy(own + 8, old + 8, bytes - 8);
    setChild(tree, level, own);
    if (level == pathLength) arrive(own, pathLength);
    else store<u32>(path + (level << 3), own);
    giveBlock(old);
  }
}

function saveWay(): void {
  for (let level: u32 = 0; level < pathLength; level++) {
    const node = nodeOf(level);
    saveBlock(node, CHILD_AT + childCount(node) * CHILD_BYTES);
  }
  saveBlock(block, load<u32>(block));
}

/** Moves to the next leaf (`forward`) or the previous leaf. Returns false if there is none. */
export function nextLeaf(forward: bool): bool {
  countStep();
  let level = pathLength;
  while (level != 0) {
    level--;
    const node = nodeOf(level);
    const index = placeOf(level);
    if (forward ? index + 1 == childCount(node) : index == 0) continue;
    pass(level, node, forward ? index + 1 : index - 1);
    let at = childAt(node, placeOf(level));
    for (level++; level < pathLength; level++) {
      pass(level, at, forward ? 0 : childCount(at) - 1);
      at = childAt(at, placeOf(level));
    }
    arrive(at, pathLength);
    return true;
  }
  return false;
}

/** Returns true if the current leaf is the first leaf of the tree. */
export function isFirstLeaf(): bool {
  for (let level: u32 = 0; level < pathLength; level++) if (placeOf(level) != 0) return false;
  return true;
}
export function isLastLeaf(): bool {
  for (let level: u32 = 0; level < pathLength; level++) if (placeOf(level) + 1 != childCount(nodeOf(level))) return false;
  return true;
}

/** The lowest and highest key that belong in the current leaf. Set by readKeys(). */
export let lowestKey: u64 = 0;
export let highestKey: u64 = 0;
export function readKeys(): void {
  lowestKey = 0;
  highestKey = u64.MAX_VALUE;
  for (let level: u32 = 0; level < pathLength; level++) {
    const node = nodeOf(level);
    const index = placeOf(level);
    if (index != 0) lowestKey = childKey(node, index);
    if (index + 1 < childCount(node)) highestKey = childKey(node, index + 1) - 1;
  }
}

/** Adds `by`, which may be negative, to every element count on the path. */
export function countElements(tree: u32, by: i32): void {
  store<u32>(tree, load<u32>(tree, TREE_COUNT) + by, TREE_COUNT);
  for (let level: u32 = 0; level < pathLength; level++) {
    const child = nodeOf(level) + (placeOf(level) << 4);
    store<u32>(child, load<u32>(child, CHILD_AT + 12) + by, CHILD_AT + 12);
  }
}

/** Replaces the block on the path at `level`. */
export function setChild(tree: u32, level: u32, child: u32): void {
  if (level == 0) store<u32>(tree, child, TREE_TOP);
  else store<u32>(nodeOf(level - 1) + (placeOf(level - 1) << 4), child, CHILD_AT + 8);
}

export function setElements(level: u32, count: u32): void {
  if (level != 0) setChildElements(nodeOf(level - 1), placeOf(level - 1), count);
}

/** Allocates an empty leaf for `live` bytes plus some slack. Returns 0 at the memory ceiling. */
export function newLeaf(live: u32): u32 {
  const wanted = LEAF_AT + live + (live >> 3);
  const at = takeBlock(wanted < MAX_BLOCK ? wanted : MAX_BLOCK);
  if (at == 0) return 0;
  store<u64>(at, 0, 8);
  store<u32>(at, WIDE, LEAF_AT);
  return at;
}

/** Replaces the current leaf with `by`, and frees the old leaf. */
export function replaceLeaf(tree: u32, by: u32): void {
  giveBlock(block);
  setChild(tree, pathLength, by);
  setElements(pathLength, leafCount(by + LEAF_AT));
  arrive(by, pathLength);
}

/** Moves the current leaf to a block for `live` bytes. Returns false if there is no memory. */
export function resizeLeaf(tree: u32, live: u32, pairs: bool): bool {
  const larger = newLeaf(live);
  if (larger == 0) return false;
  store<u64>(larger, load<u64>(block, 8), 8);
  leafMove(larger + LEAF_AT, larger + load<u32>(larger), leaf, leafEnd, 0, leafCount(leaf), pairs);
  replaceLeaf(tree, larger);
  return true;
}

/**
 * Inserts a leaf after the current leaf, or before it if `behind` is 0. Invalidates the path.
 * Returns false, with nothing changed, if there is no memory.
 */
export function addLeaf(tree: u32, key: u64, at: u32, behind: u32): bool {
  return addChild(tree, pathLength, key, at, leafCount(at + LEAF_AT), behind);
}

/**
 * Like addLeaf(), for a leaf with a single element that has not been counted yet. If `at` is 0, the
 * element was added to the current leaf instead.
 */
export function addFilled(tree: u32, key: u64, at: u32, behind: u32): bool {
  countElements(tree, 1);
  if (at == 0) return true;
  setElements(pathLength, leafCount(leaf));
  return addLeaf(tree, key, at, behind);
}

/** Inserts a block next to the block on the path at `level`. */
export function addChild(tree: u32, level: u32, key: u64, child: u32, elements: u32, behind: u32): bool {
  if (level == 0) return addTop(tree, key, child, elements, behind);
  const node = nodeOf(level - 1);
  const count = childCount(node);
  const index = placeOf(level - 1) + behind;
  if (CHILD_AT + (count + 1) * CHILD_BYTES <= load<u32>(node)) {
    putChild(node, index, key, child, elements);
    return true;
  }
  if (count < MAX_CHILDREN) {
    const larger = newNode(count << 1, load<u32>(node, HEIGHT));
    if (larger == 0) return false;
    takeChildren(larger, node, 0);
    setChild(tree, level - 1, larger);
    giveBlock(node);
    putChild(larger, index, key, child, elements);
    return true;
  }
  // Appending does not split the node, so that a tree that grows at its end has full nodes.
  const half = index == count ? count : count >> 1;
  const other = newNode(half == count ? 4 : MAX_CHILDREN, load<u32>(node, HEIGHT));
  if (other == 0) return false;
  takeChildren(other, node, half);
  store<u32>(node, half, CHILDREN);
  if (index >= half && (index != half || half == count)) putChild(other, index - half, key, child, elements);
  else putChild(node, index, key, child, elements);
  setElements(level - 1, elementsOf(node));
  return addChild(tree, level - 1, childKey(other, 0), other, elementsOf(other), 1);
}

/** Adds a new top above the old top and its new sibling. */
function addTop(tree: u32, key: u64, child: u32, elements: u32, behind: u32): bool {
  const old = load<u32>(tree, TREE_TOP);
  const height = load<u32>(tree, TREE_HEIGHT);
  const top = newNode(4, height + 1);
  if (top == 0) return false;
  const left = height == 0 ? leafCount(old + LEAF_AT) : elementsOf(old);
  putChild(top, 0, 0, old, left);
  putChild(top, behind, key, child, elements);
  store<u32>(tree, top, TREE_TOP);
  store<u32>(tree, height + 1, TREE_HEIGHT);
  return true;
}

export function newNode(children: u32, height: u32): u32 {
  const node = takeBlock(CHILD_AT + (children < MAX_CHILDREN ? children : MAX_CHILDREN) * CHILD_BYTES);
  if (node == 0) return 0;
  store<u32>(node, 0, CHILDREN);
  store<u32>(node, height, HEIGHT);
  return node;
}

function putChild(node: u32, index: u32, key: u64, child: u32, elements: u32): void {
  const at = node + CHILD_AT + (index << 4);
  const count = childCount(node);
  memory.copy(at + CHILD_BYTES, at, (count - index) << 4);
  store<u64>(at, key);
  store<u32>(at, child, 8);
  store<u32>(at, elements, 12);
  store<u32>(node, count + 1, CHILDREN);
}

/** Copies the children from index `first` on into an empty node. */
export function takeChildren(to: u32, from: u32, first: u32): void {
  const count = childCount(from) - first;
  memory.copy(to + CHILD_AT, from + CHILD_AT + (first << 4), count << 4);
  store<u32>(to, count, CHILDREN);
}

function elementsOf(node: u32): u32 {
  let sum: u32 = 0;
  for (let index: u32 = 0; index < childCount(node); index++) sum += childElements(node, index);
  return sum;
}

/**
 * Removes the current leaf, which must be empty, unless it is the only leaf of the tree.
 * Invalidates the path.
 */
export function dropLeaf(tree: u32): void {
  if (load<u32>(tree, TREE_COUNT) == 0) {
    for (let level: u32 = 0; level < pathLength; level++) giveBlock(nodeOf(level));
    store<u32>(tree, block, TREE_TOP);
    store<u32>(tree, 0, TREE_HEIGHT);
    store<u32>(leaf, WIDE);
    return;
  }
  giveBlock(block);
  dropChild(tree, pathLength);
}

export function dropChild(tree: u32, level: u32): void {
  const node = nodeOf(level - 1);
  const count = childCount(node) - 1;
  const at = node + CHILD_AT + (placeOf(level - 1) << 4);
  memory.copy(at, at + CHILD_BYTES, (count - placeOf(level - 1)) << 4);
  store<u32>(node, count, CHILDREN);
  if (count == 0) {
    giveBlock(node);
    dropChild(tree, level - 1);
    return;
  }
  if (count * CHILD_BYTES < load<u32>(node) >> 2) shrinkNode(tree, level - 1, node);
  dropTops(tree);
}

/** Removes top nodes that have only one child. */
export function dropTops(tree: u32): void {
  while (load<u32>(tree, TREE_HEIGHT) != 0) {
    const top = load<u32>(tree, TREE_TOP);
    if (childCount(top) != 1) return;
    store<u32>(tree, childAt(top, 0), TREE_TOP);
    store<u32>(tree, load<u32>(tree, TREE_HEIGHT) - 1, TREE_HEIGHT);
    giveBlock(top);
  }
}

/** Moves the node on the path at `level` to a smaller block that fits its remaining children. */
function shrinkNode(tree: u32, level: u32, node: u32): void {
  const smaller = newNode(childCount(node) << 1, load<u32>(node, HEIGHT));
  if (smaller == 0) return;
  takeChildren(smaller, node, 0);
  setChild(tree, level, smaller);
  giveBlock(node);
}
