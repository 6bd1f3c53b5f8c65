// Updates large lists by element number (lists.ts), which is how the disk records their changes.

import { noteRun } from "./notes";
import { size, tree } from "./collection";
import { newBytes, prepare, putPrepared, isPreparedElsewhere, unprepare } from "../collections/element";
import { LIST } from "../collections/kinds";
import { leafCount, leafInsert, leafLive, leafMove, leafTakes, noteLong } from "../collections/leaf";
import { addFilled, addLeaf, block, LEAF_AT, leaf, leafEnd, MAX_LEAF, newLeaf, nextLeaf, replaceLeaf, resizeLeaf } from "../collections/nodes";
import { removeAt, seekEnd, seekRank } from "../collections/tree";

// @ts-ignore: decorator
@inline
function firstNumber(): u64 {
  return load<u64>(block, 8);
}

/**
 * Replaces the elements with numbers in [`from`, `to`) of the open list, which must be large. The
 * `count` new elements are at `at`, each preceded by its length. Returns false if there is no
 * memory.
 */
export function putNumbers(from: u64, to: u64, count: u32, at: u32): bool {
  if (!clear(from, to)) return false;
  let next = at;
  for (let index: u32 = 0; index < count; index++) {
    const length = load<u32>(next);
    if (!putAt(from + index, next + 4, length)) return false;
    next += 4 + length;
  }
  return true;
}

/**
 * Moves to the last leaf that starts at or before `number`, or else to the first leaf. Tries the
 * end first, where most changes are.
 */
function seekNumber(number: u64): void {
  seekEnd(tree, true);
  if (firstNumber() <= number) return;
  let low: u32 = 0;
  let high = size() - leafCount(leaf);
  while (high - low > 1 && high != 0) {
    const middle = low + ((high - low) >> 1);
    seekRank(tree, middle);
    if (firstNumber() <= number) low = middle;
    else high = middle;
  }
  seekRank(tree, low);
}

/** Inserts an element at an unused number. */
function putAt(number: u64, at: u32, length: u32): bool {
  if (!prepare(at, length, 0, 0, false)) return false;
  seekNumber(number);
  if (size() == 0) store<u64>(block, number, 8);
  const isNext = firstNumber() + leafCount(leaf) == number;
  if (isNext && leafLive(leaf) + newBytes + 2 <= MAX_LEAF && leafTakes(leaf, newBytes)) {
    if (leaf + leafLive(leaf) + newBytes + 2 > leafEnd && !resizeLeaf(tree, leafLive(leaf) + newBytes + 2, false)) return fail();
    countOne(leaf, leafEnd);
    addFilled(tree, 0, 0, 0);
  } else {
    const added = newLeaf(newBytes + 32);
    if (added == 0) return fail();
    store<u64>(added, number, 8);
    countOne(added + LEAF_AT, added + load<u32>(added));
    if (!addFilled(tree, 0, added, firstNumber() < number ? 1 : 0)) return false;
  }
  seekNumber(number);
  noteRun(number, number + 1, leaf, leafEnd, leafCount(leaf) - 1, 1);
  return true;
}

function fail(): bool {
  unprepare();
  return false;
}

/** Appends the element of prepare() to a leaf that has enough space. */
function countOne(leaf: u32, end: u32): void {
  if (isPreparedElsewhere()) noteLong(leaf);
  putPrepared(leafInsert(leaf, end, leafCount(leaf), newBytes, 0, false));
}

/** Removes the elements with numbers in [`from`, `to`). Returns false if there is no memory. */
function clear(from: u64, to: u64): bool {
  while (size() != 0) {
    seekNumber(from);
    if (firstNumber() + leafCount(leaf) <= from && !nextLeaf(true)) return true;
    const first = firstNumber();
    if (first >= to) return true;
    if (first < from) {
      // The elements before the range stay in a separate leaf.
      if (!cutLeaf(<u32>(from - first))) return false;
      continue;
    }
    noteRun(first, first + 1, 0, 0, 0, 0);
    store<u64>(block, first + 1, 8);
    removeAt(tree, LIST, 0);
  }
  return true;
}

/** Splits the current leaf before `index`. */
function cutLeaf(index: u32): bool {
  const live = leafLive(leaf);
  const before = newLeaf(live);
  const behind = before == 0 ? 0 : newLeaf(live);
  if (behind == 0) return false;
  store<u64>(before, firstNumber(), 8);
  store<u64>(behind, firstNumber() + index, 8);
  leafMove(before + LEAF_AT, before + load<u32>(before), leaf, leafEnd, 0, index, false);
  leafMove(behind + LEAF_AT, behind + load<u32>(behind), leaf, leafEnd, index, leafCount(leaf), false);
  replaceLeaf(tree, before);
  return addLeaf(tree, 0, behind, 1);
}
