// Hash fields and scores that are counters. The block is the element's extra bytes, and the element's
// stamp is the newest that the counter has seen. A counter without a value, or one that has expired,
// is an element tombstone that keeps the block.

import { setNewExpiry, setNewExtra } from "../collections/element";
import { HASH, SORTED_SET } from "../collections/kinds";
import { beginWrite } from "../disk/tracking";
import { sameBytes } from "../memory/bytes";
import { takeLiveItem, takeRemovedItem } from "../merge/by-name";
import { takeNamedItem } from "../merge/frame-writer";
import { MERGE_CHANGED, MERGE_EQUAL, MERGE_NO_MEMORY } from "../merge/merge";
import {
  itemExpiry,
  itemExtra,
  itemExtraLength,
  itemIsLive,
  itemName,
  itemNameLength,
  itemNode,
  itemStamp,
  itemValue,
  itemValueLength,
  setItem,
  setItemValue,
} from "../merge/state-format";
import { keyHash } from "../records/key-hash";
import { recordDatabase } from "../records/record";
import { stateExpiry, stateFloor, stateFloorNode, stateHasPassed, stateOf } from "../records/state";
import { entryFind } from "../table/entries";
import { create, kind, openRecord, record, settle } from "../types/collection";
import { noteAdded } from "../types/encoding";
import { put, PUT_NOTHING } from "../types/named";
import { DECIMAL, DOUBLE } from "./amounts";
import { BASE_OTHER, BASE_UNKNOWN, Counter, formOf } from "./block";
import {
  beginCounter,
  expireCounter,
  hasValue,
  held,
  increment,
  loadBlock,
  loadDeleted,
  loadValue,
  mergeCounters,
  other,
  result,
  resultBlock,
  resultBlockLength,
} from "./combine";
import { writesShares } from "./strings";

/** Returns true if extra bytes of an element of the open collection are the block of a counter. */
export function isCounterBlock(extra: u32, length: u32): bool {
  return (kind == HASH || kind == SORTED_SET) && formOf(extra, length) != 0;
}

/** Starts with the floor of the open collection. An expiry that has passed is a floor as well. */
function begin(): void {
  const state = stateOf(record);
  const expired = stateHasPassed(state) ? stateExpiry(state) << 16 : 0;
  const isExpired = expired > stateFloor(state);
  beginCounter(kind == HASH ? DECIMAL : DOUBLE, isExpired ? expired : stateFloor(state), isExpired ? 0 : stateFloorNode(state));
}

/** Loads the current item. */
function loadItem(counter: Counter): void {
  loadDeleted(counter, itemStamp, itemNode, itemExpiry);
  if (isCounterBlock(itemExtra, itemExtraLength)) {
    loadBlock(counter, itemValue, itemValueLength, itemExtra);
    // The tombstone of an expired field has lost a base that was not a number.
    if (!itemIsLive && counter.baseKind == BASE_OTHER) counter.baseKind = BASE_UNKNOWN;
  } else if (itemIsLive) {
    loadValue(counter, itemValue, itemValueLength);
  }
}

/**
 * Prepares the block for the next new element of the open collection, which is the result of an
 * increment. `value` is its text or, in a sorted set, its f64. This opens other elements.
 */
export function prepareIncrement(name: u32, length: u32, value: u32, valueLength: u32): void {
  if (!writesShares(recordDatabase(record))) return;
  begin();
  if (takeNamedItem(name, length)) loadItem(held);
  if (increment(value, valueLength, beginWrite(record), held.expiry != 0 && !itemIsLive)) setNewExtra(resultBlock, resultBlockLength);
}

/** Prepares the block with which a field that is a counter keeps its shares under a new expiry. */
export function prepareExpiry(name: u32, length: u32, expiry: u64): void {
  if (!takeNamedItem(name, length) || !isCounterBlock(itemExtra, itemExtraLength)) return;
  begin();
  loadItem(held);
  if (expireCounter(expiry, beginWrite(record))) setNewExtra(resultBlock, resultBlockLength);
}

/**
 * Stores the result of HINCRBYFLOAT, for the host. The key must be a hash or missing, and the field
 * keeps its expiry. Returns false if there is no memory.
 */
export function writeCounterField(database: u32, key: u32, keyLength: u32, name: u32, length: u32, value: u32, valueLength: u32): bool {
  const hash = keyHash(key, keyLength);
  openRecord(entryFind(database, hash, key, keyLength), database, hash, key, keyLength);
  if (record == 0 && !create(HASH, 1, 0)) return false;
  prepareIncrement(name, length, value, valueLength);
  if (takeNamedItem(name, length) && itemIsLive) setNewExpiry(itemExpiry);
  const isStored = put(name, length, value, valueLength) != PUT_NOTHING;
  noteAdded(max(length, valueLength));
  settle();
  return isStored;
}

/**
 * Merges the current item with the element or the tombstone that is open, if there is one, and
 * applies the floor. Returns a MERGE_ result. After MERGE_CHANGED, the caller stores the current item.
 */
export function mergeCounterItem(isLive: bool, isRemoved: bool): i32 {
  const name = itemName;
  const length = itemNameLength;
  begin();
  loadItem(other);
  if (isLive) takeLiveItem();
  else if (isRemoved) takeRemovedItem();
  if (isLive || isRemoved) loadItem(held);
  if (!mergeCounters()) return MERGE_NO_MEMORY;
  const isSameBlock = itemExtraLength == resultBlockLength && sameBytes(itemExtra, resultBlock, resultBlockLength);
  const isKnown = isSameBlock && result.stamp == held.stamp && result.node == held.node;
  setItem(result.stamp, result.node, hasValue(result), name, length, result.expiry);
  setItemValue(result.value, result.length, resultBlock, resultBlockLength);
  return isKnown ? MERGE_EQUAL : MERGE_CHANGED;
}
