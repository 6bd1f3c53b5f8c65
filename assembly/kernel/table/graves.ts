// Garbage collection of tombstones. For each range (digests.ts), the host sets a *horizon*: the
// stamp up to which all replicas are proven to hold the same data (src/ring/anti-entropy/). Keys
// and elements that were deleted or expired up to the horizon are freed. This depends only on
// stamps and expiry times, so all replicas free the same tombstones.
//
// A delayed write could resurrect data whose tombstone has been freed. Each range therefore keeps
// its *grave*, the newest stamp among the freed tombstones. A write at or below the grave is
// refused as stale if its key or element does not exist. Records that another replica holds are
// exempt (trustRecords()), because they existed when the replicas were proven equal.
//
// A cache has no proofs, and no graves, which would refuse the repair of evicted keys. It frees the
// tombstones of keys only up to the stamp that has been *delivered* to all replicas.
//
//   per range, 40 bytes   0 u64 horizon   8 u64 grave
//                        16 u64 when the last late deletion arrived, in ms since the epoch
//                        24 u64 delivered stamp
//                        32 u64 the stamp up to which at least the removals have been delivered

import { now } from "../clock";
import { RING } from "../features";
import { drop, entryExpire, isRetained } from "./entries";
import { allowBufferPages, freePages, isSmall, PAGE_BYTES, takePages } from "../memory/pages";
import { keyHash } from "../records/key-hash";
import { recordExpiry, recordHash, recordKey, recordKeyLength, recordStamp } from "../records/record";
import { hasSoleSet, NO_RANGE, rangeOf } from "../ring/coordinate/route";
import {
  MARK_TOMBSTONE,
  MARK_VOLATILE,
  slotMarks,
  slotRecord,
  tableTombstones,
  tableVolatile,
} from "./table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "./table-walk";

const RANGE_BYTES: u32 = 40;
const HORIZON: u32 = 0;
const GRAVE: u32 = 8;
const LATE: u32 = 16;
const DELIVERED: u32 = 24;
const REMOVALS: u32 = 32;

/** A cache at its ceiling needs buffers for links and copies before it can free tombstones. */
const CACHE_BUFFER_PAGES: u32 = 128;

let table: u32 = 0;
let ranges: u32 = 0;
/** The age in ms above which an arriving deletion counts as late. */
let lateMs: u64 = 0;
/** The newest of all graves. While it is 0, nothing is refused. */
export let newestGrave: u64 = 0;
/** The newest of all horizons. */
let newestHorizon: u64 = 0;
/** The oldest stamp that merges have brought since takeOldestMerged() was called. */
let oldestMerged: u64 = u64.MAX_VALUE;
export let isTrusting: bool = false;
export let isCache: bool = false;
/** How often the delivered stamp of a range has been raised. */
export let deliveries: u64 = 0;
/** The number of tombstones that have been freed. */
let collected: u64 = 0;

/**
 * By some bits of a key's hash: the time in ms since the epoch at which a client last watched a
 * missing key, or at which the ranges changed. See isHeldBack().
 */
const HOLDS: u32 = 1024;
const holds: usize = memory.data(HOLDS * 8, 8);

function holdOf(hash: u32): usize {
  return holds + ((hash & (HOLDS - 1)) << 3);
}

/** Records that a client watches a missing key. Only a tombstone shows that it existed meanwhile. */
export function holdTombstone(key: u32, length: u32): void {
  store<u64>(holdOf(keyHash(key, length)), now);
}

/**
 * Returns true if a tombstone must reach the age `repairSettleMs`, also on a sole replica. A client
 * may be watching the key, or writes from a former owner may still arrive.
 */
export function isHeldBack(record: u32): bool {
  return min(load<u64>(holdOf(recordHash(record))), recordStamp(record) >> 16) + 2 * lateMs > now;
}

export function gravesInit(): void {
  if (RING) memory.fill(holds, 0, HOLDS * 8);
  table = 0;
  ranges = 0;
  lateMs = 0;
  newestGrave = 0;
  newestHorizon = 0;
  isTrusting = false;
  isCache = false;
  deliveries = 0;
  collected = 0;
}

// @ts-ignore: decorator
@inline
function tablePages(): u32 {
  return (ranges * RANGE_BYTES + PAGE_BYTES - 1) >> 16;
}

/**
 * Starts to track `count` ranges, without horizons or graves. Returns false if there is no memory,
 * in which case no tombstone is freed.
 */
export function gravesOpen(count: u32, late: u32, cache: bool): bool {
  isCache = cache;
  if (RING) allowBufferPages(cache && !isSmall() ? CACHE_BUFFER_PAGES : 0);
  deliveries = 0;
  // In a cache, the delivered stamps also cover the writes of former owners.
  for (let hash: u32 = 0; hash < HOLDS && !cache; hash++) store<u64>(holdOf(hash), lateMs == 0 ? 0 : now);
  if (table != 0) freePages(table, tablePages());
  table = 0;
  newestGrave = 0;
  newestHorizon = 0;
  ranges = count;
  lateMs = late;
  if (count == 0) return true;
  table = takePages(tablePages(), 1);
  if (table == 0) ranges = 0;
  else memory.fill(table, 0, tablePages() << 16);
  return table != 0;
}

/** Raises the horizon of a range. */
export function settleRange(range: u32, stamp: u64): void {
  if (range >= ranges) return;
  const at = table + range * RANGE_BYTES;
  if (stamp > load<u64>(at, HORIZON)) store<u64>(at, stamp, HORIZON);
  if (stamp > newestHorizon) newestHorizon = stamp;
}

/** Raises the stamp up to which all replicas of a range have received every write. */
export function noteDelivered(range: u32, stamp: u64): void {
  const at = table + range * RANGE_BYTES;
  if (range >= ranges || stamp <= load<u64>(at, DELIVERED)) return;
  store<u64>(at, stamp, DELIVERED);
  deliveries++;
}

/** Raises the stamp up to which all replicas of a range have applied every removal and expiry. */
export function noteRemovalsDelivered(range: u32, stamp: u64): void {
  const at = table + range * RANGE_BYTES;
  if (range >= ranges || stamp <= load<u64>(at, REMOVALS)) return;
  store<u64>(at, stamp, REMOVALS);
  deliveries++;
}

/** Returns true if all replicas have received a tombstone. */
export function isDelivered(record: u32): bool {
  if (deliveries == 0) return false;
  const range = rangeOf(recordKey(record), recordKeyLength(record));
  if (range >= ranges) return false;
  const at = table + range * RANGE_BYTES;
  if (recordStamp(record) <= load<u64>(at, DELIVERED)) return true;
  // A replica that has refused a value keeps the older one, until it copies the value as expired.
  return max(recordStamp(record), recordExpiry(record) << 16) <= load<u64>(at, REMOVALS);
}

/** Returns the stamp up to which the replicas of all ranges have received every write. */
export function deliveredEverywhere(): u64 {
  let oldest: u64 = ranges == 0 ? 0 : u64.MAX_VALUE;
  for (let range: u32 = 0; range < ranges; range++) oldest = min(oldest, load<u64>(table + range * RANGE_BYTES, DELIVERED));
  return oldest;
}

/** Raises the grave of a range. */
export function noteGrave(range: u32, stamp: u64): void {
  if (range >= ranges) return;
  const at = table + range * RANGE_BYTES;
  if (stamp > load<u64>(at, GRAVE)) store<u64>(at, stamp, GRAVE);
  if (stamp > newestGrave) newestGrave = stamp;
}

export function horizonOf(range: u32): u64 {
  return range < ranges ? load<u64>(table + range * RANGE_BYTES, HORIZON) : 0;
}
export function horizonAt(key: u32, length: u32): u64 {
  return newestHorizon == 0 ? 0 : horizonOf(rangeOf(key, length));
}
/** Returns true if a tombstone of a key with this stamp has been freed, or is about to be. */
export function isSettled(key: u32, length: u32, stamp: u64): bool {
  return stamp <= newestHorizon && stamp <= horizonAt(key, length);
}
export function graveOf(range: u32): u64 {
  return range < ranges ? load<u64>(table + range * RANGE_BYTES, GRAVE) : 0;
}
/** Returns when the last late deletion arrived in a range, in ms since the epoch, or 0. */
export function lateAt(range: u32): f64 {
  return range < ranges ? <f64>load<u64>(table + range * RANGE_BYTES, LATE) : 0;
}
export function noteCollected(): void {
  collected++;
}
export function collectedTombstones(): f64 {
  return <f64>collected;
}

/**
 * Starts (1) or stops (0) exempting incoming records from graves. The exemption is for records that
 * another replica still holds.
 */
export function trustRecords(on: u32): void {
  isTrusting = on != 0;
}

/** Returns the grave that refuses a write to a missing key or element, or 0 if none does. */
export function refusedBy(key: u32, length: u32, stamp: u64): u64 {
  if (!RING || stamp > newestGrave || isTrusting) return 0;
  const range = rangeOf(key, length);
  const grave = range == NO_RANGE ? 0 : graveOf(range);
  return stamp <= grave ? grave : 0;
}

/** Records that a deletion with this stamp has arrived from another node, if it is late. */
export function noteDeath(key: u32, length: u32, stamp: u64): void {
  if (!RING || ranges == 0 || (stamp >> 16) + lateMs >= now) return;
  const range = rangeOf(key, length);
  if (range < ranges) store<u64>(table + range * RANGE_BYTES, now, LATE);
}

/**
 * Records that a merge has brought a write with this stamp. A write below the horizon contradicts
 * the earlier comparisons, so it delays the next horizon like a late deletion.
 */
export function noteMerged(key: u32, length: u32, stamp: u64): void {
  if (stamp < oldestMerged) oldestMerged = stamp;
  if (isSettled(key, length, stamp)) noteDeath(key, length, stamp);
}

/** Returns the oldest stamp that merges have brought since the last call, or 2^64 - 1. */
export function takeOldestMerged(): u64 {
  const oldest = oldestMerged;
  oldestMerged = u64.MAX_VALUE;
  return oldest;
}

/**
 * Frees the tombstones of keys up to the horizon of their range, in `slots` slots of a database
 * from `hash` on. Returns the hash at which to continue, or 0 at the end.
 */
export function collectTombstones(database: u32, hash: u32, slots: u32): u32 {
  if (tableTombstones(database) == 0 && tableVolatile(database) == 0) return 0;
  let position = hash;
  for (let looked: u32 = 0; looked < slots; looked += SWEEP_SLOTS) {
    const first = tableSweep(database, position);
    if (first == 0) return 0;
    let slot = first;
    while (slot < first + (SWEEP_SLOTS << 3)) {
      // Dropping an entry may move another one into its slot, so the slot is examined again.
      if (mayGo(database, slot)) bringAway(database, slot);
      else slot += 8;
    }
    position = tableSweepNext(database, position);
    if (position == 0) return 0;
  }
  return position;
}

function mayGo(database: u32, slot: u32): bool {
  const marks = slotMarks(slot);
  if (marks == 0) return false;
  if (marks & MARK_VOLATILE && !isRetained(database, slot)) entryExpire(database, slot);
  if (!(slotMarks(slot) & MARK_TOMBSTONE)) return false;
  const record = slotRecord(slot);
  const expiry = recordExpiry(record);
  const horizon = horizonOf(rangeOf(recordKey(record), recordKeyLength(record)));
  if (recordStamp(record) > horizon || expiry > horizon >> 16) return false;
  return isCache ? isDelivered(record) && !isHeldBack(record) : !(hasSoleSet && isHeldBack(record));
}

function bringAway(database: u32, slot: u32): void {
  const record = slotRecord(slot);
  if (!isCache) noteGrave(rangeOf(recordKey(record), recordKeyLength(record)), recordStamp(record));
  collected++;
  drop(database, slot);
}
