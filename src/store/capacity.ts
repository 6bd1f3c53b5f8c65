/**
 * Computes how much data a table can hold. Admission, eviction, imports, status, metrics and error
 * messages all take the capacity from here.
 */
import { type Advice, flagName } from "../base/advice.ts";
import type { Settings } from "../base/settings/settings.ts";
import { DEFAULT_CEILING_BYTES, type EmbeddedStore, OOM_ERROR } from "./embedded-store.ts";

const MIB = 1024 * 1024;
const MIN_PAGE_BYTES = 128 * 1024;
/** The part of the ceiling that holds buffers and tables instead of data, in a ring and elsewhere. */
const RING_OVERHEAD_BYTES = 12 * MIB;
const PLAIN_OVERHEAD_BYTES = 8 * MIB;
/** The largest reserve for persistence (assembly/kernel/memory/pages.ts). */
const MAX_RESERVE_BYTES = 256 * MIB;
/**
 * The spread of data is the size of its pages divided by its used memory. It is highest for values of
 * about 256 KiB, which leave a fifth of their pages empty.
 */
export const MAX_SPREAD = 1.25;
/** The pages of a nearly empty table say nothing about the spread of its data. */
const FIRST_PAGES_BYTES = MIB;
/**
 * Strict databases start to evict at this share of --maxmemory, because the deletions take time to
 * commit.
 */
export const EVICTION_SHARE = 0.95;
/** The same for the pages below the ceiling, of which compaction may leave an eighth unused. */
const PAGE_EVICTION_SHARE = 0.85;

export type MemoryLimit = "maxmemory" | "ceiling" | "isolate";

/** The limits and the contents of a table, in bytes. */
export interface TableMemory {
  readonly usedBytes: number;
  /** The limit for `usedBytes` that follows from --maxmemory, or Infinity. */
  readonly limitBytes: number;
  /** The pages that data can take (see pageCapacity()), and the pages that it takes now. */
  readonly pageBytes: number;
  readonly occupiedBytes: number;
  /** The spread of the data that is added. */
  readonly spread: number;
}

export interface Capacity {
  /** The used memory at which the table refuses writes or evicts keys. */
  readonly bytes: number;
  readonly limit: MemoryLimit;
}

export function capacity(table: TableMemory): Capacity {
  const ofPages = table.usedBytes + (table.pageBytes - table.occupiedBytes) / table.spread;
  return table.limitBytes <= ofPages
    ? { bytes: table.limitBytes, limit: "maxmemory" }
    : { bytes: Math.max(0, ofPages), limit: "ceiling" };
}

/**
 * Returns the capacity of a table for more data like its own. It excludes the memory of search indexes,
 * which is subtracted from --maxmemory.
 */
export function capacityOf(store: EmbeddedStore, settings: Settings, isStrict: boolean): Capacity {
  const share = isStrict && evicts(settings) ? EVICTION_SHARE : 1;
  const maxMemoryBytes = settings.memoryLimitBytes;
  const usedBytes = store.counter("usedBytes");
  const occupiedBytes = store.kernel.compactedBytes();
  const ceilingBytes = Math.min(settings.get("ceilingBytes"), store.sharedLimitBytes ?? Infinity);
  const found = capacity({
    usedBytes,
    limitBytes: maxMemoryBytes === 0 ? Infinity : store.tableLimit(maxMemoryBytes * share),
    pageBytes: pageCapacityOf(isStrict ? undefined : store, settings, ceilingBytes),
    occupiedBytes,
    spread: spreadOf(occupiedBytes, usedBytes),
  });
  const isShared = found.limit === "ceiling" && ceilingBytes < settings.get("ceilingBytes");
  return isShared ? { bytes: found.bytes, limit: "isolate" } : found;
}

/** Returns the used memory at which a table is full, if its pages can grow by `freeBytes`. */
export function capacityWith(store: EmbeddedStore, freeBytes: number): number {
  const [usedBytes, occupiedBytes] = [store.counter("usedBytes"), store.kernel.compactedBytes()];
  return capacity({
    usedBytes,
    limitBytes: Infinity,
    pageBytes: store.kernel.heldBytes() + freeBytes,
    occupiedBytes,
    spread: spreadOf(occupiedBytes, usedBytes),
  }).bytes;
}

const spreadOf = (occupiedBytes: number, usedBytes: number): number =>
  Math.max(1, Math.min(MAX_SPREAD, occupiedBytes / (usedBytes + FIRST_PAGES_BYTES)));

const evicts = (settings: Settings): boolean => settings.get("maxMemoryPolicy") !== "noeviction";

/** Returns the bytes of pages above which a table with the reserve for persistence refuses writes. */
export const belowReserve = (ceilingBytes: number): number =>
  ceilingBytes - Math.min(ceilingBytes / 8, MAX_RESERVE_BYTES);

/**
 * Returns the bytes of pages that data can take below a ceiling before writes are refused. A table has
 * the reserve if it is persisted or strict.
 */
export function pageCapacity(
  ceilingBytes: number,
  { hasReserve, isRing }: { readonly hasReserve: boolean; readonly isRing: boolean },
): number {
  const writable = hasReserve ? belowReserve(ceilingBytes) : ceilingBytes;
  const overhead = isRing ? RING_OVERHEAD_BYTES : PLAIN_OVERHEAD_BYTES;
  return Math.max(MIN_PAGE_BYTES, Math.floor(writable - overhead));
}

/**
 * Returns the bytes of pages that data can take before writes are refused or keys are evicted: in the
 * node's `own` table, or in the strict databases if that is undefined.
 */
export function pageCapacityOf(
  own: EmbeddedStore | undefined,
  settings: Settings,
  ceilingBytes = settings.get("ceilingBytes"),
): number {
  const kind = { hasReserve: own?.hasDiskReserve !== false, isRing: own?.replicated === true };
  const share = own === undefined && evicts(settings) ? PAGE_EVICTION_SHARE : 1;
  return Math.floor(pageCapacity(ceilingBytes, kind) * share);
}

/**
 * Estimates the capacity of a ring member from its settings alone. Only a Durable Object has
 * `sharedLimitBytes`, and it persists its data without a directory.
 */
export function dataLimitBytes(settings: Settings, sharedLimitBytes?: number): number {
  const ceiling = Math.min(settings.get("ceilingBytes"), sharedLimitBytes ?? Infinity);
  const hasReserve = settings.get("dataFolder") !== "" || sharedLimitBytes !== undefined;
  return capacity({
    usedBytes: 0,
    limitBytes: settings.memoryLimitBytes || Infinity,
    pageBytes: pageCapacity(ceiling, { hasReserve, isRing: true }),
    occupiedBytes: 0,
    spread: 1,
  }).bytes;
}

/** Returns the flag or the option that sets a limit. */
export function limitName(limit: MemoryLimit, advice: Advice | undefined): string {
  if (limit === "isolate") return "isolateMemoryBytes";
  if (limit === "maxmemory") return flagName(advice, "--maxmemory");
  return advice?.optionFor === undefined ? "--memory-ceiling" : "ceilingBytes";
}

/** Returns a sentence without a full stop, which says how to get more free memory below a limit. */
export function remedyFor(
  limit: MemoryLimit,
  settings: Settings,
  advice: Advice | undefined,
): string {
  const raise = `raise ${limitName(limit, advice)}`;
  if (limit === "maxmemory") return `Delete keys, or ${raise}`;
  const divide = advice?.divideData ?? "divide the data among more members or shards";
  const isHighest = limit === "ceiling" && settings.get("ceilingBytes") >= DEFAULT_CEILING_BYTES;
  return isHighest ? `Delete keys, or ${divide}` : `Delete keys, ${raise}, or ${divide}`;
}

/** Starts the part of ceilingError() that follows OOM_ERROR. */
export const REAL_LIMIT = " The limit that was reached is ";

/** Returns the error for a write that does not fit below the memory ceiling. */
export const ceilingError = (settings: Settings, advice: Advice | undefined): string =>
  `${OOM_ERROR}${REAL_LIMIT}${limitName("ceiling", advice)}, not maxmemory. ${remedyFor("ceiling", settings, advice)}.`;
