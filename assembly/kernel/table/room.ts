// Room for a write: the memory limit and what to do at it. `maxmemory` bounds what the data takes
// (live records, index, host objects); the ceiling bounds the pages of linear memory. At the limit
// entries are evicted by sampling, or the write is refused.

import { arenaHasRoom, freeEmptyHead, largePages, liveBytes, SEGMENT_BYTES, segments } from "../records/arena";
import { blockBytes, blockPages } from "../collections/blocks";
import { freeKept } from "../collections/readers";
import { compactNow } from "./compaction";
import { freeDetached, hasDetached } from "./detached";
import { drop, expiryHeld, setEvicting } from "./entries";
import { pagesLeft, pagesOverall, setLimitBytes, takenPages, takePages } from "../memory/pages";
import { recordDatabase } from "../records/record";
import { leastLiked, POLICY_REFUSE } from "./policies";
import { CHARGED_SLOT_BYTES, chargedTableBytes, slotRecord, tablePages } from "./table";

/**
 * Pages that a write may need beside its record: a segment of the arena, two of the index, and a
 * directory.
 */
const MARGIN_PAGES: u32 = 16 + 4 + 32;

/** Bytes that may be evicted for a run of free pages, per byte of the run. */
const MAX_EVICTED_RATIO: u64 = 16;

/** Whether there is no room for anything, because it could not be kept. */
let isRefusing: bool = false;
/** Whether it is others that leave no more linear memory. */
let isShared: bool = false;
/** Whether it was `maxmemory` that refused the last write. */
let isOfLimit: bool = false;
let maxMemory: u64 = 0;
let policy: u32 = POLICY_REFUSE;
/**
 * While writes come in that count together: what the data may take after them where that is more
 * than the limit; else 0.
 */
let heldLimit: u64 = 0;

export function roomInit(): void {
  heldLimit = 0;
  isRefusing = false;
  isShared = false;
  isOfLimit = false;
  maxMemory = 0;
}

/** Sets the limit in bytes (0: none but the ceiling) and the policy. */
export function setMaxMemory(bytes: f64, newPolicy: u32): void {
  maxMemory = <u64>bytes;
  policy = newPolicy;
}

/**
 * Sets the ceiling anew; `shared`: 1 where that is what others leave of memory that they have
 * together with this kernel.
 */
export function setCeiling(bytes: u32, shared: u32): void {
  setLimitBytes(bytes);
  isShared = shared != 0;
}

/** Whether a write that finds no room does so because of others. */
export function isSharedFull(): u32 {
  return isShared && !isOfLimit ? 1 : 0;
}

/** Has no room for any write from now on, or, with 0, has it again. */
export function refuseWrites(refused: u32): void {
  isRefusing = refused != 0;
}

/** Bytes that the data takes: live records, index, and host objects. */
// @ts-ignore: decorator
@inline
export function usedBytes(): u64 {
  return liveBytes + blockBytes + chargedTableBytes();
}

/** Bytes of linear memory that hold data, dead records included. */
export function heldBytes(): f64 {
  return <f64>(((<u64>segments) << 20) + ((<u64>(largePages + tablePages + blockPages)) << 16));
}

/**
 * Makes sure that a record of `bytes` bytes, or several that take so many together, can be written:
 * evicts or compacts where that helps. False: the write must be refused. May move records and
 * remove entries, so it comes before any look-up.
 */
export function makeRoom(bytes: u32): bool {
  return hasRoom(bytes) || makeRoomSlowly(bytes);
}

/** Whether makeRoom() would have nothing to do: no record moves. */
// @ts-ignore: decorator
@inline
export function hasRoom(bytes: u32): bool {
  return isBelowLimit(bytes) && fits(bytes) && !isRefusing;
}

// @ts-ignore: decorator
@inline
function isBelowLimit(bytes: u32): bool {
  return maxMemory == 0 || usedBytes() + bytes + CHARGED_SLOT_BYTES <= maxMemory;
}

/**
 * Until it is called with less than 0, lets in what makes the data grow by no more than `bytes`
 * from now on, at the limit, too: what some of a row of writes free, others may take.
 */
export function holdRoom(bytes: f64): void {
  heldLimit = bytes < 0 ? 0 : usedBytes() + <u64>bytes;
}

/**
 * The same as makeRoom() for a record of `bytes` bytes that makes the data grow by `growth` at
 * most: one that adds nothing is written at the limit, too, and one that a row of writes makes room
 * for (see holdRoom()).
 */
export function makeRoomInPlace(bytes: u32, growth: u32): bool {
  if (makeRoom(bytes)) return true;
  if (isRefusing || policy != POLICY_REFUSE) return false;
  return (growth == 0 || usedBytes() + growth <= heldLimit) && clear(bytes);
}

// @ts-ignore: decorator
@inline
function fits(bytes: u32): bool {
  return pagesLeft() > MARGIN_PAGES + (bytes >> 16) && arenaHasRoom(bytes);
}

function makeRoomSlowly(bytes: u32): bool {
  if (isRefusing) return false;
  isOfLimit = true;
  // Nothing is evicted for what could never be written.
  if (maxMemory != 0 && <u64>bytes + CHARGED_SLOT_BYTES > maxMemory) return false;
  isOfLimit = false;
  if (MARGIN_PAGES + (bytes >> 16) >= pagesOverall()) return false;
  isOfLimit = true;
  while (!isBelowLimit(bytes)) {
    if (freeDetached() || freeKept()) continue;
    if (policy == POLICY_REFUSE || !evict()) return false;
  }
  isOfLimit = false;
  return clear(bytes);
}

/**
 * Compacts, and evicts, until there are free pages in a row for `bytes` bytes, unless far too much
 * would have to go.
 */
function clear(bytes: u32): bool {
  const before = liveBytes;
  const most = <u64>max(bytes, SEGMENT_BYTES) * MAX_EVICTED_RATIO;
  while (!fits(bytes)) {
    if (reclaim()) continue;
    if (policy == POLICY_REFUSE || before - liveBytes > most || !evict()) return false;
  }
  return true;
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
 * Takes `count` pages that the host fills for a while; room for them is made as for a write. 0
 * where there is none.
 */
export function takePagesForHost(count: u32): u32 {
  const address = takePages(count, 1);
  if (address != 0 || count >= pagesOverall()) return address;
  return clear(count << 16) ? takePages(count, 1) : 0;
}

/**
 * Evicts up to `most` entries while the data takes more than the limit; whether there may be more
 * to evict.
 */
export function evictSome(most: u32): bool {
  if (maxMemory == 0 || policy == POLICY_REFUSE || expiryHeld) return false;
  for (; most != 0; most--) {
    // What was flushed counts until it is freed.
    if (usedBytes() <= maxMemory || hasDetached() || !evict()) return false;
  }
  return true;
}

/** Removes the entry that the policy likes least among some; false when there is none to remove. */
function evict(): bool {
  const slot = leastLiked(policy);
  if (slot == 0) return false;
  setEvicting(1);
  drop(recordDatabase(slotRecord(slot)), slot);
  setEvicting(0);
  return true;
}
