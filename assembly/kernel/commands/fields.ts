// Shortcuts for the hash commands with a FIELDS list: HTTL, HEXPIRE and their variants, HPERSIST,
// HGETEX, HSETEX and HGETDEL.

import { expiredUpTo, now } from "../clock";
import { expiryOf, valueAt, valueLength } from "../collections/element";
import { HASH } from "../collections/kinds";
import { parsedInteger } from "../number";
import { elementHash, knowHash } from "../records/key-hash";
import { BULK_OVERHEAD, noRoom, outEnd, outNext, replyArray, replyBulkCalled, replyInteger, replyNull, setOutput } from "../reply";
import { record, settle } from "../types/collection";
import { fieldExpire } from "../types/fields";
import { find, remove } from "../types/named";
import { hasRoomFor, OTHER, peekKey } from "./collection";
import { argument, argumentLength, DONE, HOST, readInteger, refuse, touch, WORD_EX, WORD_EXAT, WORD_PX, WORD_PXAT, wordAt } from "./command";
import { commandHset } from "./hashes";
import { addArgument, beginWords, finishRead, hasFailed, isAdmitted, leaveToHost, wordCount, words } from "./shortcut";

const WORD_FIELDS: u64 = 0x73646c656966;
const WORD_PERSIST: u64 = 0x74736973726570;
const MAX_FIELDS: u32 = 256;
/** The maximum length of an integer reply. */
const INTEGER_BYTES: u32 = 24;
/** The host handles later times, which may exceed the latest expiry that a field can have. */
const MAX_TIME_MS: u64 = 1 << 46;

// The reply codes for a field.
const MISSING: i64 = -2;
const NO_EXPIRY: i64 = -1;
const EXPIRY_SET: i64 = 1;

/**
 * Opens the hash at argv[1] for the fields from argv[first] on. Returns false unless the command is
 * valid, and the output has space for one integer per field.
 */
function openFields(argv: u32, argc: u32, hash: u32, first: u32): bool {
  const count = argc - first;
  return hasFields(argv, first, count) && hasRoomFor(count * INTEGER_BYTES) && peekKey(argv, 1, hash, HASH) != OTHER;
}

/** Returns true if FIELDS and `count` precede argv[first], and the fields are not too many. */
function hasFields(argv: u32, first: u32, count: u32): bool {
  return count <= MAX_FIELDS && wordAt(argv, first - 2) == WORD_FIELDS && readInteger(argv, first - 1) && parsedInteger == <i64>count;
}

/** Returns the element of the field in an argument, or 0. */
function findField(argv: u32, index: u32): u32 {
  return record == 0 ? 0 : find(argument(argv, index), argumentLength(argv, index));
}

export function commandHttl(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiries(argv, argc, hash, 1000, now);
}
export function commandHpttl(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiries(argv, argc, hash, 1, now);
}
export function commandHexpiretime(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiries(argv, argc, hash, 1000, 0);
}
export function commandHpexpiretime(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiries(argv, argc, hash, 1, 0);
}

/** Replies with the time from `since` to the expiry of each field, in units of `unit` ms. */
function replyExpiries(argv: u32, argc: u32, hash: u32, unit: f64, since: u64): i32 {
  if (!openFields(argv, argc, hash, 4)) return HOST;
  replyArray(argc - 4);
  for (let i: u32 = 4; i < argc; i++) {
    const element = findField(argv, i);
    const expiry: u64 = element == 0 ? 0 : expiryOf(element);
    if (expiry == 0) replyInteger(element == 0 ? MISSING : NO_EXPIRY);
    else replyInteger(<i64>floor((<f64>expiry - <f64>since + unit / 2) / unit));
  }
  return finishRead(record, false);
}

export function commandHexpire(argv: u32, argc: u32, hash: u32): i32 {
  return expireFields(argv, argc, hash, WORD_EX);
}
export function commandHpexpire(argv: u32, argc: u32, hash: u32): i32 {
  return expireFields(argv, argc, hash, WORD_PX);
}
export function commandHexpireat(argv: u32, argc: u32, hash: u32): i32 {
  return expireFields(argv, argc, hash, WORD_EXAT);
}
export function commandHpexpireat(argv: u32, argc: u32, hash: u32): i32 {
  return expireFields(argv, argc, hash, WORD_PXAT);
}
export function commandHpersist(argv: u32, argc: u32, hash: u32): i32 {
  return expireFields(argv, argc, hash, WORD_PERSIST);
}

/** `form` is the option of HGETEX that has the same meaning as the command. */
function expireFields(argv: u32, argc: u32, hash: u32, form: u64): i32 {
  const first: u32 = form == WORD_PERSIST ? 4 : 5;
  const expiry: u64 = form == WORD_PERSIST ? 0 : readExpiry(argv, 2, form);
  if ((first == 5 && expiry == 0) || !isAdmitted(argv, argc, 0) || !openFields(argv, argc, hash, first)) return HOST;
  const start = outNext;
  replyArray(argc - first);
  return setExpiries(argv, argc, first, 1, expiry, start, true);
}

/** Returns the expiry in an argument, in ms since the epoch, or 0 unless it is an ordinary future time. */
function readExpiry(argv: u32, index: u32, form: u64): u64 {
  const isAbsolute = form == WORD_EXAT || form == WORD_PXAT;
  const unit: u64 = form == WORD_EX || form == WORD_EXAT ? 1000 : 1;
  if ((!isAbsolute && form != WORD_EX && form != WORD_PX) || !readInteger(argv, index) || <u64>parsedInteger > MAX_TIME_MS) return 0;
  const expiry = <u64>parsedInteger * unit + (isAbsolute ? 0 : now);
  return expiry > expiredUpTo && expiry <= MAX_TIME_MS ? expiry : 0;
}

/**
 * Sets the expiry of every `step`th argument from argv[first] on, or clears it with 0. With
 * `replies`, adds each field's code to the reply, which began at `start`.
 */
function setExpiries(argv: u32, argc: u32, first: u32, step: u32, expiry: u64, start: u32, replies: bool): i32 {
  let hasChanged = false;
  let isWell = true;
  for (let i = first; i < argc && isWell; i += step) {
    const name = argument(argv, i);
    const length = argumentLength(argv, i);
    // The field is looked up several times, but hashed only once.
    knowHash(name, elementHash(name, length));
    const element = findField(argv, i);
    const code = element == 0 ? MISSING : expiry == 0 && expiryOf(element) == 0 ? NO_EXPIRY : EXPIRY_SET;
    if (replies) replyInteger(code);
    if (code == EXPIRY_SET) {
      isWell = fieldExpire(name, length, <f64>expiry);
      hasChanged = true;
    }
    knowHash(0, 0);
  }
  if (!isWell) {
    setOutput(start, outEnd);
    return refuse(noRoom());
  }
  if (hasChanged) settle();
  return DONE;
}

export function commandHgetex(argv: u32, argc: u32, hash: u32): i32 {
  const option = wordAt(argv, 2);
  const first: u32 = option == WORD_FIELDS ? 4 : option == WORD_PERSIST ? 5 : 6;
  const expiry: u64 = first == 6 ? readExpiry(argv, 3, option) : 0;
  if (argc <= first || (first == 6 && expiry == 0) || !mayWrite(argv, argc) || !openFields(argv, argc, hash, first)) return HOST;
  const start = outNext;
  replyArray(argc - first);
  for (let i = first; i < argc; i++) {
    const isThere = findField(argv, i) != 0;
    if (!hasRoomFor(isThere ? valueLength : 0)) return leaveToHost(start);
    if (isThere) replyBulkCalled(valueAt, valueLength);
    else replyNull();
  }
  return first == 4 ? DONE : setExpiries(argv, argc, first, 1, expiry, start, false);
}

export function commandHsetex(argv: u32, argc: u32, hash: u32): i32 {
  const option = wordAt(argv, 2);
  const first: u32 = option == WORD_FIELDS ? 4 : 6;
  const expiry: u64 = first == 6 ? readExpiry(argv, 3, option) : 0;
  if (argc <= first || (first == 6 && expiry == 0) || argc - first > MAX_FIELDS || !mayWrite(argv, argc)) return HOST;
  if (!hasFields(argv, first, (argc - first) >> 1) || argc & 1 || peekKey(argv, 1, hash, HASH) == OTHER) return HOST;
  beginWords(argument(argv, 1), argumentLength(argv, 1));
  for (let i = first; i < argc; i++) addArgument(argv, i);
  const start = outNext;
  commandHset(words, wordCount, hash);
  if (hasFailed(start)) return DONE;
  setOutput(start, outEnd);
  replyInteger(1);
  return expiry == 0 ? DONE : setExpiries(argv, argc, first, 2, expiry, start, false);
}

/** Returns false if memory is short, or if the host would take the key for the word FIELDS. */
function mayWrite(argv: u32, argc: u32): bool {
  return wordAt(argv, 1) != WORD_FIELDS && isAdmitted(argv, argc, 0);
}

export function commandHgetdel(argv: u32, argc: u32, hash: u32): i32 {
  if (!openFields(argv, argc, hash, 4)) return HOST;
  // A removal cannot be undone, so the whole reply must be known to fit.
  let bytes = (argc - 4) * BULK_OVERHEAD;
  for (let i: u32 = 4; i < argc; i++) {
    if (findField(argv, i) != 0) bytes += valueLength;
    if (!hasRoomFor(bytes)) return HOST;
  }
  if (record != 0) touch(record);
  let hasChanged = false;
  replyArray(argc - 4);
  for (let i: u32 = 4; i < argc; i++) {
    if (findField(argv, i) == 0) {
      replyNull();
      continue;
    }
    replyBulkCalled(valueAt, valueLength);
    remove(argument(argv, i), argumentLength(argv, i));
    hasChanged = true;
  }
  if (hasChanged) settle();
  return DONE;
}
