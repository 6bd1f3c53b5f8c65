// The arena: records, appended to segments of 1 MiB. A record that grows out of its place is
// written anew at the head; its old place is dead until its segment is compacted. Compaction takes
// the emptiest segment, moves what lives in it to the head, and gives the segment back, a few
// records at a time, paid for by the bytes that writes append. Records above MAX_SMALL_BYTES have a
// run of pages each. On a node that is alone, a record takes the place of a dead one of its size
// first (places.ts).
//
// A record may move only in compact() (compaction.ts), which the kernel calls between two commands;
// within a command every address holds.

import { freePages, hasPages, PAGE_BYTES, takePages } from "../memory/pages";
import { RING } from "../features";
import { loneTaken } from "./lone-record";
import { forgetPlaces, leavePlace, placesInit, takePlace } from "./places";
import { recordSetDead, recordSize } from "./record";

const SEGMENT_PAGES: u32 = 16;
export const SEGMENT_BYTES: u32 = SEGMENT_PAGES << 16;
/** Larger records take pages of their own. */
const MAX_SMALL_BYTES: u32 = 256 * 1024;
/**
 * Bytes that the head must have left beside what is asked for: what a command writes is not always
 * known to the byte.
 */
const HEAD_MARGIN_BYTES: u32 = 4096;

/** Bytes of live records per segment of 1 MiB, by address; used up to segmentUsed. */
export const segmentLive: usize = memory.data(4096 * 4, 16);
export const segmentUsed: usize = memory.data(4096 * 4, 16);

/** Address of the segment that is appended to, 0 for none, and where its next record goes. */
export let head: u32 = 0;
let headNext: u32 = 0;
/**
 * A free segment that only compaction may open, 0 for none: without it, full memory could not be
 * compacted.
 */
let reserve: u32 = 0;
/** The segment in compaction, 0 for none. */
export let victim: u32 = 0;
/** Bytes appended that compaction has not yet answered. */
export let appended: u32 = 0;

/** Segments in use. */
export let segments: u32 = 0;
/** Bytes of live records, large ones included. */
export let liveBytes: u64 = 0;
/** Bytes of the pages of large records, and of the records in them. */
export let largePages: u32 = 0;
export let largeBytes: u64 = 0;
/** Records that compaction has moved. */
export let movedRecords: u64 = 0;

/** Forgets every record; the pages must have been given back by pagesInit(). */
export function arenaInit(): void {
  memory.fill(segmentLive, 0, 4096 * 4);
  memory.fill(segmentUsed, 0, 4096 * 4);
  head = 0;
  headNext = 0;
  reserve = 0;
  victim = 0;
  appended = 0;
  segments = 0;
  liveBytes = 0;
  largePages = 0;
  largeBytes = 0;
  movedRecords = 0;
  if (!RING) placesInit();
}

/**
 * Takes `size` bytes (a multiple of 8) for a record and returns their address, 0 at the ceiling.
 * Sets the record's size.
 */
export function arenaTake(size: u32): u32 {
  if (size > MAX_SMALL_BYTES) return takeLarge(size);
  return takeSmall(size, false);
}

/**
 * Whether a record of `bytes` bytes will find its place, or nearly always several that take so many
 * together.
 */
// @ts-ignore: decorator
@inline
export function arenaHasRoom(bytes: u32): bool {
  if (bytes > MAX_SMALL_BYTES) return hasPages((bytes + PAGE_BYTES - 1) >> 16, 1);
  if (head != 0 && headNext + bytes + HEAD_MARGIN_BYTES <= head + SEGMENT_BYTES) return true;
  return hasPages(SEGMENT_PAGES, SEGMENT_PAGES);
}

function takeSmall(size: u32, compacting: bool): u32 {
  let record: u32 = RING ? 0 : takePlace(size);
  if (record == 0) {
    record = headNext;
    if (head == 0 || record + size > head + SEGMENT_BYTES) {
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
  let segment = takePages(SEGMENT_PAGES, SEGMENT_PAGES);
  if (segment == 0) {
    if (!compacting || reserve == 0) return false;
    segment = reserve;
    reserve = 0;
  } else if (reserve == 0) {
    reserve = takePages(SEGMENT_PAGES, SEGMENT_PAGES);
  }
  if (head != 0) sealHead();
  head = segment;
  headNext = segment;
  store<u32>(segmentLive + (segment >> 20 << 2), 0);
  segments++;
  return true;
}

/** Notes how far the head is filled; a head without a live record goes back at once. */
function sealHead(): void {
  const index = head >> 20 << 2;
  store<u32>(segmentUsed + index, headNext - head);
  if (load<u32>(segmentLive + index) == 0) closeSegment(head);
  head = 0;
}

/**
 * Gives back a head without a live record, which may divide the free pages; false if there is none.
 */
export function freeEmptyHead(): bool {
  if (head == 0 || load<u32>(segmentLive + (head >> 20 << 2)) != 0) return false;
  sealHead();
  return true;
}

function closeSegment(segment: u32): void {
  if (!RING) forgetPlaces(segment, SEGMENT_BYTES);
  const index = segment >> 20 << 2;
  store<u32>(segmentUsed + index, 0);
  if (reserve == 0) reserve = segment;
  else freePages(segment, SEGMENT_PAGES);
  segments--;
}

function takeLarge(size: u32): u32 {
  const pages = (size + PAGE_BYTES - 1) >> 16;
  const record = takePages(pages, 1);
  if (record == 0) return 0;
  largePages += pages;
  const whole = pages << 16;
  largeBytes += whole;
  liveBytes += whole;
  noteSize(record, whole);
  return record;
}

/** Gives a record's bytes back. */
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
// -------------------------------------------------------------------------------------------------

/** Compaction has answered what was appended. */
// @ts-ignore: decorator
@inline
export function answerAppended(): void {
  appended = 0;
}

/** A segment is compacted from now on. */
export function beginVictim(segment: u32): void {
  if (!RING) forgetPlaces(segment, SEGMENT_BYTES);
  victim = segment;
}

/** Nothing lives in the victim any more. */
export function closeVictim(): void {
  const done = victim;
  victim = 0;
  closeSegment(done);
}

/** Copies a record of the victim to the head; its new address, 0 at the ceiling. */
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
