// Commands on parts of a string (GETRANGE, SETRANGE, GETBIT and SETBIT), and GETEX and TYPE.

import { MEMORY } from "../../generated/table";
import { expiredUpTo } from "../clock";
import { HASH, LIST, MODULE, SET, SORTED_SET, STREAM } from "../collections/kinds";
import { kindOf } from "../collections/shape";
import { parsedInteger } from "../number";
import {
  FLAG_RAW,
  FLAG_TAGGED,
  recordBytes,
  recordExpiry,
  recordFlags,
  recordRoom,
  recordSetFlags,
  recordSetValueLength,
  recordValue,
  recordValueLength,
} from "../records/record";
import { noRoom, NOT_AN_INTEGER, outEnd, outNext, replyError, replyText, setOutput, STRING_TOO_LONG, WRONG_TYPE } from "../reply";
import { entryChanged, entryRemove, entrySetExpiry, entryWrite, foundSlot } from "../table/entries";
import { noteHit } from "../table/lookups";
import { makeRoom } from "../table/room";
import { replyValue } from "./collection";
import {
  answer,
  argument,
  argumentLength,
  database,
  DONE,
  findKey,
  FULL,
  HOST,
  isObject,
  maxValueBytes,
  readInteger,
  refuse,
  touch,
  WORD_EX,
  WORD_EXAT,
  WORD_PX,
  WORD_PXAT,
  wordAt,
} from "./command";
import { commandGet, roomFor } from "./get";
import { expiryRead, readExpiry } from "./set";
import { RING } from "../features";
import { undoSaveBytes } from "../table/undo-log";

/** A growing string reserves as many free bytes as it has, up to this limit. */
const MAX_SLACK_BYTES: u32 = MEMORY.maxSlackBytes;
const WORD_PERSIST: u64 = 0x74736973726570;

export function commandGetrange(argv: u32, argc: u32, hash: u32): i32 {
  if (!readInteger(argv, 2)) return refuse(NOT_AN_INTEGER);
  const start = parsedInteger;
  if (!readInteger(argv, 3)) return refuse(NOT_AN_INTEGER);
  const end = parsedInteger;
  const record = findKey(argv, 1, hash);
  if (record != 0 && isObject(record)) return refuse(WRONG_TYPE);
  const all: i64 = record == 0 ? 0 : <i64>recordValueLength(record);
  let first = start < 0 ? start + all : start;
  let last = end < 0 ? end + all : end;
  if (first < 0) first = 0;
  if (last < 0) last = 0;
  if (last >= all) last = all - 1;
  const isNothing = first > last || (start < 0 && end < 0 && start > end);
  const length = isNothing ? 0 : <u32>(last - first + 1);
  if (roomFor(length) == FULL) return FULL;
  noteHit(record);
  if (record != 0) touch(record);
  return replyValue(record == 0 ? 0 : recordValue(record) + <u32>first, length);
}

export function commandSubstr(argv: u32, argc: u32, hash: u32): i32 {
  return commandGetrange(argv, argc, hash);
}

export function commandSetrange(argv: u32, argc: u32, hash: u32): i32 {
  if (!readInteger(argv, 2)) return refuse(NOT_AN_INTEGER);
  const offset = parsedInteger;
  if (offset < 0) return refuse("ERR offset is out of range");
  const record = findKey(argv, 1, hash);
  if (record != 0 && isObject(record)) return refuse(WRONG_TYPE);
  const length = argumentLength(argv, 3);
  if (length == 0) {
    return answer(record == 0 ? 0 : recordValueLength(record));
  }
  if (<u64>offset + length > <u64>maxValueBytes) return refuse(STRING_TOO_LONG);
  undoSaveBytes(record, <u32>offset, <u32>offset + length);
  const written = extend(argv, hash, record, <u32>offset + length);
  if (written == 0) return refuse(noRoom());
  memory.copy(recordValue(written) + <u32>offset, argument(argv, 3), length);
  return answer(recordValueLength(written));
}

/**
 * Extends a string to at least `least` bytes, so that it can be changed in place. `record` is 0 if
 * the key is missing. Returns the record, or 0 if there is no memory.
 */
function extend(argv: u32, hash: u32, record: u32, least: u32): u32 {
  const before: u32 = record == 0 ? 0 : recordValueLength(record);
  const length = max(before, least);
  const keyLength = argumentLength(argv, 1);
  if (record != 0 && recordRoom(record) >= length) {
    let flags = recordFlags(record) | FLAG_RAW;
    if (length > before) {
      memory.fill(recordValue(record) + before, 0, length - before);
      recordSetValueLength(record, length);
      flags &= ~FLAG_TAGGED;
    }
    recordSetFlags(record, flags);
    entryChanged(record);
    touch(record);
    return record;
  }
  const slack = record == 0 ? 0 : min(length, MAX_SLACK_BYTES);
  if (!makeRoom(recordBytes(keyLength, length + slack))) return 0;
  // Freeing memory may have moved or evicted the string.
  const old = findKey(argv, 1, hash);
  const kept: u32 = old == 0 ? 0 : recordValueLength(old);
  const expiry: u64 = old == 0 ? 0 : recordExpiry(old);
  const written = entryWrite(database, hash, argument(argv, 1), keyLength, length, FLAG_RAW, expiry, slack);
  if (written == 0) return 0;
  if (old != 0) memory.copy(recordValue(written), recordValue(old), kept);
  memory.fill(recordValue(written) + kept, 0, length - kept);
  return written;
}

/** Parses the bit offset in argv[2]. Returns -1 if it has written an error reply. */
function readBit(argv: u32): i64 {
  const isWell = readInteger(argv, 2);
  if (isWell && parsedInteger >= 0 && parsedInteger < <i64>maxValueBytes << 3) return parsedInteger;
  replyError("ERR bit offset is not an integer or out of range");
  return -1;
}

/** Returns a bit of a string. Bits after the end are 0. */
function bitOf(record: u32, bit: i64): u32 {
  if (record == 0 || bit >> 3 >= <i64>recordValueLength(record)) return 0;
  return (<u32>load<u8>(recordValue(record) + <u32>(bit >> 3)) >> (7 - (<u32>bit & 7))) & 1;
}

export function commandGetbit(argv: u32, argc: u32, hash: u32): i32 {
  const bit = readBit(argv);
  if (bit < 0) return DONE;
  const record = findKey(argv, 1, hash);
  if (record != 0 && isObject(record)) return refuse(WRONG_TYPE);
  noteHit(record);
  if (record != 0) touch(record);
  return answer(bitOf(record, bit));
}

export function commandSetbit(argv: u32, argc: u32, hash: u32): i32 {
  const bit = readBit(argv);
  if (bit < 0) return DONE;
  const value = argument(argv, 3);
  const isBit = argumentLength(argv, 3) == 1 && <u32>load<u8>(value) - 48 < 2;
  if (!isBit) return refuse("ERR bit is not an integer or out of range");
  const on = <u32>load<u8>(value) - 48;
  const record = findKey(argv, 1, hash);
  if (record != 0 && isObject(record)) return refuse(WRONG_TYPE);
  const before = bitOf(record, bit);
  const length = <u32>(bit >> 3) + 1;
  // Skip the write if it would change nothing.
  if (before != on || record == 0 || recordValueLength(record) < length) {
    undoSaveBytes(record, length - 1, length);
    const written = extend(argv, hash, record, length);
    if (written == 0) return refuse(noRoom());
    const at = recordValue(written) + length - 1;
    const mask: u32 = 0x80 >> (<u32>bit & 7);
    store<u8>(at, <u8>(on != 0 ? load<u8>(at) | mask : load<u8>(at) & ~mask));
  }
  return answer(before);
}

export function commandGetex(argv: u32, argc: u32, hash: u32): i32 {
  if (argc == 2) return commandGet(argv, argc, hash);
  const option = wordAt(argv, 2);
  const persists = argc == 3 && option == WORD_PERSIST;
  const isAbsolute = option == WORD_EXAT || option == WORD_PXAT;
  const isExpiry = argc == 4 && (isAbsolute || option == WORD_EX || option == WORD_PX);
  const record = findKey(argv, 1, hash);
  // The host handles rare cases and errors.
  if ((!persists && !isExpiry) || record == 0 || isObject(record)) return HOST;
  const room = roomFor(recordValueLength(record));
  if (room != DONE) return room == FULL ? FULL : HOST;
  const unit: i64 = option == WORD_EX || option == WORD_EXAT ? 1000 : 1;
  if (isExpiry && !readExpiry(argv, 3, unit, isAbsolute)) return DONE;
  const start = outNext;
  commandGet(argv, argc, hash);
  if (isExpiry && expiryRead <= expiredUpTo) {
    entryRemove(database, foundSlot);
  } else if (isExpiry) {
    if (entrySetExpiry(database, foundSlot, expiryRead)) return DONE;
    setOutput(start, outEnd);
    return refuse(noRoom());
  } else if (recordExpiry(record) != 0) {
    entrySetExpiry(database, foundSlot, 0);
  }
  return DONE;
}

export function commandType(argv: u32, argc: u32, hash: u32): i32 {
  const record = findKey(argv, 1, hash);
  const kind: u32 = record == 0 || !isObject(record) ? 0 : kindOf(record);
  // Only the host knows the names of module types.
  if (kind >= MODULE) return HOST;
  noteHit(record);
  if (record == 0) replyText("+none\r\n");
  else if (kind == HASH) replyText("+hash\r\n");
  else if (kind == SET) replyText("+set\r\n");
  else if (kind == SORTED_SET) replyText("+zset\r\n");
  else if (kind == LIST) replyText("+list\r\n");
  else if (kind == STREAM) replyText("+stream\r\n");
  else replyText("+string\r\n");
  return DONE;
}
