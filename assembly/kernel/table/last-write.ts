// Finds the last write (counters/last-write.ts) to an element, or to a record without live elements.

import { elementNode, elementStamp, extraAt, extraLength } from "../collections/element";
import { HASH, SORTED_SET } from "../collections/kinds";
import { openRemoved, removedCount } from "../collections/removed";
import { kindOf } from "../collections/shape";
import { formOf } from "../counters/block";
import { DELETED, LastWrite, STORED } from "../counters/last-write";
import { isCounterRecord, recordBlock } from "../counters/record";
import { isMerged, recordExpiry, recordNode, recordStamp } from "../records/record";
import { stateExpiry, stateExpiryNode, stateExpiryStamp, stateFloor, stateFloorNode, stateOf } from "../records/state";

const ofRecord = changetype<LastWrite>(memory.data(offsetof<LastWrite>(), 8));

/** Returns the last write to a record apart from its live elements, valid until the next call. */
export function lastWriteWithoutElements(held: u32): LastWrite {
  const stamp = recordStamp(held);
  const node = recordNode(held);
  if (isCounterRecord(held)) return ofRecord.readCounter(recordBlock(held), stamp, node, recordExpiry(held));
  if (!isMerged(held)) return ofRecord.readPlain(stamp, node);
  const state = stateOf(held);
  ofRecord.begin(stamp, node);
  ofRecord.noteExpiry(stateExpiry(state), stateExpiryStamp(state), stateExpiryNode(state));
  ofRecord.note(stateFloor(state), stateFloorNode(state), DELETED);
  for (let rank: u32 = 0; rank < removedCount(state); rank++) {
    openRemoved(state, rank);
    noteElement(ofRecord, kindOf(held), elementStamp(), elementNode(), extraAt(), extraLength());
  }
  return ofRecord;
}

/** Notes the writes to an element or a tombstone in a collection of a kind. */
export function noteElement(last: LastWrite, kind: u32, stamp: u64, node: u32, extra: u32, extraBytes: u32): void {
  if ((kind == HASH || kind == SORTED_SET) && formOf(extra, extraBytes) != 0) last.noteCounter(extra, STORED);
  else last.note(stamp, node, STORED);
}
