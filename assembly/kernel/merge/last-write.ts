// Finds the last write to a key that is not a change of an expiry. If two replicas hold different
// types at a key, this write decides between them.

import { elementNode, elementStamp, extraAt, extraLength } from "../collections/element";
import { HASH } from "../collections/kinds";
import { openRemoved, removedCount } from "../collections/removed";
import { formOf } from "../counters/block";
import { LastWrite } from "../counters/last-write";
import { COUNTER, counterBlock, isCounterRecord, recordBlock } from "../counters/record";
import { isMerged, recordDatabase, recordExpiry, recordHash, recordKey, recordKeyLength, recordNode, recordStamp } from "../records/record";
import { stateExpiry, stateExpiryNode, stateExpiryStamp, stateFloor, stateFloorNode, stateOf } from "../records/state";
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

const ofRecord = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));
const ofFrame = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));

/** Returns the last write to a record, valid until the next call. This may visit all elements. */
export function lastWriteOfRecord(held: u32): LastWrite {
  const stamp = recordStamp(held);
  const node = recordNode(held);
  if (isCounterRecord(held)) return ofRecord.readCounter(recordBlock(held), stamp, node, recordExpiry(held));
  if (!isMerged(held)) {
    ofRecord.begin(0, 0, 0);
    ofRecord.note(stamp, node, false);
    return ofRecord;
  }
  const state = stateOf(held);
  openRecord(held, recordDatabase(held), recordHash(held), recordKey(held), recordKeyLength(held));
  ofRecord.begin(stateExpiry(state), stateExpiryStamp(state), stateExpiryNode(state));
  ofRecord.note(stateFloor(state), stateFloorNode(state), true);
  noteNewest(ofRecord, kind, stamp, node);
  const live = size();
  if (live != 0) walkFrom(0);
  for (let rank: u32 = 0; rank < live + removedCount(state) && ofRecord.isBefore(stamp, node, false); rank++) {
    if (rank < live) openByAddress(walkOn());
    else openRemoved(state, rank - live);
    noteElement(ofRecord, kind, elementStamp(), elementNode(), extraAt(), extraLength());
  }
  return ofRecord;
}

/**
 * Returns the last write in a valid state frame, valid until the next call. Other frames of the same
 * state may have later writes.
 */
export function lastWriteOfFrame(value: u32, length: u32, stamp: u64, node: u32, expiry: u64): LastWrite {
  const frameKind = <u32>load<u8>(value);
  if (frameKind == COUNTER) return ofFrame.readCounter(counterBlock(value), stamp, node, expiry);
  ofFrame.begin(expiry, load<u64>(value, EXPIRY_STAMP_AT), load<u16>(value, EXPIRY_NODE_AT));
  ofFrame.note(load<u64>(value, FLOOR_AT), load<u16>(value, FLOOR_NODE_AT), true);
  noteNewest(ofFrame, frameKind, stamp, node);
  for (let at = value + STATE_HEADER_BYTES; at < value + length; ) {
    at = readItem(at, value + length);
    noteElement(ofFrame, frameKind, itemStamp, itemNode, itemExtra, itemExtraLength);
  }
  return ofFrame;
}

/** Counts a collection's newest stamp, unless it may belong to the expiry of the key or of a field. */
function noteNewest(last: LastWrite, ofKind: u32, stamp: u64, node: u32): void {
  if (ofKind != HASH && (stamp != last.expiryStamp || node != last.expiryNode)) last.note(stamp, node, false);
}

function noteElement(last: LastWrite, ofKind: u32, stamp: u64, node: u32, extra: u32, extraBytes: u32): void {
  if (ofKind == HASH && formOf(extra, extraBytes) != 0) last.noteCounter(extra, stamp, node);
  else last.note(stamp, node, false);
}
