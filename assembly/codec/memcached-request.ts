// Parses requests of the memcached text protocol (doc/protocol.txt in memcached), both classic and
// meta commands.
//
//   set <key> <flags> <exptime> <bytes> [noreply] CR LF <data> CR LF          mg <key> <flags>* CR LF
//
// Lines end with LF or CR LF. memcachedRequest() reads one request and writes a record:
//
//   0 record size in words   1 command (index in COMMANDS), or IN_ERROR | status for a bad line
//   2 1 for noreply   3 client flags, or verbosity level
//   4, 5 exptime or delay (low, high word)   6, 7 cas or delta (low, high word)
//   8 offset of the data block, or of the bad line   9 its length
//   10 number of arguments   11… offset and length of each argument
//
// The arguments are the words after the command name: the keys first, then any remaining words of a
// meta command or stats. Parsed numbers and noreply are not included.

import { MEMCACHED, MEMCACHED_REQUEST_AT, MEMCACHED_STATUS, PARSED_AT } from "../generated/codec";
import { decimal, findByte, findWord, MAX_LINE_BYTES, readDecimal } from "./text";

/** Status of memcachedRequest(): a complete request was read. */
export const MEMCACHED_COMPLETE: i32 = 0;
/** The request continues past `end`. At least `memcachedWanted` more bytes are needed. */
export const MEMCACHED_INCOMPLETE: i32 = 1;
/** "ERROR": the command is unknown, or has the wrong number of arguments. */
export const MEMCACHED_BAD_COMMAND: i32 = 2;
/** "CLIENT_ERROR bad command line format" */
export const MEMCACHED_BAD_LINE: i32 = 3;
/** Same reply as MEMCACHED_BAD_LINE, for a key that is too long or contains NUL. */
export const MEMCACHED_BAD_KEY: i32 = 4;
/** "CLIENT_ERROR bad command line format.  Usage: delete <key> [noreply]" */
export const MEMCACHED_BAD_DELETE: i32 = 5;
/** "CLIENT_ERROR invalid numeric delta argument" */
export const MEMCACHED_BAD_DELTA: i32 = 6;
/** "CLIENT_ERROR invalid exptime argument" */
export const MEMCACHED_BAD_EXPTIME: i32 = 7;
/** "CLIENT_ERROR bad data chunk": the data block is not followed by CR LF. */
export const MEMCACHED_BAD_CHUNK: i32 = 8;
/** "SERVER_ERROR object too large for cache" */
export const MEMCACHED_TOO_LARGE: i32 = 9;
/** A line is too long, or has too many keys. The connection must be closed. */
export const MEMCACHED_LONG_LINE: i32 = MEMCACHED_STATUS.longLine;
/** The output buffer has no space for the record. */
export const MEMCACHED_RECORD_FULL: i32 = MEMCACHED_STATUS.recordFull;

/** Maximum key length, in bytes. */
export const MAX_MEMCACHED_KEY_BYTES: u32 = MEMCACHED.maxKeyBytes;

/**
 * The first byte after the request. After an error that affects only one line, the start of the
 * next line.
 */
export let memcachedPos: u32 = 0;
/** After MEMCACHED_INCOMPLETE, the minimum number of bytes needed past `end`. */
export let memcachedWanted: u32 = 0;
/**
 * After an error that affects only one line, the number of bytes at `memcachedPos` that belong to
 * the data block of the refused request.
 */
export let memcachedDiscard: u64 = 0;
/** The index in COMMANDS of the command in the last line read. */
export let memcachedCommand: i32 = 0;
/** True if the last line read contains noreply. */
export let memcachedNoreply: bool = false;
/** The number of non-numeric arguments (keys, meta flags) in the last line read. */
export let memcachedWords: u32 = 0;
/** The start and end of the first non-numeric argument. */
export let memcachedKey: u32 = 0;
export let memcachedKeyEnd: u32 = 0;
/** The first byte after the line feed of the last line read. */
export let memcachedLineEnd: u32 = 0;
/** The data block length of the last line read, or -1 if it has no data block. */
export let memcachedDataBytes: i64 = 0;

/** Size of the fixed part of a record, in bytes. */
const RECORD_BYTES: u32 = MEMCACHED_REQUEST_AT.arguments;
/** Set in the command field of the record for a bad line. */
const IN_ERROR: u32 = MEMCACHED.inError;

const COMMAND_COUNT: i32 = 25;
/** Indexes into COMMANDS. */
const GETS: i32 = 1;
const SET: i32 = 4;
const CAS: i32 = 9;
const DELETE: i32 = 13;
const MS: i32 = 20;

/**
 * Command names, zero-padded to 16 bytes. The order must match SHAPES and the names in
 * src/codec/memcached.ts.
 */
const COMMANDS: usize = memory.data<u8>([
  103, 101, 116, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // get
  103, 101, 116, 115, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // gets
  103, 97, 116, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // gat
  103, 97, 116, 115, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // gats
  115, 101, 116, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // set
  97, 100, 100, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // add
  114, 101, 112, 108, 97, 99, 101, 0, 0, 0, 0, 0, 0, 0, 0, 0, // replace
  97, 112, 112, 101, 110, 100, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // append
  112, 114, 101, 112, 101, 110, 100, 0, 0, 0, 0, 0, 0, 0, 0, 0, // prepend
  99, 97, 115, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // cas
  105, 110, 99, 114, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // incr
  100, 101, 99, 114, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // decr
  116, 111, 117, 99, 104, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // touch
  100, 101, 108, 101, 116, 101, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // delete
  102, 108, 117, 115, 104, 95, 97, 108, 108, 0, 0, 0, 0, 0, 0, 0, // flush_all
  118, 101, 114, 115, 105, 111, 110, 0, 0, 0, 0, 0, 0, 0, 0, 0, // version
  118, 101, 114, 98, 111, 115, 105, 116, 121, 0, 0, 0, 0, 0, 0, 0, // verbosity
  115, 116, 97, 116, 115, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // stats
  113, 117, 105, 116, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // quit
  109, 103, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // mg
  109, 115, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // ms
  109, 100, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // md
  109, 97, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // ma
  109, 101, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // me
  109, 110, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // mn
]);

/**
 * The argument syntax of each command, in eight bytes: one letter per argument, from left to right.
 *
 *   k key   K one or more keys   f client flags   b data length   c cas   d delta   l level
 *   0 the digit 0   x exptime or delay   X like x, but an invalid value is reported as a bad line
 *   * any number of arbitrary words   ? the next argument is optional   n optional noreply
 *
 * As in memcached, gat and gats need no key, and another word in the place of noreply is ignored.
 */
const SHAPES: usize = memory.data<u8>([
  75, 0, 0, 0, 0, 0, 0, 0, // get K
  75, 0, 0, 0, 0, 0, 0, 0, // gets K
  120, 75, 0, 0, 0, 0, 0, 0, // gat xK
  120, 75, 0, 0, 0, 0, 0, 0, // gats xK
  107, 102, 88, 98, 110, 0, 0, 0, // set kfXbn
  107, 102, 88, 98, 110, 0, 0, 0, // add kfXbn
  107, 102, 88, 98, 110, 0, 0, 0, // replace kfXbn
  107, 102, 88, 98, 110, 0, 0, 0, // append kfXbn
  107, 102, 88, 98, 110, 0, 0, 0, // prepend kfXbn
  107, 102, 88, 98, 99, 110, 0, 0, // cas kfXbcn
  107, 100, 110, 0, 0, 0, 0, 0, // incr kdn
  107, 100, 110, 0, 0, 0, 0, 0, // decr kdn
  107, 120, 110, 0, 0, 0, 0, 0, // touch kxn
  107, 63, 48, 110, 0, 0, 0, 0, // delete k?0n
  63, 120, 110, 0, 0, 0, 0, 0, // flush_all ?xn
  42, 0, 0, 0, 0, 0, 0, 0, // version *
  108, 110, 0, 0, 0, 0, 0, 0, // verbosity ln
  42, 0, 0, 0, 0, 0, 0, 0, // stats *
  42, 0, 0, 0, 0, 0, 0, 0, // quit *
  107, 42, 0, 0, 0, 0, 0, 0, // mg k*
  107, 98, 42, 0, 0, 0, 0, 0, // ms kb*
  107, 42, 0, 0, 0, 0, 0, 0, // md k*
  107, 42, 0, 0, 0, 0, 0, 0, // ma k*
  107, 42, 0, 0, 0, 0, 0, 0, // me k*
  42, 0, 0, 0, 0, 0, 0, 0, // mn *
]);

/** The largest data block that a line may declare, as in memcached. A larger size is a bad line. */
const MAX_ANNOUNCED_BYTES: u64 = 0x7ffffffd;
/** A larger absolute exptime is reduced to this one: the largest safe integer in JavaScript. */
const MAX_EXPTIME: u64 = 0x1fffffffffffff;

/**
 * Reads one request between `pos` and `end` and returns a MEMCACHED_ status. The record is written
 * to [out, outEnd), unless `out` is 0, with offsets relative to `base`. A data block larger than
 * `maxBytes` is rejected.
 */
export function memcachedRequest(pos: u32, end: u32, maxBytes: u32, out: u32, outEnd: u32, base: u32): i32 {
  memcachedNoreply = false;
  memcachedDataBytes = -1;
  memcachedDiscard = 0;
  const most: u32 = end - pos > MAX_LINE_BYTES && isGet(pos) ? MEMCACHED.maxGetLineBytes : MAX_LINE_BYTES;
  const limit = end - pos > most ? pos + most + 1 : end;
  const lineFeed = findByte(pos, limit, 10);
  if (lineFeed == limit) {
    if (limit - pos > most) return MEMCACHED_LONG_LINE;
    memcachedWanted = 1;
    return MEMCACHED_INCOMPLETE;
  }
  const lineEnd = lineFeed > pos && load<u8>(lineFeed - 1) == 13 ? lineFeed - 1 : lineFeed;
  memcachedPos = lineFeed + 1;
  memcachedLineEnd = memcachedPos;
  if (out != 0) {
    if (out + RECORD_BYTES > outEnd) return MEMCACHED_RECORD_FULL;
    memory.fill(out, 0, RECORD_BYTES);
  }

  const name = skipSpaces(pos, lineEnd);
  const nameEnd = findSpace(name, lineEnd);
  const command = findWord(name, nameEnd, COMMANDS, COMMAND_COUNT);
  if (command < 0) return MEMCACHED_BAD_COMMAND;
  memcachedCommand = command;
  const status = readArguments(command, nameEnd, lineEnd, out, outEnd, base);
  if (status == MEMCACHED_COMPLETE) return readData(command, end, maxBytes, out, base);
  if (status < MEMCACHED_LONG_LINE && findRefusedLength(command, nameEnd, lineEnd)) memcachedDiscard = decimal + 2;
  return status;
}

/** Reads the words in [wordEnd, lineEnd), which follow the command name. */
function readArguments(command: i32, wordEnd: u32, lineEnd: u32, out: u32, outEnd: u32, base: u32): i32 {
  let shape = SHAPES + (<usize>command << 3);
  let words: u32 = 0;
  while (true) {
    const word = skipSpaces(wordEnd, lineEnd);
    if (word == lineEnd) break;
    wordEnd = findSpace(word, lineEnd);
    let letter = <u32>load<u8>(shape);
    if (letter == 63 /* ? */) {
      letter = <u32>load<u8>(shape, 1);
      shape++;
      if (isNoreply(word, wordEnd)) {
        shape++;
        letter = 110;
      }
    }
    switch (letter) {
      case 107 /* k */:
      case 75 /* K */:
      case 42 /* * */: {
        if (hasNul(word, wordEnd)) return letter == 42 ? MEMCACHED_BAD_LINE : MEMCACHED_BAD_KEY;
        if (letter != 42 && wordEnd - word > MAX_MEMCACHED_KEY_BYTES) return MEMCACHED_BAD_KEY;
        if (words == <u32>MEMCACHED.maxGetKeys) return MEMCACHED_LONG_LINE;
        if (letter != 107) shape--;
        if (out != 0) {
          const entry = out + RECORD_BYTES + (words << 3);
          if (entry + 8 > outEnd) return MEMCACHED_RECORD_FULL;
          store<u32>(entry, word - base);
          store<u32>(entry, wordEnd - word, 4);
        }
        if (words++ == 0) {
          memcachedKey = word;
          memcachedKeyEnd = wordEnd;
        }
        break;
      }
      case 102 /* f */:
      case 108 /* l */:
        // Like memcached, store the low 32 bits of a larger number.
        if (!readUnsigned(word, wordEnd, 0xffffffffffffffff)) return MEMCACHED_BAD_LINE;
        if (out != 0) store<u32>(out, <u32>decimal, MEMCACHED_REQUEST_AT.flags);
        break;
      case 120 /* x */:
      case 88 /* X */:
        if (!readNumber(word, wordEnd, 0x7fffffffffffffff)) return letter == 120 ? MEMCACHED_BAD_EXPTIME : MEMCACHED_BAD_LINE;
        if (out != 0) store<i64>(out, <i64>min(decimal, MAX_EXPTIME) * (isNegative ? -1 : 1), MEMCACHED_REQUEST_AT.exptime);
        break;
      case 98 /* b */:
        if (!readUnsigned(word, wordEnd, MAX_ANNOUNCED_BYTES)) return MEMCACHED_BAD_LINE;
        memcachedDataBytes = <i64>decimal;
        break;
      case 99 /* c */:
      case 100 /* d */:
        if (!readUnsigned(word, wordEnd, 0xffffffffffffffff)) return letter == 100 ? MEMCACHED_BAD_DELTA : MEMCACHED_BAD_LINE;
        if (out != 0) store<u64>(out, decimal, MEMCACHED_REQUEST_AT.number);
        break;
      case 48 /* 0 */:
        if (wordEnd - word != 1 || load<u8>(word) != 48) return MEMCACHED_BAD_DELETE;
        break;
      case 110 /* n */:
        if (!isNoreply(word, wordEnd)) {
          if (command == DELETE) return MEMCACHED_BAD_DELETE;
          if (hasNul(word, wordEnd)) return MEMCACHED_BAD_LINE;
          break;
        }
        memcachedNoreply = true;
        if (out != 0) store<u32>(out, 1, MEMCACHED_REQUEST_AT.noreply);
        break;
      default:
        return MEMCACHED_BAD_COMMAND;
    }
    shape++;
  }
  const missing = <u32>load<u8>(shape);
  if (missing != 0 && missing != 63 && missing != 42 && missing != 110 && !(missing == 75 && (words != 0 || command > GETS))) {
    return MEMCACHED_BAD_COMMAND;
  }

  memcachedWords = words;
  return MEMCACHED_COMPLETE;
}

/** Reads the data block of a valid line, if it has one, and completes the record. */
function readData(command: i32, end: u32, maxBytes: u32, out: u32, base: u32): i32 {
  const words = memcachedWords;
  if (memcachedDataBytes >= 0) {
    const data = memcachedPos;
    const length = <u32>memcachedDataBytes;
    if (length > maxBytes) {
      memcachedDiscard = <u64>length + 2;
      return MEMCACHED_TOO_LARGE;
    }
    const have = end - data;
    if (have < length + 2) {
      memcachedWanted = length + 2 - have;
      return MEMCACHED_INCOMPLETE;
    }
    memcachedPos = data + length + 2;
    if (load<u16>(data + length) != 0x0a0d) return MEMCACHED_BAD_CHUNK;
    if (out != 0) {
      store<u32>(out, data - base, MEMCACHED_REQUEST_AT.data);
      store<u32>(out, length, MEMCACHED_REQUEST_AT.dataLength);
    }
  }
  if (out != 0) {
    store<u32>(out, (RECORD_BYTES >> 2) + (words << 1));
    store<u32>(out, command, MEMCACHED_REQUEST_AT.command);
    store<u32>(out, words, MEMCACHED_REQUEST_AT.argumentCount);
  }
  return MEMCACHED_COMPLETE;
}

function skipSpaces(pos: u32, end: u32): u32 {
  while (pos < end && load<u8>(pos) == 32) pos++;
  return pos;
}

function findSpace(pos: u32, end: u32): u32 {
  while (pos < end && load<u8>(pos) != 32) pos++;
  return pos;
}

/** Returns true if the long line at `pos` is a get or gets. Reads up to 105 bytes. */
export function isGet(pos: u32): bool {
  // memcached looks for the command of a long line only after up to 100 spaces.
  const name = skipSpaces(pos, pos + 100);
  return <u32>findWord(name, findSpace(name, name + 5), COMMANDS, COMMAND_COUNT) <= <u32>GETS;
}

/** Returns true if [pos, end) contains NUL, at which memcached would cut the line off. */
function hasNul(pos: u32, end: u32): bool {
  for (; pos < end; pos++) if (load<u8>(pos) == 0) return true;
  return false;
}

/** True if the number that readNumber() has read has a minus sign. */
let isNegative = false;

/**
 * Reads the magnitude of a number into `decimal`. Like memcached, it accepts white space and a sign
 * before the digits, and ignores the rest of the word after further white space.
 */
function readNumber(pos: u32, end: u32, max: u64): bool {
  while (pos < end && isWhiteSpace(pos)) pos++;
  if (pos == end) return false;
  isNegative = load<u8>(pos) == 45;
  if (isNegative || load<u8>(pos) == 43) pos++;
  let digitsEnd = pos;
  while (digitsEnd < end && !isWhiteSpace(digitsEnd)) digitsEnd++;
  return readDecimal(pos, digitsEnd, max) && !hasNul(digitsEnd, end);
}

function readUnsigned(pos: u32, end: u32, max: u64): bool {
  return readNumber(pos, end, max) && (!isNegative || decimal == 0);
}

function isWhiteSpace(pos: u32): bool {
  return <u32>load<u8>(pos) - 9 < 5;
}

/**
 * Reads the length of the data block of a refused line into `decimal`, and returns false if there
 * is none. [pos, end) has the words after the command name. A key that is empty or contains spaces
 * shifts the other words, so the length is then counted from the end of the line.
 */
function findRefusedLength(command: i32, pos: u32, end: u32): bool {
  if (command != MS && (command < SET || command > CAS)) return false;
  let count: u32 = 0;
  let last = pos;
  for (let word = skipSpaces(pos, end); word < end; word = skipSpaces(findSpace(word, end), end)) {
    if (command == MS && count != 0 && readUnsigned(word, findSpace(word, end), MAX_ANNOUNCED_BYTES)) return true;
    last = word;
    count++;
  }
  if (command == MS) return false;
  if (isNoreply(last, findSpace(last, end))) count--;
  const expected: u32 = command == CAS ? 5 : 4;
  const hasSpaces = count > expected && !(isLengthAt(pos, end, 1) && isLengthAt(pos, end, 2));
  const isEmpty = count == expected - 1 && isLengthAt(pos, end, 0);
  return ((hasSpaces || isEmpty) && isLengthAt(pos, end, count + 3 - expected)) || isLengthAt(pos, end, 3);
}

/** Reads the word with this index into `decimal`, and returns true if it could be a length. */
function isLengthAt(pos: u32, end: u32, index: u32): bool {
  pos = skipSpaces(pos, end);
  for (; index != 0; index--) pos = skipSpaces(findSpace(pos, end), end);
  return readUnsigned(pos, findSpace(pos, end), MAX_ANNOUNCED_BYTES);
}

function isNoreply(pos: u32, end: u32): bool {
  return end - pos == 7 && load<u32>(pos) == 0x65726f6e && load<u32>(pos, 3) == 0x796c7065;
}

// ---- Parsing a whole chunk in one call ----

/**
 * Writes a record for each complete request and each bad line in the `length` bytes at `input`.
 * `out` holds `capacity` words:
 *
 *   0 status: MEMCACHED_COMPLETE, MEMCACHED_INCOMPLETE, MEMCACHED_LONG_LINE or MEMCACHED_RECORD_FULL
 *   1 bytes in complete requests   2 records   3 bytes still needed   4 words used
 *   5 bytes to skip after the input (the rest of a rejected data block)   6… records
 */
export function memcachedIndex(input: u32, length: u32, maxBytes: u32, most: u32, out: u32, capacity: u32): i32 {
  const end = input + length;
  const outEnd = out + (capacity << 2);
  let pos = input;
  let record = out + 24;
  let records: u32 = 0;
  let discard: u32 = 0;
  let status = MEMCACHED_COMPLETE;
  while (pos < end && records < most) {
    const line = pos;
    status = memcachedRequest(pos, end, maxBytes, record, outEnd, input);
    if (status == MEMCACHED_INCOMPLETE || status >= MEMCACHED_LONG_LINE) break;
    pos = memcachedPos;
    if (status != MEMCACHED_COMPLETE) {
      store<u32>(record, RECORD_BYTES >> 2);
      store<u32>(record, IN_ERROR | status, MEMCACHED_REQUEST_AT.command);
      store<u32>(record, line - input, MEMCACHED_REQUEST_AT.data);
      store<u32>(record, memcachedLineEnd - line, MEMCACHED_REQUEST_AT.dataLength);
      store<u32>(record, 0, MEMCACHED_REQUEST_AT.argumentCount);
      if (memcachedDiscard != 0) {
        const have = <u64>(end - pos);
        discard = memcachedDiscard > have ? <u32>(memcachedDiscard - have) : 0;
        pos = discard != 0 ? end : pos + <u32>memcachedDiscard;
      }
      status = MEMCACHED_COMPLETE;
    }
    record += load<u32>(record) << 2;
    records++;
  }
  store<u32>(out, status);
  store<u32>(out, pos - input, PARSED_AT.read);
  store<u32>(out, records, PARSED_AT.count);
  store<u32>(out, status == MEMCACHED_INCOMPLETE ? memcachedWanted : 0, PARSED_AT.wanted);
  store<u32>(out, (record - out) >> 2, 16);
  store<u32>(out, discard, PARSED_AT.discard);
  return status;
}
