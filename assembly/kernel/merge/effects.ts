// Turns the journal into frames. Each key and element that has changed is encoded once, in its final
// state. The frames go to the change feed, and to the host if it is collecting the effects of
// commands for other replicas.

import { FRAME_AT } from "../../generated/frames";
import { lastStamp, mintStamp, nodeIndex } from "../clock";
import { setNoted } from "../collections/element";
import { AUX_FORGOTTEN, changesGather, changesOn, noteWritten, tellPending } from "../disk/changes";
import { takeFrame } from "../disk/region";
import { copyCalled } from "../memory/bytes";
import { floorNode, floorStamp } from "../records/floors";
import {
  effectsOn,
  ENTRY_FLOOR,
  ENTRY_KEY,
  ENTRY_NAME,
  ENTRY_PATCH,
  entryDatabase,
  entryFlags,
  entryHash,
  entryName,
  entryNameLength,
  entryType,
  hasLostEntry,
  isJournalHeld,
  journalClear,
  journaledBytes,
  journalLength,
  journalStart,
  KEY_VISIBLE,
  KEY_WHOLE,
  nextEntry,
  setEffects,
} from "../records/journal";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  recordFlags,
  recordIsJournaled,
  recordSetJournaled,
  recordStamp,
  recordValueLength,
} from "../records/record";
import {
  FLOOR_BYTES,
  FRAME_FLOOR,
  FRAME_TOMBSTONE,
  FRAME_WRITE,
  frameKey,
  frameLength,
  putHeader,
} from "../ring/links/frames";
import { writeBytes } from "../ring/links/record-frames";
import { completeWrite } from "../table/states";
import { slotRecord, tableFind } from "../table/table";
import { openRecord } from "../types/collection";
import { bytesOf } from "../types/copy";
import { takeJournaledPatch } from "./filters";
import {
  beginStateFrame,
  encodedClear,
  encodedItems,
  encodedLength,
  encodedStart,
  encodedTake,
  encodedTruncate,
  encodeItem,
  encodeRanks,
  encodeRecord,
  encodingFailed,
  takeNamedItem,
} from "./frame-writer";
import { deleteMissedKeys, watchMissedKeys } from "./missed-keys";
import { itemBytes } from "./state-format";

/** The size at which the changes of a key continue in another frame. It fits into an outbox. */
const FRAME_BYTES: u32 = 60 * 1024;

/** The newest stamp when effectsBegin() was called. Local writes since then have newer stamps. */
let stampBefore: u64 = 0;

/** Starts to collect effects. Nothing may be merged until effectsEnd(). */
export function effectsBegin(): void {
  flushJournal();
  stampBefore = lastStamp;
  setEffects(true);
  watchMissedKeys();
}

/**
 * Encodes the effects since effectsBegin() as FLOOR and WRITE frames at encodedStart(). Returns false
 * if some are missing because there was no memory. The host calls encodedClear() afterwards.
 */
export function effectsEnd(): bool {
  deleteMissedKeys();
  encodeJournal();
  const isComplete = !hasLostEntry && !encodingFailed();
  setEffects(false);
  return isComplete;
}

/** More than the ratio of an element's or a record's header in a frame to its entry in the journal. */
const HEADER_RATIO: u64 = 6;

/** Returns about the size of the effects so far if it exceeds `limit`, and otherwise 0. */
export function effectsAbove(limit: u32): f64 {
  if (!effectsOn || journaledBytes + HEADER_RATIO * journalLength() <= limit) return 0;
  completeWrite();
  const bytes = markJournaled(false);
  markJournaled(true);
  return bytes > limit ? <f64>bytes : 0;
}

/** Sets the flags of all journaled records and elements. Returns the size of those that had the flag. */
function markJournaled(flag: bool): u64 {
  let bytes: u64 = 0;
  let hasElements = false;
  const end = journalStart() + journalLength();
  for (let entry = journalStart(); entry < end; entry = nextEntry(entry)) {
    const name = entryName(entry);
    const length = entryNameLength(entry);
    if (entryType(entry) >= ENTRY_NAME) {
      if (entryType(entry) == ENTRY_PATCH) bytes += hasElements && takeJournaledPatch(name, length) ? itemBytes() : 0;
      else if (hasElements && takeNamedItem(name, length) && setNoted(flag)) bytes += itemBytes();
      continue;
    }
    const slot = entryType(entry) == ENTRY_KEY ? tableFind(entryDatabase(entry), entryHash(entry), name, length) : 0;
    const held = slot == 0 ? 0 : slotRecord(slot);
    hasElements = held != 0 && (recordFlags(held) & FLAG_OBJECT) != 0;
    if (hasElements) {
      openRecord(held, entryDatabase(entry), entryHash(entry), name, length);
      if (entryFlags(entry) & KEY_WHOLE) bytes += <u64>bytesOf(held) + recordValueLength(held);
    } else if (held != 0) {
      if (recordIsJournaled(held)) bytes += writeBytes(length, recordValueLength(held));
      recordSetJournaled(held, flag);
    }
  }
  return bytes;
}

/** Moves the journaled changes to the change feed, unless the journal is held. */
export function flushJournal(): void {
  if (isJournalHeld || journalLength() == 0) return;
  encodeJournal();
  encodedClear();
}

/** The ring's version of changesGather(). */
export function gatherChanges(): u32 {
  flushJournal();
  return changesGather();
}

function encodeJournal(): void {
  completeWrite();
  const end = journalStart() + journalLength();
  for (let entry = journalStart(); entry < end; entry = nextEntry(entry)) {
    if (entryType(entry) == ENTRY_KEY) encodeKey(entry, end);
    else if (entryType(entry) == ENTRY_FLOOR) encodeFloor(entryDatabase(entry));
  }
  journalClear();
}

function encodeFloor(database: u32): void {
  const at = encodedTake(FLOOR_BYTES);
  if (at == 0) return;
  putHeader(at, FLOOR_BYTES, FRAME_FLOOR, database);
  store<u64>(at, floorStamp(database), FRAME_AT.stamp);
  store<u64>(at, <u64>floorNode(database), FRAME_AT.node);
}

function encodeKey(entry: u32, end: u32): void {
  const slot = tableFind(entryDatabase(entry), entryHash(entry), entryName(entry), entryNameLength(entry));
  if (slot == 0) {
    if (effectsOn) encodeEvicted(entry);
    return;
  }
  const held = slotRecord(slot);
  const isFirst = recordIsJournaled(held);
  recordSetJournaled(held, false);
  // A key that has only expired is of no interest to other replicas.
  const isEffect = effectsOn && recordStamp(held) > stampBefore;
  if (!(recordFlags(held) & FLAG_OBJECT)) {
    if (!isFirst) return;
    noteWritten(held);
    if (isEffect) encodeRecord(held);
    return;
  }
  const start = encodedLength();
  beginStateFrame(held, FRAME_BYTES);
  if (entryFlags(entry) & KEY_WHOLE) encodeRanks(0, u32.MAX_VALUE, 0, u64.MAX_VALUE, true);
  else encodeNames(nextEntry(entry), end);
  const hasNews = isFirst || encodedItems() != 0;
  if (hasNews && changesOn) feedChanges(start, held, (entryFlags(entry) & KEY_VISIBLE) != 0);
  if (!hasNews || !isEffect) encodedTruncate(start);
}

function encodeNames(first: u32, end: u32): void {
  for (let entry = first; entry < end && entryType(entry) >= ENTRY_NAME; entry = nextEntry(entry)) {
    const name = entryName(entry);
    const length = entryNameLength(entry);
    if (entryType(entry) == ENTRY_PATCH ? takeJournaledPatch(name, length) : takeNamedItem(name, length) && setNoted(false)) encodeItem();
  }
}

/** Encodes a tombstone for a key that was evicted, so that no replica keeps its older value. */
function encodeEvicted(entry: u32): void {
  const bytes = writeBytes(entryNameLength(entry), 0);
  const at = encodedTake(bytes);
  if (at == 0) return;
  putHeader(at, bytes, FRAME_WRITE, FRAME_TOMBSTONE | entryDatabase(entry));
  store<u64>(at, mintStamp(), FRAME_AT.stamp);
  store<u64>(at, <u64>nodeIndex, FRAME_AT.node);
  store<u32>(at, entryNameLength(entry), FRAME_AT.keyLength);
  copyCalled(frameKey(at), entryName(entry), entryNameLength(entry));
}

/**
 * Copies the state frames from an offset on to the change feed. There, FRAME_TOMBSTONE says that the
 * key is now hidden, and AUX_FORGOTTEN says that clients need not hear of the frame.
 */
function feedChanges(start: u32, held: u32, isVisible: bool): void {
  tellPending();
  const length = encodedLength() - start;
  const first = takeFrame(encodingFailed() ? u32.MAX_VALUE : length);
  if (first == 0) return;
  memory.copy(first, encodedStart() + start, length);
  for (let frame = first; frame < first + length; frame += frameLength(frame)) {
    if (recordFlags(held) & FLAG_TOMBSTONE) store<u8>(frame, load<u8>(frame, FRAME_AT.flags) | <u8>FRAME_TOMBSTONE, FRAME_AT.flags);
    if (!isVisible || frame + frameLength(frame) < first + length) store<u16>(frame, <u16>AUX_FORGOTTEN, FRAME_AT.aux);
  }
}
