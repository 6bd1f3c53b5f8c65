// Insertion into ordered collections (collections/order.ts): sorted set members by score, and
// stream entries by ID.

import { preparedHash, putPrepared, unprepare } from "../collections/element";
import { SORTED_SET } from "../collections/kinds";
import { TREE_AT } from "../collections/shape";
import { leafPlace, NO_MEMORY, place, placeIn, seek, seekEnd } from "../collections/tree";
import { RING } from "../features";
import { elementAdded, isLarge, kind, putSmall, root, rootEnd, tree } from "./collection";

/**
 * Inserts the element of prepare() into the open collection at the position set by sought().
 * `atEnd` means that this position is the end. Returns false if there is no memory.
 */
export function putOrdered(atEnd: bool): bool {
  if (!isLarge) {
    if (putSmall(leafPlace(root, rootEnd, kind))) return true;
    if (!isLarge) {
      unprepare();
      return false;
    }
  }
  return putOrderedIn(tree, kind, atEnd);
}

/** Like putOrdered(), for a given tree. */
export function putOrderedIn(tree: u32, kind: u32, atEnd: bool): bool {
  // Sorted set members are looked up by tag.
  const tag = kind == SORTED_SET ? <u32>preparedHash() : 0;
  while (true) {
    if (atEnd) seekEnd(tree, true);
    else seek(tree, kind);
    const at = placeIn(tree, kind, place, tag);
    if (at == 0) continue;
    if (at == NO_MEMORY) {
      unprepare();
      return false;
    }
    putPrepared(at);
    if (RING && tree == root + TREE_AT) elementAdded(at);
    return true;
  }
}
