// A counted tree of leaves: finding, adding and removing elements by name, by order, or by rank.
// Its layout is in nodes.ts.

import { blockTurns, giveBlock } from "./blocks";
import { isPreparedElsewhere, nameAt, nameLength, newBytes, openElement, putPrepared, unprepare } from "./element";
import { hasValues, isHashed, LIST } from "./kinds";
import { joinLeaf } from "./join";
import { eachAt, elementAt, LEAF_HEADER, leafCount, leafFree, leafInsert, leafLive, leafMove, leafRemove, leafTakes, noteLong } from "./leaf";
import { addLeaf, arrive, block, childAt, childCount, childElements, childKey, countElements, dropLeaf, highestKey, isFirstLeaf, isLastLeaf, leaf, LEAF_AT, leafEnd, keepWay, loadBlock, lowestKey, MAX_LEAF, newLeaf, ownWay, pass, pathLength, readKeys, replaceLeaf, resizeLeaf, TREE_COUNT, TREE_HEIGHT, wayTop } from "./nodes";
import { nameHash } from "./name-hash";
import { isBefore, openedKey, orderOf, soughtKey } from "./order";
import { AT, onward, SEARCH_BYTES, TOP, TURNS, WAY } from "./searches";

/** Returned instead of an element's address if there is no memory. */
export const NO_MEMORY: u32 = 1;
/** Below this size, a leaf is considered for merging. */
const THIN_BYTES: u32 = MAX_LEAF / 3;
/** Blocks of up to this size are not worth shrinking. */
const LEAST_BYTES: u32 = 128;

/** The index in the current leaf that seek() or seekRank() found. */
export let place: u32 = 0;

/** Returns the index of the child in which `key` belongs. Tries `index` first. */
// @ts-ignore: decorator
@inline
function childFor(node: u32, index: u32, key: u64): u32 {
  const next = index + 1;
  const count = childCount(node);
  if (next <= count && (index == 0 || childKey(node, index) <= key) && (next == count || key < childKey(node, next))) return index;
  let from = node;
  for (let left = count; left > 1; left -= left >> 1) from = onward(from, left >> 1, key);
  return (from - node) >> 4;
}

/**
 * The searches that were run ahead for the current command (searches.ts): one name and two scores.
 * The name's leaf is valid while blockTurns equals that of the search. The paths are only hints.
 * Address 0 means no search, and nothing is ever written there.
 */
let byName: u32 = 0;
let byScore: u32 = 0;

// @ts-ignore: decorator
@inline
export function knowSearches(name: u32, scores: u32): void {
  byName = name;
  byScore = scores;
}

/**
 * Like seekHash(), but may leave the path unset. Use it only to read the leaf or to change bytes in
 * place.
 */
// @ts-ignore: decorator
@inline
export function seekToLook(tree: u32, hash: u64): void {
  const isKnown = load<u32>(tree) == load<u32>(byName, TOP) && hash == load<u64>(byName) && blockTurns == load<u32>(byName, TURNS);
  if (isKnown) arrive(load<u32>(byName, AT), 0);
  else seekHash(tree, hash);
}

/** The hash and the value of blockTurns at the last seekHash(). */
let wayHash: u64 = 0;
let wayTurns: u32 = 0;

/** Moves to the leaf in which a name with this hash belongs. */
export function seekHash(tree: u32, hash: u64): void {
  const top = load<u32>(tree);
  // The path already leads there.
  if (top == wayTop && hash == wayHash && blockTurns == wayTurns) return;
  let at = top;
  const height = load<u32>(tree, TREE_HEIGHT);
  let likely = load<u32>(byName, WAY);
  for (let level: u32 = 0; level < height; level++) {
    const index = childFor(at, likely & 0xff, hash);
    likely >>= 8;
    pass(level, at, index);
    at = childAt(at, index);
  }
  arrive(at, height);
  keepWay(top);
  wayHash = hash;
  wayTurns = blockTurns;
}

/**
 * Moves to the target set by sought(). Sets `place` to the index of the first element in the leaf
 * that is not before the target.
 */
export function seek(tree: u32, kind: u32): void {
  seekLeaf(tree, kind);
  if (load<u32>(byScore, AT) != block) loadBlock(block);
  place = leafPlace(leaf, leafEnd, kind);
}

/** Moves to the leaf in which the target set by sought() belongs. */
export function seekLeaf(tree: u32, kind: u32): void {
  let at = load<u32>(tree);
  const height = load<u32>(tree, TREE_HEIGHT);
  let likely = load<u32>(load<u64>(byScore) == soughtKey ? byScore : byScore + SEARCH_BYTES, WAY);
  for (let level: u32 = 0; level < height; level++) {
    let index = childFor(at, likely & 0xff, soughtKey);
    likely >>= 8;
    if (index != 0 && childKey(at, index) == soughtKey) index = childAmongEqual(at, index, height - level - 1, kind);
    pass(level, at, index);
    at = childAt(at, index);
  }
  arrive(at, height);
}

/** Returns the index of the first element in a leaf that is not before the search target. */
export function leafPlace(leaf: u32, end: u32, kind: u32): u32 {
  let first: u32 = 0;
  let left = leafCount(leaf);
  while (left != 0) {
    // Branchless, as in onward().
    const half = (left + 1) >> 1;
    first += half & (0 - isBefore(eachAt(leaf, end, first + half - 1), kind));
    left -= half;
  }
  return first;
}

/**
 * Chooses among several children that start with the target's key. Returns the last child that does
 * not start after the target, or else the child before them all.
 */
function childAmongEqual(node: u32, index: u32, height: u32, kind: u32): u32 {
  let first = index;
  while (first > 1 && childKey(node, first - 1) == soughtKey) first--;
  first--;
  let last = index;
  while (first < last) {
    const middle = (first + last + 1) >> 1;
    let at = childAt(node, middle);
    for (let level: u32 = 0; level < height; level++) at = childAt(at, 0);
    // An empty leaf has just been added to receive the target.
    const isBehind = leafCount(at + LEAF_AT) != 0 && orderOf(elementAt(at + LEAF_AT, at + load<u32>(at), 0), kind) > 0;
    if (isBehind) last = middle - 1;
    else first = middle;
  }
  return first;
}

/** Moves to the element with this rank. The rank must exist or be the end of the tree. */
export function seekRank(tree: u32, rank: u32): void {
  let at = load<u32>(tree);
  const height = load<u32>(tree, TREE_HEIGHT);
  let left = rank;
  for (let level: u32 = 0; level < height; level++) {
    const last = childCount(at) - 1;
    let index: u32 = 0;
    while (index < last) {
      const elements = childElements(at, index);
      if (left < elements) break;
      left -= elements;
      index++;
    }
    pass(level, at, index);
    at = childAt(at, index);
  }
  arrive(at, height);
  place = left;
}

/** Moves to the first or the last leaf. */
export function seekEnd(tree: u32, last: bool): void {
  let at = load<u32>(tree);
  const height = load<u32>(tree, TREE_HEIGHT);
  for (let level: u32 = 0; level < height; level++) {
    const index = last ? childCount(at) - 1 : 0;
    pass(level, at, index);
    at = childAt(at, index);
  }
  arrive(at, height);
  place = last ? leafCount(leaf) : 0;
}

// ---- Adding ----

/**
 * Reserves space for the element of prepare() at `index` in the current leaf, counts the element,
 * and returns its address. Returns 0 if the tree was restructured to make space, in which case the
 * caller must seek again. Returns NO_MEMORY if there is no memory.
 */
export function placeIn(tree: u32, kind: u32, index: u32, tag: u32): u32 {
  const pairs = hasValues(kind);
  ownWay(tree);
  const element = leafInsert(leaf, leafEnd, index, newBytes, tag, pairs);
  if (element != 0) {
    if (isPreparedElsewhere()) noteLong(leaf);
    countElements(tree, 1);
    return element;
  }
  const live = leafLive(leaf) + newBytes + 2;
  const isBehind = !isHashed(kind) && index == leafCount(leaf) && isLastLeaf();
  let isWell: bool;
  // An append is usually followed by more appends.
  if (live <= MAX_LEAF && leafTakes(leaf, newBytes)) isWell = resizeLeaf(tree, isBehind ? live + (live >> 1) : live, pairs);
  else if (isHashed(kind)) isWell = divideByHash(tree, kind);
  else if (isBehind) isWell = addEmpty(tree, 1);
  else if (kind == LIST && index == 0 && isFirstLeaf()) isWell = addEmpty(tree, 0);
  else isWell = divide(tree, kind);
  return isWell ? 0 : NO_MEMORY;
}

/**
 * Inserts the element of prepare() into a tree that is ordered by hash, and returns its address.
 * Returns 0 if there is no memory.
 */
export function insertHashed(tree: u32, kind: u32, hash: u64): u32 {
  while (true) {
    seekHash(tree, hash);
    const at = placeIn(tree, kind, leafCount(leaf), <u32>hash & 0xff);
    if (at == NO_MEMORY) {
      unprepare();
      return 0;
    }
    if (at == 0) continue;
    putPrepared(at);
    return at;
  }
}

/** Gap in the element numbers between the leaves at the ends of a list. */
const GAP: u64 = 1 << 20;

/**
 * Adds an empty leaf at the end or the start. If the tree already has several leaves, the new leaf
 * is likely to fill up too, so it gets the maximum size.
 */
function addEmpty(tree: u32, behind: u32): bool {
  const added = newLeaf(pathLength != 0 ? MAX_LEAF : newBytes + 32);
  if (added == 0) return false;
  const number = load<u64>(block, 8);
  store<u64>(added, behind != 0 ? number + leafCount(leaf) + GAP : number - GAP, 8);
  return addLeaf(tree, soughtKey, added, behind);
}

/** Splits the current leaf at two fifths. See divideByHash() for the reason. */
function divide(tree: u32, kind: u32): bool {
  const pairs = hasValues(kind);
  const count = leafCount(leaf);
  const half = (count * 2 + 2) / 5;
  let key: u64 = 0;
  if (kind != LIST) {
    openElement(elementAt(leaf, leafEnd, half), pairs);
    key = openedKey(kind);
  }
  const live = leafLive(leaf);
  const left = newLeaf(live);
  const right = left == 0 ? 0 : newLeaf(live);
  if (right == 0) return false;
  store<u64>(left, load<u64>(block, 8), 8);
  store<u64>(right, load<u64>(block, 8) + half, 8);
  leafMove(left + LEAF_AT, left + load<u32>(left), leaf, leafEnd, 0, half, pairs);
  leafMove(right + LEAF_AT, right + load<u32>(right), leaf, leafEnd, half, count, pairs);
  return putHalves(tree, key, left, right, pairs);
}

const hashes: u32 = <u32>memory.data(256 * 8, 8);

/**
 * Sorts the current leaf by hash, so that it can be split between any two elements. Nothing else
 * needs this order.
 */
export function orderLeaf(tree: u32, kind: u32): void {
  ownWay(tree);
  for (let index: u32 = 0; index < leafCount(leaf); index++) {
    const slot = load<u16>(leaf + (index << 1), LEAF_HEADER);
    openElement(elementAt(leaf, leafEnd, index), hasValues(kind));
    const hash = nameHash(kind, nameAt, nameLength);
    let to = index;
    for (; to != 0 && load<u64>(hashes + (to << 3) - 8) > hash; to--) {
      store<u64>(hashes + (to << 3), load<u64>(hashes + (to << 3) - 8));
      store<u16>(leaf + (to << 1), load<u16>(leaf + (to << 1) - 2, LEAF_HEADER), LEAF_HEADER);
    }
    store<u64>(hashes + (to << 3), hash);
    store<u16>(leaf + (to << 1), slot, LEAF_HEADER);
  }
}

/** Returns the number of elements before `hash` in the leaf that orderLeaf() sorted. */
export function placeOfHash(hash: u64): u32 {
  let index: u32 = 0;
  while (index < leafCount(leaf) && load<u64>(hashes + (index << 3)) < hash) index++;
  return index;
}

/**
 * Splits the current leaf at two fifths of its hash range, or as close to that as leaves elements
 * on both sides. Hashes are uniform, so with equal halves all leaves would fill up and split at the
 * same time. Their blocks would change size class together and leave pages nearly empty.
 */
function divideByHash(tree: u32, kind: u32): bool {
  const pairs = hasValues(kind);
  const count = leafCount(leaf);
  for (let index: u32 = 0; index < count; index++) {
    openElement(elementAt(leaf, leafEnd, index), pairs);
    store<u64>(hashes + (index << 3), nameHash(kind, nameAt, nameLength));
  }
  readKeys();
  let low = lowestKey;
  let high = highestKey;
  let key: u64 = 0;
  while (true) {
    // A whole leaf of elements with the same hash does not occur in practice.
    if (low == high) return false;
    key = low + (high - low) / 5 * 2 + 1;
    let above: u32 = 0;
    for (let index: u32 = 0; index < count; index++) if (load<u64>(hashes + (index << 3)) >= key) above++;
    if (above == 0) high = key - 1;
    else if (above == count) low = key;
    else break;
  }
  const live = leafLive(leaf);
  const left = newLeaf(live);
  const right = left == 0 ? 0 : newLeaf(live);
  if (right == 0) return false;
  for (let index: u32 = 0; index < count; index++) {
    const to = load<u64>(hashes + (index << 3)) >= key ? right : left;
    leafMove(to + LEAF_AT, to + load<u32>(to), leaf, leafEnd, index, index + 1, pairs);
  }
  return putHalves(tree, key, left, right, pairs);
}

/** Replaces the current leaf with its two halves, each in a block of a suitable size. */
function putHalves(tree: u32, key: u64, left: u32, right: u32, pairs: bool): bool {
  replaceLeaf(tree, fitted(left, pairs));
  return addLeaf(tree, key, fitted(right, pairs), 1);
}

/** Moves a leaf to a block that is not much larger than needed, and returns that block. */
function fitted(at: u32, pairs: bool): u32 {
  const smaller = newLeaf(leafLive(at + LEAF_AT));
  if (smaller == 0) return at;
  store<u64>(smaller, load<u64>(at, 8), 8);
  leafMove(smaller + LEAF_AT, smaller + load<u32>(smaller), at + LEAF_AT, at + load<u32>(at), 0, leafCount(at + LEAF_AT), pairs);
  giveBlock(at);
  return smaller;
}

// ---- Removing ----

/** Removes the element at `index` in the current leaf. Invalidates the path. */
export function removeAt(tree: u32, kind: u32, index: u32): void {
  takeOut(tree, kind, index);
  const count = leafCount(leaf);
  if (count == 0) {
    dropLeaf(tree);
    return;
  }
  // After a removal at either end, the rest of the leaf is usually removed too.
  if (!isHashed(kind) && pathLength != 0 && (isFirstLeaf() || isLastLeaf())) return;
  const live = leafLive(leaf);
  const pairs = hasValues(kind);
  if (kind != LIST && live < THIN_BYTES && joinLeaf(tree, pairs)) return;
  if (load<u32>(block) > LEAST_BYTES && live + LEAF_AT < (load<u32>(block) >> 3) * 5) resizeLeaf(tree, live, pairs);
}

/** Like removeAt(), for `count` elements starting at `index`. */
export function removeSeveral(tree: u32, kind: u32, index: u32, count: u32): void {
  if (count != leafCount(leaf)) {
    for (let left = count; left > 1; left--) takeOut(tree, kind, index);
    removeAt(tree, kind, index);
    return;
  }
  ownWay(tree);
  leafFree(leaf, leafEnd);
  countElements(tree, -(<i32>count));
  dropLeaf(tree);
}

/**
 * Removes an element without merging, shrinking or dropping the leaf, even if it becomes empty.
 * Used when another element is inserted immediately afterwards.
 */
export function takeOut(tree: u32, kind: u32, index: u32): void {
  ownWay(tree);
  leafRemove(leaf, leafEnd, index, hasValues(kind));
  countElements(tree, -1);
}

/**
 * Initializes an empty tree with one leaf for `live` bytes. Returns false if there is no memory.
 */
export function plant(tree: u32, live: u32): bool {
  const first = newLeaf(live);
  store<u32>(tree, first);
  store<u32>(tree, 0, TREE_COUNT);
  store<u32>(tree, 0, TREE_HEIGHT);
  return first != 0;
}
