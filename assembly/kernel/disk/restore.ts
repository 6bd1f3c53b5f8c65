// Loads frames from disk into the table. Frames are applied by stamp, so they may be repeated and
// in any order, except that an AUX_GONE frame must follow the write that it removes. A table
// without tombstones treats a tombstone as the deletion of any record that is not newer.

import { RESTORE } from "../../generated/disk";
import { FRAME_AT } from "../../generated/frames";
import { lookUpTogether } from "../table/look-up-together";
import { expiredUpTo, now, observeStamp, suspendExpiry } from "../clock";
import { RING } from "../features";
import { detachOlder } from "../table/detached";
import { drop, entryExpire } from "../table/entries";
import { dropValueIfDue } from "../table/expired-values";
import { DATABASES, noteDatabaseUsed } from "../records/databases";
import { keepsTombstones } from "../records/tombstones";
import { setFloor } from "../merge/flush";
import { FLAG_OBJECT, recordExpiry, recordFlags, recordNode, recordStamp } from "../records/record";
import { APPLY_NO_MEMORY, APPLY_OBJECT, entryApply } from "../ring/replica/apply";
import { AUX_LEFT_OUT } from "../ring/links/record-frames";
import {
  FLOOR_BYTES,
  FRAME_FLOOR,
  FRAME_HEADER_BYTES,
  FRAME_HOST,
  FRAME_OBJECT,
  FRAME_TOMBSTONE,
  FRAME_WRITE,
  frameDatabase,
  frameExpiryAndNode,
  frameFlags,
  frameKey,
  frameKeyLength,
  frameLength,
  frameNode,
  frameStamp,
  frameType,
  frameValue,
  frameValueLength,
  isNewer,
  KEY_HEADER_BYTES,
} from "../ring/links/frames";
import { keyHash } from "../records/key-hash";
import { overrideSeparatesExpiry } from "../ring-format";
import { slotRecord, tableEntries, tableFind, tableHome } from "../table/table";
import { AUX_EVICTED, AUX_FORGOTTEN, AUX_GONE } from "./changes";
import { AUX_WHOLE } from "./elements";
import { TAKEN_BROKEN, TAKEN_NO_MEMORY, takeElements } from "./restore-elements";

/** Reasons why restoreFrames() stopped. */
export const RESTORE_DONE: u32 = RESTORE.done;
/** The host must handle this frame: the kernel cannot apply it, or it is not table data. */
export const RESTORE_HOST: u32 = RESTORE.host;
export const RESTORE_NO_MEMORY: u32 = RESTORE.noMemory;
/** The data is not a valid frame. */
export const RESTORE_BROKEN: u32 = RESTORE.broken;

/** Number of frames whose keys are looked up together. See lookAhead(). */
const LOOK_AHEAD: u32 = 32;
const hashes: u32 = <u32>memory.data(LOOK_AHEAD * 4, 4);
const slots: u32 = <u32>memory.data(LOOK_AHEAD * 4, 4);

let status: u32 = 0;
/** Number of restored records. */
let records: f64 = 0;

/**
 * Applies the frames in [`at`, `end`). Returns the address at which it stopped. restoreStatus()
 * returns the reason.
 */
export function restoreFrames(at: u32, end: u32): u32 {
  status = RESTORE_DONE;
  let ahead = at;
  // A remainder shorter than a header is the entry's padding.
  while (end - at >= FRAME_HEADER_BYTES) {
    if (at == ahead) ahead = lookAhead(at, end);
    const length = frameLength(at);
    if (length > end - at || length < FRAME_HEADER_BYTES) {
      status = RESTORE_BROKEN;
      return at;
    }
    const type = frameType(at);
    if (type >= FRAME_HOST) status = RESTORE_HOST;
    else if (<u32>load<u8>(at, FRAME_AT.highDatabase) >= DATABASES >> 4) status = RESTORE_BROKEN;
    else if (type == FRAME_FLOOR && length == FLOOR_BYTES) restoreFloor(at);
    else if (type == FRAME_WRITE && length >= KEY_HEADER_BYTES && frameKeyLength(at) <= length - KEY_HEADER_BYTES) status = restoreWrite(at);
    else status = RESTORE_BROKEN;
    if (status != RESTORE_DONE) return at;
    if (RING && expiredUpTo == 0 && type == FRAME_WRITE && frameFlags(at) & FRAME_TOMBSTONE) repeatExpiry(at);
    at += length;
  }
  return at;
}

/**
 * Looks up the keys of the next frames together. Returns the end address of the last of these
 * frames.
 */
function lookAhead(at: u32, end: u32): u32 {
  let count: u32 = 0;
  while (count < LOOK_AHEAD && end - at >= KEY_HEADER_BYTES) {
    const length = frameLength(at);
    if (length > end - at || length < KEY_HEADER_BYTES || frameKeyLength(at) > length - KEY_HEADER_BYTES) break;
    const hash = keyHash(frameKey(at), frameKeyLength(at));
    store<u32>(hashes + (count << 2), hash);
    store<u32>(slots + (count << 2), tableHome(frameDatabase(at), hash));
    count++;
    at += length;
  }
  lookUpTogether(hashes, slots, count);
  return at;
}

export function restoreStatus(): u32 {
  return status;
}

/** Returns the number of WRITE frames loaded since the kernel was reset. */
export function restoredRecords(): f64 {
  return records;
}

function restoreFloor(frame: u32): void {
  observeStamp(frameStamp(frame));
  const database = frameDatabase(frame);
  noteDatabaseUsed(database);
  if (keepsTombstones()) setFloor(database, frameStamp(frame), frameNode(frame));
  else if (tableEntries(database) != 0) detachOlder(database, frameStamp(frame), frameNode(frame));
}

function restoreWrite(frame: u32): u32 {
  const aux = <u32>load<u8>(frame, FRAME_AT.aux);
  const flags = frameFlags(frame);
  records++;
  // The files have this frame, even if it leaves no key.
  if (!RING) noteDatabaseUsed(frameDatabase(frame));
  observeStamp(frameStamp(frame));
  if (aux == AUX_LEFT_OUT) return RESTORE_DONE;
  if (!RING && flags & FRAME_OBJECT && aux >= AUX_WHOLE) {
    const taken = takeElements(frame, keyHash(frameKey(frame), frameKeyLength(frame)));
    if (taken == TAKEN_BROKEN) return RESTORE_BROKEN;
    return taken == TAKEN_NO_MEMORY ? RESTORE_NO_MEMORY : RESTORE_DONE;
  }
  const isState = (flags & FRAME_OBJECT) != 0;
  if (isState && (!RING || (aux != 0 && aux != AUX_FORGOTTEN))) return RESTORE_HOST;
  const database = frameDatabase(frame);
  const key = frameKey(frame);
  const keyLength = frameKeyLength(frame);
  const hash = keyHash(key, keyLength);
  const expiry = frameExpiryAndNode(frame) >> 16;
  const isOver = (flags & FRAME_TOMBSTONE) != 0 || (expiry != 0 && expiry <= now);
  if (!isState && (aux == AUX_GONE || aux == AUX_EVICTED || aux == AUX_FORGOTTEN || (isOver && !keepsTombstones()))) {
    const slot = tableFind(database, hash, key, keyLength);
    if (slot == 0) return RESTORE_DONE;
    const record = slotRecord(slot);
    if (!isNewer(recordStamp(record), recordNode(record), frameStamp(frame), frameNode(frame))) drop(database, slot);
    return RESTORE_DONE;
  }
  const value = frameValue(frame);
  // The ring's format is not known yet. States from older formats give the same result under either rule.
  const before = overrideSeparatesExpiry(true);
  const applied = entryApply(database, hash, key, keyLength, value, frameValueLength(frame), frameStamp(frame), frameExpiryAndNode(frame), flags);
  overrideSeparatesExpiry(before);
  if (applied == APPLY_OBJECT) return RESTORE_HOST;
  return applied == APPLY_NO_MEMORY ? RESTORE_NO_MEMORY : RESTORE_DONE;
}

/**
 * Expires a string although expiry is suspended, because a frame records that it has expired. The
 * values of short-lived keys would otherwise take more memory than they did before the restart.
 */
function repeatExpiry(frame: u32): void {
  const expiry = frameExpiryAndNode(frame) >> 16;
  if (expiry == 0) return;
  const database = frameDatabase(frame);
  const key = frameKey(frame);
  const slot = tableFind(database, keyHash(key, frameKeyLength(frame)), key, frameKeyLength(frame));
  if (slot == 0 || recordFlags(slotRecord(slot)) & FLAG_OBJECT || recordExpiry(slotRecord(slot)) != expiry) return;
  suspendExpiry(false);
  entryExpire(database, slot);
  dropValueIfDue(slot);
  suspendExpiry(true);
}
