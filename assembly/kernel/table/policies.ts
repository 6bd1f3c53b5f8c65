// Eviction policies, which choose the entry to remove at the memory limit by sampling.

import { ACCESSES, POLICY } from "../../generated/table";
import { accessClock, countsFrequency } from "../clock";
import { RING } from "../features";
import { random } from "../random";
import { usedDatabases } from "../records/databases";
import { frequencyOf, idleMinutes, MAX_FREQUENCY } from "../records/frequency";
import { uneven } from "../records/key-hash";
import { isMerged, recordAccess, recordExpiry, recordValueLength } from "../records/record";
import { isInTransit, isRegion } from "./evictions";
import { isCache, isDelivered } from "./graves";
import { DATABASES, MARK_TOMBSTONE, MARK_VOLATILE, slotRecord, tableEntries, tableTombstones, tableVolatile } from "./table";
import { tableNext } from "./table-walk";
import { MAX_WASTE_BYTES } from "./written";

/** The policies at the memory limit. The LRU policies act as LFU while countsFrequency() is true. */
export const POLICY_REFUSE: u32 = POLICY.refuse;
export const POLICY_ALL_LRU: u32 = POLICY.allLru;
export const POLICY_VOLATILE_LRU: u32 = POLICY.volatileLru;
export const POLICY_ALL_RANDOM: u32 = POLICY.allRandom;
export const POLICY_VOLATILE_RANDOM: u32 = POLICY.volatileRandom;
export const POLICY_VOLATILE_TTL: u32 = POLICY.volatileTtl;

/** Number of entries sampled for one eviction. */
const SAMPLES: u32 = 10;
/** Number of samples after which the search for a first candidate gives up. */
const MAX_SAMPLES: u32 = 1000;

/** The databases that have evictable entries, one byte each. See listCandidates(). */
const candidates: usize = memory.data(DATABASES);

/** Returns true if a policy evicts only keys with an expiry. */
export function isVolatilePolicy(policy: u32): bool {
  return policy == POLICY_VOLATILE_LRU || policy == POLICY_VOLATILE_RANDOM || policy == POLICY_VOLATILE_TTL;
}

/**
 * Returns true if a replica may still have an earlier value of a key, which may have no expiry. A
 * volatile policy must then not forget the key.
 */
export function hidesEarlierValue(record: u32, policy: u32): bool {
  return isCache && !isRegion && isVolatilePolicy(policy) && !isDelivered(record);
}

/** Returns true if replacing a record with a tombstone frees memory, and loses no state that replicas merge. */
function shrinksToTombstone(record: u32): bool {
  return !isMerged(record) && recordValueLength(record) > MAX_WASTE_BYTES + 8;
}

/** Returns the slot of the best eviction candidate in a sample, or 0 if nothing can be evicted. */
export function leastLiked(policy: u32): u32 {
  const onlyVolatile = isVolatilePolicy(policy);
  const anyWillDo = policy == POLICY_ALL_RANDOM || policy == POLICY_VOLATILE_RANDOM;
  const mask = onlyVolatile ? MARK_VOLATILE : MARK_TOMBSTONE;
  const marks = onlyVolatile ? MARK_VOLATILE : 0;
  const total = listCandidates(onlyVolatile);
  if (total == 0) return 0;
  let bestSlot: u32 = 0;
  let bestScore: u64 = 0;
  const samples: u32 = anyWillDo ? 1 : SAMPLES;
  for (let sample: u32 = 0; sample < (RING && bestSlot == 0 ? MAX_SAMPLES : samples); sample++) {
    const database = pickDatabase(total, onlyVolatile);
    const slot = tableNext(database, RING ? <u32>random() : uneven(<u32>random()), mask, marks);
    // In a ring, a hash has the mark even if only its fields expire.
    if (RING && onlyVolatile && recordExpiry(slotRecord(slot)) == 0) continue;
    if (RING && hidesEarlierValue(slotRecord(slot), policy) && !shrinksToTombstone(slotRecord(slot))) continue;
    if (RING && sample < 2 * SAMPLES && isInTransit(slotRecord(slot))) continue;
    const score = scoreOf(slotRecord(slot), policy);
    if (bestSlot == 0 || score > bestScore) {
      bestSlot = slot;
      bestScore = score;
    }
  }
  return bestSlot;
}

/** Returns the slot of a random tombstone, or 0 if there is none. */
export function anyTombstone(): u32 {
  const first = <u32>random();
  for (let i: u32 = 0; i < DATABASES; i++) {
    const database = (first + i) & (DATABASES - 1);
    if (tableTombstones(database) != 0) return tableNext(database, <u32>random(), MARK_TOMBSTONE, MARK_TOMBSTONE);
  }
  return 0;
}

/** Like leastLiked(), but returns the record, for a host that removes the key itself. */
export function leastLikedRecord(policy: u32): u32 {
  const slot = leastLiked(policy);
  return slot == 0 ? 0 : slotRecord(slot);
}

/** Returns an eviction score, from the idle time, the frequency or the expiry. Highest goes first. */
function scoreOf(record: u32, policy: u32): u64 {
  return policy == POLICY_VOLATILE_TTL ? ~recordExpiry(record) : <u64>accessScore(recordAccess(record));
}

/** Returns the eviction score of access bits. */
export function accessScore(access: u32): u32 {
  if (countsFrequency()) return ((MAX_FREQUENCY - frequencyOf(access)) << 16) | idleMinutes(access);
  return (accessClock + ACCESSES.aheadSeconds - access) & 0xffffff;
}

/** Lists the databases for pickDatabase(), and returns their number of evictable entries. */
function listCandidates(onlyVolatile: bool): u64 {
  let total: u64 = 0;
  let next = candidates;
  for (let database: u32 = 0; database < usedDatabases(); database++) {
    const entries = evictable(database, onlyVolatile);
    if (entries != 0) store<u8>(next++, <u8>database);
    total += entries;
  }
  return total;
}

/** Picks a random database, weighted by its share of the `total` evictable entries. */
function pickDatabase(total: u64, onlyVolatile: bool): u32 {
  let at = random() % total;
  let next = candidates;
  while (at >= evictable(load<u8>(next), onlyVolatile)) {
    at -= evictable(load<u8>(next), onlyVolatile);
    next++;
  }
  return load<u8>(next);
}

// @ts-ignore: decorator
@inline
function evictable(database: u32, onlyVolatile: bool): u64 {
  return <u64>(onlyVolatile ? tableVolatile(database) : tableEntries(database) - tableTombstones(database));
}
