// Decides when a store counts as full, and whether it can evict keys.

import type { EmbeddedStore } from "./embedded-store.ts";
import type { MaxMemoryPolicy } from "./kernel/kernel.ts";

/** A store refuses the write that would exceed its limit, so a full store has some memory left. */
const MIN_FREE_BYTES = 128 * 1024;
/** So many tombstones do not explain a full store, however few keys it has. */
const FEW_TOMBSTONES = 50;

/** Returns the size of the write that must fit, or else the store counts as full. */
export const minFreeBytes = (maxMemoryBytes: number): number =>
  Math.min(MIN_FREE_BYTES, Math.ceil(maxMemoryBytes / 32) || MIN_FREE_BYTES);

/** Returns true if the table has keys that the policy can evict. */
export function mayEvict({ databases }: EmbeddedStore, policy: MaxMemoryPolicy): boolean {
  if (policy === "noeviction") return false;
  const isVolatile = policy.startsWith("volatile");
  return databases.some((database) => (isVolatile ? database.volatileSize : database.size) !== 0);
}

/** Returns true if the policy may also evict keys without an expiry. */
export const evictsAnyKey = (store: EmbeddedStore): boolean =>
  store.maxMemoryPolicy.startsWith("allkeys");

/** Returns true if the store evicts keys at its limit, instead of refusing writes. */
const isEvicting = (store: EmbeddedStore): boolean =>
  evictsAnyKey(store) || mayEvict(store, store.maxMemoryPolicy);

/** Returns true if the store is at `maxmemory` or its ceiling, and cannot evict. May move records. */
export function isFull(store: EmbeddedStore): boolean {
  // While the disk fails, makeRoom() refuses every size.
  if (store.refusal !== undefined || isEvicting(store)) return false;
  return !store.makeRoom(minFreeBytes(store.maxMemoryBytes));
}

/** Returns true if tombstones outnumber the keys, so that deleting keys is unlikely to free much. */
export function hasMostlyTombstones(store: EmbeddedStore): boolean {
  if (!store.hasRingKernel) return false;
  let [keys, tombstones] = [0, store.counter("removedElements")];
  for (const { index, size } of store.databases) {
    keys += size;
    tombstones += store.kernel.tombstoneCount(index);
  }
  return tombstones > Math.max(keys, FEW_TOMBSTONES);
}
