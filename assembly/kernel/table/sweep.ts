// Active expiry: sweeps the entries that have an expiry, removes those that are due, and computes
// the mean and the earliest expiry of the rest.

import { changes, now } from "../clock";
import { hasExpiringFields } from "../collections/shape";
import { RING } from "../features";
import { entryExpire, expiryHeld, isRetained } from "./entries";
import { firstFieldExpiry } from "./expired-fields";
import { dropExpiredValues, expiredValuesInit } from "./expired-values";
import { usedDatabases } from "../records/databases";
import { expiryBound, setExpiryBound } from "../records/expiry-bound";
import { expiryTime } from "../records/far-expiry";
import { recordExpiry } from "../records/record";
import {
  DATABASES,
  MARK_FIELDS,
  MARK_VOLATILE,
  slotMarks,
  slotRecord,
  slotWrites,
  tableLayout,
  tableVolatile,
  tableWithFields,
} from "./table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "./table-walk";

let sweepDatabase: u32 = 0;
let sweepHash: u32 = 0;

// For the database being swept: the sum of the remaining TTLs in ms, and their number.
let sum: f64 = 0;
let count: f64 = 0;
/** For each database, the mean expiry in ms since the epoch, or 0 if unknown. */
const means: usize = memory.data(DATABASES * 8, 16);

// For the current pass over all databases, and for the last complete one: tableVersion() at the
// start of the pass, and the earliest expiry that the pass has found.
let passVersion: u64 = 0;
let passEarliest: f64 = 0;
let sweptVersion: u64 = 0;
let sweptEarliest: f64 = 0;

export function sweepInit(): void {
  if (RING) expiredValuesInit();
  passEarliest = 0;
  sweptEarliest = 0;
  if (!RING) setExpiryBound(Infinity);
  memory.fill(means, 0, DATABASES * 8);
  sweepDatabase = 0;
  sweepHash = 0;
  sum = 0;
  count = 0;
}

/**
 * Checks up to `slots` slots for expired entries, continuing where the last call stopped. Stops early
 * after a complete pass that has found none. Returns the number of entries that expired.
 */
export function expireSome(slots: u32): u32 {
  if (expiryHeld) return 0;
  if (RING) dropExpiredValues();
  let expired: u32 = 0;
  let looked: u32 = 0;
  let idle: u32 = 0;
  if (sweepDatabase == 0 && sweepHash == 0) beginPass();
  while (looked < slots && idle < usedDatabases()) {
    if (looked != 0 && sweepDatabase == 0 && sweepHash == 0 && sweepDueAt() > <f64>now) break;
    if (tableVolatile(sweepDatabase) + tableWithFields(sweepDatabase) == 0) {
      nextDatabase();
      idle++;
      continue;
    }
    idle = 0;
    const database = sweepDatabase;
    const first = tableSweep(database, sweepHash);
    let slot = first;
    while (slot < first + (SWEEP_SLOTS << 3)) {
      if (!(slotMarks(slot) & (MARK_VOLATILE | MARK_FIELDS))) {
        slot += 8;
        continue;
      }
      if (isRetained(database, slot)) {
        passEarliest = 0;
        slot += 8;
        continue;
      }
      // Removing moves another entry into this slot, so check the slot again.
      if (entryExpire(database, slot)) {
        expired++;
        continue;
      }
      const marks = slotMarks(slot);
      const record = slotRecord(slot);
      if (marks & MARK_VOLATILE && (!RING || recordExpiry(record) != 0)) {
        const expiry = recordExpiry(record);
        sum += <f64>(<i64>(expiryTime(expiry) - now));
        count++;
        if (<f64>expiry < passEarliest) passEarliest = <f64>expiry;
      }
      if (marks & (RING ? MARK_VOLATILE : MARK_FIELDS) && hasExpiringFields(record)) {
        passEarliest = min(passEarliest, firstFieldExpiry(record));
      }
      slot += 8;
    }
    looked += SWEEP_SLOTS;
    sweepHash = tableSweepNext(database, sweepHash);
    if (sweepHash == 0) nextDatabase();
  }
  return expired;
}

function nextDatabase(): void {
  store<f64>(means + (sweepDatabase << 3), count == 0 ? 0 : <f64>now + sum / count);
  sum = 0;
  count = 0;
  sweepHash = 0;
  sweepDatabase = (sweepDatabase + 1) % usedDatabases();
  if (sweepDatabase != 0) return;
  sweptVersion = passVersion;
  sweptEarliest = passEarliest;
  if (!RING && sweptVersion == tableVersion()) setExpiryBound(sweptEarliest);
  beginPass();
}

function beginPass(): void {
  passVersion = tableVersion();
  passEarliest = Infinity;
}

/** Returns a number that changes whenever an entry is written, removed or moved to another slot. */
function tableVersion(): u64 {
  return changes + <u64>slotWrites + <u64>tableLayout;
}

/**
 * Returns the time before which a sweep finds nothing, in ms since the epoch, or Infinity. Returns 0
 * if the table has changed since the last complete pass began.
 */
export function sweepDueAt(): f64 {
  return sweptVersion == tableVersion() ? sweptEarliest : 0;
}

/**
 * Like sweepDueAt(), but also while the table changes. The result may be too early, and is 0 in a
 * ring and while any hash has expiring fields.
 */
export function nothingExpiresBefore(): f64 {
  if (RING) return 0;
  for (let database: u32 = 0; database < usedDatabases(); database++) if (tableWithFields(database) != 0) return 0;
  return expiryBound;
}

/**
 * Returns the earliest expiry of a key or hash field in a standalone node's database, in ms since
 * the epoch, or Infinity. Reads every entry that has an expiry.
 */
export function earliestExpiry(database: u32): f64 {
  let earliest: f64 = Infinity;
  if (RING || tableVolatile(database) + tableWithFields(database) == 0) return earliest;
  let hash: u32 = 0;
  do {
    const first = tableSweep(database, hash);
    for (let slot = first; slot < first + (SWEEP_SLOTS << 3); slot += 8) {
      const marks = slotMarks(slot);
      if (marks & MARK_VOLATILE) earliest = min(earliest, <f64>recordExpiry(slotRecord(slot)));
      if (marks & MARK_FIELDS) earliest = min(earliest, firstFieldExpiry(slotRecord(slot)));
    }
    hash = tableSweepNext(database, hash);
  } while (hash != 0);
  return earliest;
}

/**
 * Returns the mean expiry that the last sweep found in a database, in ms since the epoch, or 0 if
 * unknown.
 */
export function meanExpiry(database: u32): f64 {
  return tableVolatile(database) == 0 ? 0 : load<f64>(means + (database << 3));
}
