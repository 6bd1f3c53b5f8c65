// Records of keys that this node does not hold any more: another member has taken their range over.
// They go without a tombstone, since whoever holds the range now says what becomes of them; and
// before the range could ever come back, or it would bring back what was deleted meanwhile.

import { RING } from "../../features";
import { recordKey, recordKeyLength } from "../../records/record";
import { drop } from "../../table/entries";
import { slotRecord, tableEntries } from "../../table/table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "../../table/table-walk";
import { ringOn, routeMembers, selfInAllSets, setTakesHere } from "../coordinate/route";

/** Records that have gone. */
let dropped: u64 = 0;

export function foreignInit(): void {
  dropped = 0;
}

export function droppedForeign(): f64 {
  return <f64>dropped;
}

/**
 * Drops what this node does not hold, in about `slots` slots of a database from `hash` on; returns
 * the hash to go on from, 0 at the end.
 */
export function dropForeign(database: u32, hash: u32, slots: u32): u32 {
  if (!RING || !ringOn || selfInAllSets || tableEntries(database) == 0) return 0;
  let position = hash;
  for (let looked: u32 = 0; looked < slots; looked += SWEEP_SLOTS) {
    const first = tableSweep(database, position);
    if (first == 0) return 0;
    let slot = first;
    while (slot < first + (SWEEP_SLOTS << 3)) {
      // Dropping moves another entry into this slot: look again.
      if (isForeign(slot)) {
        dropped++;
        drop(database, slot);
      } else slot += 8;
    }
    position = tableSweepNext(database, position);
    if (position == 0) return 0;
  }
  return position;
}

function isForeign(slot: u32): bool {
  const record = slotRecord(slot);
  return record != 0 && !setTakesHere(routeMembers(recordKey(record), recordKeyLength(record)));
}
