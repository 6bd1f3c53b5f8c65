// Merges two sparsely filled leaves.

import { giveBlock } from "./blocks";
import { leafCount, LEAF_HEADER, leafLive, leafMove } from "./leaf";
import { childAt, childCount, dropChild, LEAF_AT, MAX_LEAF, newLeaf, nodeOf, pass, pathLength, placeOf, setChild, setElements } from "./nodes";

/**
 * Merges the current leaf with a neighbour if together they fill less than three quarters of a
 * leaf. Returns true if the leaves were merged.
 */
export function joinLeaf(tree: u32, pairs: bool): bool {
  if (pathLength == 0) return false;
  const node = nodeOf(pathLength - 1);
  const index = placeOf(pathLength - 1);
  if (childCount(node) == 1) return false;
  const first = index + 1 < childCount(node) ? index : index - 1;
  const left = childAt(node, first);
  const right = childAt(node, first + 1);
  const live = leafLive(left + LEAF_AT) + leafLive(right + LEAF_AT) - LEAF_HEADER;
  if (live > (MAX_LEAF >> 2) * 3) return false;
  const joined = newLeaf(live);
  if (joined == 0) return false;
  const to = joined + LEAF_AT;
  leafMove(to, joined + load<u32>(joined), left + LEAF_AT, left + load<u32>(left), 0, leafCount(left + LEAF_AT), pairs);
  leafMove(to, joined + load<u32>(joined), right + LEAF_AT, right + load<u32>(right), 0, leafCount(right + LEAF_AT), pairs);
  giveBlock(left);
  pass(pathLength - 1, node, first);
  setChild(tree, pathLength, joined);
  setElements(pathLength, leafCount(to));
  pass(pathLength - 1, node, first + 1);
  giveBlock(right);
  dropChild(tree, pathLength);
  return true;
}
