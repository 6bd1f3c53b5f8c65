// Removes expired hash fields. Each expiring field stores its expiry before its name
// (collections/element.ts). Such a hash is always a large collection, and its second tree orders
// the fields by expiry, like a sorted set. Every lookup of the key first removes the fields that
// are due (entryExpire()), so other code never sees them. This generates no stamp, because the
// members of a strict database do it at different times.

import { giveBlock } from "../collections/blocks";
import {
  elementNode,
  elementStamp,
  expiryOf,
  extraAt,
  extraLength,
  nameAt,
  nameLength,
  openElement,
  setNewExtra,
  valueAt,
  valueLength,
} from "../collections/element";
import { HASH, SORTED_SET } from "../collections/kinds";
import { elementAt, leafFind } from "../collections/leaf";
import { leaf, leafEnd, TREE_COUNT } from "../collections/nodes";
import { readScore } from "../collections/order";
import { mark, openMark } from "../collections/readers";
import { addRemoved, elementWord } from "../collections/removed";
import { hasExpiringFields, MARK_AT, SCORES_AT, TREE_AT } from "../collections/shape";
import { removeAt, seekEnd, seekHash } from "../collections/tree";
import { expiredUpTo } from "../clock";
import { forgetBase, formOf, headerOf, shareCount } from "../counters/block";
import { changesOn, noteWritten } from "../disk/changes";
import { tellGone } from "../disk/elements";
import { addToSum } from "../disk/tracking";
import { RING } from "../features";
import { KEY_VISIBLE } from "../records/journal";
import { elementHash } from "../records/key-hash";
import { recordDatabase, recordHash, recordKey, recordKeyLength, recordValue } from "../records/record";
import { stateOf } from "../records/state";
import { keepsTombstones } from "../records/tombstones";
import { separatesExpiry } from "../ring-format";
import { queueFieldEvent } from "./field-events";
import { stateChanged } from "./states";
import { MARK_FIELDS, slotMarks, slotSet, tableFind } from "./table";
import { logTombstone, undoOn } from "./undo-log";
import { canUndo, setLogsBlocks } from "../collections/block-log";
import { logBlocksIfLogged } from "./lone-undo-log";

/** The number of fields that have expired. */
export let expiredFields: f64 = 0;

export function expiredFieldsInit(): void {
  expiredFields = 0;
}

/** Marks the slot of a record if its hash has fields that expire. */
export function markFields(record: u32): void {
  if (RING || !hasExpiringFields(record)) return;
  const database = recordDatabase(record);
  const slot = tableFind(database, recordHash(record), recordKey(record), recordKeyLength(record));
  slotSet(database, slot, record, slotMarks(slot) | MARK_FIELDS);
}

/** Returns the earliest expiry of a field of the hash in a marked slot, or Infinity. */
export function firstFieldExpiry(record: u32): f64 {
  const order = recordValue(record) + SCORES_AT;
  if (!hasExpiringFields(record) || load<u32>(order, TREE_COUNT) == 0) return Infinity;
  seekEnd(order, false);
  openElement(elementAt(leaf, leafEnd, 0), true);
  return readScore(valueAt, valueLength);
}

/**
 * Removes the fields that are due from the hash in a marked slot. Returns true if no field is left.
 */
export function expireFields(database: u32, slot: u32, record: u32): bool {
  const root = recordValue(record);
  const order = root + SCORES_AT;
  const before = mark;
  const expiredBefore = expiredFields;
  const wasLogging = !RING && canUndo && logBlocksIfLogged(record);
  openMark(load<u32>(root, MARK_AT));
  while (load<u32>(order, TREE_COUNT) != 0) {
    seekEnd(order, false);
    openElement(elementAt(leaf, leafEnd, 0), true);
    if (readScore(valueAt, valueLength) > <f64>expiredUpTo) break;
    // The change feed may first encode another collection, which opens other elements.
    const name = nameAt;
    const length = nameLength;
    if (!RING && changesOn) {
      noteWritten(record);
      tellGone(record, name, length);
    }
    removeField(record, name, length);
    seekEnd(order, false);
    removeAt(order, SORTED_SET, 0);
    expiredFields++;
  }
  if (load<u32>(order, TREE_COUNT) == 0) {
    giveBlock(load<u32>(order));
    store<u32>(order, 0);
    slotSet(database, slot, record, slotMarks(slot) & ~MARK_FIELDS);
  }
  openMark(before);
  if (!RING) setLogsBlocks(wasLogging);
  const isEmpty = load<u32>(root + TREE_AT, TREE_COUNT) == 0;
  if (expiredFields == expiredBefore) return isEmpty;
  queueFieldEvent(database, record, isEmpty);
  if (RING && !isEmpty) stateChanged(database, record, KEY_VISIBLE);
  return isEmpty;
}

function removeField(record: u32, name: u32, length: u32): void {
  const tree = recordValue(record) + TREE_AT;
  const hash = elementHash(name, length);
  seekHash(tree, hash);
  const index = leafFind(leaf, leafEnd, <u32>hash & 0xff, name, length, true);
  if (!RING) {
    removeAt(tree, HASH, index);
    return;
  }
  // The tombstone gets the field's own stamp, so that every replica arrives at the same one.
  const stamp = elementStamp();
  const node = elementNode();
  const expiry = expiryOf(elementAt(leaf, leafEnd, index));
  addToSum(record, 0 - elementWord());
  if (keepsTombstones()) {
    // A counter keeps its shares, because a newer expiry may still arrive.
    if (separatesExpiry && formOf(extraAt(), extraLength()) != 0) forgetBase(headerOf(extraAt()), shareCount(extraAt()));
    setNewExtra(extraAt(), extraLength());
    if (undoOn) logTombstone(record, name, length);
    addRemoved(stateOf(record), name, length, stamp, node, expiry);
    seekHash(tree, hash);
  }
  removeAt(tree, HASH, index);
}
