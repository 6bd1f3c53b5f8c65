// Shortcuts for BITCOUNT and BITPOS on short ranges of whole bytes.

import { parsedInteger } from "../number";
import { recordValue, recordValueLength } from "../records/record";
import { noteHit } from "../table/lookups";
import { answer, findKey, HOST, isObject, readInteger, touch } from "./command";

/** The host runs longer ranges, because it can pause between commands and within them. */
const MAX_RANGE_BYTES: i64 = 16 * 1024;

/** Set by openRange(): the address of the string (0 if it is missing), and the addresses of the range. */
let value: u32 = 0;
let rangeStart: u32 = 0;
let rangeEnd: u32 = 0;

export function commandBitcount(argv: u32, argc: u32, hash: u32): i32 {
  if (!openRange(argv, argc, hash, 2)) return HOST;
  if (value == 0) return answer(0);
  return answer(countOnes(rangeStart, rangeEnd));
}

/** Counts the set bits from `at` up to `end`, which must be less than 256 MiB apart. */
export function countOnes(at: u32, end: u32): u32 {
  let ones: u64 = 0;
  for (; end - at >= 8; at += 8) ones += popcnt(load<u64>(at));
  for (; at < end; at++) ones += popcnt(<u64>load<u8>(at));
  return <u32>ones;
}

export function commandBitpos(argv: u32, argc: u32, hash: u32): i32 {
  if (!readInteger(argv, 2) || <u64>parsedInteger > 1) return HOST;
  const seeksOne = parsedInteger == 1;
  if (!openRange(argv, argc, hash, 3)) return HOST;
  if (value == 0) return answer(seeksOne ? -1 : 0);
  const skipped: u64 = seeksOne ? 0 : u64.MAX_VALUE;
  const end = rangeEnd;
  let at = rangeStart;
  while (end - at >= 8 && load<u64>(at) == skipped) at += 8;
  while (at < end && load<u8>(at) == <u8>skipped) at++;
  const position = <i64>(at - value) << 3;
  if (at < end) return answer(position + clz((<u32>load<u8>(at) ^ <u32>skipped) << 24));
  // Without an explicit end, the string counts as padded with zeros.
  return answer(seeksOne || argc == 5 ? -1 : position);
}

/**
 * Finds the range that the optional start and end from argv[index] on select in the string at
 * argv[1]. Returns false if the host must run the command, as it does for an empty range.
 */
function openRange(argv: u32, argc: u32, hash: u32, index: u32): bool {
  if (argc > index + 2 || (argc > index && !readInteger(argv, index))) return false;
  let first: i64 = argc > index ? parsedInteger : 0;
  if (argc > index + 1 && !readInteger(argv, index + 1)) return false;
  let last: i64 = argc > index + 1 ? parsedInteger : -1;
  const record = findKey(argv, 1, hash);
  value = 0;
  if (record != 0) {
    if (isObject(record)) return false;
    const length = <i64>recordValueLength(record);
    if (first < 0) first = max<i64>(first + length, 0);
    last = last < 0 ? last + length : min(last, length - 1);
    if (first > last || last - first >= MAX_RANGE_BYTES) return false;
    value = recordValue(record);
    rangeStart = value + <u32>first;
    rangeEnd = value + <u32>last + 1;
    touch(record);
  }
  noteHit(record);
  return true;
}
