// Parses the numbers in JSON text in the same way as lua-cjson 2.1.

import { invalidIn, OFF } from "./json-settings";

/** Parses a number like C's strtod(). */
// @ts-ignore: decorator
@external("host", "readNumber")
declare function readNumber(text: u32, length: u32): f64;

// @ts-ignore: decorator
@inline
export function isDigit(byte: u32): bool {
  return byte - 48 < 10;
}

/**
 * Returns the length of the number at `at`, in any format that C accepts, or 0 if there is no
 * number.
 */
export function numberLength(at: u32): u32 {
  let to = at;
  const sign = load<u8>(to);
  if (sign == 45 || sign == 43) to++;
  const first = load<u8>(to);
  const letter = first | 32;
  const isSecondDigit = isDigit(load<u8>(to, 1)) || (load<u8>(to, 1) | 32) == 120;
  const isOrdinary = sign != 43 && isDigit(first) && !(first == 48 && isSecondDigit);
  if (invalidIn == OFF && !isOrdinary) return 0;
  if (letter == 105 || letter == 110) return wordLength(at, to);
  if (first == 48 && (load<u8>(to, 1) | 32) == 120) {
    to += 2;
    while (isHex(load<u8>(to)) || load<u8>(to) == 46) to++;
    if ((load<u8>(to) | 32) == 112) to = exponentEnd(to);
    return to - at;
  }
  const digits = to;
  while (isDigit(load<u8>(to))) to++;
  if (load<u8>(to) == 46) {
    to++;
    while (isDigit(load<u8>(to))) to++;
  }
  if (to == digits || (to == digits + 1 && load<u8>(digits) == 46)) return 0;
  if ((load<u8>(to) | 32) == 101) to = exponentEnd(to);
  return to - at;
}

function isHex(byte: u32): bool {
  return isDigit(byte) || (byte | 32) - 97 < 6;
}

/**
 * Returns the end of the exponent that starts at `from`, or `from` if it is not a valid exponent.
 */
function exponentEnd(from: u32): u32 {
  let to = from + 1;
  if (load<u8>(to) == 45 || load<u8>(to) == 43) to++;
  if (!isDigit(load<u8>(to))) return from;
  while (isDigit(load<u8>(to))) to++;
  return to;
}

/**
 * Returns the length of "inf", "infinity" or "nan" in any letter case, including the sign at `at`.
 * Returns 0 for any other word.
 */
function wordLength(at: u32, from: u32): u32 {
  const word = load<u8>(from) | 32 | ((<u32>load<u8>(from, 1) | 32) << 8) | ((<u32>load<u8>(from, 2) | 32) << 16);
  if (word == 0x6e616e) return from + 3 - at;
  if (word != 0x666e69) return 0;
  const rest = load<u32>(from, 3) | 0x20202020;
  const isLong = rest == 0x74696e69 && (load<u8>(from, 7) | 32) == 121;
  return from + (isLong ? 8 : 3) - at;
}

/**
 * A double represents every integer of this many digits exactly, and every power of ten up to this
 * exponent.
 */
const EXACT_DIGITS: i32 = 15;

export function numberOf(at: u32, length: u32): f64 {
  const number = shortDecimalOf(at, length);
  return isNaN(number) ? readNumber(at, length) : number;
}

/**
 * Parses up to EXACT_DIGITS digits, with an optional minus sign and decimal point. Returns NaN for
 * any other text.
 */
export function shortDecimalOf(at: u32, length: u32): f64 {
  let from = at;
  const end = at + length;
  const isNegative = load<u8>(from) == 45;
  if (isNegative) from++;
  let value: i64 = 0;
  let digits = 0;
  let behindPoint = -1;
  for (; from < end; from++) {
    const byte = <u32>load<u8>(from);
    if (byte == 46 && behindPoint < 0) behindPoint = 0;
    else if (!isDigit(byte) || ++digits > EXACT_DIGITS) return NaN;
    else {
      value = value * 10 + byte - 48;
      if (behindPoint >= 0) behindPoint++;
    }
  }
  if (digits == 0) return NaN;
  let divisor: f64 = 1;
  for (; behindPoint > 0; behindPoint--) divisor *= 10;
  const result = <f64>value / divisor;
  return isNegative ? -result : result;
}
