// Shortcuts for PFADD unless it changes the encoding, and for PFCOUNT with a cached estimate. See
// src/commands/hyperloglog/format.ts for the format.

import { HYPERLOGLOG } from "../../generated/limits";
import { murmur64 } from "../records/murmur";
import { FLAG_RAW, recordValue } from "../records/record";
import { noteHit } from "../table/lookups";
import { mostPacked } from "../types/encoding";
import { answer, argument, argumentLength, findKey, hashOf, HOST, isObject } from "./command";
import { expiryOrZero, isAdmitted, lengthOrZero, noteAccess, scratch, SCRATCH_BYTES, writeString } from "./shortcut";

/** The kind for which setPacked() sets the largest sparse HyperLogLog, in bytes. */
const SPARSE_LIMIT: u32 = HYPERLOGLOG.sparseLimitKind;

/** "HYLL" and the encoding. */
const DENSE: u64 = 0x00_4c4c5948;
const SPARSE: u64 = 0x01_4c4c5948;
const ESTIMATE: usize = 8;
const OUTDATED: u64 = 1 << 63;
const HEADER_BYTES: u32 = HYPERLOGLOG.headerBytes;
const INDEX_BITS: u64 = HYPERLOGLOG.indexBits;
const REGISTERS: u32 = HYPERLOGLOG.registers;
const DENSE_BYTES: u32 = HEADER_BYTES + (REGISTERS * 6) / 8;
const MAX_SPARSE_BYTES: u32 = SCRATCH_BYTES - 16;

// The first bits of a sparse run, and the limits of runs.
const LONG_ZEROS: u32 = HYPERLOGLOG.longZeros;
const VALUES: u32 = HYPERLOGLOG.values;
const MAX_SHORT_ZEROS: u32 = 64;
const MAX_VALUES: u32 = 4;
const HIGHEST_VALUE: u32 = HYPERLOGLOG.highestValue;
/** The number of runs that are checked for a neighbor with the same value. */
const JOINED_RUNS: u32 = HYPERLOGLOG.joinedRuns;

/** The address after the sparse HyperLogLog that is being edited at `scratch`. */
let end: u32 = 0;
let isChanged: bool = false;
/** The runs that replace one run. */
const runs: u32 = <u32>memory.data(8);

export function commandPfcount(argv: u32, argc: u32, _: u32): i32 {
  const record = findKey(argv, 1, hashOf(argv, 1));
  let estimate: u64 = 0;
  if (record != 0) {
    if (encodingOf(record) == 0) return HOST;
    estimate = load<u64>(recordValue(record), ESTIMATE);
    if (estimate >= OUTDATED) return HOST;
    noteAccess(record);
  }
  noteHit(record);
  return answer(estimate);
}

export function commandPfadd(argv: u32, argc: u32, hash: u32): i32 {
  if (!isAdmitted(argv, argc, <u64>SCRATCH_BYTES)) return HOST;
  const record = findKey(argv, 1, hash);
  const encoding = record == 0 ? SPARSE : encodingOf(record);
  if (encoding == 0) return HOST;
  isChanged = record == 0;
  let sketch = scratch;
  let expiry: u64 = 0;
  if (record == 0) {
    store<u64>(scratch, SPARSE);
    store<u64>(scratch, 0, ESTIMATE);
    end = putRun(scratch + HEADER_BYTES, 0, REGISTERS);
  } else {
    noteAccess(record);
    expiry = expiryOrZero(record);
    end = scratch + lengthOrZero(record);
    if (encoding == DENSE) sketch = recordValue(record);
    else memory.copy(scratch, recordValue(record), end - scratch);
  }
  for (let i: u32 = 2; i < argc; i++) {
    const bits = murmur64(argument(argv, i), argumentLength(argv, i), SEED);
    const index = <u32>bits & (REGISTERS - 1);
    const value = <u32>ctz((bits >> INDEX_BITS) | (<u64>1 << (64 - INDEX_BITS))) + 1;
    if (encoding == SPARSE) {
      if (!raiseSparse(index, value)) return HOST;
      continue;
    }
    const offset = HEADER_BYTES + ((index * 6) >> 3);
    const shift = (index * 6) & 7;
    const two = <u32>load<u16>(sketch + offset);
    if (((two >> shift) & 63) >= value) continue;
    if (!isChanged) sketch = rewrite(argv, hash, sketch, expiry);
    if (sketch == 0) return HOST;
    isChanged = true;
    store<u16>(sketch + offset, <u16>((two & ~(<u32>63 << shift)) | (value << shift)));
  }
  if (isChanged && encoding == SPARSE && rewrite(argv, hash, scratch, expiry) == 0) return HOST;
  return answer(isChanged ? 1 : 0);
}

/** Returns DENSE or SPARSE, or 0 for a value that the host must examine. */
function encodingOf(record: u32): u64 {
  const length = lengthOrZero(record);
  if (isObject(record) || length < HEADER_BYTES) return 0;
  const encoding = load<u64>(recordValue(record)) & 0xff_ffffffff;
  return (encoding == DENSE ? length == DENSE_BYTES : encoding == SPARSE && length <= MAX_SPARSE_BYTES) ? encoding : 0;
}

/** Stores a HyperLogLog with a stale estimate. Returns its new address, or 0 if there is no memory. */
function rewrite(argv: u32, hash: u32, sketch: u32, expiry: u64): u32 {
  const value = writeString(argv, 1, hash, sketch, end - scratch, FLAG_RAW, expiry);
  if (value != 0) store<u64>(value, load<u64>(value, ESTIMATE) | OUTDATED, ESTIMATE);
  return value;
}

/** Raises a register as src/commands/hyperloglog/sparse-runs.ts does. Returns false if the host must. */
function raiseSparse(index: u32, value: u32): bool {
  let at = scratch + HEADER_BYTES;
  let before = at;
  let first: u32 = 0;
  let opcode: u32 = 0;
  let count: u32 = 0;
  let next = at;
  while (true) {
    opcode = load<u8>(next++);
    if (opcode >= VALUES) count = (opcode & 3) + 1;
    else count = (opcode < LONG_ZEROS ? opcode : ((opcode & 0x3f) << 8) | <u32>load<u8>(next++)) + 1;
    if (next > end || value > HIGHEST_VALUE) return false;
    if (index < first + count) break;
    first += count;
    before = at;
    at = next;
  }
  const old: u32 = opcode >= VALUES ? ((opcode >> 2) & 0x1f) + 1 : 0;
  if (old >= value) return true;
  const bytes = putRun(putRun(putRun(runs, old, index - first), value, 1), old, first + count - index - 1) - runs;
  const newEnd = end + at + bytes - next;
  if (newEnd > end && newEnd - scratch > min(mostPacked(SPARSE_LIMIT), MAX_SPARSE_BYTES)) return false;
  memory.copy(at + bytes, next, end - next);
  memory.copy(at, runs, bytes);
  end = newEnd;
  joinRuns(before);
  isChanged = true;
  return true;
}

/** Writes a run, unless it is empty, and returns the address after it. */
function putRun(at: u32, value: u32, count: u32): u32 {
  if (count == 0) return at;
  if (value == 0 && count > MAX_SHORT_ZEROS) {
    store<u8>(at++, <u8>(LONG_ZEROS | ((count - 1) >> 8)));
  }
  store<u8>(at, <u8>(value == 0 ? count - 1 : VALUES | ((value - 1) << 2) | (count - 1)));
  return at + 1;
}

/** Joins adjacent runs with the same value, starting at an address. */
function joinRuns(at: u32): void {
  for (let left = JOINED_RUNS; left != 0 && at + 1 < end; left--) {
    const opcode = <u32>load<u8>(at);
    const next = <u32>load<u8>(at, 1);
    if (opcode >= VALUES && (opcode ^ next) < MAX_VALUES && (opcode & 3) + (next & 3) + 2 <= MAX_VALUES) {
      store<u8>(at, <u8>(next + (opcode & 3) + 1), 1);
      memory.copy(at, at + 1, --end - at);
    } else {
      at += (opcode & (VALUES | LONG_ZEROS)) == LONG_ZEROS ? 2 : 1;
    }
  }
}

const SEED: u64 = 0xadc83b19;
