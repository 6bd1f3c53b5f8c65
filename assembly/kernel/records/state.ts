// The merge state of a collection in a ring. It follows the value in the record, and holds what
// replicas need to merge concurrent writes to the key. A counter string has only the digest in common
// with it (counters/record.ts).
//
//    0 u64 digest         what the record contributes to the digests of its range
//    8 u64 expiry stamp   of the write that set or cleared the expiry; 0 if there was none
//   16 u64 expiry         ms since the epoch << 16 (0: never) | node of the expiry stamp
//   24 u64 floor          everything with an older stamp is deleted
//   32 u16 node of the floor
//   34 u8  1 if the expiry has passed, and the elements that it covers have been dropped
//   35 u8  the counts of the index that include this hash (countFields() in table/table.ts)
//   36 the tree of element tombstones (collections/removed.ts)
//   48 u64 sum of the words of the live elements (collections/tracking.ts)
//   56 u64 sum of the words of the tombstones
//
// The record's own stamp is the newest stamp that the state has seen.

import { mix } from "./hash-bytes";
import { recordValue, recordValueLength } from "./record";

export const STATE_BYTES: u32 = 64;

export const DIGEST_AT: u32 = 0;
const EXPIRY_STAMP: u32 = 8;
const EXPIRY: u32 = 16;
const FLOOR: u32 = 24;
const FLOOR_NODE: u32 = 32;
const PASSED: u32 = 34;
export const COUNTED_AT: u32 = 35;
export const REMOVED_AT: u32 = 36;
export const LIVE_SUM_AT: u32 = 48;
export const REMOVED_SUM_AT: u32 = 56;

/** Returns the address of a record's merge state. */
export function stateOf(record: u32): u32 {
  return recordValue(record) + recordValueLength(record);
}

export function stateFloor(state: u32): u64 {
  return load<u64>(state, FLOOR);
}

export function stateFloorNode(state: u32): u32 {
  return load<u16>(state, FLOOR_NODE);
}

/** Returns true if the floor covers a stamp. A write with the floor's own stamp survives. */
export function isBelowFloor(state: u32, stamp: u64, node: u32): bool {
  return stamp < stateFloor(state) || (stamp == stateFloor(state) && node < stateFloorNode(state));
}

/**
 * Raises the floor and returns true, unless it is already that high. This cancels an older expiry.
 * The caller drops the elements that the new floor covers.
 */
export function stateRaiseFloor(state: u32, stamp: u64, node: u32): bool {
  if (stamp < stateFloor(state) || (stamp == stateFloor(state) && node <= stateFloorNode(state))) return false;
  store<u64>(state, stamp, FLOOR);
  store<u16>(state, <u16>node, FLOOR_NODE);
  if (isBelowFloor(state, stateExpiryStamp(state), stateExpiryNode(state))) stateSetExpiry(state, 0, 0, 0);
  return true;
}

/** Returns the expiry in ms since the epoch, or 0. It remains set after it has passed. */
export function stateExpiry(state: u32): u64 {
  return load<u64>(state, EXPIRY) >> 16;
}

export function stateExpiryStamp(state: u32): u64 {
  return load<u64>(state, EXPIRY_STAMP);
}

export function stateExpiryNode(state: u32): u32 {
  return load<u16>(state, EXPIRY);
}

/** Sets the expiry. It is never earlier than its own stamp, which may be ahead of the clock. */
export function stateSetExpiry(state: u32, expiry: u64, stamp: u64, node: u32): void {
  store<u64>(state, stamp, EXPIRY_STAMP);
  store<u64>(state, (expiry == 0 ? 0 : max(expiry, (stamp >> 16) + 1) << 16) | <u64>node, EXPIRY);
  store<u8>(state, 0, PASSED);
}

/** Returns true if the expiry has been applied. A newer expiry can still replace it. */
export function stateHasPassed(state: u32): bool {
  return load<u8>(state, PASSED) != 0;
}

export function stateSetPassed(state: u32): void {
  store<u8>(state, 1, PASSED);
}

/** Returns 64 bits that are equal on replicas on which a client would see the same data. */
export function stateLiveVersion(state: u32): u64 {
  const expiry = stateHasPassed(state) ? 0 : stateExpiry(state);
  return load<u64>(state, LIVE_SUM_AT) + (expiry == 0 ? 0 : mix(expiry));
}

/** Returns 64 bits that are equal on replicas with the same state, including what is deleted. */
export function stateDigest(state: u32): u64 {
  const floor = mix(stateFloor(state) ^ (<u64>stateFloorNode(state) << 48));
  const header = mix(mix(floor ^ stateExpiryStamp(state)) ^ load<u64>(state, EXPIRY));
  return header + load<u64>(state, LIVE_SUM_AT) + load<u64>(state, REMOVED_SUM_AT) * 3;
}
