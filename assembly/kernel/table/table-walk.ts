// Ways to traverse the table's index (table.ts): in hash order, slot by slot, to the next entry
// with given marks, or at random.

import { RING } from "../features";
import { PAGE_BYTES, takePages } from "../memory/pages";
import { recordSize } from "../records/record";
import {
  depthOf,
  DEPTH_MASK,
  homeSlot,
  MARKS,
  segmentEntry,
  SLOTS,
  SLOT_BITS,
  SLOT_MASK,
  tableEntries,
  takenSlots,
} from "./table";

/** Offset in the output page at which tableWalk() stores the hashes of the entries. */
export const NOTED_HASHES: usize = PAGE_BYTES >> 1;
/** Number of home slots that one step of a walk covers. */
const WALK_HOMES: u32 = 16;

/** Number of entries that the last tableWalk() found. */
export let walkCount: u32 = 0;

/** A shared output page for callers that use the result of tableWalk() immediately. */
let area: u32 = 0;
/** A bitmap of the leaves to visit, or 0 for all leaves. */
let chosenLeaves: u32 = 0;
let leafMask: u32 = 0;

export function walkInit(): void {
  area = 0;
  chosenLeaves = 0;
}

/** Returns the shared output page, allocating it on first use. Returns 0 at the memory ceiling. */
export function walkArea(): u32 {
  if (area == 0) area = takePages(1, 1);
  return area;
}

/**
 * Restricts tableWalk() to the leaves that are set in the bitmap `leaves` of 2^`bits` bits. Other
 * entries are skipped without reading their records. 0 removes the restriction.
 */
export function walkLeaves(leaves: u32, bits: u32): void {
  chosenLeaves = leaves;
  leafMask = (1 << bits) - 1;
}

// @ts-ignore: decorator
@inline
function isChosen(hash: u32): bool {
  const leaf = hash & leafMask;
  return (load<u8>(chosenLeaves + (leaf >> 3)) & (1 << (leaf & 7))) != 0;
}

/**
 * Runs one step of a database scan in hash order. Writes to `out` the u32 record of every entry,
 * including tombstones, whose home is among the next 16 slots from `cursor`. Returns the next
 * cursor, or 0 at the end. The first cursor is 0.
 *
 * `out` is a page, half of which can hold all 8,192 entries of a segment. If records do not store
 * their hashes, the hashes go in the other half.
 */
export function tableWalk(database: u32, cursor: u32, out: u32): u32 {
  walkCount = 0;
  const entry = segmentEntry(database, cursor);
  if (entry == 0) return 0;
  const segment = entry & ~(PAGE_BYTES - 1);
  const depth = entry & DEPTH_MASK;
  const first = homeSlot(cursor, depth) & ~(WALK_HOMES - 1);
  let steps: u32 = 0;
  let index = first;
  while (true) {
    const slot = segment + (index << 3);
    const word = load<u32>(slot, 4);
    if (word == 0) {
      if (steps >= WALK_HOMES) break;
    } else {
      const hash = load<u32>(slot);
      const home = homeSlot(hash, depth);
      if (home - first < WALK_HOMES && (chosenLeaves == 0 || isChosen(hash))) {
        store<u32>(out + (walkCount << 2), word & ~MARKS);
        if (!RING) store<u32>(out + (walkCount << 2), hash, NOTED_HASHES);
        walkCount++;
      }
    }
    index = (index + 1) & SLOT_MASK;
    if (++steps == SLOTS) break;
  }
  return hashAfter(cursor, depth, first + WALK_HOMES);
}

/**
 * Returns the first hash with the home slot `home` in the segment of `hash`. Past the segment's
 * end, returns the first hash of the next segment, or 0 after the last segment.
 */
export function hashAfter(hash: u32, depth: u32, home: u32): u32 {
  const prefix: u32 = depth == 0 ? 0 : hash >>> (32 - depth) << (32 - depth);
  const next = <u64>prefix + (<u64>home << (32 - SLOT_BITS - depth));
  return next > 0xffffffff ? 0 : <u32>next;
}

/** Keeps the loads from being optimised away. */
let touched: u32 = 0;

/**
 * Prefetches the records that `count` words point to, starting at `first` and `stride` bytes apart.
 * The words may contain marks or be 0. The cache misses overlap, so that a later pass over the
 * records has hardly any.
 */
export function touchRecords(first: u32, count: u32, stride: u32): void {
  const end = first + count * stride;
  let loaded: u32 = 0;
  // Address 0 is safe to read.
  for (let at = first; at < end; at += stride) loaded ^= load<u32>(load<u32>(at) & ~MARKS);
  for (let at = first; at < end; at += stride) {
    const record = load<u32>(at) & ~MARKS;
    if (record != 0) loaded ^= load<u32>(record + recordSize(record) - 4);
  }
  touched ^= loaded;
}

/** Number of slots that one step of a sweep covers. */
export const SWEEP_SLOTS: u32 = 512;

/**
 * Returns the address of the run of SWEEP_SLOTS slots that contains the home of `hash`, or 0 if the
 * database has no index.
 */
export function tableSweep(database: u32, hash: u32): u32 {
  const entry = segmentEntry(database, hash);
  if (entry == 0) return 0;
  const first = homeSlot(hash, entry & DEPTH_MASK) & ~(SWEEP_SLOTS - 1);
  return (entry & ~(PAGE_BYTES - 1)) + (first << 3);
}

/** Returns the hash for the step after tableSweep(database, hash), or 0 at the end. */
export function tableSweepNext(database: u32, hash: u32): u32 {
  const depth = segmentEntry(database, hash) & DEPTH_MASK;
  return hashAfter(hash, depth, (homeSlot(hash, depth) & ~(SWEEP_SLOTS - 1)) + SWEEP_SLOTS);
}

/**
 * Returns the slot of the first entry whose marks under `mask` equal `marks`, or 0. Searches all
 * segments, starting at the home of `hash` and wrapping around.
 */
export function tableNext(database: u32, hash: u32, mask: u32, marks: u32): u32 {
  if (tableEntries(database) == 0) return 0;
  const first = segmentEntry(database, hash);
  let entry = first;
  let at = hash;
  do {
    const slot = nextInSegment(entry, at, mask, marks);
    if (slot != 0) return slot;
    at = hashAfter(at, entry & DEPTH_MASK, SLOTS);
    entry = segmentEntry(database, at);
  } while (entry != first);
  return 0;
}

function nextInSegment(entry: u32, hash: u32, mask: u32, marks: u32): u32 {
  const segment = entry & ~(PAGE_BYTES - 1);
  if (load<u16>(takenSlots + (segment >> 16 << 1)) == 0) return 0;
  const home = homeSlot(hash, entry & DEPTH_MASK);
  for (let i: u32 = 0; i < SLOTS; i++) {
    const slot = segment + (((home + i) & SLOT_MASK) << 3);
    const word = load<u32>(slot, 4);
    if (word != 0 && (word & mask) == marks) return slot;
  }
  return 0;
}

/**
 * Picks a uniformly random slot, using the 64 random bits in `dice`. Returns 0 if the slot is empty
 * or the draw must be repeated.
 */
export function tableDraw(database: u32, dice: u64): u32 {
  const entry = segmentEntry(database, <u32>dice);
  if (entry == 0) return 0;
  const depth = entry & DEPTH_MASK;
  // A segment that has split less often than others is hit more often, so reject the surplus of its
  // draws.
  const surplus = depthOf(database) - depth;
  if (surplus != 0 && <u32>(dice >> 32) >> (32 - surplus) != 0) return 0;
  const slot = (entry & ~(PAGE_BYTES - 1)) + (homeSlot(<u32>dice, depth) << 3);
  return load<u32>(slot, 4) == 0 ? 0 : slot;
}
