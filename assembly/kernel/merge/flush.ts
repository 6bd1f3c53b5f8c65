// Raises the floor of a database (records/floors.ts). The entries that the floor covers leave the
// table at once and are freed later, so look-ups, scans and counts never need to check the floor.

import { lastStamp, observeStamp } from "../clock";
import { noteFloor } from "../disk/changes";
import { RING } from "../features";
import { floorNode, floorStamp, storeFloor } from "../records/floors";
import { effectsOn, journalFloor } from "../records/journal";
import { isMerged } from "../records/record";
import { isNewer } from "../ring/links/frames";
import { noteAllReady } from "../table/awaited";
import { detach, detachOlder } from "../table/detached";
import { observers, WAITS } from "../table/observers";
import { completeWrite, hasStates } from "../table/states";
import { DATABASES, slotRecord, tableEntries } from "../table/table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "../table/table-walk";
import { mergeFloor } from "./merge";

/**
 * Raises the floor of a database and removes everything at or below it. A lower floor changes
 * nothing. Stamps that are generated afterwards are newer than the floor.
 */
export function setFloor(database: u32, stamp: u64, node: u32): void {
  if (database >= DATABASES) return;
  if (RING) completeWrite();
  // The flushes of one transaction have the same floor, but each supersedes the writes before it.
  if (RING && effectsOn) journalFloor(database);
  if (!isNewer(stamp, node, floorStamp(database), floorNode(database))) return;
  storeFloor(database, stamp, node);
  noteFloor(database, stamp, node);
  if (RING && observers & WAITS) noteAllReady();
  const newest = lastStamp;
  observeStamp(stamp);
  if (tableEntries(database) == 0) return;
  // No entry has a stamp above the newest one that was seen.
  if (newest < stamp) {
    detach(database);
    return;
  }
  detachOlder(database, stamp, node);
  if (RING && hasStates) trimCollections(database);
}

/** Drops the older elements of the collections that were written again after the flush. */
function trimCollections(database: u32): void {
  if (tableEntries(database) == 0) return;
  let hash: u32 = 0;
  do {
    const first = tableSweep(database, hash);
    for (let slot = first; slot < first + (SWEEP_SLOTS << 3); slot += 8) {
      const record = slotRecord(slot);
      if (record != 0 && isMerged(record)) mergeFloor(database, record, 0, 0);
    }
    hash = tableSweepNext(database, hash);
  } while (hash != 0);
}
