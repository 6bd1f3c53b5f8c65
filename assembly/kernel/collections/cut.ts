// Moves a range of elements of any size into a separate tree in a single step. Only the nodes at
// the two edges of the range are split.

import { pagesLeft } from "../memory/pages";
import { bytesInPlace, nameAt, nameLength, openElement } from "./element";
import { hasValues, isHashed } from "./kinds";
import { deadBytes, elementAt, leafCount, leafLive, leafMove } from "./leaf";
import { nameHash } from "./name-hash";
import {
  addChild,
  childAt,
  childCount,
  childElements,
  dropTops,
  leaf,
  LEAF_AT,
  leafEnd,
  newLeaf,
  newNode,
  nodeOf,
  ownWay,
  placeOf,
  setChildAt,
  setChildCount,
  setChildElements,
  setChildKey,
  takeChildren,
  TREE_BYTES,
  TREE_COUNT,
  TREE_HEIGHT,
} from "./nodes";
import { openedKey } from "./order";
import { seekEnd, seekRank } from "./tree";

/** Temporary tree for the elements after the range. */
const rest: u32 = <u32>memory.data(12, 8);

/** Upper bound on the pages that the new blocks can need: one page per block size. */
const LEAST_PAGES: u32 = 40;

/**
 * Moves the elements with ranks in [`low`, `high`) into the tree at `out`, overwriting `out`. The
 * range must not cover the whole tree. In a tree that is ordered by hash, the leaves at both edges
 * must also be sorted by hash. Returns false, with nothing changed, if there is no memory.
 */
export function takeRange(tree: u32, kind: u32, low: u32, high: u32, out: u32): bool {
  if (pagesLeft() < LEAST_PAGES) return false;
  const isAtEnd = high == load<u32>(tree, TREE_COUNT);
  if (!isAtEnd) divide(tree, kind, high, rest);
  if (low != 0) {
    divide(tree, kind, low, out);
    if (!isAtEnd) append(tree, kind, rest);
    return true;
  }
  memory.copy(out, tree, TREE_BYTES);
  memory.copy(tree, rest, TREE_BYTES);
  return true;
}

/** Moves the elements from `rank` on into a tree at `to`. Requires 0 < `rank` < the tree's size. */
function divide(tree: u32, kind: u32, rank: u32, to: u32): void {
  seekRank(tree, rank);
  ownWay(tree);
  const height = load<u32>(tree, TREE_HEIGHT);
  store<u32>(to, split(load<u32>(tree), height, rank, hasValues(kind)));
  store<u32>(to, load<u32>(tree, TREE_COUNT) - rank, TREE_COUNT);
  store<u32>(to, height, TREE_HEIGHT);
  store<u32>(tree, rank, TREE_COUNT);
  dropTops(tree);
  dropTops(to);
}

/** Moves the elements of a block from `rank` on (`rank` > 0) into a new block, and returns it. */
function split(block: u32, height: u32, rank: u32, pairs: bool): u32 {
  if (height == 0) return splitLeaf(block, rank, pairs);
  let index: u32 = 0;
  let left = rank;
  while (left >= childElements(block, index)) left -= childElements(block, index++);
  const behind = newNode(childCount(block) - index, height);
  takeChildren(behind, block, index);
  if (left != 0) {
    setChildAt(behind, 0, split(childAt(block, index), height - 1, left, pairs));
    setChildElements(behind, 0, childElements(block, index) - left);
    setChildElements(block, index++, left);
  }
  setChildCount(block, index);
  return behind;
}

function splitLeaf(block: u32, rank: u32, pairs: bool): u32 {
  const from = block + LEAF_AT;
  const end = block + load<u32>(block);
  const behind = newLeaf(leafLive(from));
  // For lists: the number of the first element.
  store<u64>(behind, load<u64>(block, 8) + rank, 8);
  leafMove(behind + LEAF_AT, behind + load<u32>(behind), from, end, rank, leafCount(from), pairs);
  let dead = deadBytes(from);
  for (let index = rank; index < leafCount(from); index++) dead += bytesInPlace(elementAt(from, end, index), pairs);
  store<u8>(from, <u8>rank, 1);
  store<u8>(from, <u8>(dead >> 2), 3);
  return behind;
}

/** Appends all elements of `other` to `tree`. */
export function append(tree: u32, kind: u32, other: u32): void {
  const count = load<u32>(tree, TREE_COUNT);
  const more = load<u32>(other, TREE_COUNT);
  const height = load<u32>(tree, TREE_HEIGHT);
  const second = load<u32>(other, TREE_HEIGHT);
  seekEnd(other, false);
  openElement(elementAt(leaf, leafEnd, 0), hasValues(kind));
  const key = isHashed(kind) ? nameHash(kind, nameAt, nameLength) : openedKey(kind);
  if (second <= height) {
    seekEnd(tree, true);
    ownWay(tree);
    add(tree, height - second, key, load<u32>(other), more, 1);
  } else {
    ownWay(other);
    // The former first child now has a predecessor, so it needs a key.
    setChildKey(nodeOf(second - height - 1), 0, key);
    add(other, second - height, 0, load<u32>(tree), count, 0);
    memory.copy(tree, other, TREE_BYTES);
  }
  store<u32>(tree, count + more, TREE_COUNT);
}

/**
 * Adds a block next to the block on the path at `level`, and adds its elements to the counts of the
 * nodes above.
 */
function add(tree: u32, level: u32, key: u64, block: u32, elements: u32, behind: u32): void {
  for (let above: u32 = 0; above + 1 < level; above++) {
    setChildElements(nodeOf(above), placeOf(above), childElements(nodeOf(above), placeOf(above)) + elements);
  }
  addChild(tree, level, key, block, elements, behind);
}
