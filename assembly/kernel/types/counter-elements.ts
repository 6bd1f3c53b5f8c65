// Hash fields and scores that are counters. The block is the element's extra bytes, and the element's
// stamp is the newest that the counter has seen. A counter without a value, or one that has expired,
// is an element tombstone that keeps the block.

import {
  elementNode,
  elementStamp,
  expiryOf,
  extraAt,
  extraLength,
  setNewExpiry,
  setNewExtra,
  valueAt,
  valueLength,
} from "../collections/element";
import { HASH, SORTED_SET } from "../collections/kinds";
import { findRemoved, removedExpiry } from "../collections/removed";
import { DECIMAL, DOUBLE } from "../counters/amounts";
import { BASE_OTHER, Counter, forgetBase, formOf } from "../counters/block";
import {
  beginCounter,
  expireCounter,
  held,
  increment,
  loadBlock,
  loadDeleted,
  loadValue,
  resultBlock,
  resultBlockLength,
} from "../counters/combine";
import { beginWrite } from "../disk/tracking";
import { keyHash } from "../records/key-hash";
import { isStaging, recordDatabase } from "../records/record";
import { stateExpiry, stateFloor, stateFloorNode, stateHasPassed, stateOf } from "../records/state";
import { separatesExpiry } from "../ring-format";
import { keepsStamp, writesShares } from "../table/counter-strings";
import { entryFind } from "../table/entries";
import { create, kind, openRecord, record, settle } from "./collection";
import { noteAdded } from "./encoding";
import { find, put, PUT_NOTHING } from "./named";
import { foundScore, openMember } from "./sorted";

/** Returns true if extra bytes of an element of the open collection are the block of a counter. */
export function isCounterBlock(extra: u32, length: u32): bool {
  return (kind == HASH || kind == SORTED_SET) && formOf(extra, length) != 0;
}

/** Starts with the floor of the open collection. An expiry that has passed is a floor as well. */
export function beginElement(): void {
  const state = stateOf(record);
  const expired = stateHasPassed(state) ? stateExpiry(state) << 16 : 0;
  const isExpired = expired > stateFloor(state);
  beginCounter(kind == HASH ? DECIMAL : DOUBLE, isExpired ? expired : stateFloor(state), isExpired ? 0 : stateFloorNode(state), true);
}

/** Completes what loadDeleted() has loaded with the value and the extra bytes of an element or a tombstone. */
export function loadElement(counter: Counter, isLive: bool, value: u32, length: u32, extra: u32, extraBytes: u32): void {
  if (isCounterBlock(extra, extraBytes)) {
    loadBlock(counter, value, length, extra);
    if (!isLive && (separatesExpiry || counter.baseKind == BASE_OTHER)) forgetBase(counter, counter.count);
  } else if (isLive) {
    loadValue(counter, value, length);
  }
}

const score: u32 = <u32>memory.data(8, 8);

/** Opens the element or the tombstone with a name, and loads it into `held`. Returns true if it is live. */
function loadHeld(name: u32, length: u32): bool {
  beginElement();
  const field = kind == HASH ? find(name, length) : 0;
  const isLive = field != 0 || (kind == SORTED_SET && openMember(name, length));
  if (!isLive && !findRemoved(stateOf(record), name, length)) return false;
  loadDeleted(held, elementStamp(), elementNode(), field != 0 ? expiryOf(field) : isLive ? 0 : removedExpiry());
  store<f64>(score, foundScore);
  loadElement(held, isLive, kind == HASH ? valueAt : score, !isLive ? 0 : kind == HASH ? valueLength : 8, extraAt(), extraLength());
  return isLive;
}

/**
 * Prepares the block for the next new element of the open collection, which is the result of an
 * increment. `value` is its text or, in a sorted set, its f64. This opens other elements.
 */
export function prepareIncrement(name: u32, length: u32, value: u32, newLength: u32): void {
  if (!writesShares(recordDatabase(record))) return;
  const isLive = loadHeld(name, length);
  if (increment(value, newLength, beginWrite(record), held.expiry != 0 && !isLive)) setNewExtra(resultBlock, resultBlockLength);
}

/** Prepares the block with which a field keeps the stamp of its value, and any shares, under a new expiry. */
export function prepareExpiry(name: u32, length: u32, expiry: u64): void {
  if (!loadHeld(name, length)) return;
  const isSeparate = separatesExpiry && !isStaging(record) && keepsStamp(recordDatabase(record), held.stamp);
  if (!isSeparate && !isCounterBlock(extraAt(), extraLength())) return;
  if (expireCounter(expiry, beginWrite(record))) setNewExtra(resultBlock, resultBlockLength);
}

/**
 * Stores the result of HINCRBYFLOAT, for the host. The key must be a hash or missing, and the field
 * keeps its expiry. Returns false if there is no memory.
 */
export function writeCounterField(database: u32, key: u32, keyLength: u32, name: u32, length: u32, value: u32, newLength: u32): bool {
  const hash = keyHash(key, keyLength);
  openRecord(entryFind(database, hash, key, keyLength), database, hash, key, keyLength);
  if (record == 0 && !create(HASH, 1, 0)) return false;
  prepareIncrement(name, length, value, newLength);
  const field = find(name, length);
  if (field != 0) setNewExpiry(expiryOf(field));
  const isStored = put(name, length, value, newLength) != PUT_NOTHING;
  noteAdded(max(length, newLength));
  settle();
  return isStored;
}
