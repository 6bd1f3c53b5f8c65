// Tracks the missing keys that clients watch (WATCH), so that EXEC detects a key that was created
// in the meantime, even if it has been deleted again. Each key is a record in a separate index for
// its database. Lookups and counts do not see the record, and compaction moves it like any other.
//
//   value   0 u32 number of watchers   4 u32 times created since the first watcher started

import { arenaFree, arenaTake } from "../records/arena";
import { copyCalled } from "../memory/bytes";
import { keyHash } from "../records/key-hash";
import { recordBytes, recordKey, recordValue } from "../records/record";
import { RING } from "../features";
import { loneRecord } from "./lone-entries";
import { MADE, observe, WATCHES } from "./observers";
import { slotRecord, tableFind, tableRemove, WATCHED } from "./table";
import { tableInsert, tableReserve } from "./table-grow";

const VALUE_BYTES: u32 = 8;

/** Number of watched keys. */
let count: u32 = 0;

export function watchedInit(): void {
  count = 0;
}

/**
 * Adds a watcher to a missing key (`by` 1), removes one (-1), or only queries (0). Returns how
 * often the key has been created since the first watcher started, or -1 at the memory ceiling.
 */
export function hostWatch(database: u32, key: u32, length: u32, by: i32): i32 {
  const hash = keyHash(key, length);
  const slot = tableFind(WATCHED + database, hash, key, length);
  const record = slot == 0 ? begin(database, hash, key, length) : slotRecord(slot);
  if (record == 0) return -1;
  const value = recordValue(record);
  const watching = load<u32>(value) + by;
  store<u32>(value, watching);
  if (watching == 0) {
    tableRemove(WATCHED + database, slot);
    arenaFree(record);
    if (--count == 0) observe(WATCHES, false);
  }
  return load<i32>(value, MADE);
}

function begin(database: u32, hash: u32, key: u32, length: u32): u32 {
  if (!tableReserve(WATCHED + database, hash)) return 0;
  const record = RING ? ringRecord(database, hash, key, length) : loneRecord(database, key, length, VALUE_BYTES);
  if (record == 0) return 0;
  store<u64>(recordValue(record), 0);
  tableInsert(WATCHED + database, hash, record, 0);
  count++;
  observe(WATCHES, true);
  return record;
}

// @ts-ignore: decorator
@inline
function ringRecord(database: u32, hash: u32, key: u32, length: u32): u32 {
  const record = arenaTake(recordBytes(length, VALUE_BYTES));
  if (record == 0) return 0;
  store<u32>(record, hash);
  store<u64>(record, 0, 8);
  store<u64>(record, 0, 16);
  store<u32>(record, length, 24);
  store<u32>(record, VALUE_BYTES, 28);
  store<u32>(record, database, 32);
  copyCalled(recordKey(record), key, length);
  return record;
}
