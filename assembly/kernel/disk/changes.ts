// The change feed: the table's changes since the host last took them, as frames for the disk and
// for change streams. A record becomes pending when it is written. It is encoded when another
// record is written or the host takes the frames. By then its value has been filled in, and
// consecutive changes to one record produce a single frame.
//
//   region   space for the header of a disk entry (entry.ts) · frames
//
// The frames are WRITE and FLOOR frames, as between nodes. The `aux` field of a WRITE can be:
//
// - AUX_LEFT_OUT: the host appends the value after all other frames.
// - AUX_PART: the frame has only the changes to a hash of a standalone node.
// - AUX_GONE: the record was removed without a tombstone.
// - AUX_EVICTED: the record was evicted to free memory.
// - AUX_FORGOTTEN: a tombstone was freed.
//
// The frame of a removal has the tombstone flag. It has an expiry only if the key expired.

import { AUX, FRAME_AT } from "../../generated/frames";
import { journalLength } from "../records/journal";
import { noteDatabaseUsed } from "../records/databases";
import { databaseBits, FRAME_FLOOR, FRAME_TOMBSTONE, FRAME_WRITE, FLOOR_BYTES, putHeader } from "../ring/links/frames";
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
 * In the `aux` field of a WRITE: the record with this stamp, or an older one, was removed, and
 * nothing is known about the key.
 */
export const AUX_GONE: u32 = AUX.gone;
/** Like AUX_GONE, but for a tombstone. Clients see no change. */
export const AUX_FORGOTTEN: u32 = AUX.forgotten;
/** Like AUX_GONE, but the record was evicted because of the memory limit. */
export const AUX_EVICTED: u32 = AUX.evicted;

const NONE: u32 = 0xffffffff;
/**
 * Longer values are left out of their frames. The host copies each once, however often it has
 * changed.
 */
const MAX_FRAME_BYTES: u32 = 64 * 1024;

/** True while changes are recorded. */
export let changesOn: bool = false;
/** The changed record that has not been encoded yet, or 0. */
let pending: u32 = 0;
/** The offset of the first frame whose value is left out, or NONE. */
let leftOut: u32 = NONE;

export function changesInit(): void {
  if (!RING) elementsInit();
  ceilingInit();
  changesOn = false;
  regionInit();
  pending = 0;
  leftOut = NONE;
}

/** Starts to record changes. Returns false at the memory ceiling. */
export function changesBegin(): bool {
  changesOn = regionOpen();
  return changesOn;
}

/** Stops recording changes. */
export function changesEnd(): void {
  regionClose();
  changesInit();
}

/**
 * Records that a record was written or changed. The caller may fill in its value until the next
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
 * Records that a record that was just written holds a large collection, which must be encoded
 * whole.
 */
export function noteWhole(record: u32): void {
  if (!changesOn) return;
  noteWritten(record);
  markWhole();
}

/** Forgets a pending record that is being freed. Its replacement is encoded instead. */
// @ts-ignore: decorator
@inline
export function noteFreed(record: u32): void {
  if (record != pending) return;
  if (!RING) close(record);
  pending = 0;
}

/** Updates the pending record's address after compaction has moved it. */
// @ts-ignore: decorator
@inline
export function noteMovedRecord(from: u32, to: u32): void {
  if (from == pending) pending = to;
}

/** Records that a record is removed without a tombstone. */
export function noteGone(record: u32, isEvicted: bool): void {
  if (!changesOn) return;
  noteFreed(record);
  tellPending();
  const bytes = writeBytes(recordKeyLength(record), 0);
  const at = takeFrame(bytes);
  if (at == 0) return;
  putHeld(at, bytes, FRAME_WRITE, FRAME_TOMBSTONE | databaseBits(recordDatabase(record)), record);
  store<u8>(at, <u8>(recordFlags(record) & FLAG_TOMBSTONE ? AUX_FORGOTTEN : isEvicted ? AUX_EVICTED : AUX_GONE), FRAME_AT.aux);
  if (recordExpiry(record) > now) store<u64>(at, <u64>recordNode(record), FRAME_AT.expiryAndNode);
}

/** Records that everything in a database up to a stamp is removed. */
export function noteFloor(database: u32, stamp: u64, node: u32): void {
  noteDatabaseUsed(database);
  if (!changesOn) return;
  tellPending();
  const at = takeFrame(FLOOR_BYTES);
  if (at == 0) return;
  putHeader(at, FLOOR_BYTES, FRAME_FLOOR, databaseBits(database));
  store<u64>(at, stamp, FRAME_AT.stamp);
  store<u64>(at, <u64>node, FRAME_AT.node);
}

/** Encodes a record now, if it is pending. */
export function tellIfPending(record: u32): void {
  if (record == pending) tellPending();
}

/** Finds the first frame whose value is left out, after frames from the offset `from` on have been removed. */
export function moveLeftOut(from: u32): void {
  if (leftOut < from) return;
  leftOut = from;
  while (leftOut < framesLength && <u32>load<u8>(frames() + leftOut, FRAME_AT.aux) != AUX.leftOut) leftOut += load<u32>(frames() + leftOut);
  if (leftOut >= framesLength) leftOut = NONE;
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
  if (RING && recordFlags(record) & FLAG_TOMBSTONE) store<u8>(at, load<u8>(at, FRAME_AT.flags) | <u8>FRAME_TOMBSTONE, FRAME_AT.flags);
  if (load<u8>(at, FRAME_AT.aux) == 0) return;
  if (leftOut == NONE) leftOut = at - frames();
}

// ---- Exports for the host

/**
 * Returns true if there is something to write: a change, a change that was lost for lack of memory,
 * or a stamp above the persisted stamp ceiling.
 */
export function changesWait(): bool {
  return pending != 0 || (RING && journalLength() != 0) || framesLength != 0 || hasGap || needsCeiling();
}

/** Encodes all pending changes, and returns the length of the frames at changesFrames(). */
export function changesGather(): u32 {
  tellPending();
  return framesLength;
}

export function changesFrames(): u32 {
  return frames();
}

/**
 * Returns the offset of the first frame whose value the host must append, or -1 if there is none.
 */
export function changesLeftOut(): u32 {
  return leftOut;
}

/** Reports that the host has appended the values that were left out. */
export function changesFilled(): void {
  leftOut = NONE;
}

/**
 * Returns the number of changes that were lost for lack of memory since the last call. The disk
 * lacks them until the whole table is written.
 */
export function changesLost(): u32 {
  return takeLost();
}

/**
 * Appends space for the host's frames, and returns its address. Returns 0 at the memory ceiling.
 */
export function changesRoom(bytes: u32): u32 {
  return takeFrame(bytes);
}

/**
 * Turns the frames into a disk entry and returns its length. The entry starts ENTRY_HEADER_BYTES
 * before changesFrames(). See entrySeal().
 */
export function changesSeal(synced: f64): u32 {
  return entrySeal(frames() - ENTRY_HEADER_BYTES, framesLength, synced);
}

/** Starts the next disk entry after the current one has been written. */
export function changesTaken(): void {
  ceilingWritten(frames() - ENTRY_HEADER_BYTES);
  changesForget();
}

/** Discards the gathered frames, because no disk needs them. */
export function changesForget(): void {
  forgetFrames();
  leftOut = NONE;
}
