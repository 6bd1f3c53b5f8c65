// Begins and ends the undo log of a script on a standalone node or in a strict database
// (table/lone-undo-log.ts). Undoing restores the records with their stamps, and removes the script's
// frames from the change feed, so the table equals that of a member that never applied the writes.

import { followStamp, lastStamp } from "./clock";
import { beginBlockLog, blockLogLength, breakLog, canUndo, copyAt } from "./collections/block-log";
import { commitBlocks, restoreBlocks } from "./collections/block-undo";
import { changesOn, moveLeftOut, tellPending } from "./disk/changes";
import { frames, framesLength, untakeFrame } from "./disk/region";
import { logVersion, NO_LOG } from "./log-version";
import { liftCeiling } from "./memory/pages";
import { arenaFree, arenaTake } from "./records/arena";
import { keyHash } from "./records/key-hash";
import {
  recordBodyLength,
  recordKey,
  recordKeyLength,
  recordSize,
  recordValue,
} from "./records/record";
import {
  FRAME_WRITE,
  frameDatabase,
  frameKey,
  frameKeyLength,
  frameLength,
  frameType,
} from "./ring/links/frames";
import { noteDirty } from "./table/dirty-keys";
import { GONE, listingChanges } from "./table/listing";
import {
  CHANGE_BYTES,
  CHANGE_LENGTH,
  CHANGE_OFFSET,
  clearKeyLog,
  DATABASE,
  findLoneKey,
  firstFrame,
  FRAMES_LENGTH,
  HAS_VALUE,
  HASH,
  logKey,
  MADE_COUNT,
  MARKS,
  NEWEST_CHANGE,
  newestLoneKey,
  PREVIOUS_KEY,
  RECORD_COPY,
  RESTORED,
  STATE,
  VALUE_COPY,
  WAS_MISSING,
} from "./table/lone-undo-log";
import { LISTS, madeCountAt, observers } from "./table/observers";
import { MARK_VOLATILE, slotRecord, slotSet, tableFind, tableRemove } from "./table/table";
import { tableInsert, tableReserve } from "./table/table-grow";
import { noteGoneMembers } from "./types/gone-members";

let stampBefore: u64 = 0;

/** Starts to log the commands that undoWriting() marks. undoEnd() must follow. */
export function undoBegin(): void {
  stampBefore = lastStamp;
  beginBlockLog();
}

/** Logs a key of the host's next command, so that its look-ups do not grow the memory under the host's views. */
export function undoSaveKey(database: u32, key: u32, length: u32): void {
  const hash = keyHash(key, length);
  logKey(database, hash, key, length, tableFind(database, hash, key, length));
}

/**
 * Ends the log. With `undoes`, restores the keys, and returns true if all have been restored. The
 * writes stay if the log is incomplete.
 */
export function undoEnd(undoes: bool): bool {
  let isUndone = false;
  if (undoes && canUndo) {
    const wasLifted = liftCeiling(1);
    if (allocateRecords()) isUndone = restoreAll();
    liftCeiling(wasLifted);
  }
  if (newestLoneKey == 0 && blockLogLength == 0) {
    breakLog();
  } else {
    commitBlocks();
    clearKeyLog();
  }
  return isUndone;
}

function previousOf(key: u32): u32 {
  return load<u32>(copyAt(key), PREVIOUS_KEY);
}

function slotOf(entry: u32): u32 {
  const copy = entry + RECORD_COPY;
  return tableFind(
    load<u32>(entry, DATABASE),
    load<u32>(entry, HASH),
    recordKey(copy),
    recordKeyLength(copy),
  );
}

/** Allocates the records that cannot be restored in place. Returns false, with nothing changed, if there is no memory. */
function allocateRecords(): bool {
  let key = newestLoneKey;
  for (; key != 0; key = previousOf(key)) {
    const entry = copyAt(key);
    if (load<u32>(entry, STATE) == WAS_MISSING) continue;
    const slot = slotOf(entry);
    const size = recordSize(entry + RECORD_COPY);
    if (slot != 0 && recordSize(slotRecord(slot)) == size) continue;
    const record = arenaTake(size);
    if (record == 0) break;
    store<u32>(entry, record, RESTORED);
  }
  if (key == 0) return true;
  for (key = newestLoneKey; key != 0; key = previousOf(key)) {
    const record = load<u32>(copyAt(key), RESTORED);
    if (record != 0) arenaFree(record);
  }
  return false;
}

function restoreAll(): bool {
  if (changesOn && newestLoneKey != 0) removeFrames();
  restoreBlocks();
  // The new keys go first, which makes space in the index for the deleted keys.
  for (let key = newestLoneKey; key != 0; key = previousOf(key)) {
    if (load<u32>(copyAt(key), STATE) == WAS_MISSING) removeKey(copyAt(key));
  }
  let isComplete = true;
  for (let key = newestLoneKey; key != 0; key = previousOf(key)) {
    const entry = copyAt(key);
    if (load<u32>(entry, STATE) != WAS_MISSING && !restoreKey(entry)) isComplete = false;
    restoreMadeCount(entry);
  }
  // The other members of a strict database have not issued the script's stamps.
  if (logVersion != NO_LOG) followStamp(stampBefore);
  return isComplete;
}

/** Removes the frames of the logged keys. Those of keys that have expired or were evicted meanwhile stay. */
function removeFrames(): void {
  tellPending();
  let to = firstFrame;
  for (let from = firstFrame; from < framesLength;) {
    const frame = frames() + from;
    const length = frameLength(frame);
    if (!isOfScript(frame, from)) {
      memory.copy(frames() + to, frame, length);
      to += length;
    }
    from += length;
  }
  untakeFrame(to);
  moveLeftOut(firstFrame);
}

function isOfScript(frame: u32, offset: u32): bool {
  if (frameType(frame) != FRAME_WRITE) return false;
  const length = frameKeyLength(frame);
  const key = findLoneKey(
    frameDatabase(frame),
    keyHash(frameKey(frame), length),
    frameKey(frame),
    length,
  );
  return key != 0 && offset >= load<u32>(copyAt(key), FRAMES_LENGTH);
}

/** Removes a key that the script has created. restoreBlocks() has freed its blocks. */
function removeKey(entry: u32): void {
  const slot = slotOf(entry);
  if (slot == 0) return;
  const database = load<u32>(entry, DATABASE);
  const record = slotRecord(slot);
  if (observers & LISTS) listingChanges(database, slot, GONE);
  noteDirty(record);
  tableRemove(database, slot);
  arenaFree(record);
}

/** Returns false if there is no memory for the index. */
function restoreKey(entry: u32): bool {
  const database = load<u32>(entry, DATABASE);
  const marks = load<u32>(entry, MARKS);
  const copy = entry + RECORD_COPY;
  const slot = slotOf(entry);
  const current = slot == 0 ? 0 : slotRecord(slot);
  const restored = load<u32>(entry, RESTORED) != 0 ? load<u32>(entry, RESTORED) : current;
  if (slot != 0 && observers & LISTS) listingChanges(database, slot, marks & MARK_VOLATILE);
  const head = recordValue(copy) - copy;
  const value =
    load<u32>(entry, STATE) == HAS_VALUE
      ? copyAt(load<u32>(entry, VALUE_COPY))
      : recordValue(current);
  if (value != restored + head) memory.copy(restored + head, value, recordBodyLength(copy));
  memory.copy(restored, copy, head);
  for (
    let change = load<u32>(entry, NEWEST_CHANGE);
    change != 0;
    change = load<u32>(copyAt(change))
  ) {
    const at = copyAt(change);
    memory.copy(
      restored + head + load<u32>(at, CHANGE_OFFSET),
      at + CHANGE_BYTES,
      load<u32>(at, CHANGE_LENGTH),
    );
  }
  if (slot != 0) {
    slotSet(database, slot, restored, marks);
    if (restored != current) arenaFree(current);
  } else if (tableReserve(database, load<u32>(entry, HASH))) {
    tableInsert(database, load<u32>(entry, HASH), restored, marks);
  } else {
    arenaFree(restored);
    return false;
  }
  noteDirty(restored);
  noteGoneMembers(restored);
  return true;
}

function restoreMadeCount(entry: u32): void {
  const count = load<i32>(entry, MADE_COUNT);
  const copy = entry + RECORD_COPY;
  const at =
    count < 0
      ? 0
      : madeCountAt(
          load<u32>(entry, DATABASE),
          load<u32>(entry, HASH),
          recordKey(copy),
          recordKeyLength(copy),
        );
  if (at != 0) store<i32>(at, count);
}
