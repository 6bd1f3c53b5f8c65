// Drops the records of keys whose range another member has taken over. No tombstones are left,
// because the new owner decides what happens to these keys. The records must be dropped before the
// range can return to this node, or they would resurrect keys that were deleted in the meantime.

import { RING } from "../../features";
import { recordKey, recordKeyLength } from "../../records/record";
import { drop } from "../../table/entries";
import { slotRecord, tableEntries } from "../../table/table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "../../table/table-walk";
import { ringOn, routeMembers, selfInAllSets, setTakesHere } from "../coordinate/route";

/** Number of dropped records. */
let dropped: u64 = 0;

export function foreignInit(): void {
  dropped = 0;
}

export function droppedForeign(): f64 {
  return <f64>dropped;
}

/**
 * Drops the records that this node does not own, in about `slots` slots of a database starting at
 * `hash`. Returns the hash at which to continue, or 0 at the end.
 */
export function dropForeign(database: u32, hash: u32, slots: u32): u32 {
  if (!RING || !ringOn || selfInAllSets || tableEntries(database) == 0) return 0;
  let position = hash;
  for (let looked: u32 = 0; looked < slots; looked += SWEEP_SLOTS) {
    const first = tableSweep(database, position);
    if (first == 0) return 0;
    let slot = first;
    while (slot < first + (SWEEP_SLOTS << 3)) {
      // Dropping moves another entry into this slot, so check the slot again.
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
