// What has changed in the table since the host took it last, as frames, for a disk and for those
// who follow changes. A change is noted when its record is written, and becomes a frame when the
// next one is noted or the host comes: by then its value is filled in, and a value that changes
// many times in a row is told once.
//
//   region   room for the header of an entry (entry.ts) · frames
//
// Frames are WRITE and FLOOR as between nodes. In `aux` of a WRITE stands AUX_LEFT_OUT where the
// host puts the value in, behind all others, AUX_PART where it tells what has changed in a hash of
// a node that is alone, AUX_GONE where the record has been removed without a tombstone, AUX_EVICTED
// where that was for room, and AUX_FORGOTTEN where it was a tombstone. What is removed has the flag
// of tombstones, and an expiry only if that is why.

import { journalLength } from "../records/journal";
import { FRAME_FLOOR, FRAME_TOMBSTONE, FRAME_WRITE, FLOOR_BYTES, putHeader } from "../ring/links/frames";
import { frameBytes, putHeld, putWrite, writeBytes } from "../ring/links/record-frames";
import { now } from "../clock";
import { RING } from "../features";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  isStaging,
  recordDatabase,
  recordExpiry,
  recordFlags,
  recordKeyLength,
  recordNode,
} from "../records/record";
import { close, elementsInit, markWhole, tellCollection } from "./elements";
import { forgetFrames, frames, framesLength, hasGap, regionClose, regionInit, regionOpen, takeFrame, takeLost } from "./region";
import { ceilingInit, ceilingWritten, ENTRY_HEADER_BYTES, entrySeal, needsCeiling } from "./entry";

/**
 * In `aux` of a WRITE: the record with this stamp, or an older one, has been removed and nothing is
 * known of the key.
 */
export const AUX_GONE: u32 = 2;
/** The same of a tombstone: for those who read the key nothing has changed. */
export const AUX_FORGOTTEN: u32 = 4;
/** The same as AUX_GONE, where the memory limit is why. */
export const AUX_EVICTED: u32 = 7;

const NONE: u32 = 0xffffffff;
/** Longer values are left out: the host copies them once, however often they have changed. */
const MAX_FRAME_BYTES: u32 = 64 * 1024;

/** Whether changes are noted. */
export let changesOn: bool = false;
/** The record whose change is no frame yet, 0 for none. */
let pending: u32 = 0;
/** Where among the frames the first one is that lacks its value; NONE: there is none. */
let leftOut: u32 = NONE;

export function changesInit(): void {
  if (!RING) elementsInit();
  ceilingInit();
  changesOn = false;
  regionInit();
  pending = 0;
  leftOut = NONE;
}

/** Begins to note changes; false at the ceiling. */
export function changesBegin(): bool {
  changesOn = regionOpen();
  return changesOn;
}

/** Nobody needs to know of changes any more. */
export function changesEnd(): void {
  regionClose();
  changesInit();
}

/**
 * Notes that a record was written or changed; its value may still be filled in, until the next
 * call.
 */
// @ts-ignore: decorator
@inline
export function noteWritten(record: u32): void {
  if (!changesOn || record == pending) return;
  const before = pending;
  pending = record;
  if (before != 0) tell(before);
}

/**
 * Notes that a record, which was written just now, holds a large collection of which nothing was
 * told.
 */
export function noteWhole(record: u32): void {
  if (!changesOn) return;
  noteWritten(record);
  markWhole();
}

/** Notes that a record is freed: what has come in its place is told. */
// @ts-ignore: decorator
@inline
export function noteFreed(record: u32): void {
  if (record != pending) return;
  if (!RING) close(record);
  pending = 0;
}

/** Notes that a record has moved. */
// @ts-ignore: decorator
@inline
export function noteMovedRecord(from: u32, to: u32): void {
  if (from == pending) pending = to;
}

/** Notes that a record is removed and leaves no tombstone. */
export function noteGone(record: u32, isEvicted: bool): void {
  if (!changesOn) return;
  noteFreed(record);
  tellPending();
  const bytes = writeBytes(recordKeyLength(record), 0);
  const at = takeFrame(bytes);
  if (at == 0) return;
  putHeld(at, bytes, FRAME_WRITE, FRAME_TOMBSTONE | recordDatabase(record), record);
  store<u16>(at, <u16>(recordFlags(record) & FLAG_TOMBSTONE ? AUX_FORGOTTEN : isEvicted ? AUX_EVICTED : AUX_GONE), 6);
  if (recordExpiry(record) > now) store<u64>(at, <u64>recordNode(record), 16);
}

/** Notes that everything in a database up to a stamp is removed. */
export function noteFloor(database: u32, stamp: u64, node: u32): void {
  if (!changesOn) return;
  tellPending();
  const at = takeFrame(FLOOR_BYTES);
  if (at == 0) return;
  putHeader(at, FLOOR_BYTES, FRAME_FLOOR, database);
  store<u64>(at, stamp, 8);
  store<u64>(at, <u64>node, 16);
}

export function tellPending(): void {
  if (pending == 0) return;
  const record = pending;
  pending = 0;
  tell(record);
}

function tell(record: u32): void {
  if (isStaging(record)) {
    if (!RING) elementsInit();
    return;
  }
  if (!RING && recordFlags(record) & FLAG_OBJECT) {
    tellCollection(record);
    return;
  }
  const bytes = frameBytes(record, MAX_FRAME_BYTES);
  const at = takeFrame(bytes);
  if (at == 0) return;
  putWrite(at, record, bytes, recordDatabase(record));
  // In the feed, the frame of a hidden counter says that its key is gone.
  if (RING && recordFlags(record) & FLAG_TOMBSTONE) store<u8>(at, load<u8>(at, 5) | <u8>FRAME_TOMBSTONE, 5);
  if (load<u16>(at, 6) == 0) return;
  if (leftOut == NONE) leftOut = at - frames();
}

// ---- What the host calls
// --------------------------------------------------------------------------------------------

/**
 * Whether there is something to write: a change (also one that there was no memory for), or a stamp
 * above the ceiling that is kept.
 */
export function changesWait(): bool {
  return pending != 0 || (RING && journalLength() != 0) || framesLength != 0 || hasGap || needsCeiling();
}

/**
 * Makes frames of all that has changed, and returns how many bytes they take; changesFrames() is
 * where they are.
 */
export function changesGather(): u32 {
  tellPending();
  return framesLength;
}

export function changesFrames(): u32 {
  return frames();
}

/**
 * Where among the frames the first one is whose value the host must put in, behind all others; -1:
 * there is none.
 */
export function changesLeftOut(): u32 {
  return leftOut;
}

/** The host has put in what was left out. */
export function changesFilled(): void {
  leftOut = NONE;
}

/**
 * Changes that there was no memory for, since this was asked last: the disk lacks them until the
 * whole table is written.
 */
export function changesLost(): u32 {
  return takeLost();
}

/** Room for `bytes` bytes of frames of the host behind the others, 0 at the ceiling. */
export function changesRoom(bytes: u32): u32 {
  return takeFrame(bytes);
}

/**
 * Makes an entry of the frames, to be written from changesFrames() less ENTRY_HEADER_BYTES on; its
 * length. See entrySeal().
 */
export function changesSeal(synced: f64): u32 {
  return entrySeal(frames() - ENTRY_HEADER_BYTES, framesLength, synced);
}

/** The entry has been written: the next one begins. */
export function changesTaken(): void {
  ceilingWritten(frames() - ENTRY_HEADER_BYTES);
  changesForget();
}

/** Begins anew: no disk needs what was gathered. */
export function changesForget(): void {
  forgetFrames();
  leftOut = NONE;
}
