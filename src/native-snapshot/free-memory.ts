// Computes how much more data a node can store without refusing a write or evicting a key, and what an
// operator can do if that is too little.

import {
  capacity,
  EVICTION_SHARE,
  limitName,
  MAX_SPREAD,
  pageCapacity,
} from "../store/capacity.ts";
import { DEFAULT_CEILING_BYTES } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";

export interface MemoryState {
  readonly usedBytes: number;
  /** 0 means no limit. */
  readonly maxMemoryBytes: number;
  /** 0 means no limit. */
  readonly ceilingBytes: number;
  /** Whether --maxmemory-policy evicts keys. */
  readonly evicts: boolean;
  /**
   * The bytes of pages that data can take (see pageCapacityOf()), and that it takes now. Without them,
   * all data is assumed to have MAX_SPREAD.
   */
  readonly pages?: { readonly capacityBytes: number; readonly heldBytes: number } | undefined;
}

export interface FreeMemory {
  readonly bytes: number;
  /** The flag that sets the limit. */
  readonly flag: string;
}

/** A write to a collection needs this much free memory, in case it has to split tree nodes. */
const WRITE_MARGIN_BYTES = 32 * 1024;
/** The pages of an index with one key, including those that are free between them. */
const INDEX_BYTES = 200 * 1024;
const MIB = 2 ** 20;

/** Returns how much used memory can be added by data with a spread, which an import measures. */
export function freeMemory(state: MemoryState, spread = MAX_SPREAD): FreeMemory {
  const { usedBytes, maxMemoryBytes, ceilingBytes, evicts, pages } = state;
  const leastPages = () => pageCapacity(ceilingBytes, { hasReserve: false, isRing: true });
  const { bytes, limit } = capacity({
    usedBytes,
    limitBytes: (maxMemoryBytes || Infinity) * (evicts ? EVICTION_SHARE : 1) - WRITE_MARGIN_BYTES,
    pageBytes: ceilingBytes === 0 ? Infinity : (pages?.capacityBytes ?? leastPages()),
    occupiedBytes: occupiedBytes(state),
    spread: pages === undefined ? MAX_SPREAD : spread,
  });
  return { bytes: Math.max(0, bytes - usedBytes), flag: limitName(limit, undefined) };
}

/**
 * Returns the state with less capacity, for the indexes of the databases that an import fills. Used
 * memory omits them, and the capacity allows for those of the first 16.
 */
export function withIndexesOf<State extends MemoryState>(
  databases: Iterable<number>,
  state: State,
): State {
  const { pages } = state;
  const bytes = [...databases].filter((index) => index >= DATABASES).length * INDEX_BYTES;
  return { ...state, pages: pages && { ...pages, capacityBytes: pages.capacityBytes - bytes } };
}

/** Returns the bytes of the pages that a node's data takes, without those that compaction can free. */
export const occupiedBytes = ({ usedBytes, pages }: MemoryState): number =>
  Math.min(
    usedBytes * MAX_SPREAD,
    Math.max(usedBytes, pages?.heldBytes ?? Number.POSITIVE_INFINITY),
  );

/** Returns the lowest ceiling, in whole MiB, that has space for this much data of any spread. */
export function ceilingFor(dataBytes: number, hasReserve = false): number {
  const needed = dataBytes * MAX_SPREAD;
  let ceiling = Math.ceil(needed / MIB);
  while (pageCapacity(ceiling * MIB, { hasReserve, isRing: true }) < needed) ceiling++;
  return ceiling;
}

export const MAX_CEILING_MIB = DEFAULT_CEILING_BYTES / MIB;

/** Describes servers that hold more than the highest ceiling allows, because they divide the keys. */
export const moreMembers = (isRing: boolean, count = 2): string =>
  isRing
    ? `a ring with ${count} times as many members for the same number of replicas`
    : `a server with --members ${count} --strict all, or a cluster with ${count} times as many strict shards`;

/** Returns the reason for refusing data that needs more than the free memory. */
export function lackOfMemory(
  neededBytes: number,
  state: MemoryState,
  { spread, isRing }: { readonly spread: number; readonly isRing: boolean },
): string {
  const free = freeMemory(state, spread);
  const highest = pageCapacity(DEFAULT_CEILING_BYTES, { hasReserve: true, isRing });
  const totalBytes = occupiedBytes(state) + neededBytes * spread;
  const isBeyondCeilings =
    state.ceilingBytes > 0 &&
    (totalBytes > highest ||
      (free.flag !== "--maxmemory" && state.ceilingBytes === DEFAULT_CEILING_BYTES));
  const count = Math.max(2, Math.ceil((totalBytes * MAX_SPREAD) / highest));
  const remedy = isBeyondCeilings
    ? `import it into ${moreMembers(isRing, count)}`
    : `give it a higher ${free.flag}`;
  return `it needs at least ${mebibytes(neededBytes)}, and the node has ${mebibytes(free.bytes)} free: ${remedy}, or delete keys there`;
}

export const mebibytes = (bytes: number): string => `${(bytes / MIB).toFixed(2)} MiB`;
