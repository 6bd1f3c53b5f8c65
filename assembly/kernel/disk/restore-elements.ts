// Restores collections from their frames (elements.ts) into the table of a standalone node.

import { ELEMENTS_AT, ELEMENT_AT, ELEMENT_BYTES, ENCODING, LIST_RUN_AT, TAKE_RESULT } from "../../generated/collections";
import { FILTER_NAME_BYTES } from "../../generated/filters";
import { FRAME_AT } from "../../generated/frames";
import { expiredUpTo, observeStamp } from "../clock";
import { HASH, isCollectionKind, LIST, SET, SORTED_SET, STREAM } from "../collections/kinds";
import { forgetReaders, mark } from "../collections/readers";
import { kindOf } from "../collections/shape";
import { setNewExpiry } from "../collections/element";
import { keyHash } from "../records/key-hash";
import { FLAG_OBJECT, recordExpiry, recordFlags, recordNode, recordStamp } from "../records/record";
import { frameDatabase, frameExpiryAndNode, frameKey, frameKeyLength, frameNode, frameStamp, frameValue, frameValueLength, isNewer } from "../ring/links/frames";
import { recordStampWith } from "../table/digests";
import { drop } from "../table/entries";
import { expiryPlace } from "../table/lone-entries";
import { makeRoom } from "../table/room";
import { MARK_VOLATILE, slotMarks, slotRecord, slotSet, tableFind, tableVolatile } from "../table/table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "../table/table-walk";
import { create, enlarge, fit, isLarge, kind, openRecord, record, removeKey, setFlags, size } from "../types/collection";
import { noteAdded } from "../types/encoding";
import { applyPatch } from "../types/filters/bits";
import { isFilterElement, isFilterOpen, storeElement } from "../types/filters/elements";
import { recordPatch } from "../types/filters/patches";
import { markFields } from "../table/expired-fields";
import { putNumbers } from "../types/list-numbers";
import { push } from "../types/lists";
import { put, PUT_NOTHING, remove } from "../types/named";
import { addMember, findMember, foundScore, moveMember, removeMember } from "../types/sorted";
import { ID_BYTES, isEntryName, isStreamElement } from "../types/stream-elements";
import { noteDirty } from "../table/dirty-keys";
import { createStream, putEntry, removeEntry } from "../types/streams";
import { AUX_WHOLE, ELEMENT_EXPIRING, ELEMENT_GONE, ELEMENT_RUN, ELEMENT_SET } from "./elements";

export const TAKEN: i32 = TAKE_RESULT.done;
/** The key holds a newer value. */
export const TAKEN_STALE: i32 = TAKE_RESULT.stale;
export const TAKEN_NO_MEMORY: i32 = TAKE_RESULT.noMemory;
/** The frame's elements are malformed. */
export const TAKEN_BROKEN: i32 = TAKE_RESULT.broken;
/** The key already holds the same value. */
export const TAKEN_EQUAL: i32 = TAKE_RESULT.equal;

/** True between deferExpiry() and dropDeferred(). */
let defersExpiry: bool = false;
/** True if a collection has been loaded although its expiry had passed. */
let hasDeferred: bool = false;

/**
 * Loads large collections even if their expiry has passed, until dropDeferred(). A later frame may
 * extend or remove the expiry, and has only the changed elements.
 */
export function deferExpiry(): void {
  defersExpiry = true;
  hasDeferred = false;
}

/**
 * Drops the collections that are still expired after all frames have been loaded, in one run of
 * slots. Returns the `hash` for the next call, or 0 at the end of the database.
 */
export function dropDeferred(database: u32, hash: u32): u32 {
  defersExpiry = false;
  if (!hasDeferred || tableVolatile(database) == 0) return 0;
  const first = tableSweep(database, hash);
  for (let slot = first; slot < first + (SWEEP_SLOTS << 3); slot += 8) {
    // Dropping moves another entry into this slot.
    while (slotMarks(slot) & MARK_VOLATILE && recordExpiry(slotRecord(slot)) - 1 < expiredUpTo) drop(database, slot);
  }
  return tableSweepNext(database, hash);
}

/** Applies a WRITE frame whose `aux` is AUX_WHOLE or AUX_CHANGED. Returns a TAKEN_ result. */
export function takeElements(frame: u32, hash: u32): i32 {
  const database = frameDatabase(frame);
  const key = frameKey(frame);
  const keyLength = frameKeyLength(frame);
  const value = frameValue(frame);
  const bytes = frameValueLength(frame);
  if (bytes < 4) return TAKEN_BROKEN;
  // Short elements in small blocks take up to five times as much memory as in a frame.
  if (!makeRoom(bytes > 0x10000000 ? bytes : bytes * 5 + keyLength)) return TAKEN_NO_MEMORY;
  const slot = tableFind(database, hash, key, keyLength);
  let held = slot == 0 ? 0 : slotRecord(slot);
  /** The number of elements that the key held with the frame's stamp. */
  let before: u32 = 0;
  let isSameStamp = false;
  const expiry = frameExpiryAndNode(frame) >> 16;
  const isWhole = <u32>load<u8>(frame, FRAME_AT.aux) == AUX_WHOLE;
  const ofKind = <u32>load<u8>(value);
  const isNumbered = load<u8>(value, ELEMENTS_AT.isLarge) != 0;
  let hasExpired = expiry != 0 && expiry <= expiredUpTo;
  if (hasExpired && defersExpiry && isNumbered) {
    hasDeferred = true;
    hasExpired = false;
  }
  if (held != 0) {
    if (isNewer(recordStamp(held), recordNode(held), frameStamp(frame), frameNode(frame))) return TAKEN_STALE;
    // Parts with the same stamp are combined. A newer whole collection replaces the old one.
    isSameStamp = recordStamp(held) == frameStamp(frame) && recordNode(held) == frameNode(frame);
    // The elements of a small list are not numbered, so such a list is always replaced.
    const isAnew = isWhole && (!isSameStamp || (ofKind == LIST && !isNumbered));
    const isOther = !(recordFlags(held) & FLAG_OBJECT) || kindOf(held) != ofKind;
    if (isSameStamp && isAnew && !isOther) return TAKEN_EQUAL;
    if (isOther || isAnew || hasExpired) {
      drop(database, slot);
      held = 0;
    }
  }
  // Changes to a collection that has been deleted or has expired are ignored.
  if ((held == 0 && !isWhole) || hasExpired) return TAKEN;
  if (!isCollectionKind(ofKind)) return TAKEN_BROKEN;
  openRecord(held, database, hash, key, keyLength);
  // The numbers of a list are changed in place below, which would disturb readers.
  if (mark != 0) forgetReaders();
  if (isSameStamp && held != 0) before = size();
  if (held == 0 && !(ofKind == STREAM ? createStream(bytes) : create(ofKind, 0, bytes))) return TAKEN_NO_MEMORY;
  // A large hash stays large even with few fields, so that they have the same order as at the
  // source.
  if ((ofKind == LIST || ofKind == HASH) && isNumbered && !isLarge && !enlarge()) return TAKEN_NO_MEMORY;
  isNoting = load<u8>(value, ELEMENTS_AT.encoding) == UNKNOWN_ENCODING;
  const outcome = takeAll(value + 4, value + bytes);
  if (size() == 0) {
    removeKey();
    return outcome;
  }
  // The record was sized by the frame, in which elements are longer.
  fit();
  if (load<u8>(value, ELEMENTS_AT.encoding) != UNKNOWN_ENCODING) setFlags(<u32>load<u8>(value, ELEMENTS_AT.encoding) & 3);
  const taken = tableFind(database, hash, key, keyLength);
  const last = frameExpiryAndNode(frame) == 0 ? record : expiryPlace(database, taken);
  if (last == 0) return TAKEN_NO_MEMORY;
  recordStampWith(last, frameStamp(frame), frameExpiryAndNode(frame));
  slotSet(database, taken, last, expiry != 0 ? MARK_VOLATILE : 0);
  markFields(last);
  noteDirty(last);
  return outcome == TAKEN && before != 0 && before == size() ? TAKEN_EQUAL : outcome;
}

/** Applies such a frame for the host. The frame may come from another node. */
export function collectionTake(frame: u32): i32 {
  observeStamp(frameStamp(frame));
  return takeElements(frame, keyHash(frameKey(frame), frameKeyLength(frame)));
}

function takeAll(from: u32, end: u32): i32 {
  let at = from;
  while (at < end) {
    const left = end - at;
    const what = load<u8>(at);
    const length: u32 = left < ELEMENT_BYTES.gone ? 0 : load<u32>(at, ELEMENT_AT.nameLength);
    const behind: u32 = what == ELEMENT_EXPIRING && kind == HASH ? 8 : 0;
    if ((what == ELEMENT_SET || behind != 0) && left >= ELEMENT_BYTES.set && <u64>ELEMENT_BYTES.set + length + load<u32>(at, ELEMENT_AT.valueLength) + behind <= left) {
      const value = at + 9 + length;
      const bytes = load<u32>(at, ELEMENT_AT.valueLength);
      if (behind != 0) {
        if (!isLarge && !enlarge()) return TAKEN_NO_MEMORY;
        setNewExpiry(load<u64>(value + bytes));
      }
      if (kind == STREAM && !isStreamElement(at + 9, length, value, bytes)) return TAKEN_BROKEN;
      if (isFilterOpen() && !isFilterElement(length, value, bytes)) return TAKEN_BROKEN;
      if (!setElement(at + 9, length, value, bytes)) return TAKEN_NO_MEMORY;
      at = value + bytes + behind;
    } else if (what == ELEMENT_GONE && left >= 5 && <u64>5 + length <= left) {
      if (kind == STREAM && length < ID_BYTES) return TAKEN_BROKEN;
      // A stream cannot lose its metadata. Releases up to 0.8.0 record a removal when they replace it.
      if (kind != STREAM || length != ID_BYTES || isEntryName(at + 5)) removeElement(at + 5, length);
      at += 5 + length;
    } else if (what == ELEMENT_RUN && left >= 21 && kind == LIST) {
      const next = runEnd(at, end);
      if (next == 0) return TAKEN_BROKEN;
      const isPut = isLarge ? putNumbers(load<u64>(at, LIST_RUN_AT.from), load<u64>(at, LIST_RUN_AT.to), load<u32>(at, LIST_RUN_AT.count), at + ELEMENT_BYTES.run) : pushAll(at);
      if (!isPut) return TAKEN_NO_MEMORY;
      at = next;
    } else {
      return TAKEN_BROKEN;
    }
  }
  return TAKEN;
}

/** Returns the end of a run of list elements, or 0 if the run is truncated. */
function runEnd(run: u32, end: u32): u32 {
  let at = run + 21;
  for (let left = load<u32>(run, LIST_RUN_AT.count); left != 0; left--) {
    if (end - at < 4 || load<u32>(at) > end - at - 4) return 0;
    at += 4 + load<u32>(at);
  }
  return at;
}

function pushAll(run: u32): bool {
  let at = run + 21;
  for (let left = load<u32>(run, LIST_RUN_AT.count); left != 0; left--) {
    if (!push(false, at + 4, load<u32>(at))) return false;
    at += 4 + load<u32>(at);
  }
  return true;
}

/**
 * Encoding flags that ask for the encoding to be detected here. They mark a frame that was
 * converted from a hash of an earlier release or of a ring.
 */
const UNKNOWN_ENCODING: u32 = ENCODING.unknown;
let isNoting: bool = false;

function setElement(name: u32, length: u32, value: u32, bytes: u32): bool {
  if (kind == STREAM) return putEntry(name, length, value, bytes);
  if (isFilterOpen()) {
    if (length != FILTER_NAME_BYTES.patch) return storeElement(name, length, value, bytes);
    recordPatch(load<u32>(name), value, bytes, 0, 0);
    return applyPatch(load<u32>(name), value, bytes, 0, 0);
  }
  if (kind != SORTED_SET) {
    if (put(name, length, value, kind == SET ? 0 : bytes) == PUT_NOTHING) return false;
    if (isNoting) noteAdded(max(length, bytes));
    return true;
  }
  if (bytes != 8) return true;
  const score = load<f64>(value);
  if (!findMember(name, length)) return addMember(name, length, score);
  return foundScore == score || moveMember(name, length, foundScore, score);
}

function removeElement(name: u32, length: u32): void {
  if (kind == STREAM) removeEntry(name, length);
  else if (kind != SORTED_SET) remove(name, length);
  else if (findMember(name, length)) removeMember(name, length, foundScore);
}
