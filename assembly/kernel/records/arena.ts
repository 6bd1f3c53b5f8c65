// The arena allocates records by appending them to segments of 1 MiB. A record that outgrows its
// space is rewritten at the head, and its old space is dead until the segment is compacted.
// Compaction picks the emptiest segment, moves its live records to the head, and frees it. This
// happens a few records at a time, in proportion to the bytes that writes append. A record above
// MAX_SMALL_BYTES gets its own pages. A standalone node first tries to reuse the space of a dead
// record of the same size (places.ts).
//
// The first segment of a small kernel (see startSmall()) is short: it has only SHORT_PAGES.
//
// Records move only during compaction (compaction.ts), which the kernel runs between commands.
// Addresses are therefore stable within a command.

import { MEMORY } from "../../generated/table";
import { freePages, hasPages, hasPagesBelow, isSmall, PAGE_BYTES, takePages } from "../memory/pages";
import { RING } from "../features";
import { loneTaken } from "./lone-record";
import { forgetPlaces, leavePlace, placesInit, takePlace } from "./places";
import { recordSetDead, recordSize } from "./record";

const SEGMENT_PAGES: u32 = MEMORY.segmentBytes >> 16;
export const SEGMENT_BYTES: u32 = SEGMENT_PAGES << 16;
/** Larger records get their own pages. */
const MAX_SMALL_BYTES: u32 = 256 * 1024;
const SHORT_PAGES: u32 = MAX_SMALL_BYTES >> 16;
/**
 * The free bytes that the head must have beyond a request, because the size of a command's writes
 * is not always known exactly.
 */
const HEAD_MARGIN_BYTES: u32 = 4096;

/** The live bytes and the used bytes of each segment, indexed by its address in MiB. */
export const segmentLive: usize = memory.data(4096 * 4, 16);
export const segmentUsed: usize = memory.data(4096 * 4, 16);

/** The segment that records are appended to (0 if none), and the address of its next record. */
export let head: u32 = 0;
let headNext: u32 = 0;
let headEnd: u32 = 0;
/** The short segment, or 0 if there is none. */
let short: u32 = 0;
/**
 * A free segment that only compaction may use, or 0. Without it, full memory could not be
 * compacted.
 */
let reserve: u32 = 0;
/** The segment that is being compacted, or 0. */
export let victim: u32 = 0;
/** The bytes of records and of pages for blocks that compaction has not yet accounted for. */
export let appended: u32 = 0;

/** The number of segments in use. */
export let segments: u32 = 0;
/** The bytes at the ends of sealed segments that the next record did not fit into. */
export let tailBytes: u32 = 0;
/** The bytes of all live records, including large ones. */
export let liveBytes: u64 = 0;
/** The pages of large records, and their size in bytes. */
export let largePages: u32 = 0;
export let largeBytes: u64 = 0;
/** The number of records that compaction has moved. */
export let movedRecords: u64 = 0;

/** Returns the bytes of the head that have not been used yet. */
export function headFreeBytes(): u32 {
  return head == 0 ? 0 : headEnd - headNext;
}

/** Forgets all records. pagesInit() must have freed the pages. */
export function arenaInit(): void {
  memory.fill(segmentLive, 0, 4096 * 4);
  memory.fill(segmentUsed, 0, 4096 * 4);
  head = 0;
  headNext = 0;
  short = 0;
  reserve = 0;
  victim = 0;
  appended = 0;
  segments = 0;
  tailBytes = 0;
  liveBytes = 0;
  largePages = 0;
  largeBytes = 0;
  movedRecords = 0;
  if (!RING) placesInit();
}

/**
 * Allocates a record of `size` bytes, a multiple of 8, and stores the size in it. Returns its
 * address, or 0 at the memory ceiling.
 */
export function arenaTake(size: u32): u32 {
  if (size > MAX_SMALL_BYTES) return takeLarge(size);
  return takeSmall(size, false);
}

/**
 * Returns true if a record of `bytes` bytes can be allocated. Several records with that total size
 * then nearly always fit too.
 */
// @ts-ignore: decorator
@inline
export function arenaHasRoom(bytes: u32): bool {
  if (bytes > MAX_SMALL_BYTES) return hasPages((bytes + PAGE_BYTES - 1) >> 16, 1);
  if (head != 0 && headNext + bytes + HEAD_MARGIN_BYTES <= headEnd) return true;
  return hasPages(SEGMENT_PAGES, SEGMENT_PAGES);
}

function takeSmall(size: u32, compacting: bool): u32 {
  let record: u32 = RING ? 0 : takePlace(size);
  if (record == 0) {
    record = headNext;
    if (head == 0 || record + size > headEnd) {
      if (!openSegment(compacting)) return 0;
      record = headNext;
    }
    headNext = record + size;
  }
  const live = segmentLive + (record >> 20 << 2);
  store<u32>(live, load<u32>(live) + size);
  liveBytes += size;
  appended += size;
  noteSize(record, size);
  return record;
}

// @ts-ignore: decorator
@inline
function noteSize(record: u32, size: u32): void {
  if (RING) store<u32>(record, size, 4);
  else loneTaken(record, size);
}

function openSegment(compacting: bool): bool {
  const isShort = isSmall() && segments == 0 && reserve == 0;
  const pages = isShort ? SHORT_PAGES : SEGMENT_PAGES;
  let segment = takePages(pages, SEGMENT_PAGES);
  if (segment == 0) {
    if (!compacting || reserve == 0) return false;
    segment = reserve;
    reserve = 0;
  } else if (isShort) {
    short = segment;
  } else if (reserve == 0) {
    reserve = takePages(SEGMENT_PAGES, SEGMENT_PAGES);
  }
  if (head != 0) sealHead();
  head = segment;
  headNext = segment;
  headEnd = segment + (pages << 16);
  store<u32>(segmentLive + (segment >> 20 << 2), 0);
  segments++;
  return true;
}

/** Records how far the head is filled, and frees it if it has no live record. */
function sealHead(): void {
  const index = head >> 20 << 2;
  store<u32>(segmentUsed + index, headNext - head);
  tailBytes += SEGMENT_BYTES - (headNext - head);
  if (load<u32>(segmentLive + index) == 0) closeSegment(head);
  head = 0;
}

/**
 * Frees the head if it has no live record, because it may split a run of free pages. Returns true
 * if it did.
 */
export function freeEmptyHead(): bool {
  if (head == 0 || load<u32>(segmentLive + (head >> 20 << 2)) != 0) return false;
  sealHead();
  return true;
}

function closeSegment(segment: u32): void {
  if (!RING) forgetPlaces(segment, SEGMENT_BYTES);
  const index = segment >> 20 << 2;
  tailBytes -= SEGMENT_BYTES - load<u32>(segmentUsed + index);
  store<u32>(segmentUsed + index, 0);
  if (segment == short) {
    freePages(segment, SHORT_PAGES);
    short = 0;
  } else if (reserve == 0) reserve = segment;
  else freePages(segment, SEGMENT_PAGES);
  segments--;
}

function takeLarge(size: u32): u32 {
  const pages = (size + PAGE_BYTES - 1) >> 16;
  const record = takePages(pages, 1);
  if (record == 0) return 0;
  largePages += pages;
  const whole = pages << 16;
  requestMaintenance(whole);
  largeBytes += whole;
  liveBytes += whole;
  noteSize(record, whole);
  return record;
}

/** Frees a record. */
export function arenaFree(record: u32): void {
  const size = recordSize(record);
  liveBytes -= size;
  if (size > MAX_SMALL_BYTES) {
    largePages -= size >> 16;
    largeBytes -= size;
    freePages(record, size >> 16);
    return;
  }
  recordSetDead(record);
  const segment = record & ~(SEGMENT_BYTES - 1);
  const live = segmentLive + (record >> 20 << 2);
  const left = load<u32>(live) - size;
  store<u32>(live, left);
  if (segment == victim) return;
  if (!RING) leavePlace(record, size);
  if (left == 0 && segment != head) closeSegment(segment);
}

// ---- For compaction

/** Makes compaction account for the pages that a write has taken outside the segments. */
export function requestMaintenance(bytes: u32): void {
  appended += bytes;
}

/** Reports that compaction has accounted for the appended bytes, except for `rest`. */
// @ts-ignore: decorator
@inline
export function answerAppended(rest: u32): void {
  appended = rest;
}

/** Returns the bytes of the dead records in all segments. */
export function deadBytes(): u32 {
  return (segments << 20) - tailBytes - headFreeBytes() - <u32>(liveBytes - largeBytes);
}

/**
 * Moves a record that has its own pages to free pages at a lower address. Returns its new address,
 * or 0 if it stays.
 */
export function moveLargeDown(record: u32, size: u32): u32 {
  if (size <= MAX_SMALL_BYTES || !hasPagesBelow(record, size >> 16, 1)) return 0;
  const moved = takePages(size >> 16, 1);
  memory.copy(moved, record, size);
  freePages(record, size >> 16);
  movedRecords++;
  return moved;
}

/** Starts to compact a segment. */
export function beginVictim(segment: u32): void {
  if (!RING) forgetPlaces(segment, SEGMENT_BYTES);
  victim = segment;
}

/** Frees the compacted segment, which has no live record left. */
export function closeVictim(): void {
  const done = victim;
  victim = 0;
  closeSegment(done);
}

/**
 * Moves a record from the compacted segment to the head. Returns its new address, or 0 at the
 * memory ceiling.
 */
// @ts-ignore: decorator
@inline
export function moveFromVictim(record: u32, size: u32): u32 {
  const moved = takeSmall(size, true);
  if (moved == 0) return 0;
  appended -= size;
  memory.copy(moved, record, size);
  movedRecords++;
  liveBytes -= size;
  const live = segmentLive + (victim >> 20 << 2);
  store<u32>(live, load<u32>(live) - size);
  return moved;
}
