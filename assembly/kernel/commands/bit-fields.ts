// Shortcuts for BITFIELD on fields that span at most eight bytes, and for BITOP on short strings.

import { parsedInteger, parseInteger } from "../number";
import { FLAG_RAW, recordFlags, recordSetFlags, recordValue } from "../records/record";
import { replyArray, replyInteger, replyNull } from "../reply";
import { entryChanged, entryWrite } from "../table/entries";
import { noteHit } from "../table/lookups";
import { hasRoomFor } from "./collection";
import { answer, argument, argumentLength, database, DONE, findKey, hashOf, HOST, isObject, maxValueBytes, readInteger, WORD_GET, wordAt } from "./command";
import { hasReadOnlyName, isAdmitted, lengthOrZero, noteAccess, scratch, SCRATCH_BYTES, storeNothing, writeString } from "./shortcut";
import { undoSaveBytes } from "../table/undo-log";

const WORD_SET: u64 = 0x746573;
const WORD_INCRBY: u64 = 0x796272636e69;
const WORD_OVERFLOW: u64 = 0x776f6c667265766f;
const WORD_WRAP: u64 = 0x70617277;
const WORD_SAT: u64 = 0x746173;
const WORD_FAIL: u64 = 0x6c696166;
const WORD_AND: u64 = 0x646e61;
const WORD_OR: u64 = 0x726f;
const WORD_XOR: u64 = 0x726f78;
const WORD_NOT: u64 = 0x746f6e;
const LETTER_I: u8 = 105;
const LETTER_U: u8 = 117;
const NUMBER_SIGN: u8 = 35;

/** The result of an operation takes at most this many bytes for each of its arguments. */
const REPLY_BYTES: u32 = 8;
const MAX_ARGUMENTS: u32 = 1024;

/** The string that the operations work on. */
let value: u32 = 0;
let length: u32 = 0;
/** The record of the string, or 0 if the command has created it. */
let existing: u32 = 0;
let isChanged: bool = false;
/** The results of checking the operations: their number, and the length that their writes need. */
let operations: u32 = 0;
let neededBytes: u32 = 0;

export function commandBitfield(argv: u32, argc: u32, hash: u32): i32 {
  return runFields(argv, argc, hash, false);
}

export function commandBitfield_ro(argv: u32, argc: u32, hash: u32): i32 {
  return hasReadOnlyName(argv) ? runFields(argv, argc, hash, true) : HOST;
}

function runFields(argv: u32, argc: u32, hash: u32, onlyReads: bool): i32 {
  if (argc > MAX_ARGUMENTS || !hasRoomFor(argc * REPLY_BYTES) || !visitOperations(argv, argc, false)) return HOST;
  let record = findKey(argv, 1, hash);
  if (record != 0 && isObject(record)) return HOST;
  value = record == 0 ? 0 : recordValue(record);
  length = lengthOrZero(record);
  const isNew = neededBytes > length;
  // Before log version 6, the number of stamps for a growing string depends on whether its record moves.
  if (isNew && record != 0) return HOST;
  if (onlyReads ? neededBytes != 0 : !isAdmitted(argv, argc, isNew ? <u64>neededBytes : 0)) return HOST;
  if (onlyReads) noteHit(record);
  noteAccess(record);
  if (isNew) {
    length = neededBytes;
    record = entryWrite(database, hash, argument(argv, 1), argumentLength(argv, 1), length, FLAG_RAW, 0, 0);
    if (record == 0) return HOST;
    value = recordValue(record);
    memory.fill(value, 0, length);
  }
  replyArray(operations);
  isChanged = false;
  existing = isNew ? 0 : record;
  visitOperations(argv, argc, true);
  if (isChanged && !isNew) {
    entryChanged(record);
    recordSetFlags(record, recordFlags(record) | FLAG_RAW);
  }
  return DONE;
}

/** Parses the operations, and runs them if `runs` is true. Returns false if the host must run them. */
function visitOperations(argv: u32, argc: u32, runs: bool): bool {
  let overflow = WORD_WRAP;
  operations = 0;
  neededBytes = 0;
  for (let i: u32 = 2; i < argc; ) {
    const operation = wordAt(argv, i);
    const writes = operation == WORD_SET || operation == WORD_INCRBY;
    if (operation == WORD_OVERFLOW && argc - i > 1) {
      overflow = wordAt(argv, i + 1);
      if (overflow != WORD_WRAP && overflow != WORD_SAT && overflow != WORD_FAIL) return false;
      i += 2;
      continue;
    }
    const next = i + 3 + <u32>writes;
    if ((!writes && operation != WORD_GET) || next > argc) return false;
    const letter = load<u8>(argument(argv, i + 1));
    const isSigned = letter == LETTER_I;
    if ((!isSigned && letter != LETTER_U) || !readAfter(argv, i + 1, 1) || <u64>(parsedInteger - 1) > 62 + <u64>isSigned) return false;
    const bits = <u64>parsedInteger;
    const isCounted = load<u8>(argument(argv, i + 2)) == NUMBER_SIGN;
    if (!readAfter(argv, i + 2, <u32>isCounted) || <u64>parsedInteger >> 40 != 0) return false;
    const offset = isCounted ? <u64>parsedInteger * bits : <u64>parsedInteger;
    if (offset >> 3 >= <u64>maxValueBytes || (offset & 7) + bits > 64 || (writes && !readInteger(argv, i + 3))) return false;
    if (writes) neededBytes = max(neededBytes, <u32>((offset + bits + 7) >> 3));
    if (runs) runOperation(operation, offset, bits, isSigned, parsedInteger, overflow);
    operations++;
    i = next;
  }
  return true;
}

/** Like readInteger(), after the first `skipped` bytes of the argument. */
function readAfter(argv: u32, index: u32, skipped: u32): bool {
  return parseInteger(argument(argv, index) + skipped, argumentLength(argv, index) - skipped);
}

function runOperation(operation: u64, offset: u64, bits: u64, isSigned: bool, operand: i64, overflow: u64): void {
  const first = <u32>(offset >> 3);
  let eight: u64 = first < length ? bswap(load<u64>(value + first)) : 0;
  const following = first < length && length - first < 8 ? eight & (u64.MAX_VALUE >> <u64>((length - first) << 3)) : 0;
  // The bytes after the string count as zeros.
  const before = topBits((eight ^ following) << (offset & 7), bits, isSigned);
  if (operation == WORD_GET) {
    replyInteger(before);
    return;
  }
  const highest = <i64>(u64.MAX_VALUE >> (64 - bits) >> <u64>isSigned);
  const lowest: i64 = isSigned ? ~highest : 0;
  const isSet = operation == WORD_SET;
  let after = isSet ? operand : before + operand;
  // An unsigned field takes a negative operand of SET as a large number.
  const exceeds64 = isSet ? !isSigned && operand < 0 : ((before ^ after) & (operand ^ after)) < 0;
  if (exceeds64 || after > highest || after < lowest) {
    if (overflow == WORD_FAIL) {
      replyNull();
      return;
    }
    const isAbove = exceeds64 ? after < 0 : after > highest;
    after = overflow == WORD_WRAP ? topBits(<u64>after << (64 - bits), bits, isSigned) : isAbove ? highest : lowest;
  }
  eight ^= (<u64>(before ^ after) << (64 - bits)) >> (offset & 7);
  undoSaveBytes(existing, first, first + 8);
  store<u64>(value + first, bswap(eight));
  if (after != before) isChanged = true;
  replyInteger(isSet ? before : after);
}

/** Returns the number in the highest `bits` bits. */
function topBits(all: u64, bits: u64, isSigned: bool): i64 {
  return isSigned ? <i64>all >> <i64>(64 - bits) : <i64>(all >> (64 - bits));
}

/** The scratch memory holds the result and one source, both padded with zeros. */
const MAX_OPERAND_BYTES: u32 = SCRATCH_BYTES / 2;
const MAX_OPERANDS: u32 = 32;

export function commandBitop(argv: u32, argc: u32, _: u32): i32 {
  const operation = wordAt(argv, 1);
  const isKnown = operation == WORD_NOT ? argc == 4 : operation == WORD_AND || operation == WORD_OR || operation == WORD_XOR;
  if (!isKnown || argc - 3 > MAX_OPERANDS || !isAdmitted(argv, argc, <u64>MAX_OPERAND_BYTES)) return HOST;
  let longest: u32 = 0;
  for (let i: u32 = 3; i < argc; i++) {
    const record = findKey(argv, i, hashOf(argv, i));
    const bytes: u32 = lengthOrZero(record);
    if (record != 0 && (isObject(record) || bytes > MAX_OPERAND_BYTES)) return HOST;
    noteAccess(record);
    // NOT is an exclusive OR with ones.
    if (bytes > longest) memory.fill(scratch + longest, i == 3 && (operation == WORD_AND || operation == WORD_NOT) ? 255 : 0, bytes - longest);
    longest = max(longest, bytes);
    memory.copy(scratch + MAX_OPERAND_BYTES, record == 0 ? 0 : recordValue(record), bytes);
    memory.fill(scratch + MAX_OPERAND_BYTES + bytes, 0, longest - bytes);
    for (let at = scratch; at < scratch + longest; at += 16) {
      const result = v128.load(at);
      const source = v128.load(at + MAX_OPERAND_BYTES);
      v128.store(at, operation == WORD_AND ? v128.and(result, source) : operation == WORD_OR ? v128.or(result, source) : v128.xor(result, source));
    }
  }
  if (longest == 0) return storeNothing(argv, 2);
  return writeString(argv, 2, hashOf(argv, 2), scratch, longest, 0, 0) == 0 ? HOST : answer(longest);
}
