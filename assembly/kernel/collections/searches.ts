// Searches in trees that are done together, step by step: one alone would wait for memory at each
// step, and for the step before. What they find is a hint for those who go the same ways soon after
// (tree.ts).
//
//   search   0 u64 the key that it goes by, then u32 each of the fields below

import { blockTurns } from "./blocks";
import { leafLikely } from "./leaf";
import { childAt, childCount, childKey, LEAF_AT, loadBlock, TREE_HEIGHT } from "./nodes";

export const SEARCH_BYTES: u32 = 48;
/** The top of its tree; 0: nothing is searched. */
export const TOP: u32 = 8;
/** The block that it has come to, and the height of that. */
export const AT: u32 = 12;
const HEIGHT: u32 = 16;
/** The place of the child at the top in the lowest byte, and so on. */
export const WAY: u32 = 20;
/** The tag of the element that is wanted in the leaf, or WHOLE. */
export const TAG: u32 = 24;
export const WHOLE: u32 = 0x100;
/**
 * In a node: where that would begin if the first child in question were its first. In the end: the
 * element with the tag, 0 for none.
 */
export const FOUND: u32 = 28;
/** In a node: the steps that are left, a bit for each. */
const STEPS: u32 = 32;
/** blockTurns when it was done. */
export const TURNS: u32 = 36;
/** Two words that are the caller's. */
export const OWN: u32 = 40;

/** Keeps the loads from being optimised away. */
let touched: u32 = 0;

/** Nothing is searched. */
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

/**
 * Brings the searches from `first` on and before `end` to their leaves, and loads what they want
 * there.
 */
export function searchTogether(first: u32, end: u32): void {
  for (let shift: u32 = 0; goDown(first, end, shift); ) shift += 8;
  // A loop that only loads has all under way at once. Where nothing is searched, the address is a
  // former one, or 0.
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
 * Has those that are at a node go to its child, whose place is noted `shift` bits up in their way;
 * whether some are at a node still.
 */
function goDown(first: u32, end: u32, shift: u32): bool {
  let all: u32 = 0;
  for (let search = first; search < end; search += SEARCH_BYTES) {
    let steps: u32 = 0;
    if (load<u32>(search, HEIGHT) != 0) {
      // The first look leaves a power of two.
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
 * A node as if it began `by` children later, if a key does not belong in front of them. That cannot
 * be foreseen, so there is no branch for it, nor a select, which becomes one.
 */
// @ts-ignore: decorator
@inline
export function onward(node: u32, by: u32, key: u64): u32 {
  return node + ((by << 4) & (0 - <u32>(childKey(node, by) <= key)));
}
