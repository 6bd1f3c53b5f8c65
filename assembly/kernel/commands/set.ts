// SET, SETNX, SETEX, PSETEX, GETSET, MSET: writing string values. The host runs a SET with IFEQ or
// another comparison.

import { mintStamp, nodeIndex, now } from "../clock";
import { recordStampWith } from "../table/digests";
import { copyBytes } from "../memory/bytes";
import { entryOverwrite, entryWrite } from "../table/entries";
import { COMPARING_LOG, FILTERS_LOG, logVersion, NO_LOG } from "../log-version";
import { parsedInteger, parseInteger } from "../number";
import { storedExpiry } from "../records/far-expiry";
import { recordBytes, recordExpiry, recordKey, recordValue, recordValueLength } from "../records/record";
import {
  NOT_AN_INTEGER,
  outEnd,
  outNext,
  replyBulkCalled,
  noRoom,
  replyError,
  replyErrorWith,
  replyInteger,
  replyNull,
  replyOk,
  setOutput,
  SYNTAX_ERROR,
  WRONG_TYPE,
} from "../reply";
import { hasRoom, makeRoom } from "../table/room";
import { CHARGED_SLOT_BYTES, hintedSlot } from "../table/table";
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
  WORD_EX,
  WORD_EXAT,
  WORD_GET,
  WORD_IFDEQ,
  WORD_IFDNE,
  WORD_IFEQ,
  WORD_IFNE,
  WORD_KEEPTTL,
  WORD_NX,
  WORD_PX,
  WORD_PXAT,
  WORD_XX,
  word,
} from "./command";
import { roomFor } from "./get";

const OPTION_NX: u32 = 1;
const OPTION_XX: u32 = 2;
const OPTION_GET: u32 = 4;
const OPTION_KEEPTTL: u32 = 8;
/** IFEQ, IFNE, IFDEQ or IFDNE. */
const OPTION_COMPARISON: u32 = 16;

// The forms of an expiry.
const FORM_EX: i32 = 5;
const FORM_PX: i32 = 6;
const FORM_EXAT: i32 = 7;
const FORM_PXAT: i32 = 8;

/** Stores argv[value] at the key argv[key]. Returns false at the memory ceiling. */
function write(argv: u32, key: u32, hash: u32, value: u32, expiry: u64): bool {
  const length = argumentLength(argv, value);
  const record = entryWrite(database, hash, argument(argv, key), argumentLength(argv, key), length, 0, expiry, 0);
  if (record == 0) return false;
  copyBytes(recordKey(record) + argumentLength(argv, key), argument(argv, value), length);
  return true;
}

/**
 * Fast path that overwrites the existing value of argv[1] with argv[2]. Returns false, with nothing
 * changed, if the caller must use write().
 */
// @ts-ignore: decorator
@inline
function overwrite(argv: u32): bool {
  const slot = hintedSlot();
  const keyLength = argumentLength(argv, 1);
  const length = argumentLength(argv, 2);
  if (slot == 0 || !hasRoom(recordBytes(keyLength, length))) return false;
  const record = entryOverwrite(slot, database, argument(argv, 1), keyLength, argument(argv, 2), length);
  if (record == 0) return false;
  recordStampWith(record, mintStamp(), <u64>nodeIndex);
  return true;
}

/** Makes memory available for an entry with the key argv[key] and the value argv[value]. */
// @ts-ignore: decorator
@inline
function roomToWrite(argv: u32, key: u32, value: u32): bool {
  return makeRoom(recordBytes(argumentLength(argv, key), argumentLength(argv, value)));
}

function outOfMemory(): i32 {
  replyError(noRoom());
  return DONE;
}

function refuseSyntax(): bool {
  replyError(SYNTAX_ERROR);
  return false;
}

/** The result of readExpiry(), in the form that entries store. */
export let expiryRead: u64 = 0;

/**
 * Parses a relative or absolute expiry in units of `unit` ms. Writes an error reply and returns
 * false if it is not an integer, is not positive, or overflows 64 bits of milliseconds.
 */
export function readExpiry(argv: u32, index: u32, unit: i64, absolute: bool): bool {
  if (!parseInteger(argument(argv, index), argumentLength(argv, index))) {
    replyError(NOT_AN_INTEGER);
    return false;
  }
  const base: i64 = absolute ? 0 : <i64>now;
  if (parsedInteger <= 0 || parsedInteger > (i64.MAX_VALUE - base) / unit) {
    replyErrorWith("ERR invalid expire time in '", argument(argv, 0), argumentLength(argv, 0), "' command");
    return false;
  }
  expiryRead = storedExpiry(<u64>(parsedInteger * unit + base));
  return true;
}

export function commandSet(argv: u32, argc: u32, hash: u32): i32 {
  if (argc == 3) {
    if (overwrite(argv)) {
      replyOk();
      return DONE;
    }
    if (!roomToWrite(argv, 1, 2) || !write(argv, 1, hash, 2, 0)) return outOfMemory();
    replyOk();
    return DONE;
  }
  if (!readSetOptions(argv, argc)) return DONE;
  if (optionsRead == OPTION_COMPARISON) return HOST;
  return setWith(argv, hash, 2, optionsRead, expiryRead);
}

/** The options that readSetOptions() read. */
let optionsRead: u32 = 0;

/**
 * Parses the options and expiry of SET. Returns false after writing an error reply. At a comparison,
 * it stops and reports only OPTION_COMPARISON.
 */
function readSetOptions(argv: u32, argc: u32): bool {
  let options: u32 = 0;
  let form: i32 = 0;
  let expiryAt: u32 = 0;
  for (let i: u32 = 3; i < argc; i++) {
    const index = wordIndex(word(argument(argv, i), argumentLength(argv, i)));
    if (index >= FORM_EX) {
      // Only one form of expiry is allowed, though it may be repeated, and none with KEEPTTL.
      i++;
      if ((options & OPTION_KEEPTTL) != 0 || (form != 0 && form != index) || i == argc) return refuseSyntax();
      form = index;
      expiryAt = i;
      continue;
    }
    if (index < 0) return refuseSyntax();
    const option: u32 = 1 << index;
    if (option == OPTION_COMPARISON) {
      if (logVersion != NO_LOG && logVersion < COMPARING_LOG) return refuseSyntax();
      optionsRead = option;
      return true;
    }
    const excluded =
      (option == OPTION_NX && (options & OPTION_XX) != 0) ||
      (option == OPTION_XX && (options & OPTION_NX) != 0) ||
      (option == OPTION_KEEPTTL && form != 0);
    if (excluded) return refuseSyntax();
    options |= option;
  }
  optionsRead = options;
  expiryRead = 0;
  if (form == 0) return true;
  const unit: i64 = form == FORM_EX || form == FORM_EXAT ? 1000 : 1;
  return readExpiry(argv, expiryAt, unit, form >= FORM_EXAT);
}

/** Returns true if a SET is independent of the existing value: its only option is an expiry. */
export function isBlindSet(argv: u32, argc: u32): bool {
  for (let i: u32 = 3; i < argc; i++) {
    const index = wordIndex(word(argument(argv, i), argumentLength(argv, i)));
    if (index >= 0 && index < FORM_EX) return false;
  }
  return true;
}

/**
 * Parses the expiry of a write that is not applied on this node: a blind SET (`unit` 0), SETEX
 * (1000) or PSETEX (1). Sets `expiryRead` to ms since the epoch, or 0 for no expiry. Returns false
 * after writing an error reply.
 */
export function readBlindExpiry(argv: u32, argc: u32, unit: i64): bool {
  if (unit != 0) return readExpiry(argv, 2, unit, false);
  expiryRead = 0;
  return argc == 3 || readSetOptions(argv, argc);
}

/** Identifies an option of SET. Returns the bit number of its OPTION_, its FORM_, or -1. */
function wordIndex(option: u64): i32 {
  if (option == WORD_NX) return 0;
  if (option == WORD_XX) return 1;
  if (option == WORD_GET) return 2;
  if (option == WORD_KEEPTTL) return 3;
  if (option == WORD_EX) return FORM_EX;
  if (option == WORD_PX) return FORM_PX;
  if (option == WORD_EXAT) return FORM_EXAT;
  if (option == WORD_PXAT) return FORM_PXAT;
  if (option == WORD_IFEQ || option == WORD_IFNE) return 4;
  const hasDigests = logVersion == NO_LOG || logVersion >= FILTERS_LOG;
  if (hasDigests && (option == WORD_IFDEQ || option == WORD_IFDNE)) return 4;
  return -1;
}

/** Runs SET with parsed options: stores argv[value] at argv[1] if the options allow it. */
function setWith(argv: u32, hash: u32, value: u32, options: u32, expiry: u64): i32 {
  const getting = (options & OPTION_GET) != 0;
  let record = findKey(argv, 1, hash);
  if (getting && record != 0 && isObject(record)) {
    replyError(WRONG_TYPE);
    return DONE;
  }
  if (getting && record != 0) {
    const room = roomFor(recordValueLength(record));
    // Only the host can send a value this large. The host reads the value before it writes.
    if (room != DONE) return room == FULL ? FULL : HOST;
  }
  const writes = !((options & OPTION_NX && record != 0) || (options & OPTION_XX && record == 0));
  if (writes && !roomToWrite(argv, 1, value)) return outOfMemory();
  // Freeing memory may have evicted or moved the entry.
  if (writes && record != 0) record = findKey(argv, 1, hash);
  const before = outNext;
  if (getting) {
    if (record == 0) replyNull();
    else replyBulkCalled(recordValue(record), recordValueLength(record));
  }
  if (!writes) {
    if (!getting) replyNull();
    return DONE;
  }
  if (options & OPTION_KEEPTTL && record != 0) expiry = recordExpiry(record);
  if (!write(argv, 1, hash, value, expiry)) {
    setOutput(before, outEnd);
    return outOfMemory();
  }
  if (!getting) replyOk();
  return DONE;
}

export function commandSetnx(argv: u32, argc: u32, hash: u32): i32 {
  if (findKey(argv, 1, hash) != 0) {
    replyInteger(0);
    return DONE;
  }
  if (!roomToWrite(argv, 1, 2) || !write(argv, 1, hash, 2, 0)) return outOfMemory();
  replyInteger(1);
  return DONE;
}

export function commandSetex(argv: u32, argc: u32, hash: u32): i32 {
  return setExpiring(argv, hash, 1000);
}

export function commandPsetex(argv: u32, argc: u32, hash: u32): i32 {
  return setExpiring(argv, hash, 1);
}

/**
 * Runs SETEX or PSETEX. The arguments are the key, the TTL in units of `unit` ms, and the value.
 */
function setExpiring(argv: u32, hash: u32, unit: i64): i32 {
  if (!readExpiry(argv, 2, unit, false)) return DONE;
  return setWith(argv, hash, 3, 0, expiryRead);
}

export function commandGetset(argv: u32, argc: u32, hash: u32): i32 {
  return setWith(argv, hash, 2, OPTION_GET, 0);
}

export function commandMset(argv: u32, argc: u32, hash: u32): i32 {
  let needed: u64 = 0;
  for (let i: u32 = 1; i < argc; i += 2) needed += recordBytes(argumentLength(argv, i), argumentLength(argv, i + 1)) + CHARGED_SLOT_BYTES;
  if (needed > 0xffffffff || !makeRoom(<u32>needed)) return outOfMemory();
  for (let i: u32 = 1; i < argc; i += 2) {
    if (!write(argv, i, hashOf(argv, i), i + 1, 0)) return outOfMemory();
  }
  replyOk();
  return DONE;
}
