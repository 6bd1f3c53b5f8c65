// Iterates over the elements of the open collection in order, forwards or backwards.

import { isLarge, root, rootEnd, size, tree } from "./collection";
import { eachAt, leafCount } from "../collections/leaf";
import { leaf, leafEnd, nextLeaf } from "../collections/nodes";
import { place, seekRank } from "../collections/tree";

/**
 * The iterator's position: the start and end of its leaf, and the index of the next element. The
 * index is out of range once the leaf is exhausted.
 */
export let at: u32 = 0;
export let end: u32 = 0;
export let index: i32 = 0;

/** Starts at `rank`. Nothing may be searched, added or removed until the iteration is finished. */
export function walkFrom(rank: u32): void {
  if (isLarge && size() != 0) {
    seekRank(tree, rank);
    at = leaf;
    end = leafEnd;
    index = place;
  } else {
    at = root;
    end = rootEnd;
    index = rank;
  }
}

/** Returns the next element, which must exist. */
export function walkOn(): u32 {
  if (index == leafCount(at)) {
    nextLeaf(true);
    at = leaf;
    end = leafEnd;
    index = 0;
  }
  return eachAt(at, end, index++);
}

/** Returns the previous element, which must exist. The first call returns the starting element. */
export function walkBack(): u32 {
  if (index < 0) {
    nextLeaf(false);
    at = leaf;
    end = leafEnd;
    index = leafCount(at) - 1;
  }
  return eachAt(at, end, index--);
}

/** Skips `count` elements within the same leaf. */
export function walkPast(count: u32): void {
  index += count;
}
