/**
 * Applies --memory-ceiling to strict databases. A write in the log must succeed on every member and
 * in every replay, although memory layouts differ. The ceiling is therefore checked before a write
 * enters the log, and the kernel itself gets a higher limit.
 */
import type { Settings } from "../../base/settings/settings.ts";
import { belowReserve, pageCapacityOf } from "../../store/capacity.ts";
import { DEFAULT_CEILING_BYTES, type EmbeddedStore } from "../../store/embedded-store.ts";

/**
 * Covers the writes that three members can have in flight by default, plus a value of maximum size.
 */
const HEADROOM_BYTES = 256 * 1024 * 1024;

/** The part of the headroom that a cache lends to a single write, so that eviction can follow it. */
const LENT_BYTES = 32 * 1024 * 1024;

/**
 * Returns the kernel memory use above which a write of `bytes` is refused. The rest of the ceiling is
 * for snapshots and reads. If the leader can evict keys, writes may use it until their deletion has
 * committed, but only as far as the kernel still has its headroom.
 */
export function admissionLimit(ceilingBytes: number, bytes: number, mayEvict: boolean): number {
  // The request is copied into the kernel's memory, and its data is stored from there.
  const usual = belowReserve(ceilingBytes) - 2 * bytes;
  const safeBytes = kernelLimit(ceilingBytes) - HEADROOM_BYTES;
  if (!mayEvict || usual <= 0 || safeBytes < ceilingBytes) return usual;
  return Math.min(ceilingBytes, safeBytes + LENT_BYTES - 2 * bytes);
}

/**
 * Returns the kernel's own limit. Only commands that store far more than their own length reach it.
 */
export const kernelLimit = (ceilingBytes: number): number =>
  Math.min(ceilingBytes + Math.max(ceilingBytes, HEADROOM_BYTES), DEFAULT_CEILING_BYTES);

/**
 * Tells the kernel which size compaction should hold, because a strict table has no `maxmemory` of its
 * own. Returns a function to call if the table is replaced.
 */
export function followStrictCompaction(
  settings: Settings,
  storeNow: () => EmbeddedStore | undefined,
): () => void {
  const update = () => {
    const limitBytes = settings.memoryLimitBytes || Infinity;
    storeNow()?.compactWithin(Math.min(limitBytes, pageCapacityOf(undefined, settings)));
  };
  update();
  settings.onChange("maxMemoryBytes", update);
  settings.onChange("maxMemoryPolicy", update);
  return update;
}
