// Nodes of a tree, and the way from the top to a leaf.
//
//   tree   0 u32 top   4 u32 elements   8 u32 height: nodes above each leaf
//   node   0 u32 bytes   4 u32 age   8 u32 children   12 u32 height   16 per child: u64 key, u32 block, u32 elements
//   leaf   0 u32 bytes   4 u32 age   8 u64 number of the first element (of lists)   16 the leaf (leaf.ts)
//
// A child has no element below its key, and none from the key of the next child on. The key of the
// first one does not count.

import { loadBytes } from "../memory/bytes";
import { leafCount, leafMove, WIDE } from "./leaf";
import { giveBlock, takeBlock } from "./blocks";
import { forgetReaders, isRead, mark } from "./readers";

export const TREE_BYTES: u32 = 12;
export const TREE_TOP: u32 = 0;
export const TREE_COUNT: u32 = 4;
export const TREE_HEIGHT: u32 = 8;

export const LEAF_AT: u32 = 16;
/** Bytes of the largest leaf, and of the largest node, with their headers. */
const MAX_BLOCK: u32 = 1024;
export const MAX_LEAF: u32 = MAX_BLOCK - LEAF_AT;

const CHILDREN: u32 = 8;
const HEIGHT: u32 = 12;
const CHILD_AT: u32 = 16;
const CHILD_BYTES: u32 = 16;
const MAX_CHILDREN: u32 = (MAX_BLOCK - CHILD_AT) / CHILD_BYTES;

/** The way to a leaf: per level from the top u32 node, u32 place of the child in it. */
const path: usize = memory.data(16 * 8, 8);
export let pathLength: u32 = 0;

/** The leaf at its end: its block, itself, and where it ends. */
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

/** Notes the way: at `level` through the child `index` of a node. */
// @ts-ignore: decorator
@inline
export function pass(level: u32, node: u32, index: u32): void {
  store<u32>(path + (level << 3), node);
  store<u32>(path + (level << 3), index, 4);
}

/** Loads all of a leaf at once: a search in it would wait for one part after the other. */
export function loadBlock(block: u32): void {
  loadBytes(block + 64, block + load<u32>(block));
}

/** The top of the tree that seekHash() went down last, 0 where another way was gone since. */
export let wayTop: u32 = 0;

// @ts-ignore: decorator
@inline
export function keepWay(top: u32): void {
  wayTop = top;
}

/** The way has come to a leaf. */
// @ts-ignore: decorator
@inline
export function arrive(at: u32, length: u32): void {
  wayTop = 0;
  pathLength = length;
  block = at;
  leaf = at + LEAF_AT;
  leafEnd = at + load<u32>(at);
}

/** In a copy of the nodes of the tree, the one above the leaf at the end of the way. */
export function nodeInCopy(top: u32): u32 {
  let node = top;
  for (let level: u32 = 0; level + 1 < pathLength; level++) node = childAt(node, placeOf(level));
  return node;
}

/** Elements in front of the leaf at the end of the way. */
export function elementsBefore(): u32 {
  let sum: u32 = 0;
  for (let level: u32 = 0; level < pathLength; level++) {
    const node = nodeOf(level);
    for (let other = placeOf(level); other != 0; other--) sum += childElements(node, other - 1);
  }
  return sum;
}

/**
 * Before the leaf at the end of the way changes: copies it, and the nodes above it, where somebody
 * reads them.
 */
export function ownWay(tree: u32): void {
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

/** Goes to the next leaf (`forward`) or to the one before; false where there is none. */
export function nextLeaf(forward: bool): bool {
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

/** Whether the way leads to the first leaf, or to the last one. */
export function isFirstLeaf(): bool {
  for (let level: u32 = 0; level < pathLength; level++) if (placeOf(level) != 0) return false;
  return true;
}
export function isLastLeaf(): bool {
  for (let level: u32 = 0; level < pathLength; level++) if (placeOf(level) + 1 != childCount(nodeOf(level))) return false;
  return true;
}

/** The keys that belong to the leaf at the end of the way: the lowest and the highest. */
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

/** Counts elements in (or out) all along the way. */
export function countElements(tree: u32, by: i32): void {
  store<u32>(tree, load<u32>(tree, TREE_COUNT) + by, TREE_COUNT);
  for (let level: u32 = 0; level < pathLength; level++) {
    const child = nodeOf(level) + (placeOf(level) << 4);
    store<u32>(child, load<u32>(child, CHILD_AT + 12) + by, CHILD_AT + 12);
  }
}

/** Puts another block into the place where the way leads at `level`. */
export function setChild(tree: u32, level: u32, child: u32): void {
  if (level == 0) store<u32>(tree, child, TREE_TOP);
  else store<u32>(nodeOf(level - 1) + (placeOf(level - 1) << 4), child, CHILD_AT + 8);
}

export function setElements(level: u32, count: u32): void {
  if (level != 0) setChildElements(nodeOf(level - 1), placeOf(level - 1), count);
}

/** An empty leaf with room for `live` bytes and some more; 0 at the ceiling. */
export function newLeaf(live: u32): u32 {
  const wanted = LEAF_AT + live + (live >> 3);
  const at = takeBlock(wanted < MAX_BLOCK ? wanted : MAX_BLOCK);
  if (at == 0) return 0;
  store<u64>(at, 0, 8);
  store<u32>(at, WIDE, LEAF_AT);
  return at;
}

/** Puts a leaf into the place of the one at the end of the way, which is freed. */
export function replaceLeaf(tree: u32, by: u32): void {
  giveBlock(block);
  setChild(tree, pathLength, by);
  setElements(pathLength, leafCount(by + LEAF_AT));
  arrive(by, pathLength);
}

/** Gives the leaf at the end of the way a block for `live` bytes. False: there is no memory. */
export function resizeLeaf(tree: u32, live: u32, pairs: bool): bool {
  const larger = newLeaf(live);
  if (larger == 0) return false;
  store<u64>(larger, load<u64>(block, 8), 8);
  leafMove(larger + LEAF_AT, larger + load<u32>(larger), leaf, leafEnd, 0, leafCount(leaf), pairs);
  replaceLeaf(tree, larger);
  return true;
}

/**
 * Puts a leaf behind the one at the end of the way, or in front of it (`behind` 0). The way is
 * lost. False: there is no memory, and nothing was changed.
 */
export function addLeaf(tree: u32, key: u64, at: u32, behind: u32): bool {
  return addChild(tree, pathLength, key, at, leafCount(at + LEAF_AT), behind);
}

/**
 * The same for a leaf that has one element, which was not counted yet; 0: it is the leaf at the end
 * of the way that has one more.
 */
export function addFilled(tree: u32, key: u64, at: u32, behind: u32): bool {
  countElements(tree, 1);
  if (at == 0) return true;
  setElements(pathLength, leafCount(leaf));
  return addLeaf(tree, key, at, behind);
}

/** Puts a block beside the one where the way leads at `level`. */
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
  // Behind the last child nothing is divided: what grows at its end is full.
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

/** A new top above the old one and its new neighbour. */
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

/** Copies the children from place `first` on into an empty node. */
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
 * Takes the leaf at the end of the way, which is empty, out of the tree, unless it is the last one.
 * The way is lost.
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

/** A top with one child is none. */
export function dropTops(tree: u32): void {
  while (load<u32>(tree, TREE_HEIGHT) != 0) {
    const top = load<u32>(tree, TREE_TOP);
    if (childCount(top) != 1) return;
    store<u32>(tree, childAt(top, 0), TREE_TOP);
    store<u32>(tree, load<u32>(tree, TREE_HEIGHT) - 1, TREE_HEIGHT);
    giveBlock(top);
  }
}

/**
 * Gives a node where the way leads at `level` a block that fits the few children that it has left.
 */
function shrinkNode(tree: u32, level: u32, node: u32): void {
  const smaller = newNode(childCount(node) << 1, load<u32>(node, HEIGHT));
  if (smaller == 0) return;
  takeChildren(smaller, node, 0);
  setChild(tree, level, smaller);
  giveBlock(node);
}
