// Enforces the memory limits before a write. `maxmemory` bounds the size of the data (live records,
// collection blocks and the index). The ceiling bounds the pages of linear memory. At a limit,
// entries are evicted by sampling, or the write is rejected.

import { RING } from "../features";
import { arenaHasRoom, freeEmptyHead, headFreeBytes, largeBytes, largePages, liveBytes, SEGMENT_BYTES, segments, tailBytes } from "../records/arena";
import { blockBytes, blockPages, fillingPages } from "../collections/blocks";
import { freeKept } from "../collections/readers";
import { finishPass } from "./block-compaction";
import { compactNow, packSegment } from "./compaction";
import { freeDetached, hasDetached } from "./detached";
import { drop, evictToTombstone, expiryHeld, setEvicting } from "./entries";
import { noteDropped } from "./evictions";
import { isBelowLimit, maxMemory, policy, setMaxMemory, usedBytes } from "./max-memory";
import { pagesLeft, pagesOverall, setLimitBytes, startPacking, takenPages, takePages } from "../memory/pages";
import { recordDatabase } from "../records/record";
import { hidesEarlierValue, leastLiked, POLICY_REFUSE } from "./policies";
import { evictableTombstone, spareTombstone, spareTombstonesInit } from "./spare-tombstones";
import { CHARGED_SLOT_BYTES, MARK_TOMBSTONE, slotMarks, slotRecord, tablePages } from "./table";
import { loggedKeyOf, undoOn } from "./undo-log";
import { canUndo } from "../collections/block-log";
import { freeRetained, loneKeyOf } from "./lone-undo-log";

/**
 * Pages that a write may need in addition to its record: an arena segment, two index segments, and
 * a directory.
 */
const MARGIN_PAGES: u32 = 16 + 4 + 32;

/** The most that a write adds if it checks `maxmemory` itself, with isLimitedAt(). */
const SMALL_WRITE_BYTES: u32 = 256;

/** Maximum bytes to evict for a run of free pages, per byte of the run. */
const MAX_EVICTED_RATIO: u64 = 16;

/** The rest of the current pass over the keys, and a whole one. */
const MAX_PASSES: u32 = 2;

/** The number of further samples in which evict() looks for a key that the script has not written. */
const MAX_SAMPLES: u32 = 16;

/** True if all writes are rejected because they could not be persisted. */
export let isRefusing: bool = false;
/** True if the ceiling is set by other nodes' use of shared memory. */
let isShared: bool = false;
/** True if a container sets both the ceiling and `maxmemory`, so that the ceiling's error applies to both. */
let isOfContainer: bool = false;
/** True if the last write was rejected because of `maxmemory`. */
let isOfLimit: bool = false;
/**
 * During a group of writes that count together: the size that the data may reach, even above the
 * limit. Otherwise 0.
 */
let heldLimit: u64 = 0;
/** True if the removals in a record are applied even if the record does not fit. */
export let insistsOnRemovals: bool = false;

export function roomInit(): void {
  heldLimit = 0;
  isRefusing = false;
  isShared = false;
  isOfContainer = false;
  isOfLimit = false;
  setMaxMemory(0, policy);
  if (RING) spareTombstonesInit();
}

/**
 * Sets the ceiling. `source` is 1 if the ceiling is the unused part of a shared memory budget, 2 if a
 * container sets both the ceiling and `maxmemory`, and otherwise 0.
 */
export function setCeiling(bytes: u32, source: u32): void {
  setLimitBytes(bytes);
  isShared = source == 1;
  isOfContainer = source == 2;
}

/** Returns 1 if a write was rejected because other nodes have used up the shared memory. */
export function isSharedFull(): u32 {
  return isShared && !isOfLimit ? 1 : 0;
}

/** Returns 1 if the last rejected write did not fit below the ceiling, and 0 if `maxmemory` was the cause. */
export function isCeilingFull(): u32 {
  return isOfContainer || (!isOfLimit && isBelowLimit(SMALL_WRITE_BYTES)) ? 1 : 0;
}

/** Starts (1) or stops (0) rejecting all writes. */
export function refuseWrites(refused: u32): void {
  isRefusing = refused != 0;
}

/** Starts (1) or stops (0) applying the removals of records that do not fit. */
export function insistOnRemovals(on: u32): void {
  insistsOnRemovals = on != 0;
}

/** Returns the bytes of linear memory that hold data, including dead records. */
export function heldBytes(): f64 {
  return <f64>(((<u64>segments) << 20) + ((<u64>(largePages + tablePages + blockPages)) << 16));
}

/** Returns about how many bytes of pages the data would take if it were fully compacted. */
export function compactedBytes(): f64 {
  const segmentBytes = <f64>(segments << 20);
  const spread = segments == 0 ? 1 : segmentBytes / (segmentBytes - <f64>tailBytes);
  return <f64>(liveBytes - largeBytes) * spread + <f64>(largeBytes + blockBytes + ((<u64>tablePages) << 16));
}

/** Returns about how many bytes of the pages of records and blocks neither hold data nor await any. */
export function wastedBytes(): f64 {
  const pages = (segments << 4) + largePages + blockPages - fillingPages();
  return <f64>(((<i64>pages) << 16) - headFreeBytes() - <i64>(liveBytes + blockBytes));
}

/**
 * Ensures that records of `bytes` bytes in total can be written, evicting or compacting if that
 * helps. Returns false if the write must be rejected. May move records and remove entries, so it
 * must be called before any lookup.
 */
export function makeRoom(bytes: u32): bool {
  return hasRoom(bytes) || makeRoomSlowly(bytes);
}

/** Returns true if makeRoom() would have nothing to do, and so would move no record. */
// @ts-ignore: decorator
@inline
export function hasRoom(bytes: u32): bool {
  return isBelowLimit(bytes) && fits(bytes) && !isRefusing;
}

/**
 * Allows the data to grow by up to `bytes` from its current size, even at the limit, so that a
 * series of writes can reuse the memory that some of them free. A negative value ends this.
 */
export function holdRoom(bytes: f64): void {
  heldLimit = bytes < 0 ? 0 : usedBytes() + <u64>bytes;
}

/**
 * Like makeRoom(), for a record of `bytes` bytes that grows the data by at most `growth`. Even at
 * the limit, it allows a write that adds nothing, or that stays within holdRoom()'s allowance.
 */
export function makeRoomInPlace(bytes: u32, growth: u32): bool {
  if (makeRoom(bytes)) return true;
  // A replica must accept removals even if its policy finds nothing to evict.
  if (isRefusing || (policy != POLICY_REFUSE && !(RING && growth == 0))) return false;
  return (growth == 0 || usedBytes() + growth <= heldLimit) && clear(bytes);
}

/** Returns true if the ceiling allows a write of `bytes` bytes. */
// @ts-ignore: decorator
@inline
export function fits(bytes: u32): bool {
  return pagesLeft() > MARGIN_PAGES + (bytes >> 16) && arenaHasRoom(bytes);
}

function makeRoomSlowly(bytes: u32): bool {
  if (isRefusing) return false;
  isOfLimit = true;
  // Do not evict anything for a write that can never fit.
  if (maxMemory != 0 && <u64>bytes + CHARGED_SLOT_BYTES > maxMemory) return false;
  isOfLimit = false;
  if (MARGIN_PAGES + (bytes >> 16) >= pagesOverall()) return false;
  isOfLimit = true;
  while (!isBelowLimit(bytes)) {
    if (freeDetached() || freeKept()) continue;
    if (!evict() && (RING || !freeRetained())) return false;
  }
  isOfLimit = false;
  return clear(bytes);
}

/**
 * Compacts and evicts until there are contiguous free pages for `bytes` bytes. Gives up if far too
 * much would have to be evicted.
 */
function clear(bytes: u32): bool {
  const before = liveBytes;
  const most = <u64>max(bytes, SEGMENT_BYTES) * MAX_EVICTED_RATIO;
  while (!fits(bytes)) {
    if (reclaim() || (bytes > SEGMENT_BYTES && packSegment())) continue;
    if (before - liveBytes > most) return packFor(bytes);
    if (!evict() && (RING || !freeRetained())) return false;
  }
  return true;
}

/** Joins the pages that eviction has freed between large records. Returns true if `bytes` fit then. */
function packFor(bytes: u32): bool {
  startPacking();
  for (let pass: u32 = 0; pass < MAX_PASSES && !fits(bytes); pass++) finishPass();
  return fits(bytes);
}

/** Frees some memory that holds no live data; false if there is none. */
function reclaim(): bool {
  return freeDetached() || compactNow() || freeKept() || freeEmptyHead();
}

/**
 * Frees and compacts until the pages in use take at most `bytes`, and returns whether they do.
 * Evicts nothing. May move records.
 */
export function shrinkTo(bytes: f64): bool {
  while (<f64>takenPages * 65536 > bytes) {
    if (!reclaim()) return false;
  }
  return true;
}

/**
 * Allocates `count` pages for the host's temporary use, freeing memory as for a write. Returns 0 if
 * there is no memory.
 */
export function takePagesForHost(count: u32): u32 {
  const address = takePages(count, 1);
  if (address != 0 || count >= pagesOverall()) return address;
  return clear(count << 16) ? takePages(count, 1) : 0;
}

/**
 * Evicts up to `most` entries while the data exceeds the limit. Returns true if there may be more
 * to evict.
 */
export function evictSome(most: u32): bool {
  if (maxMemory == 0 || policy == POLICY_REFUSE || expiryHeld) return false;
  for (; most != 0; most--) {
    // Flushed data counts until it is freed.
    if (usedBytes() <= maxMemory || hasDetached() || !evict()) return false;
  }
  return true;
}

/**
 * Evicts the best candidate in a sample. In a ring, spare tombstones go first, under every policy,
 * and other evictable ones last. The keys that a running script has written stay, because its writes
 * may be undone. Returns false if nothing can be evicted.
 */
function evict(): bool {
  let slot = RING ? spareTombstone(policy != POLICY_REFUSE) : 0;
  if (slot == 0 && policy == POLICY_REFUSE) return false;
  if (slot == 0) slot = leastLiked(policy);
  if (RING && slot == 0) slot = evictableTombstone();
  for (let left = MAX_SAMPLES; slot != 0 && mayBeUndone(slotRecord(slot)); left--) {
    slot = left == 0 ? 0 : leastLiked(policy);
  }
  if (slot == 0) return false;
  if (RING && !(slotMarks(slot) & MARK_TOMBSTONE) && hidesEarlierValue(slotRecord(slot), policy)) {
    evictToTombstone(recordDatabase(slotRecord(slot)), slot);
    return true;
  }
  if (RING) noteDropped(slotRecord(slot));
  setEvicting(<u32>((slotMarks(slot) & MARK_TOMBSTONE) == 0));
  drop(recordDatabase(slotRecord(slot)), slot);
  setEvicting(0);
  return true;
}

function mayBeUndone(record: u32): bool {
  return RING ? undoOn && loggedKeyOf(record) != 0 : canUndo && loneKeyOf(record) != 0;
}
