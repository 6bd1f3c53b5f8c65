// Finds the last write to a key that is not a change of an expiry. If two replicas hold different
// types at a key, this write decides between them.

import { elementNode, elementStamp, extraAt, extraLength } from "../collections/element";
import { DELETED, LastWrite } from "../counters/last-write";
import { COUNTER, counterBlock } from "../counters/record";
import { FLAG_OBJECT, recordDatabase, recordFlags, recordHash, recordKey, recordKeyLength } from "../records/record";
import { separatesExpiry } from "../ring-format";
import { lastWriteWithoutElements, noteElement } from "../table/last-write";
import { kind, openRecord, size } from "../types/collection";
import { walkFrom, walkOn } from "../types/walk";
import { openByAddress } from "./by-name";
import {
  EXPIRY_NODE_AT,
  EXPIRY_STAMP_AT,
  FLOOR_AT,
  FLOOR_NODE_AT,
  itemExtra,
  itemExtraLength,
  itemNode,
  itemStamp,
  readItem,
  STATE_HEADER_BYTES,
} from "./state-format";

const ofElement = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));
const ofItem = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));
const ofFrame = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));

/** Returns the last write to a record, valid until the next call. This visits all elements. */
export function lastWriteOfRecord(held: u32): LastWrite {
  const last = lastWriteWithoutElements(held);
  if (!(recordFlags(held) & FLAG_OBJECT)) return last;
  openRecord(held, recordDatabase(held), recordHash(held), recordKey(held), recordKeyLength(held));
  if (size() != 0) walkFrom(0);
  for (let left = size(); left != 0; left--) {
    openByAddress(walkOn());
    noteElement(last, kind, elementStamp(), elementNode(), extraAt(), extraLength());
  }
  return last;
}

/**
 * Returns the last write in a valid state frame, valid until the next call. Other frames of the same
 * state may have later writes.
 */
export function lastWriteOfFrame(value: u32, length: u32, stamp: u64, node: u32, expiry: u64): LastWrite {
  const frameKind = <u32>load<u8>(value);
  if (frameKind == COUNTER) return ofFrame.readCounter(counterBlock(value), stamp, node, expiry);
  ofFrame.begin(stamp, node);
  ofFrame.noteExpiry(expiry, load<u64>(value, EXPIRY_STAMP_AT), load<u16>(value, EXPIRY_NODE_AT));
  ofFrame.note(load<u64>(value, FLOOR_AT), load<u16>(value, FLOOR_NODE_AT), DELETED);
  for (let at = value + STATE_HEADER_BYTES; at < value + length; ) {
    at = readItem(at, value + length);
    noteElement(ofFrame, frameKind, itemStamp, itemNode, itemExtra, itemExtraLength);
  }
  return ofFrame;
}

/** Returns the last write to the open element or tombstone, valid until the next call. */
export function lastWriteOfElement(): LastWrite {
  return readElement(ofElement, elementStamp(), elementNode(), extraAt(), extraLength());
}

/** Returns the last write to the current item, valid until the next call. */
export function lastWriteOfItem(): LastWrite {
  return readElement(ofItem, itemStamp, itemNode, itemExtra, itemExtraLength);
}

function readElement(last: LastWrite, stamp: u64, node: u32, extra: u32, extraBytes: u32): LastWrite {
  if (extraBytes == 0 || !separatesExpiry) return last.readPlain(stamp, node);
  last.begin(stamp, node);
  noteElement(last, kind, stamp, node, extra, extraBytes);
  // Older ring formats keep a counter whose writes are all below the floor.
  return last.stamp == 0 ? last.readPlain(stamp, node) : last;
}
