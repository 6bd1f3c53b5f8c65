// A leaf: elements in some order, packed. A small collection is one leaf in the record of its key;
// a large one is a tree of them.
//
//   0 u8 its owner's (shape.ts), but for HAS_LONG and WIDE   1 u8 elements   2 u8 from the first element to the end, 3 u8 what of that is dead, both
//   in units of 4 bytes   4 a slot for each element: u8 how far it begins before the end, in the same units, and, in a WIDE leaf, u8 its tag
//   … nothing … elements, the newest first, up to the end
//
// A tag is 8 bits of the hash of the element's name, so that eight elements are looked at together:
// trees need that, and larger ones of the small collections. An element that is removed leaves its
// bytes dead until the leaf has no room otherwise.

import { copyBytes, loadBytes, moveDown, moveUp, sameBytesOfEach } from "../memory/bytes";
import { elementHash } from "../records/key-hash";
import { bytesElsewhere, bytesInPlace, bytesOfEach, copyElsewhere, freeElement, nameAt, nameLength, openEach, openElement } from "./element";

export const LEAF_HEADER: u32 = 4;
/** In byte 0: there are tags; some elements have blocks of their own. */
export const WIDE: u32 = 0x08;
export const HAS_LONG: u32 = 0x40;
/** Bytes from the first element to the end at most: what fits into the 8 bits of its place. */
const MAX_DATA: u32 = 1020;
/** Where a leaf is packed anew. */
const scratch: u32 = <u32>memory.data(2048, 16);
const SCRATCH_BYTES: u32 = 2048;

/** How far the number of an element is shifted for its slot: 1 in a WIDE leaf, else 0. */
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
/** Where an element is. */
export function elementAt(leaf: u32, end: u32, index: u32): u32 {
  return eachAt(leaf, end, index);
}

/** The same for loops over many elements, which get a copy of it. */
// @ts-ignore: decorator
@inline
export function eachAt(leaf: u32, end: u32, index: u32): u32 {
  return end - (<u32>load<u8>(leaf + (index << slotShift(leaf)), LEAF_HEADER) << 2);
}

/** Notes that an element of a leaf has a block of its own. */
export function noteLong(leaf: u32): void {
  store<u8>(leaf, <u8>(load<u8>(leaf) | HAS_LONG));
}

/** Bytes that a leaf needs for what lives in it. */
export function leafLive(leaf: u32): u32 {
  return LEAF_HEADER + (leafCount(leaf) << slotShift(leaf)) + dataBytes(leaf) - deadBytes(leaf);
}

/** Whether a leaf can have these bytes more of elements, however much room it has. */
export function leafTakes(leaf: u32, bytes: u32): bool {
  return dataBytes(leaf) - deadBytes(leaf) + bytes <= MAX_DATA;
}

/** The place of the element with this name in a WIDE leaf, -1 for none. `tag`: of its hash. */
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

/** The first element whose name has this tag, 0 for none. */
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
 * Makes room for an element of `bytes` bytes at a place; its address, 0, with nothing changed,
 * where the leaf is too small.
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

/** Removes an element, and gives its block back, if it has one. */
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
 * Puts the elements from place `first` on and before `last` of one leaf behind those of another,
 * which has the room.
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
    // Nothing may ever be written beside it.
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
  // Byte 0 stays.
  store<u32>(leaf, load<u8>(leaf));
  leafMove(leaf, end, scratch, scratch + SCRATCH_BYTES, 0, leafCount(scratch), pairs);
}

/** Gives the blocks of its elements back. */
export function leafFree(leaf: u32, end: u32): void {
  if (!(load<u8>(leaf) & HAS_LONG)) return;
  for (let index: u32 = 0; index < leafCount(leaf); index++) freeElement(elementAt(leaf, end, index));
}

/**
 * Of a copy of a leaf: gives its elements blocks of their own, too. False: there is no memory;
 * those that have none are gone.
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

/** Bytes of the blocks of its elements. */
export function blocksOfElements(leaf: u32, end: u32): u64 {
  let bytes: u64 = 0;
  if (!(load<u8>(leaf) & HAS_LONG)) return bytes;
  for (let index: u32 = 0; index < leafCount(leaf); index++) bytes += bytesElsewhere(elementAt(leaf, end, index));
  return bytes;
}
