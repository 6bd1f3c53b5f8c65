// Limits for the stamps of an executor's writes. commands/promises.ts says why they are needed.

import type { EmbeddedStore } from "../../store/embedded-store.ts";

/**
 * How far a limit is ahead of the clock, in ms. Work that starts later than this after its look needs
 * another look, and a new executor's stamps are at most this far ahead.
 */
export const LIMIT_AHEAD_MS = 250;

/** The part of a limit that is left for the stamps of one batch, each of which is higher by one. */
const BATCH_STAMPS = 4n << 16n;

const stampAt = (ms: number): bigint => BigInt(Math.floor(ms)) << 16n;

/** Returns the lowest stamp that a write at the time `now` can get. */
export function nextStamp(store: EmbeddedStore, now: number): bigint {
  const [clock, seen] = [BigInt(Math.floor(now)) << 16n, store.newestStamp];
  return clock > seen ? clock : seen;
}

/** Returns a limit that this node's stamps will reach in `aheadMs`. */
export const stampLimit = (store: EmbeddedStore, now: number, aheadMs: number): bigint =>
  nextStamp(store, now) + stampAt(aheadMs);

/** Returns the highest stamp at which a batch can start and stay below a limit. */
export const latestStart = (limit: bigint): bigint => limit - BATCH_STAMPS;

/** Ensures that later writes are stamped after `stamp`, unless it is implausibly far ahead. */
export function observeStamp({ kernel }: EmbeddedStore, stamp: bigint): void {
  if (kernel.isTooFarAhead(stamp) === 0) kernel.observeStamp(stamp);
}
