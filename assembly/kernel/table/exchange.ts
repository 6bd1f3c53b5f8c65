// Swaps two databases of a standalone node (SWAPDB). Exchanges their indexes, and updates the
// database number in each record.

import { lastStamp, mintStamp } from "../clock";
import { isLargeAt } from "../collections/shape";
import { changesOn, noteFloor, noteWhole, noteWritten } from "../disk/changes";
import { isHighDatabase } from "../records/databases";
import { FLAG_DATABASE, recordAccess, recordFlags, recordSetDatabase, recordSetStamp } from "../records/record";
import { noteAllReady } from "./awaited";
import { noteStale } from "./dirty-keys";
import { expiryPlace } from "./lone-entries";
import { slotRecord, SPARE } from "./table";
import { tableHandOver } from "./table-grow";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "./table-walk";

/** Returns false at the memory ceiling. Both databases then have their former keys. */
export function hostExchange(one: u32, other: u32): bool {
  if (!prepareFor(one, other) || !prepareFor(other, one)) return false;
  // For the disk and for consumers of changes, both databases are flushed and then refilled with a
  // single stamp.
  noteFloor(one, lastStamp, 0xffff);
  noteFloor(other, lastStamp, 0xffff);
  tableHandOver(one, SPARE);
  tableHandOver(other, one);
  tableHandOver(SPARE, other);
  const stamp = mintStamp();
  settleIn(one, stamp);
  settleIn(other, stamp);
  noteAllReady();
  return true;
}

/** Gives the records of a database the space for the number of another. Returns false without memory. */
function prepareFor(database: u32, target: u32): bool {
  if (isHighDatabase(database) || !isHighDatabase(target)) return true;
  let hash: u32 = 0;
  do {
    const first = tableSweep(database, hash);
    if (first == 0) return true;
    for (let slot = first; slot < first + (SWEEP_SLOTS << 3); slot += 8) {
      if (slotRecord(slot) != 0 && expiryPlace(database, slot) == 0) return false;
    }
    hash = tableSweepNext(database, hash);
  } while (hash != 0);
  return true;
}

function settleIn(database: u32, stamp: u64): void {
  noteStale(database);
  let hash: u32 = 0;
  do {
    const first = tableSweep(database, hash);
    if (first == 0) return;
    for (let slot = first; slot < first + (SWEEP_SLOTS << 3); slot += 8) {
      const record = slotRecord(slot);
      if (record == 0) continue;
      recordSetDatabase(record, recordAccess(record), recordFlags(record) & ~FLAG_DATABASE, database);
      recordSetStamp(record, stamp, 0);
      if (!changesOn) continue;
      if (isLargeAt(record)) noteWhole(record);
      else noteWritten(record);
    }
    hash = tableSweepNext(database, hash);
  } while (hash != 0);
}
