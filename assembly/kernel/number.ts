// Parses and formats decimal integers as Redis does: 64 bits, without leading zeros, plus sign or
// spaces.

import { copyCalled } from "./memory/bytes";

/** The result of the last parseInteger(). */
export let parsedInteger: i64 = 0;

/**
 * Parses all `length` bytes at `pointer` into `parsedInteger`. Returns false if they are not an
 * integer.
 */
export function parseInteger(pointer: u32, length: u32): bool {
  if (length == 0 || length > 20) return false;
  let at = pointer;
  const end = pointer + length;
  const negative = load<u8>(at) == 45;
  if (negative) {
    at++;
    if (at == end) return false;
  }
  let digit = <u32>load<u8>(at) - 48;
  if (digit > 9) return false;
  if (digit == 0) {
    if (negative || at + 1 != end) return false;
    parsedInteger = 0;
    return true;
  }
  const digits = end - at;
  if (digits > 19) return false;
  let value: u64 = 0;
  while (at < end) {
    digit = <u32>load<u8>(at) - 48;
    if (digit > 9) return false;
    value = value * 10 + <u64>digit;
    at++;
  }
  // 19 digits fit into an u64, so the comparison with the bounds of an i64 is exact.
  if (value > <u64>i64.MAX_VALUE + (negative ? 1 : 0)) return false;
  parsedInteger = negative ? <i64>(0 - value) : <i64>value;
  return true;
}

/** Returns the length of `value` in decimal, including its sign. */
export function integerLength(value: i64): u32 {
  let length: u32 = 1;
  let rest: u64 = <u64>value;
  if (value < 0) {
    length = 2;
    rest = 0 - rest;
  }
  while (rest >= 10) {
    rest /= 10;
    length++;
  }
  return length;
}

const digits: u32 = <u32>memory.data(32, 8);

/** Writes `value` in decimal at `pointer`, and returns the end address. */
export function writeInteger(pointer: u32, value: i64): u32 {
  if (<u64>value < 10) return putNumber(pointer, value);
  const length = putInteger(digits, value) - digits;
  copyCalled(pointer, digits, length);
  return pointer + length;
}

/** Like writeInteger(), but may overwrite up to 7 more bytes. */
export function putInteger(pointer: u32, value: i64): u32 {
  if (value >= 0) return putNumber(pointer, value);
  store<u8>(pointer, 45);
  return putNumber(pointer + 1, 0 - value);
}

/** Like putInteger(), for an unsigned number. */
export function putNumber(pointer: u32, value: u64): u32 {
  if (value < 10) {
    store<u8>(pointer, <u8>(48 + value));
    return pointer + 1;
  }
  const above = value < 100_000_000 ? 0 : value / 100_000_000;
  // Convert the last eight digits to one byte each: split two 4-digit numbers into four 2-digit
  // numbers, and those into eight digits.
  const eight = value - above * 100_000_000;
  const high = (eight * 109951163) >> 40;
  const fours = high | ((eight - high * 10_000) << 32);
  const hundreds = ((fours * 10486) >> 20) & 0x7f_0000007f;
  const twos = hundreds | ((fours - hundreds * 100) << 16);
  const tens = ((twos * 103) >> 10) & 0x000f_000f_000f_000f;
  const ones = tens | ((twos - tens * 10) << 8);
  const at = above == 0 ? pointer : putNumber(pointer, above);
  const zeros = above == 0 ? ctz(ones) & 56 : 0;
  store<u64>(at, (ones | 0x3030303030303030) >> zeros);
  return at + 8 - (<u32>zeros >> 3);
}
