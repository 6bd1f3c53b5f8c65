// Encodes collections as frames, for the disk and for consumers of changes. Such a frame is a WRITE
// with FRAME_OBJECT, and its value lists elements:
//
//   0 u8 kind   1 u8 encoding flags
//   2 u8 1 for a large collection (the elements of a large list have numbers)
//   3 u8 1 in a snapshot if another part of the collection follows, and otherwise 0
//   4 operations, each starting with its type byte:
//     SET       u32 name length, u32 value length, name, value
//               Sets the named element. In a sorted set, the value is an f64 score.
//     EXPIRING  as SET, followed by the element's expiry: u64 ms since the epoch
//     GONE      u32 name length, name
//               Removes the named element.
//     RUN       u64 from, u64 to, u32 count, and for each element u32 length, bytes
//               Replaces the list elements with numbers in [from, to).
//
// `aux` is AUX_WHOLE if the frame holds the entire collection, and AUX_CHANGED if it holds only
// changes. Applying a frame twice is harmless. A small collection is encoded whole, in its state at
// the time of encoding. Changes to a large collection are encoded as they happen.

import { ELEMENT, ELEMENTS_AT, ELEMENT_AT, ELEMENT_BYTES, LIST_RUN_AT } from "../../generated/collections";
import { AUX, FRAME_AT } from "../../generated/frames";
import { databaseBits, FRAME_OBJECT, FRAME_WRITE, KEY_HEADER_BYTES } from "../ring/links/frames";
import { putHeld, writeBytes } from "../ring/links/record-frames";
import { flagsAt, isLargeAt, kindOf } from "../collections/shape";
import { expiryOf, nameAt, nameLength, openElement, valueAt, valueLength } from "../collections/element";
import { hasValues, LIST, SORTED_SET } from "../collections/kinds";
import { elementAt, leafCount } from "../collections/leaf";
import { childAt, childCount, LEAF_AT, TREE_HEIGHT } from "../collections/nodes";
import { readScore } from "../collections/order";
import {
  isStaging,
  recordDatabase,
  recordExpiryAndNode,
  recordKeyLength,
  recordStamp,
  recordValue,
  recordValueLength,
} from "../records/record";
import { frames, framesLength, takeFrame, untakeFrame } from "./region";

/** Values of `aux` in a WRITE frame. See above. */
export const AUX_WHOLE: u32 = AUX.whole;
export const AUX_CHANGED: u32 = AUX.changed;

export const ELEMENT_SET: u8 = <u8>ELEMENT.set;
export const ELEMENT_GONE: u8 = <u8>ELEMENT.gone;
export const ELEMENT_RUN: u8 = <u8>ELEMENT.run;
export const ELEMENT_EXPIRING: u8 = <u8>ELEMENT.expiring;

const HEAD_BYTES: u32 = ELEMENT_BYTES.head;
const RUN_BYTES: u32 = ELEMENT_BYTES.run;
/** The first number of a small list. */
export const MIDDLE: u64 = 1 << 63;

/** True if the next record to encode is a large collection that has not been encoded before. */
let isWhole: bool = false;
/**
 * `openAt` is the offset, among the buffered frames, of the open frame with that record's changes,
 * or NONE.
 */
const NONE: u32 = 0xffffffff;
let openAt: u32 = NONE;
/** True if there was no memory for part of that frame. */
let isBroken: bool = false;

/** While true, the frame of a whole large collection has no elements, because the host supplies them. */
let omitsElements: bool = false;

export function setOmitsElements(omits: u32): void {
  omitsElements = omits != 0;
}

export function elementsInit(): void {
  isWhole = false;
  openAt = NONE;
  isBroken = false;
}

/** Requests that the next record, a large collection, be encoded whole. */
export function markWhole(): void {
  isWhole = true;
}

/** Encodes that an element of a large collection was set. `record` is the next record to encode. */
export function tellElement(record: u32, kind: u32, name: u32, length: u32, value: u32, bytes: u32, expiry: u64): void {
  if (!begin(record)) return;
  const at = room(setBytes(kind, length, bytes, expiry));
  if (at != 0) putSet(at, kind, name, length, value, bytes, expiry);
}

/** Like tellElement(), for an element that was removed. */
export function tellGone(record: u32, name: u32, length: u32): void {
  if (!begin(record)) return;
  const at = room(5 + length);
  if (at == 0) return;
  store<u8>(at, ELEMENT_GONE);
  store<u32>(at, length, ELEMENT_AT.nameLength);
  memory.copy(at + 5, name, length);
}

/**
 * Encodes the contents of the numbers [`from`, `to`) of a large list: `count` elements of a leaf,
 * starting at `index`.
 */
export function tellRun(record: u32, from: u64, to: u64, leaf: u32, end: u32, index: u32, count: u32): void {
  if (!begin(record)) return;
  const at = room(runBytes(leaf, end, index, count));
  if (at != 0) putRun(at, from, to, leaf, end, index, count);
}

/** Opens the frame if necessary. Returns false if changes are not to be encoded per element. */
function begin(record: u32): bool {
  if (isWhole || isBroken || isStaging(record)) return false;
  if (openAt != NONE) return true;
  const bytes = writeBytes(recordKeyLength(record), HEAD_BYTES);
  const at = takeFrame(bytes);
  if (at == 0) return false;
  putHead(at, record, AUX_CHANGED);
  openAt = at - frames();
  return true;
}

function putHead(at: u32, record: u32, aux: u32): void {
  const bytes = writeBytes(recordKeyLength(record), 0);
  putHeld(at, bytes, FRAME_WRITE, FRAME_OBJECT | databaseBits(recordDatabase(record)), record);
  store<u8>(at, <u8>aux, FRAME_AT.aux);
  store<u32>(at + bytes, kindOf(record) | (flagsAt(recordValue(record)) << 8) | (isLargeAt(record) ? 0x10000 : 0));
}

/** Extends the open frame by `bytes`. If there is no memory, discards the frame and returns 0. */
function room(bytes: u32): u32 {
  const at = takeFrame(bytes);
  if (at != 0) return at;
  untakeFrame(openAt);
  openAt = NONE;
  isBroken = true;
  return 0;
}

/** Encodes a record that holds a collection. */
export function tellCollection(record: u32): void {
  if (isLargeAt(record) && (!isWhole || omitsElements)) {
    if (openAt == NONE && !isBroken) {
      const at = takeFrame(writeBytes(recordKeyLength(record), HEAD_BYTES));
      if (at != 0) {
        putHead(at, record, isWhole ? AUX_WHOLE : AUX_CHANGED);
        openAt = at - frames();
      }
    }
    close(record);
    return;
  }
  const bytes = wholeBytes(record);
  const at = takeFrame(bytes);
  elementsInit();
  if (at != 0) putWhole(at, bytes, record);
}

/** Completes the open frame of changes. Called when the record is encoded or deleted. */
export function close(record: u32): void {
  if (openAt != NONE) {
    const at = frames() + openAt;
    store<u32>(at, framesLength - openAt);
    // The stamp, and the expiry combined with the node.
    store<u64>(at, recordStamp(record), FRAME_AT.stamp);
    store<u64>(at, recordExpiryAndNode(record), FRAME_AT.expiryAndNode);
    store<u8>(at + KEY_HEADER_BYTES + recordKeyLength(record), <u8>flagsAt(recordValue(record)), ELEMENTS_AT.encoding);
  }
  elementsInit();
}

// ---- Whole collections ----

/** Returns the size of the frame for a whole collection. */
export function wholeBytes(record: u32): u32 {
  const head = writeBytes(recordKeyLength(record), HEAD_BYTES);
  const value = recordValue(record);
  const kind = kindOf(record);
  if (!isLargeAt(record)) return head + leafBytes(value, value + recordValueLength(record), kind);
  return head + treeBytes(load<u32>(value, 8), load<u32>(value, 8 + TREE_HEIGHT), kind);
}

/** Writes the frame for a whole collection. */
export function putWhole(at: u32, bytes: u32, record: u32): void {
  putHead(at, record, AUX_WHOLE);
  store<u32>(at, bytes);
  const value = recordValue(record);
  const kind = kindOf(record);
  const to = at + writeBytes(recordKeyLength(record), HEAD_BYTES);
  if (isLargeAt(record)) putTree(to, load<u32>(value, 8), load<u32>(value, 8 + TREE_HEIGHT), kind);
  else putLeaf(to, value, value + recordValueLength(record), kind, MIDDLE);
}

// ---- Slices: several AUX_WHOLE frames with the same stamp, which are combined when loaded ----

/** The state of walkSlice(): the number of the next leaf, and the size of the frame so far. */
let sliceLeaf: u32 = 0;
let sliceLength: u32 = 0;

/**
 * Returns the size of a frame with the leaves from number `first` on, which ends as soon as it has
 * `enough` bytes. Returns 0 if there is no such leaf.
 */
export function sliceBytes(record: u32, first: u32, enough: u32): u32 {
  if (!isLargeAt(record)) return first == 0 ? wholeBytes(record) : 0;
  const head = writeBytes(recordKeyLength(record), HEAD_BYTES);
  walkSlice(record, first, head + enough, 0);
  return sliceLength == head ? 0 : sliceLength;
}

/** Writes the frame that sliceBytes() has measured. Returns the number of the next leaf. */
export function putSlice(at: u32, bytes: u32, record: u32, first: u32): u32 {
  if (!isLargeAt(record)) {
    putWhole(at, bytes, record);
    return 1;
  }
  putHead(at, record, AUX_WHOLE);
  store<u32>(at, bytes);
  walkSlice(record, first, bytes, at);
  return sliceLeaf;
}

/** Measures the leaves of a slice, and writes them to `frame` unless that is 0. */
function walkSlice(record: u32, first: u32, enough: u32, frame: u32): void {
  const value = recordValue(record);
  sliceLeaf = 0;
  sliceLength = writeBytes(recordKeyLength(record), HEAD_BYTES);
  walkLeaves(load<u32>(value, 8), load<u32>(value, 8 + TREE_HEIGHT), kindOf(record), first, enough, frame);
}

function walkLeaves(block: u32, height: u32, kind: u32, first: u32, enough: u32, frame: u32): void {
  if (height != 0) {
    for (let index: u32 = 0; index < childCount(block) && sliceLength < enough; index++) {
      walkLeaves(childAt(block, index), height - 1, kind, first, enough, frame);
    }
  } else if (sliceLeaf++ >= first) {
    sliceLength = frame == 0 ? sliceLength + treeBytes(block, 0, kind) : putTree(frame + sliceLength, block, 0, kind) - frame;
  }
}

function treeBytes(block: u32, height: u32, kind: u32): u32 {
  if (height == 0) return leafBytes(block + LEAF_AT, block + load<u32>(block), kind);
  let bytes: u32 = 0;
  for (let index: u32 = 0; index < childCount(block); index++) bytes += treeBytes(childAt(block, index), height - 1, kind);
  return bytes;
}

function putTree(at: u32, block: u32, height: u32, kind: u32): u32 {
  if (height == 0) return putLeaf(at, block + LEAF_AT, block + load<u32>(block), kind, load<u64>(block, 8));
  let to = at;
  for (let index: u32 = 0; index < childCount(block); index++) to = putTree(to, childAt(block, index), height - 1, kind);
  return to;
}

function leafBytes(leaf: u32, end: u32, kind: u32): u32 {
  const count = leafCount(leaf);
  if (kind == LIST) return runBytes(leaf, end, 0, count);
  let bytes: u32 = 0;
  for (let index: u32 = 0; index < count; index++) {
    const element = elementAt(leaf, end, index);
    openElement(element, hasValues(kind));
    bytes += setBytes(kind, nameLength, valueLength, expiryOf(element));
  }
  return bytes;
}

function putLeaf(at: u32, leaf: u32, end: u32, kind: u32, number: u64): u32 {
  const count = leafCount(leaf);
  if (kind == LIST) return putRun(at, number, number + count, leaf, end, 0, count);
  let to = at;
  for (let index: u32 = 0; index < count; index++) {
    const element = elementAt(leaf, end, index);
    openElement(element, hasValues(kind));
    to = putSet(to, kind, nameAt, nameLength, valueAt, valueLength, expiryOf(element));
  }
  return to;
}

export function setBytes(kind: u32, length: u32, bytes: u32, expiry: u64): u32 {
  return 9 + length + (kind == SORTED_SET ? 8 : bytes) + (expiry != 0 ? 8 : 0);
}

export function putSet(at: u32, kind: u32, name: u32, length: u32, value: u32, bytes: u32, expiry: u64): u32 {
  const second = kind == SORTED_SET ? 8 : bytes;
  store<u8>(at, expiry != 0 ? ELEMENT_EXPIRING : ELEMENT_SET);
  store<u32>(at, length, ELEMENT_AT.nameLength);
  store<u32>(at, second, ELEMENT_AT.valueLength);
  memory.copy(at + 9, name, length);
  if (kind == SORTED_SET) store<f64>(at + 9 + length, readScore(value, bytes));
  else memory.copy(at + 9 + length, value, bytes);
  const end = at + 9 + length + second;
  if (expiry == 0) return end;
  store<u64>(end, expiry);
  return end + 8;
}

function runBytes(leaf: u32, end: u32, index: u32, count: u32): u32 {
  let bytes = RUN_BYTES;
  for (let at = index; at < index + count; at++) {
    openElement(elementAt(leaf, end, at), false);
    bytes += 4 + nameLength;
  }
  return bytes;
}

function putRun(at: u32, from: u64, to: u64, leaf: u32, end: u32, index: u32, count: u32): u32 {
  store<u8>(at, ELEMENT_RUN);
  store<u64>(at, from, LIST_RUN_AT.from);
  store<u64>(at, to, LIST_RUN_AT.to);
  store<u32>(at, count, LIST_RUN_AT.count);
  let next = at + RUN_BYTES;
  for (let place = index; place < index + count; place++) {
    openElement(elementAt(leaf, end, place), false);
    store<u32>(next, nameLength);
    memory.copy(next + 4, nameAt, nameLength);
    next += 4 + nameLength;
  }
  return next;
}
