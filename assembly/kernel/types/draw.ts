// Picks a random element of a set. The result depends only on the random number and the members,
// not on their layout in memory. Replicas that reached the same members in different ways therefore
// remove the same one.

import { nameAt, nameLength, openElement } from "../collections/element";
import { elementAt, leafCount } from "../collections/leaf";
import { leaf, leafEnd, nextLeaf } from "../collections/nodes";
import { seekHash } from "../collections/tree";
import { elementHash } from "../records/key-hash";
import { isLarge, size, tree } from "./collection";
import { walkFrom, walkOn } from "./walk";

/**
 * Up to this size, all members are equally likely. In a larger set, a member is more likely the
 * longer the gap before its hash.
 */
const FEW: u32 = 64;

let best: u32 = 0;
let bestScore: u64 = 0;

/** Returns the element that a random number selects from the open set, which must not be empty. */
export function drawElement(draw: u64): u32 {
  best = 0;
  bestScore = u64.MAX_VALUE;
  if (isLarge && size() > FEW) {
    seekHash(tree, draw);
    considerLeaf(draw);
    // All members with this hash or a higher one are in other leaves.
    if (bestScore > ~draw) {
      if (!nextLeaf(true)) seekHash(tree, 0);
      considerLeaf(draw);
    }
    return best;
  }
  walkFrom(0);
  for (let left = size(); left != 0; left--) consider(walkOn(), draw, size() <= FEW);
  return best;
}

function considerLeaf(draw: u64): void {
  for (let index: u32 = 0; index < leafCount(leaf); index++) consider(elementAt(leaf, leafEnd, index), draw, false);
}

function consider(element: u32, draw: u64, isFair: bool): void {
  openElement(element, false);
  const hash = elementHash(nameAt, nameLength);
  // The distance from the random number up to the hash, wrapping around.
  const score = isFair ? mixed(hash ^ draw) : hash - draw;
  if (best != 0 && score >= bestScore) return;
  best = element;
  bestScore = score;
}

function mixed(word: u64): u64 {
  const product = word * 0x9e3779b97f4a7c15;
  return (product ^ (product >> 32)) * 0xbf58476d1ce4e5b9;
}
