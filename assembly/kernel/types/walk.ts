// Goes through the elements of the open collection in their order, forwards or backwards.

import { isLarge, root, rootEnd, size, tree } from "./collection";
import { eachAt, leafCount } from "../collections/leaf";
import { leaf, leafEnd, nextLeaf } from "../collections/nodes";
import { place, seekRank } from "../collections/tree";

/**
 * The leaf that the next element is in, unless all of it is through, where that ends, and the place
 * of the element.
 */
export let at: u32 = 0;
export let end: u32 = 0;
export let index: i32 = 0;

/** Begins with the element of a rank. Nothing may be sought, added or removed until the end. */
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

/** The next element, which must be there. */
export function walkOn(): u32 {
  if (index == leafCount(at)) {
    nextLeaf(true);
    at = leaf;
    end = leafEnd;
    index = 0;
  }
  return eachAt(at, end, index++);
}

/** The one before, which must be there; the first call gives that of walkFrom(). */
export function walkBack(): u32 {
  if (index < 0) {
    nextLeaf(false);
    at = leaf;
    end = leafEnd;
    index = leafCount(at) - 1;
  }
  return eachAt(at, end, index--);
}

/** Passes over elements that lie in one leaf. */
export function walkPast(count: u32): void {
  index += count;
}
