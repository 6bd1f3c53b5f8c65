// The arithmetic of src/commands/long-double.ts for numbers of ordinary size, with the same digits.
// Such an 80-bit float is exact as a fixed-point number of 128 bits, 88 of them after the point.

import { putNumber } from "../number";

/** The number of bits after the point that `high` holds. `low` holds the other 64. */
const HIGH_FRACTION_BITS: u64 = 24;
const HIGH_FRACTION: u64 = (1 << HIGH_FRACTION_BITS) - 1;
const FRACTION_BITS: u32 = 88;
/** Below this limit, the sum of two numbers and its sign fit into 128 bits. */
const MAX_WHOLE: u64 = 1 << 37;
/** A remainder below this power of ten can be shifted by four bits. */
const MAX_SCALE: u64 = 1_000_000_000_000_000_000;
/** A result has 17 decimals. */
const DECIMAL_SCALE: u64 = 100_000_000_000_000_000;
const MINUS: u8 = 45;
const POINT: u8 = 46;

/** The current number, as its magnitude and its sign. */
let high: u64 = 0;
let low: u64 = 0;
let isNegative: bool = false;

/** Parses a plain decimal such as "-12.5". Returns false if the host must parse the text. */
export function parseLongDouble(at: u32, length: u32): bool {
  const end = at + length;
  isNegative = length != 0 && load<u8>(at) == MINUS;
  const first = at + <u32>isNegative;
  let fraction: u64 = 0;
  // The scale is 0 before the point.
  let scale: u64 = 0;
  low = 0;
  high = 0;
  for (at = first; at < end; at++) {
    const digit = <u64>load<u8>(at) - 48;
    if (digit > 9) {
      if (load<u8>(at) != POINT || scale != 0 || at == first) return false;
      scale = 1;
    } else if (scale == 0) {
      low = low * 10 + digit;
      if (low >= MAX_WHOLE) return false;
    } else {
      if (scale == MAX_SCALE) return false;
      fraction = fraction * 10 + digit;
      scale *= 10;
    }
  }
  // A long division, which also shifts the whole part into its place.
  for (let bits: u32 = 0; bits < FRACTION_BITS; bits += 4) {
    const digit = fraction == 0 ? 0 : (fraction << 4) / scale;
    fraction = (fraction << 4) - digit * scale;
    high = (high << 4) | (low >> 60);
    low = (low << 4) | digit;
  }
  // A very small number has significant bits after the last place.
  if (first == end || length > 64 || (high == 0 && fraction != 0)) return false;
  roundToMantissa(fraction != 0);
  return true;
}

/** Parses a number and adds it to the current one. Returns false if the host must do that. */
export function addLongDouble(at: u32, length: u32): bool {
  if (isNegative) negate();
  const otherHigh = high;
  const otherLow = low;
  if (!parseLongDouble(at, length)) return false;
  if (isNegative) negate();
  low += otherLow;
  high += otherHigh + <u64>(low < otherLow);
  isNegative = <i64>high < 0;
  if (isNegative) negate();
  roundToMantissa(false);
  return true;
}

function negate(): void {
  high = ~high + <u64>(low == 0);
  low = 0 - low;
}

/** Rounds to 64 significant bits, ties to even. `isAbove` says that further bits are set. */
function roundToMantissa(isAbove: bool): void {
  if (high == 0) return;
  const unit = <u64>1 << (64 - clz(high));
  const rest = low & (unit - 1);
  low -= rest;
  if (rest < unit >> 1 || (rest == unit >> 1 && !isAbove && (low & unit) == 0)) return;
  low += unit;
  if (low == 0) high++;
}

/** Makes a double the current number. Its magnitude must be from 2^-35 to MAX_WHOLE, or 0. */
export function setLongDouble(value: f64): void {
  isNegative = value < 0;
  const scaled = abs(value) * <f64>(HIGH_FRACTION + 1);
  high = <u64>scaled;
  low = <u64>((scaled - <f64>high) * 18446744073709551616.0);
}

/**
 * Writes the current number with up to 17 decimals and without trailing zeros, and returns the end
 * address. Uses up to 48 bytes, and destroys the number.
 */
export function putLongDouble(at: u32): u32 {
  let whole = high >> HIGH_FRACTION_BITS;
  let decimals = nextDecimals(1_000_000_000) * 100_000_000;
  decimals += nextDecimals(100_000_000);
  const rest = high & HIGH_FRACTION;
  const half = (HIGH_FRACTION + 1) >> 1;
  if (rest > half || (rest == half && (low | (decimals & 1)) != 0)) decimals++;
  if (decimals == DECIMAL_SCALE) {
    whole++;
    decimals = 0;
  }
  if (isNegative && (whole | decimals) != 0) store<u8>(at++, MINUS);
  let end = putFixed(at, whole, decimals, DECIMAL_SCALE);
  while (load<u8>(end - 1) == 48) end--;
  return load<u8>(end - 1) == POINT ? end - 1 : end;
}

/** Multiplies the fraction by a power of ten of at most 10^9, and returns the whole part of that. */
function nextDecimals(scale: u64): u64 {
  const bottom = (low & 0xffffffff) * scale;
  const middle = (low >> 32) * scale + (bottom >> 32);
  low = (middle << 32) | (bottom & 0xffffffff);
  high = (high & HIGH_FRACTION) * scale + (middle >> 32);
  return high >> HIGH_FRACTION_BITS;
}

/** Writes `whole`, a point, and all digits of `decimals` / `scale`. Returns the end address. */
export function putFixed(at: u32, whole: u64, decimals: u64, scale: u64): u32 {
  const point = putNumber(at, whole);
  // The point replaces the leading 1, which preserves the zeros after it.
  const end = putNumber(point, scale + decimals);
  store<u8>(point, POINT);
  return end;
}
