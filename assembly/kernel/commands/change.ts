// INCR, DECR, INCRBY, DECRBY and APPEND: string writes whose result depends on the current value.

import { MEMORY } from "../../generated/table";
import { DECIMAL } from "../counters/amounts";
import { RING } from "../features";
import { copyCalled } from "../memory/bytes";
import { integerLength, parsedInteger, parseInteger, putInteger, writeInteger } from "../number";
import { effectsOn } from "../records/journal";
import {
  FLAG_RAW,
  FLAG_TAGGED,
  isMerged,
  isPlainIn,
  nextAccess,
  recordBytes,
  recordExpiry,
  recordFlags,
  recordRoom,
  recordSetAccess,
  recordSetFlags,
  recordSetValueLength,
  recordValue,
  recordValueLength,
} from "../records/record";
import { noRoom, NOT_AN_INTEGER, outEnd, outNext, replyInteger, setOutput, STRING_TOO_LONG, WRONG_TYPE } from "../reply";
import { writeCounterString } from "../table/counter-strings";
import { entryChanged, entryWrite } from "../table/entries";
import { makeRoom } from "../table/room";
import {
  answer,
  argument,
  argumentLength,
  database,
  DONE,
  findKey,
  isObject,
  maxValueBytes,
  refuse,
  touch,
} from "./command";

/** APPEND reserves as many free bytes as the value has, up to this limit. */
const MAX_SLACK_BYTES: u32 = MEMORY.maxSlackBytes;

export function commandIncr(argv: u32, argc: u32, hash: u32): i32 {
  return incrementBy(argv, hash, 1);
}

export function commandDecr(argv: u32, argc: u32, hash: u32): i32 {
  return incrementBy(argv, hash, -1);
}

export function commandIncrby(argv: u32, argc: u32, hash: u32): i32 {
  return incrementByArgument(argv, hash, false);
}

export function commandDecrby(argv: u32, argc: u32, hash: u32): i32 {
  return incrementByArgument(argv, hash, true);
}

/** Increments a key by argv[2], or decrements it if `negated` is true. */
function incrementByArgument(argv: u32, hash: u32, negated: bool): i32 {
  if (!parseInteger(argument(argv, 2), argumentLength(argv, 2))) {
    return refuse(NOT_AN_INTEGER);
  }
  if (negated && parsedInteger == i64.MIN_VALUE) {
    return refuse("ERR decrement would overflow");
  }
  return incrementBy(argv, hash, negated ? -parsedInteger : parsedInteger);
}

/** The result of an increment as text. */
const sumText: u32 = <u32>memory.data(32, 8);

function incrementBy(argv: u32, hash: u32, by: i64): i32 {
  const keyLength = argumentLength(argv, 1);
  if (!makeRoom(recordBytes(keyLength, 24))) {
    return refuse(noRoom());
  }
  const record = findKey(argv, 1, hash);
  let value: i64 = 0;
  let expiry: u64 = 0;
  if (record != 0) {
    if (isObject(record)) {
      return refuse(WRONG_TYPE);
    }
    const digits = recordValue(record);
    const length = recordValueLength(record);
    if (!parseInteger(digits, length)) {
      return refuse(NOT_AN_INTEGER);
    }
    value = parsedInteger;
    if ((!RING || !(effectsOn || isMerged(record))) && countOn(record, digits, length, value, by)) return DONE;
    expiry = recordExpiry(record);
  }
  if ((by > 0 && value > i64.MAX_VALUE - by) || (by < 0 && value < i64.MIN_VALUE - by)) {
    return refuse("ERR increment or decrement would overflow");
  }
  value += by;
  if (RING && writeCounterString(database, argument(argv, 1), keyLength, sumText, putInteger(sumText, value) - sumText, DECIMAL)) {
    return answer(value);
  }
  const written = entryWrite(database, hash, argument(argv, 1), keyLength, integerLength(value), 0, expiry, 0);
  if (written == 0) {
    return refuse(noRoom());
  }
  writeInteger(recordValue(written), value);
  replyInteger(value);
  return DONE;
}

/**
 * Updates a counter in place by copying the digits of the reply. Returns false, with nothing
 * changed, if the number of digits changes, a number is negative, or the record has flags.
 */
// @ts-ignore: decorator
@inline
function countOn(record: u32, digits: u32, length: u32, value: i64, by: i64): bool {
  const sum = value + by;
  // An overflow also gives a negative sum.
  if ((value | sum) < 0 || !isPlainIn(record, database)) return false;
  const reply = outNext;
  replyInteger(sum);
  if (outNext - reply != length + 3) {
    setOutput(reply, outEnd);
    return false;
  }
  copyCalled(digits, reply + 1, length);
  recordSetAccess(record, nextAccess(record), recordFlags(record));
  entryChanged(record);
  return true;
}

export function commandAppend(argv: u32, argc: u32, hash: u32): i32 {
  const keyLength = argumentLength(argv, 1);
  const added = argumentLength(argv, 2);
  let old = findKey(argv, 1, hash);
  if (old != 0 && isObject(old)) {
    return refuse(WRONG_TYPE);
  }
  let before: u32 = old == 0 ? 0 : recordValueLength(old);
  if (<u64>before + <u64>added > <u64>maxValueBytes) {
    return refuse(STRING_TOO_LONG);
  }
  if (old != 0 && recordRoom(old) >= before + added) {
    // The record already owns the bytes after the value, so no memory is needed.
    memory.copy(recordValue(old) + before, argument(argv, 2), added);
    recordSetValueLength(old, before + added);
    recordSetFlags(old, (recordFlags(old) & ~FLAG_TAGGED) | FLAG_RAW);
    entryChanged(old);
    touch(old);
    replyInteger(before + added);
    return DONE;
  }
  let slack: u32 = 0;
  if (old != 0) slack = before + added < MAX_SLACK_BYTES ? before + added : MAX_SLACK_BYTES;
  if (!makeRoom(recordBytes(keyLength, before + added + slack))) {
    return refuse(noRoom());
  }
  // Freeing memory may have moved or evicted the entry.
  old = findKey(argv, 1, hash);
  if (old == 0) before = 0;
  const length = before + added;
  const expiry: u64 = old == 0 ? 0 : recordExpiry(old);
  const flags: u32 = old == 0 ? 0 : FLAG_RAW;
  const written = entryWrite(database, hash, argument(argv, 1), keyLength, length, flags, expiry, slack);
  if (written == 0) {
    return refuse(noRoom());
  }
  const value = recordValue(written);
  if (old != 0) memory.copy(value, recordValue(old), before);
  memory.copy(value + before, argument(argv, 2), added);
  replyInteger(length);
  return DONE;
}
