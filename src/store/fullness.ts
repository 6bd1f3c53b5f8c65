// How much data a store can hold, and when it counts as full.

import type { Settings } from "../base/settings/settings.ts";
import type { EmbeddedStore } from "./embedded-store.ts";
import type { MaxMemoryPolicy } from "./kernel/kernel.ts";

/** A store refuses the write that would exceed its limit, so a full store has some memory left. */
const MIN_FREE_BYTES = 128 * 1024;
/** The part of the ceiling that holds buffers and tables instead of data, in a ring and elsewhere. */
const RING_OVERHEAD_BYTES = 12 * 1024 * 1024;
const PLAIN_OVERHEAD_BYTES = 8 * 1024 * 1024;
/** The largest reserve for persistence (assembly/kernel/memory/pages.ts). */
const MAX_RESERVE_BYTES = 256 * 1024 * 1024;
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

/**
 * Estimates the size of the data at which a ring member is full. Only a Durable Object has
 * `sharedLimitBytes`, and it persists its data without a directory.
 */
export function dataLimitBytes(settings: Settings, sharedLimitBytes?: number): number {
  const ceiling = Math.min(settings.get("ceilingBytes"), sharedLimitBytes ?? Infinity);
  const hasReserve = settings.get("dataFolder") !== "" || sharedLimitBytes !== undefined;
  const usable = capacityBytes(ceiling, { hasReserve, isRing: true });
  return Math.min(settings.get("maxMemoryBytes") || usable, usable);
}

/**
 * Returns the bytes of pages that data can take below a ceiling before writes are refused. A table has
 * the reserve if it is persisted or strict.
 */
export function capacityBytes(
  ceilingBytes: number,
  { hasReserve, isRing }: { readonly hasReserve: boolean; readonly isRing: boolean },
): number {
  const reserve = hasReserve ? Math.min(ceilingBytes / 8, MAX_RESERVE_BYTES) : 0;
  const overhead = isRing ? RING_OVERHEAD_BYTES : PLAIN_OVERHEAD_BYTES;
  return Math.max(MIN_FREE_BYTES, Math.floor(ceilingBytes - reserve - overhead));
}

/** Returns the least capacityBytes() of some tables. All but the node's `own` table are strict. */
export function leastCapacityBytes(
  settings: Settings,
  own: EmbeddedStore | undefined,
  stores: readonly (EmbeddedStore | undefined)[],
): number {
  const capacityOf = (store: EmbeddedStore | undefined) =>
    capacityBytes(settings.get("ceilingBytes"), {
      hasReserve: store !== own || own?.hasDiskReserve !== false,
      isRing: store === own && own?.replicated === true,
    });
  return Math.min(...stores.map(capacityOf));
}
