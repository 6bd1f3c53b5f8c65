// The evictions that a region needs when it copies the data of another region's cache.

import { FRAME_TOMBSTONE } from "../ring/links/frames";
import { drop, setEvicting } from "./entries";
import { evictedUpTo, isUnconfirmed, outdatedUpTo } from "./evictions";
import { policy } from "./max-memory";
import { isVolatilePolicy, POLICY_REFUSE } from "./policies";
import { recordExpiry } from "../records/record";
import { hasRoom, isRefusing } from "./room";
import { MARK_TOMBSTONE, slotMarks, slotRecord } from "./table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "./table-walk";

/** A cache with less free memory than this is full. A copy frees half as much before it starts. */
const FULL_MARGIN_BYTES: u32 = 128 * 1024;

/**
 * Returns true if a copied key without a record should stay evicted. Storing it would evict another
 * key, or could bring back an older version.
 */
export function staysEvicted(hash: u32, stamp: u64, expiry: u64, bytes: u32, flags: u32): bool {
  if (flags & FRAME_TOMBSTONE || isRefusing || !isEvictable(expiry)) return false;
  if (stamp <= outdatedUpTo) return true;
  return stamp <= evictedUpTo(hash) && !hasRoom(bytes + FULL_MARGIN_BYTES);
}

/** Evicts all keys of a database that the policy allows, except those with unconfirmed writes. */
export function evictConfirmed(database: u32): void {
  setEvicting(1);
  let hash: u32 = 0;
  do {
    const first = tableSweep(database, hash);
    if (first == 0) break;
    for (let slot = first; slot < first + (SWEEP_SLOTS << 3); slot += 8) {
      // Dropping an entry may move another one into its slot.
      while (holdsConfirmedKey(slot)) drop(database, slot);
    }
    hash = tableSweepNext(database, hash);
  } while (hash != 0);
  setEvicting(0);
}

function holdsConfirmedKey(slot: u32): bool {
  const record = slotRecord(slot);
  if (record == 0 || slotMarks(slot) & MARK_TOMBSTONE) return false;
  return isEvictable(recordExpiry(record)) && !isUnconfirmed(record);
}

function isEvictable(expiry: u64): bool {
  return policy != POLICY_REFUSE && (expiry != 0 || !isVolatilePolicy(policy));
}
