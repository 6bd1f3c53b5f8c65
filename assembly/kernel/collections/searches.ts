// Runs several tree searches in lockstep, so that their memory accesses overlap. In a single
// search, each step waits for memory and for the previous step. The results are hints for the
// commands that follow the same paths soon afterwards (tree.ts).
//
//   search   0 u64 the key to search for, then a u32 for each of the fields below

import { blockTurns } from "./blocks";
import { leafLikely } from "./leaf";
import { childAt, childCount, childKey, LEAF_AT, loadBlock, TREE_HEIGHT } from "./nodes";

export const SEARCH_BYTES: u32 = 48;
/** The top of the tree, or 0 if the search is unused. */
export const TOP: u32 = 8;
/** The block that the search has reached, and its height. */
export const AT: u32 = 12;
const HEIGHT: u32 = 16;
/** The path as child indexes, one byte per level, with the top level in the lowest byte. */
export const WAY: u32 = 20;
/** The tag of the element to find in the leaf, or WHOLE. */
export const TAG: u32 = 24;
export const WHOLE: u32 = 0x100;
/**
 * Inside a node: the node's address, shifted so that the first candidate is child 0. After the
 * search: the element with the tag, or 0.
 */
export const FOUND: u32 = 28;
/** Inside a node: the remaining binary search steps, one bit each. */
const STEPS: u32 = 32;
/** The value of blockTurns at the time of the search. */
export const TURNS: u32 = 36;
/** Two words for the caller's use. */
export const OWN: u32 = 40;

/** Keeps the loads from being optimised away. */
let touched: u32 = 0;

/** Marks a search as unused. */
// @ts-ignore: decorator
@inline
export function searchNothing(search: u32): void {
  store<u32>(search, 0, TOP);
}

export function beginSearch(search: u32, tree: u32, key: u64, tag: u32): void {
  store<u64>(search, key);
  store<u32>(search, load<u32>(tree), TOP);
  store<u32>(search, load<u32>(tree), AT);
  store<u64>(search, load<u32>(tree, TREE_HEIGHT), HEIGHT);
  store<u32>(search, tag, TAG);
  store<u32>(search, blockTurns, TURNS);
}

/** Advances the searches in [`first`, `end`) to their leaves, and prefetches their targets. */
export function searchTogether(first: u32, end: u32): void {
  for (let shift: u32 = 0; goDown(first, end, shift); ) shift += 8;
  // A loop that only loads has all loads in flight at once. An unused search has a stale address or
  // 0.
  let loaded: u32 = 0;
  for (let search = first; search < end; search += SEARCH_BYTES) {
    loaded ^= load<u32>(load<u32>(search, AT)) ^ load<u32>(load<u32>(search, AT), 64);
  }
  for (let search = first; search < end; search += SEARCH_BYTES) {
    const block = load<u32>(search, AT);
    const tag = load<u32>(search, TAG);
    let element: u32 = 0;
    if (load<u32>(search, TOP) != 0) {
      if (tag == WHOLE) loadBlock(block);
      else element = leafLikely(block + LEAF_AT, block + load<u32>(block), tag);
    }
    store<u32>(search, element, FOUND);
  }
  for (let search = first; search < end; search += SEARCH_BYTES) {
    loaded ^= load<u32>(load<u32>(search, FOUND)) ^ load<u32>(load<u32>(search, FOUND), 28);
  }
  touched = loaded;
}

/**
 * Moves every search that is at an inner node down to a child, and records the child's index at bit
 * `shift` of WAY. Returns true if any search is still at an inner node.
 */
function goDown(first: u32, end: u32, shift: u32): bool {
  let all: u32 = 0;
  for (let search = first; search < end; search += SEARCH_BYTES) {
    let steps: u32 = 0;
    if (load<u32>(search, HEIGHT) != 0) {
      // The first comparison narrows the candidates to a power of two.
      const node = load<u32>(search, AT);
      const count = childCount(node);
      const left: u32 = 0x80000000 >> clz(count);
      store<u32>(search, onward(node, count - left, load<u64>(search)), FOUND);
      steps = left - 1;
    }
    store<u32>(search, steps, STEPS);
    all |= steps;
  }
  for (let by = (all + 1) >> 1; by != 0; by >>= 1) {
    for (let search = first; search < end; search += SEARCH_BYTES) {
      store<u32>(search, onward(load<u32>(search, FOUND), by & load<u32>(search, STEPS), load<u64>(search)), FOUND);
    }
  }
  let heights: u32 = 0;
  for (let search = first; search < end; search += SEARCH_BYTES) {
    const height = load<u32>(search, HEIGHT);
    if (height == 0) continue;
    const found = load<u32>(search, FOUND);
    store<u32>(search, load<u32>(search, WAY) | ((found - load<u32>(search, AT)) >> 4 << shift), WAY);
    store<u32>(search, childAt(found, 0), AT);
    store<u32>(search, height - 1, HEIGHT);
    heights |= height - 1;
  }
  return heights != 0;
}

/**
 * Returns the node's address shifted by `by` children, unless `key` belongs before child `by`. The
 * outcome is unpredictable, so the code avoids a branch, and also a select, which compiles to one.
 */
// @ts-ignore: decorator
@inline
export function onward(node: u32, by: u32, key: u64): u32 {
  return node + ((by << 4) & (0 - <u32>(childKey(node, by) <= key)));
}
