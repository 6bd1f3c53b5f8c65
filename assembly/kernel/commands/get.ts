// GET, GETDEL, STRLEN, MGET: reading string values.

import { entryTouch } from "../table/accesses";
import { entryRemove, foundSlot } from "../table/entries";
import { noteHit } from "../table/lookups";
import { recordKey, recordValueLength } from "../records/record";
import {
  BULK_OVERHEAD,
  MIN_ROOM,
  outEnd,
  outNext,
  replyArray,
  replyBulk,
  replyBulkCalled,
  replyError,
  replyInteger,
  replyNull,
  replyText,
  WRONG_TYPE,
} from "../reply";
import {
  argument,
  argumentLength,
  database,
  DONE,
  findKey,
  FULL,
  hashOf,
  HOST,
  isObject,
  LARGE,
  setLarge,
  touch,
} from "./command";

/** Size of an output region in bytes. A larger reply never fits. */
export const OUTPUT_BYTES: u32 = 256 * 1024;

/** Returns DONE if a bulk string of `length` bytes fits in the output, else FULL or LARGE. */
// @ts-ignore: decorator
@inline
export function roomFor(length: u32): i32 {
  if (outEnd - outNext >= length + BULK_OVERHEAD) return DONE;
  return length + BULK_OVERHEAD > OUTPUT_BYTES ? LARGE : FULL;
}

export function commandGet(argv: u32, argc: u32, hash: u32): i32 {
  const record = findKey(argv, 1, hash);
  if (record == 0) {
    noteHit(0);
    replyNull();
    return DONE;
  }
  if (isObject(record)) {
    replyError(WRONG_TYPE);
    return DONE;
  }
  const length = recordValueLength(record);
  const value = recordKey(record) + argumentLength(argv, 1);
  const room = roomFor(length);
  if (room != DONE) {
    if (room == FULL) return FULL;
    noteHit(record);
    touch(record);
    setLarge(value, length);
    return LARGE;
  }
  noteHit(record);
  touch(record);
  replyBulk(value, length);
  return DONE;
}

export function commandGetdel(argv: u32, argc: u32, hash: u32): i32 {
  const record = findKey(argv, 1, hash);
  if (record != 0 && !isObject(record)) {
    const room = roomFor(recordValueLength(record));
    // The value must be copied before the entry is deleted. The host does that for large values.
    if (room != DONE) return room == FULL ? FULL : HOST;
  }
  const status = commandGet(argv, argc, hash);
  if (record != 0 && !isObject(record)) entryRemove(database, foundSlot);
  return status;
}

export function commandStrlen(argv: u32, argc: u32, hash: u32): i32 {
  const record = findKey(argv, 1, hash);
  noteHit(record);
  if (record != 0 && isObject(record)) {
    replyError(WRONG_TYPE);
    return DONE;
  }
  if (record != 0) touch(record);
  replyInteger(record == 0 ? 0 : recordValueLength(record));
  return DONE;
}

export function commandMget(argv: u32, argc: u32, hash: u32): i32 {
  // The total size of the values decides whether the kernel can write the reply.
  let needed: u64 = MIN_ROOM;
  for (let i: u32 = 1; i < argc; i++) {
    const record = findKey(argv, i, hashOf(argv, i));
    needed += record == 0 || isObject(record) ? 8 : recordValueLength(record) + BULK_OVERHEAD;
    if (needed > OUTPUT_BYTES) return HOST;
  }
  if (needed > outEnd - outNext) return FULL;
  replyArray(argc - 1);
  for (let i: u32 = 1; i < argc; i++) {
    const record = findKey(argv, i, hashOf(argv, i));
    noteHit(record);
    if (record == 0 || isObject(record)) {
      replyNull();
      continue;
    }
    touch(record);
    replyBulkCalled(recordKey(record) + argumentLength(argv, i), recordValueLength(record));
  }
  return DONE;
}

/** Counts the keys in argv[1…] that exist. A key that is named twice counts twice. */
export function commandExists(argv: u32, argc: u32, hash: u32): i32 {
  return countKeys(argv, argc, false);
}

export function commandTouch(argv: u32, argc: u32, hash: u32): i32 {
  return countKeys(argv, argc, true);
}

function countKeys(argv: u32, argc: u32, touching: bool): i32 {
  let found: u32 = 0;
  for (let i: u32 = 1; i < argc; i++) {
    const record = findKey(argv, i, hashOf(argv, i));
    noteHit(record);
    if (record == 0) continue;
    found++;
    // TOUCH updates the access clock even with CLIENT NO-TOUCH.
    if (touching) entryTouch(record);
  }
  replyInteger(found);
  return DONE;
}

/** Replies with the argument, as ECHO does, or with PONG if there is none. */
export function commandPing(argv: u32, argc: u32, hash: u32): i32 {
  if (argc == 2) return commandEcho(argv, argc, hash);
  replyText("+PONG\r\n");
  return DONE;
}

export function commandEcho(argv: u32, argc: u32, hash: u32): i32 {
  const length = argumentLength(argv, 1);
  const room = roomFor(length);
  if (room != DONE) return room == FULL ? FULL : HOST;
  replyBulkCalled(argument(argv, 1), length);
  return DONE;
}
