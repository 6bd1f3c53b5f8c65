// State frames: WRITE frames with FRAME_OBJECT whose value is the merge state of a key, with any
// subset of its elements. Links, hints, disks and snapshots all use them. They can be applied more
// than once and in any order. The frame's stamp is the newest that the state has seen, and the
// frame's expiry is the state's.
//
//   header    0 u8 kind   1 u8 0   2 u16 node of the floor   4 u16 node of the expiry stamp   6 u16 0
//             8 u64 floor   16 u64 expiry stamp   24 u32 number of elements   28 elements
//
//   element   0 u64 stamp   8 u16 node   10 u8 1 if it is live, 0 for a tombstone   11 u8 flags
//             12 u32 length of the name   16 u32 length of the value   20 name, value
//             then, with HAS_EXPIRY: u64 ms since the epoch; with HAS_EXTRA: u32 length, bytes
//
// In a list, the name is the element's place. In a sorted set, the value is the score as an f64.
// Extra bytes are the block of a counter (counters/block.ts). For counter strings, see counters/record.ts.
// Before the ring has switched to all types, there are only hashes, and no element has flags.

import { FILTER } from "../../generated/filters";
import { STATE_AT, STATE_ELEMENT_AT, STATE_ELEMENT_FLAG } from "../../generated/merge-states";
import { HASH, isCollectionKind, LIST, SET, SORTED_SET, STREAM } from "../collections/kinds";
import { DECIMAL, DOUBLE, SKETCH } from "../counters/amounts";
import { formOf, isValidBlock } from "../counters/block";
import { COUNTER, counterBlock, HAS_EXTRA } from "../counters/record";
import { copyCalled } from "../memory/bytes";
import { stateExpiryNode, stateExpiryStamp, stateFloor, stateFloorNode } from "../records/state";
import { isNewer } from "../ring/links/frames";
import { isFilterElement } from "../types/filters/elements";
import { isPlaceLength } from "../types/list-places";
import { ID_BYTES, isStreamElement } from "../types/stream-elements";

export const STATE_HEADER_BYTES: u32 = STATE_AT.elements;
export const FLOOR_NODE_AT: u32 = STATE_AT.floorNode;
export const EXPIRY_NODE_AT: u32 = STATE_AT.expiryNode;
export const FLOOR_AT: u32 = STATE_AT.floor;
export const EXPIRY_STAMP_AT: u32 = STATE_AT.expiryStamp;
export const COUNT_AT: u32 = STATE_AT.count;

const ELEMENT_HEADER_BYTES: u32 = STATE_ELEMENT_AT.name;
const HAS_EXPIRY: u32 = STATE_ELEMENT_FLAG.hasExpiry;

// The element that readItem() has read, or that writeItem() will write.
export let itemStamp: u64 = 0;
export let itemNode: u32 = 0;
export let itemIsLive: bool = false;
export let itemName: u32 = 0;
export let itemNameLength: u32 = 0;
export let itemValue: u32 = 0;
export let itemValueLength: u32 = 0;
export let itemExpiry: u64 = 0;
export let itemExtra: u32 = 0;
export let itemExtraLength: u32 = 0;

export function setItem(stamp: u64, node: u32, isLive: bool, name: u32, length: u32, expiry: u64): void {
  itemStamp = stamp;
  itemNode = node;
  itemIsLive = isLive;
  itemName = name;
  itemNameLength = length;
  itemExpiry = expiry;
  setItemValue(0, 0, 0, 0);
}

export function setItemValue(value: u32, length: u32, extra: u32, extraLength: u32): void {
  itemValue = value;
  itemValueLength = length;
  itemExtra = extra;
  itemExtraLength = extraLength;
}

export function setItemExpiry(expiry: u64): void {
  itemExpiry = expiry;
}

/** Reads the element at `at` and returns its end. Returns 0 if it does not end before `end`. */
export function readItem(at: u32, end: u32): u32 {
  if (end - at < ELEMENT_HEADER_BYTES) return 0;
  const flags = <u32>load<u8>(at, STATE_ELEMENT_AT.flags);
  const name = at + ELEMENT_HEADER_BYTES;
  const length = load<u32>(at, STATE_ELEMENT_AT.nameLength);
  const valueLength = load<u32>(at, STATE_ELEMENT_AT.valueLength);
  const fixed: u32 = (flags & HAS_EXPIRY ? 8 : 0) + (flags & HAS_EXTRA ? 4 : 0);
  if (load<u8>(at, STATE_ELEMENT_AT.isLive) > 1 || flags > (HAS_EXPIRY | HAS_EXTRA) || <u64>length + valueLength + fixed > end - name) return 0;
  const last = name + length + valueLength + fixed;
  const extraLength = flags & HAS_EXTRA ? load<u32>(last - 4) : 0;
  if (extraLength > end - last) return 0;
  setItem(load<u64>(at), load<u16>(at, STATE_ELEMENT_AT.node), load<u8>(at, STATE_ELEMENT_AT.isLive) != 0, name, length, flags & HAS_EXPIRY ? load<u64>(last - fixed) : 0);
  setItemValue(name + length, valueLength, last, extraLength);
  return last + extraLength;
}

/** Returns the number of bytes that writeItem() will write. */
export function itemBytes(): u32 {
  const optional = (itemExpiry != 0 ? 8 : 0) + (itemExtraLength != 0 ? 4 + itemExtraLength : 0);
  return ELEMENT_HEADER_BYTES + itemNameLength + itemValueLength + optional;
}

export function writeItem(at: u32): void {
  store<u64>(at, itemStamp);
  store<u16>(at, <u16>itemNode, STATE_ELEMENT_AT.node);
  store<u8>(at, <u8>itemIsLive, STATE_ELEMENT_AT.isLive);
  store<u8>(at, <u8>((itemExpiry != 0 ? HAS_EXPIRY : 0) | (itemExtraLength != 0 ? HAS_EXTRA : 0)), STATE_ELEMENT_AT.flags);
  store<u32>(at, itemNameLength, STATE_ELEMENT_AT.nameLength);
  store<u32>(at, itemValueLength, STATE_ELEMENT_AT.valueLength);
  let next = at + ELEMENT_HEADER_BYTES;
  copyCalled(next, itemName, itemNameLength);
  next += itemNameLength;
  copyCalled(next, itemValue, itemValueLength);
  next += itemValueLength;
  if (itemExpiry != 0) {
    store<u64>(next, itemExpiry);
    next += 8;
  }
  if (itemExtraLength == 0) return;
  store<u32>(next, itemExtraLength);
  copyCalled(next + 4, itemExtra, itemExtraLength);
}

export function writeStateHeader(at: u32, kind: u32, state: u32): void {
  store<u64>(at, <u64>kind);
  store<u16>(at, <u16>stateFloorNode(state), FLOOR_NODE_AT);
  store<u16>(at, <u16>stateExpiryNode(state), EXPIRY_NODE_AT);
  store<u64>(at, stateFloor(state), FLOOR_AT);
  store<u64>(at, stateExpiryStamp(state), EXPIRY_STAMP_AT);
  store<u32>(at, 0, COUNT_AT);
}

/** Returns true if the value of a frame with this stamp, node and expiry is a valid state. */
export function isValidState(value: u32, length: u32, stamp: u64, node: u32, expiry: u64): bool {
  if (length < STATE_HEADER_BYTES) return false;
  const kind = <u32>load<u16>(value);
  const expiryStamp = load<u64>(value, EXPIRY_STAMP_AT);
  if ((kind != COUNTER && !isCollectionKind(kind)) || load<u16>(value, STATE_AT.reserved) != 0) return false;
  if (isNewer(load<u64>(value, FLOOR_AT), load<u16>(value, FLOOR_NODE_AT), stamp, node)) return false;
  if (isNewer(expiryStamp, load<u16>(value, EXPIRY_NODE_AT), stamp, node)) return false;
  if (kind == COUNTER) {
    const isOneItem = load<u32>(value, COUNT_AT) == 1 && readItem(value + STATE_HEADER_BYTES, value + length) == value + length;
    return isOneItem && itemNameLength == 0 && itemExtra == counterBlock(value) && hasValidBlock(stamp, DOUBLE);
  }
  if (expiry != 0 && (expiryStamp == 0 || expiryStamp >> 16 >= expiry)) return false;
  const end = value + length;
  let at = value + STATE_HEADER_BYTES;
  for (let left = load<u32>(value, COUNT_AT); left != 0; left--) {
    at = readItem(at, end);
    if (at == 0 || isNewer(itemStamp, itemNode, stamp, node) || !fitsKind(kind)) return false;
  }
  return at == end;
}

/** Returns true if the item's extra bytes are the block of a counter that does not have `wrongForm`. */
function hasValidBlock(stamp: u64, wrongForm: u32): bool {
  return formOf(itemExtra, itemExtraLength) != wrongForm && isValidBlock(itemExtra, itemExtraLength, itemValueLength, stamp);
}

/** Returns true if the item can be an element of a collection of this kind. */
function fitsKind(kind: u32): bool {
  if (kind == FILTER.kind) return itemIsLive && itemExpiry == 0 && isFilterElement(itemNameLength, itemValue, itemValueLength);
  if (itemExtraLength != 0) {
    if (kind != HASH && kind != SORTED_SET) return false;
    const form = formOf(itemExtra, itemExtraLength);
    if (form != 0 && (form == SKETCH || !hasValidBlock(itemStamp, kind == HASH ? DOUBLE : DECIMAL))) return false;
  }
  if ((itemExpiry != 0 && kind != HASH) || itemExpiry >> 48 != 0) return false;
  if (kind == LIST && !isPlaceLength(itemNameLength)) return false;
  if (kind == STREAM && itemNameLength < ID_BYTES) return false;
  if (kind == STREAM && itemIsLive) return isStreamElement(itemName, itemNameLength, itemValue, itemValueLength);
  if (!itemIsLive || kind == SET) return itemValueLength == 0;
  return kind != SORTED_SET || (itemValueLength == 8 && !isNaN(load<f64>(itemValue)));
}
