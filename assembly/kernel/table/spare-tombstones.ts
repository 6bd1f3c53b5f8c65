// Finds the tombstones of keys that are freed at the memory limit, before a live key is evicted or a
// write is refused. The search continues where it last stopped. Sampling would sometimes miss, and
// each miss would cost a live key.

import { now } from "../clock";
import { isMerged, recordExpiry, recordStamp } from "../records/record";
import { deliveries, isCache, isDelivered, isHeldBack } from "./graves";
import { policy } from "./max-memory";
import { anyTombstone, isVolatilePolicy } from "./policies";
import { DATABASES, MARK_TOMBSTONE, slotMarks, slotRecord, tableEntries, tableTombstones } from "./table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "./table-walk";
import { loggedKeyOf, undoOn } from "./undo-log";

/** The numbers of slots and of tombstones after which the search of a database gives up. */
const MAX_SLOTS: u32 = 16_384;
const MAX_TOMBSTONES: u32 = 128;
/** The number of random tombstones that evictableTombstone() examines. */
const MAX_SAMPLES: u32 = 32;
/** The pause after a search that found nothing, in ms. A further delivery ends it. */
const PAUSE_MS: u64 = 10;
/** The age in ms from which a deletion may be evicted, although a replica has not confirmed it. */
const OLD_TOMBSTONE_MS: u64 = 60_000;

// The position of the search: the database, the hash of a run of slots, and the slot in that run.
let database: u32 = 0;
let hash: u32 = 0;
let index: u32 = 0;
// The time of the last search that found nothing, and the value of `deliveries` then.
let failedAt: u64 = 0;
let failedDeliveries: u64 = 0;

export function spareTombstonesInit(): void {
  database = 0;
  hash = 0;
  index = 0;
  failedAt = 0;
}

/** Returns the slot of a tombstone that may be freed, or 0. `evicts` is false for `noeviction`. */
export function spareTombstone(evicts: bool): u32 {
  if (!evicts && deliveries == 0) return 0;
  if (now - failedAt < PAUSE_MS && deliveries == failedDeliveries) return 0;
  for (let left = DATABASES; left != 0; left--) {
    const tombstones = tableTombstones(database);
    const slot = tombstones == 0 ? 0 : search(evicts && tombstones > tableEntries(database) >> 1);
    if (slot != 0) return slot;
    database = (database + 1) & (DATABASES - 1);
  }
  failedAt = now;
  failedDeliveries = deliveries;
  return 0;
}

/** Returns the slot of a tombstone to evict when no live key can be evicted, or 0. */
export function evictableTombstone(): u32 {
  for (let left = MAX_SAMPLES; left != 0; left--) {
    const slot = anyTombstone();
    if (slot == 0 || mayGoUndelivered() || isDelivered(slotRecord(slot))) return slot;
  }
  return 0;
}

/** A volatile policy keeps all tombstones, because the key that would reappear may have no expiry. */
function mayGoUndelivered(): bool {
  return !isCache || !isVolatilePolicy(policy);
}

function search(isCrowded: bool): u32 {
  let examined: u32 = 0;
  for (let looked: u32 = 0; looked < MAX_SLOTS; looked += SWEEP_SLOTS) {
    const first = tableSweep(database, hash);
    for (; index < SWEEP_SLOTS; index++) {
      const slot = first + (index << 3);
      if (!(slotMarks(slot) & MARK_TOMBSTONE)) continue;
      if (isSpare(slotRecord(slot), isCrowded)) return slot;
      if (++examined == MAX_TOMBSTONES) return 0;
    }
    index = 0;
    hash = tableSweepNext(database, hash);
  }
  return 0;
}

/**
 * `isCrowded` is true if tombstones outnumber the live keys of an evicting node, as during an outage.
 * Unless the policy is volatile, an expired key then goes unconfirmed, as if it had been evicted.
 */
function isSpare(record: u32, isCrowded: bool): bool {
  if (isHeldBack(record) || (undoOn && loggedKeyOf(record) != 0)) return false;
  const hasExpired = recordExpiry(record) - 1 < now;
  if (isCrowded && mayGoUndelivered() && (hasExpired || (recordStamp(record) >> 16) + OLD_TOMBSTONE_MS <= now)) return true;
  // An emptied collection keeps its expiry, which the next writer must see in order to cancel it.
  return (isCrowded || recordExpiry(record) <= now || !isMerged(record)) && isDelivered(record);
}
