// A leaf is a packed sequence of elements. A small collection is a single leaf in the record of its
// key. A large collection is a tree of leaves.
//
//   0 u8 the owner's flags (shape.ts), plus HAS_LONG and WIDE
//   1 u8 number of elements
//   2 u8 size of the element data, in units of 4 bytes
//   3 u8 dead part of the element data, in the same units
//   4 one slot per element: u8 distance from the element to the end of the leaf, in the same
//     units, and in a WIDE leaf u8 tag
//   … free space … element data, newest first, up to the end of the leaf
//
// A tag is 8 bits of the hash of the element's name. Tags let a search check eight elements at a
// time, which trees and the larger single-leaf collections need. The bytes of a removed element
// stay dead until the leaf runs out of space.

import { copyBytes, loadBytes, moveDown, moveUp, sameBytesOfEach } from "../memory/bytes";
import { elementHash } from "../records/key-hash";
import { bytesElsewhere, bytesInPlace, bytesOfEach, copyElsewhere, freeElement, nameAt, nameLength, openEach, openElement } from "./element";

export const LEAF_HEADER: u32 = 4;
/** Flags in byte 0. WIDE: slots have tags. HAS_LONG: some elements have their own blocks. */
export const WIDE: u32 = 0x08;
export const HAS_LONG: u32 = 0x40;
/** Maximum size of the element data in bytes, limited by the 8-bit offset in a slot. */
const MAX_DATA: u32 = 1020;
/** Scratch space for repacking a leaf. */
const scratch: u32 = <u32>memory.data(2048, 16);
const SCRATCH_BYTES: u32 = 2048;

/** Returns the shift from an element's index to its slot offset: 1 in a WIDE leaf, else 0. */
// @ts-ignore: decorator
@inline
export function slotShift(leaf: u32): u32 {
  return (<u32>load<u8>(leaf) >> 3) & 1;
}
// @ts-ignore: decorator
@inline
export function leafCount(leaf: u32): u32 {
  return <u32>load<u8>(leaf, 1);
}
// @ts-ignore: decorator
@inline
function dataBytes(leaf: u32): u32 {
  return <u32>load<u8>(leaf, 2) << 2;
}
// @ts-ignore: decorator
@inline
export function deadBytes(leaf: u32): u32 {
  return <u32>load<u8>(leaf, 3) << 2;
}
/** Returns the address of an element. */
export function elementAt(leaf: u32, end: u32, index: u32): u32 {
  return eachAt(leaf, end, index);
}

/** Inlined version of elementAt(), for loops over many elements. */
// @ts-ignore: decorator
@inline
export function eachAt(leaf: u32, end: u32, index: u32): u32 {
  return end - (<u32>load<u8>(leaf + (index << slotShift(leaf)), LEAF_HEADER) << 2);
}

/** Records that an element of the leaf has its own block. */
export function noteLong(leaf: u32): void {
  store<u8>(leaf, <u8>(load<u8>(leaf) | HAS_LONG));
}

/** Returns the number of bytes that the leaf needs for its live elements. */
export function leafLive(leaf: u32): u32 {
  return LEAF_HEADER + (leafCount(leaf) << slotShift(leaf)) + dataBytes(leaf) - deadBytes(leaf);
}

/** Returns true if `bytes` more bytes of elements stay within MAX_DATA. Ignores free space. */
export function leafTakes(leaf: u32, bytes: u32): bool {
  return dataBytes(leaf) - deadBytes(leaf) + bytes <= MAX_DATA;
}

/** Returns the index of the named element in a WIDE leaf, or -1. `tag` is the name's tag. */
export function leafFind(leaf: u32, end: u32, tag: u32, name: u32, length: u32, pairs: bool): i32 {
  const count = leafCount(leaf);
  const wanted = i16x8.splat(<i16>tag);
  for (let first: u32 = 0; first < count; first += 8) {
    const tags = i16x8.shr_u(v128.load(leaf + (first << 1), LEAF_HEADER), 8);
    let equal = <u32>i16x8.bitmask(i16x8.eq(tags, wanted));
    while (equal != 0) {
      const index = first + ctz(equal);
      if (index >= count) return -1;
      openEach(eachAt(leaf, end, index), pairs);
      if (nameLength == length && sameBytesOfEach(nameAt, name, length)) return <i32>index;
      equal &= equal - 1;
    }
  }
  return -1;
}

/** Returns the address of the first element with this tag, or 0. */
export function leafLikely(leaf: u32, end: u32, tag: u32): u32 {
  const count = leafCount(leaf);
  const wanted = i16x8.splat(<i16>tag);
  for (let first: u32 = 0; first < count; first += 8) {
    const tags = i16x8.shr_u(v128.load(leaf + (first << 1), LEAF_HEADER), 8);
    const equal = <u32>i16x8.bitmask(i16x8.eq(tags, wanted));
    if (equal != 0 && first + ctz(equal) < count) return eachAt(leaf, end, first + ctz(equal));
  }
  return 0;
}

/**
 * Reserves `bytes` bytes for an element at `index` and returns their address. Returns 0, with
 * nothing changed, if the leaf is too small.
 */
export function leafInsert(leaf: u32, end: u32, index: u32, bytes: u32, tag: u32, pairs: bool): u32 {
  const shift = slotShift(leaf);
  const count = leafCount(leaf);
  const slots = leaf + LEAF_HEADER + ((count + 1) << shift);
  let data = dataBytes(leaf) + bytes;
  if (slots + data > end || data > MAX_DATA) {
    const dead = deadBytes(leaf);
    if (dead == 0 || slots + data - dead > end || data - dead > MAX_DATA) return 0;
    leafPack(leaf, end, pairs);
    data -= dead;
  }
  const slot = leaf + LEAF_HEADER + (index << shift);
  moveUp(slot, (count - index) << shift, 1 << shift);
  if (shift != 0) store<u8>(slot, <u8>tag, 1);
  store<u8>(slot, <u8>(data >> 2));
  store<u8>(leaf, <u8>(count + 1), 1);
  store<u8>(leaf, <u8>(data >> 2), 2);
  return end - data;
}

/** Removes an element and frees its block, if it has one. */
export function leafRemove(leaf: u32, end: u32, index: u32, pairs: bool): void {
  const shift = slotShift(leaf);
  const count = leafCount(leaf) - 1;
  const element = elementAt(leaf, end, index);
  const bytes = bytesInPlace(element, pairs);
  freeElement(element);
  moveDown(leaf + LEAF_HEADER + (index << shift), (count - index) << shift, 1 << shift);
  store<u8>(leaf, <u8>count, 1);
  if (count == 0) store<u16>(leaf, 0, 2);
  else if (end - element == dataBytes(leaf)) store<u8>(leaf, <u8>((end - element - bytes) >> 2), 2);
  else store<u8>(leaf, <u8>((deadBytes(leaf) + bytes) >> 2), 3);
}

/**
 * Appends the elements with indexes in [`first`, `last`) to the leaf `to`, which must have enough
 * space.
 */
export function leafMove(to: u32, toEnd: u32, from: u32, fromEnd: u32, first: u32, last: u32, pairs: bool): void {
  store<u8>(to, <u8>(load<u8>(to) | (load<u8>(from) & HAS_LONG)));
  const shift = slotShift(to);
  const isSame = shift == slotShift(from);
  const data = dataBytes(from);
  if (isSame && first == 0 && last == leafCount(from) && leafCount(to) == 0 && deadBytes(from) == 0) {
    memory.copy(to + LEAF_HEADER, from + LEAF_HEADER, last << shift);
    memory.copy(toEnd - data, fromEnd - data, data);
    store<u8>(to, <u8>last, 1);
    store<u16>(to, <u16>(data >> 2), 2);
    return;
  }
  if (last - first > 1) loadBytes(fromEnd - data, fromEnd);
  let taken = dataBytes(to);
  let count = leafCount(to);
  for (let index = first; index < last; index++) {
    const element = eachAt(from, fromEnd, index);
    const bytes = bytesOfEach(element, pairs);
    const slot = to + LEAF_HEADER + (count++ << shift);
    taken += bytes;
    // Never write outside the leaf.
    if (taken > MAX_DATA || slot + 1 + shift + taken > toEnd) unreachable();
    store<u8>(slot, <u8>(taken >> 2));
    if (shift != 0) store<u8>(slot, isSame ? load<u8>(from + (index << 1), LEAF_HEADER + 1) : tagOf(element, pairs), 1);
    copyBytes(toEnd - taken, element, bytes);
  }
  store<u8>(to, <u8>count, 1);
  store<u8>(to, <u8>(taken >> 2), 2);
}

function tagOf(element: u32, pairs: bool): u8 {
  openElement(element, pairs);
  return <u8>elementHash(nameAt, nameLength);
}

function leafPack(leaf: u32, end: u32, pairs: bool): void {
  store<u32>(scratch, load<u8>(leaf) & WIDE);
  leafMove(scratch, scratch + SCRATCH_BYTES, leaf, end, 0, leafCount(leaf), pairs);
  // Preserve byte 0.
  store<u32>(leaf, load<u8>(leaf));
  leafMove(leaf, end, scratch, scratch + SCRATCH_BYTES, 0, leafCount(scratch), pairs);
}

/** Frees the blocks of the leaf's elements. */
export function leafFree(leaf: u32, end: u32): void {
  if (!(load<u8>(leaf) & HAS_LONG)) return;
  for (let index: u32 = 0; index < leafCount(leaf); index++) freeElement(elementAt(leaf, end, index));
}

/**
 * Gives the elements of a copied leaf their own copies of their blocks. Returns false if there is
 * no memory, and then drops the remaining elements from the leaf.
 */
export function leafOwn(leaf: u32, end: u32): bool {
  if (!(load<u8>(leaf) & HAS_LONG)) return true;
  for (let index: u32 = 0; index < leafCount(leaf); index++) {
    if (copyElsewhere(elementAt(leaf, end, index))) continue;
    store<u8>(leaf, <u8>index, 1);
    return false;
  }
  return true;
}

/** Returns the total size of the blocks of the leaf's elements. */
export function blocksOfElements(leaf: u32, end: u32): u64 {
  let bytes: u64 = 0;
  if (!(load<u8>(leaf) & HAS_LONG)) return bytes;
  for (let index: u32 = 0; index < leafCount(leaf); index++) bytes += bytesElsewhere(elementAt(leaf, end, index));
  return bytes;
}
