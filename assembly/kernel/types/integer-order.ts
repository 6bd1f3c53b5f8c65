// The ascending order in which Redis returns a set with the encoding "intset". Such a set is stored
// like any other, so adding to it costs nothing extra, and it is sorted when it is read.

import { nameAt, nameLength, openEach } from "../collections/element";
import { SET } from "../collections/kinds";
import { LEAF_HEADER, slotShift } from "../collections/leaf";
import { parsedInteger, parseInteger } from "../number";
import { flags, isLarge, kind, root, size } from "./collection";
import { NUMBERS } from "./encoding";
import { walkFrom, walkOn } from "./walk";

/** Larger sets are not sorted, even if set-max-intset-entries is higher. Its default is 512. */
const MAX_SORTED: u32 = 4096;

/** By stored rank: the i64 value of each member, and the u32 address of its element. */
const values: u32 = <u32>memory.data(MAX_SORTED * 8, 8);
const elements: u32 = <u32>memory.data(MAX_SORTED * 4, 4);
/** Two arrays of u16 stored ranks, between which the merge sort alternates. */
const ranks: u32 = <u32>memory.data(MAX_SORTED * 4, 4);
/** The one of these arrays that holds the result. */
let order: u32 = 0;

let isEnabled: bool = true;

/** Turns sorting on or off. It is off at log version 1 of strict databases. */
export function setIntegerOrder(enabled: u32): void {
  isEnabled = enabled != 0;
}

/** Sorts the open collection for sortedElement(). Returns false if its stored order applies. */
export function sortIntegers(): bool {
  return kind == SET && flags() == NUMBERS && sortFirst(size());
}

/** Returns the element with a rank in ascending order. Valid until the next write. */
export function sortedElement(rank: u32): u32 {
  return load<u32>(elements + (storedRank(order, rank) << 2));
}

/**
 * Stores the members of the open set in ascending order, except for the last one. Redis keeps that
 * order when it converts an intset to a listpack for a member that is not an integer.
 */
export function keepIntegerOrder(): void {
  const count = size() - 1;
  if (isLarge || !sortFirst(count)) return;
  const shift = slotShift(root);
  const slots = root + LEAF_HEADER;
  // The values are not needed any more, so their memory holds a copy of the slots.
  memory.copy(values, slots, count << shift);
  for (let rank: u32 = 0; rank < count; rank++) {
    memory.copy(slots + (rank << shift), values + (storedRank(order, rank) << shift), 1 << shift);
  }
}

/** Sorts the first `count` members. Returns false if their stored order applies. */
function sortFirst(count: u32): bool {
  if (!isEnabled || count > MAX_SORTED) return false;
  let isAscending = true;
  let previous = i64.MIN_VALUE;
  walkFrom(0);
  for (let rank: u32 = 0; rank < count; rank++) {
    const element = walkOn();
    openEach(element, false);
    parseInteger(nameAt, nameLength);
    if (parsedInteger < previous) isAscending = false;
    previous = parsedInteger;
    store<i64>(values + (rank << 3), parsedInteger);
    store<u32>(elements + (rank << 2), element);
    store<u16>(ranks + (rank << 1), <u16>rank);
  }
  if (isAscending) return false;
  order = ranks;
  for (let length: u32 = 1; length < count; length <<= 1) {
    const to = order == ranks ? ranks + MAX_SORTED * 2 : ranks;
    for (let first: u32 = 0; first < count; first += length << 1) {
      merge(order, to, first, min(first + length, count), min(first + (length << 1), count));
    }
    order = to;
  }
  return true;
}

/** Merges two adjacent sorted runs into the same range of another array. */
function merge(from: u32, to: u32, first: u32, middle: u32, end: u32): void {
  let left = first;
  let right = middle;
  let next = first;
  while (left < middle && right < end) {
    const one = storedRank(from, left);
    const other = storedRank(from, right);
    // Arithmetic instead of a branch, because the processor cannot predict this comparison.
    const isRight = <u32>(load<i64>(values + (other << 3)) < load<i64>(values + (one << 3)));
    store<u16>(to + (next++ << 1), <u16>(one ^ ((one ^ other) & (0 - isRight))));
    right += isRight;
    left += 1 - isRight;
  }
  for (let rest = left < middle ? left : right; next < end; next++) {
    store<u16>(to + (next << 1), <u16>storedRank(from, rest++));
  }
}

// @ts-ignore: decorator
@inline
function storedRank(array: u32, index: u32): u32 {
  return <u32>load<u16>(array + (index << 1));
}
