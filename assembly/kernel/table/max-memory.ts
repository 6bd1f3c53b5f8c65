// The `maxmemory` limit and its eviction policy. room.ts enforces them.

import { POLICY } from "../../generated/table";
import { blockBytes } from "../collections/blocks";
import { liveBytes } from "../records/arena";
import { CHARGED_SLOT_BYTES, chargedTableBytes } from "./table";

export let maxMemory: u64 = 0;
export let policy: u32 = POLICY.refuse;

/** Sets the eviction policy and `maxmemory` in bytes. With 0, only the ceiling applies. */
export function setMaxMemory(bytes: f64, newPolicy: u32): void {
  maxMemory = <u64>bytes;
  policy = newPolicy;
}

/** Returns the size of the data in bytes: live records, collection blocks and the index. */
// @ts-ignore: decorator
@inline
export function usedBytes(): u64 {
  return liveBytes + blockBytes + chargedTableBytes();
}

// @ts-ignore: decorator
@inline
export function isBelowLimit(bytes: u32): bool {
  return maxMemory == 0 || usedBytes() + bytes + CHARGED_SLOT_BYTES <= maxMemory;
}

/** Returns true if `maxmemory` would reject a write that adds `bytes`, because nothing is evicted. */
export function isLimitedAt(bytes: u32): bool {
  return policy == <u32>POLICY.refuse && !isBelowLimit(bytes);
}
