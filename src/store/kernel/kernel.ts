// The TypeScript view of the kernel: its exports, the layout of a context, and the constants that
// assembly/kernel/ defines.

import { DATABASE_NUMBER, POLICY } from "../../base/layouts/table.ts";
import type { Progress } from "../../base/progress.ts";
import type { DiskKernelExports } from "./kernel-disk.ts";
import type { MergeKernelExports } from "./kernel-merge.ts";
import type { RingKernelExports } from "./kernel-ring.ts";

export { CONNECTION, CONTEXT } from "../../base/layouts/calls.ts";
export { RECORD } from "../../base/layouts/records.ts";

/**
 * The exports of the kernel. Addresses are u32 in the module but are returned signed, so apply `>>>
 * 0` if they may lie above 2 GiB.
 */
export interface KernelExports extends RingKernelExports, MergeKernelExports, DiskKernelExports {
  readonly memory: WebAssembly.Memory;
  /**
   * Receives the reports of the kernel, and of the host's long loops that do not call the kernel. It
   * is not an export of the module: see kernel-instance.ts.
   */
  readonly progress: Progress;
  reset(ceilingBytes: number, seedLow: bigint, seedHigh: bigint, tombstones: number): void;
  /** Throws if the kernel has trapped, also in a command that a script called without the host. */
  assertIntact(): void;
  /** Starts to log what a script's writes replace. See undo.ts and lone-undo.ts in assembly/kernel/. */
  undoBegin(): void;
  /** Logs a key that the next command may write. */
  undoSaveKey(database: number, key: number, length: number): void;
  /** Logs bytes of a string that are about to be overwritten in place. */
  undoSaveBytes(record: number, start: number, end: number): void;
  /** Ends the log. With `undoes` 1, restores the keys, and returns 1 if that was possible. */
  undoEnd(undoes: number): number;
  setLimits(maxBulkBytes: number): void;
  setNow(milliseconds: number): void;
  setNodeIndex(index: number): void;
  holdStamp(held: number): bigint;
  setMaxMemory(bytes: number, policy: number): void;
  /** Makes entries record how often they are accessed (1), or when (0). */
  setCountsFrequency(counts: number): void;
  /** `source` is 1 for a shared budget, 2 for a container that also sets `maxmemory`, and otherwise 0. */
  setCeiling(bytes: number, source: number): void;
  isSharedFull(): number;
  /** Returns 1 if the last refused write did not fit below the ceiling, and 0 for `maxmemory`. */
  isCeilingFull(): number;
  /** Returns the address of the error for such a write: up to 256 characters, after their u32 count. */
  ceilingError(): number;
  /** Sets the bytes of pages above which compaction works harder, or 0 for none. */
  setMemoryBudget(bytes: number): void;
  makeRoom(bytes: number): number;
  /**
   * Evicts up to `most` keys while the data is over the limit. Returns 1 if more may have to be
   * evicted.
   */
  evictSome(most: number): number;
  makeRoomInPlace(bytes: number, growth: number): number;
  /** Frees and compacts until the pages in use take at most `bytes`. Returns 1 on success. */
  shrinkTo(bytes: number): number;
  refuseWrites(refused: number): void;
  /**
   * Admits writes that add up to `bytes`, even at the memory limit. A negative number ends this.
   */
  holdRoom(bytes: number): void;
  heldBytes(): number;
  /** Estimates the bytes of pages that the data would take if it were fully compacted. */
  compactedBytes(): number;
  /** Estimates the bytes of those pages that new data cannot use. The result can be slightly negative. */
  wastedBytes(): number;
  counter(index: number): number;
  volatileCount(database: number): number;
  /**
   * Returns the mean expiry time of a database's volatile keys as of the last sweep, in ms since
   * the epoch, or 0 if it is unknown.
   */
  meanExpiry(database: number): number;
  /**
   * Returns the time before which no key or field expires, in ms since the epoch. Returns 0 if the
   * table has changed since the last complete sweep began.
   */
  sweepDueAt(): number;
  /** Like sweepDueAt(), but also while the table changes. The result may be too early. */
  nothingExpiresBefore(): number;
  tombstoneCount(database: number): number;
  callsOf(command: number): number;
  /** Returns the sum of callsOf() for the commands from 1 to `end` - 1. */
  callsBelow(end: number): number;
  failedOf(command: number): number;
  rejectedOf(command: number): number;
  /** Counts the set bits in the memory range [start, end), which must be smaller than 256 MiB. */
  countOnes(start: number, end: number): number;

  takePages(count: number, align: number): number;
  freePages(address: number, count: number): void;
  contextOpen(): number;
  contextClose(context: number): void;
  inputReserve(context: number, bytes: number): number;
  connectionOpen(): number;
  connectionClose(connection: number): void;
  feed(context: number, connection: number, input: number, length: number): number;
  resume(context: number): number;
  /** Returns the address of the rules for a restricted connection (assembly/kernel/rules.ts). */
  rulesAddress(): number;
  scan(context: number, connection: number, input: number, length: number): number;

  hostFind(database: number, key: number, length: number, touch: number): number;
  hostWrite(
    database: number,
    key: number,
    length: number,
    valueLength: number,
    flags: number,
    expiry: number,
    slack: number,
  ): number;
  hostRemove(database: number, key: number, length: number): number;
  hostRename(
    database: number,
    key: number,
    length: number,
    toDatabase: number,
    toKey: number,
    toLength: number,
  ): number;
  hostSetExpiry(database: number, key: number, length: number, expiry: number): number;
  hostChanged(record: number): void;
  /**
   * Adds (`by` 1) or removes (-1) a watcher of a missing key. Returns how often the key has been
   * created while watched, or -1 at the ceiling.
   */
  hostWatch(database: number, key: number, length: number, by: number): number;
  /**
   * Starts a listing of a database's keys (assembly/kernel/table/listing.ts). Only one can run at a
   * time. Returns 0 at the ceiling.
   */
  listingBegin(database: number): number;
  /**
   * Writes keys to `room` bytes at `out`, in the layout of LISTED, until it has visited about
   * `most` entries. Returns one of LISTING.
   */
  listingNext(out: number, room: number, most: number): number;
  hostWalk(database: number, cursor: number, out: number): number;
  walkedCount(): number;
  hostRandom(database: number, tries: number): number;
  randomBelow(bound: number): number;
  hostCount(database: number): number;
  hostFlush(database: number): void;
  hostFree(): number;
  hostMaintain(): void;
  hostPeek(database: number, key: number, length: number): number;
  hostObserve(stamp: bigint): number;
  hostNode(): number;
  /**
   * Prepares the digests of `ranges` ranges, with 2^`bits` leaves each. 0 ranges turns digests off.
   * digestsBuild() computes them.
   */
  digestsOpen(ranges: number, bits: number): void;
  /**
   * Brings the digests up to date, about `slots` slots per call. Returns 1 when done, 0 if more
   * calls are needed, and -1 if there is no memory. Writes then update the digests incrementally,
   * until rebuilding them would be less work.
   */
  digestsBuild(slots: number): number;
  /**
   * Writes the 2^`bits` u64 sums of a range to `out`, and returns their total. Two replicas that
   * hold the same data have the same sums, and the converse holds except by chance.
   */
  digestsRead(range: number, bits: number, out: number): bigint;
  /**
   * Writes the digest and the stamp (u64 each) of up to `room` entries of a range to `out`, for the
   * leaves selected by the bitmap of 2^`bits` bits at `leaves`. Returns the next cursor, or 0 at
   * the end.
   */
  digestsList(
    database: number,
    cursor: number,
    range: number,
    leaves: number,
    bits: number,
    out: number,
    room: number,
  ): number;
  /** Returns the number of entries that the last digestsList() wrote. */
  digestsListed(): number;
  /** Returns the total number of entries that digestsList() has visited. */
  digestsVisited(): number;
  holdExpiry(held: number): void;
  tick(slots: number, bytes: number): number;
  /**
   * Starts to track the tombstones of `ranges` ranges. A deletion that is older than `lateMs` when
   * it arrives counts as late. Returns 0 if there is no memory.
   */
  gravesOpen(ranges: number, lateMs: number, isCache?: boolean): number;
  /** Allows the tombstones of a range to be freed up to this stamp. */
  settleRange(range: number, stamp: bigint): void;
  /** Returns the stamp that settleRange() has set. */
  horizonOf(range: number): bigint;
  /**
   * Returns the grave of a range: the newest stamp of a freed tombstone. A write for a missing key
   * is refused unless it is newer.
   */
  graveOf(range: number): bigint;
  /** Raises the grave of a range to that of another replica. */
  noteGrave(range: number, stamp: bigint): void;
  /**
   * Returns when a late deletion last arrived in a range, in ms since the epoch, or 0 if none has.
   */
  lateAt(range: number): number;
  /**
   * Frees the settled tombstones in `slots` slots of a database, from `hash` on. Returns the hash
   * at which to continue, or 0 at the end.
   */
  collectTombstones(database: number, hash: number, slots: number): number;
  collectedTombstones(): number;
  /**
   * While `on` is 1, applied records come from replicas that hold them, so graves do not refuse
   * them.
   */
  trustRecords(on: number): void;
  /** Returns the grave that refuses a write for a missing key, or 0 if the write is accepted. */
  refusedBy(key: number, length: number, stamp: bigint): bigint;
}

/**
 * The eviction policies, by their Redis names (assembly/kernel/table/policies.ts). LFU differs from
 * LRU only in what the entries record: see EmbeddedStore.trackAccessesFor().
 */
export const POLICIES = {
  noeviction: POLICY.refuse,
  "allkeys-lru": POLICY.allLru,
  "volatile-lru": POLICY.volatileLru,
  "allkeys-random": POLICY.allRandom,
  "volatile-random": POLICY.volatileRandom,
  "volatile-ttl": POLICY.volatileTtl,
  "allkeys-lfu": POLICY.allLru,
  "volatile-lfu": POLICY.volatileLru,
} as const;

/** The name of an eviction policy. */
export type MaxMemoryPolicy = keyof typeof POLICIES;

/**
 * The number of databases that every node has, and the number that a ring has. A table can have
 * more, so use the length of EmbeddedStore.databases for one.
 */
export const DATABASES = DATABASE_NUMBER.count;
/** The largest number of databases of a standalone node or a strict cluster. */
export const MAX_DATABASES = DATABASE_NUMBER.most;
