// The arithmetic of INCRBYFLOAT and HINCRBYFLOAT. It uses 80-bit floats (the x87 extended format,
// with a 64-bit mantissa), because Redis computes in the C type `long double` and prints 17
// decimals. Parsing, addition and formatting round to nearest, ties to even, so the results match
// Redis on x86-64 to the last digit.

/** The number mantissa × 2^exponent. An infinite exponent means infinity. Zero has no sign. */
export interface LongDouble {
  readonly mantissa: bigint;
  readonly exponent: number;
}

export const ZERO: LongDouble = { mantissa: 0n, exponent: 0 };

const MANTISSA_BITS = 64;
const MAX_MANTISSA = 0xffff_ffff_ffff_ffffn;
/** The exponent of the smallest number, whose mantissa has one bit. */
const MIN_EXPONENT = -16445;
/** Finite numbers are below 2^MAX_BITS. */
const MAX_BITS = 16384;
/** The largest finite number. */
export const LARGEST: LongDouble = { mantissa: MAX_MANTISSA, exponent: MAX_BITS - MANTISSA_BITS };
/** Powers of ten and of two that are out of range regardless of the digits before them. */
const FAR_POWER_OF_TEN = 11_000;
const FAR_POWER_OF_TWO = 60_000;
/** Every integer with this many digits is exact as a number. */
export const EXACT_DIGITS = 15;
const DECIMALS = 17;
const DECIMAL_SCALE = 10n ** BigInt(DECIMALS);

const DECIMAL = /^([+-]?)(?:([0-9]+)\.?([0-9]*)|\.([0-9]+))(?:e([+-]?[0-9]+))?$/i;
const HEXADECIMAL = /^([+-]?)0x(?:([0-9a-f]+)\.?([0-9a-f]*)|\.([0-9a-f]+))(?:p([+-]?[0-9]+))?$/i;
const INFINITE = /^([+-]?)inf(?:inity)?$/i;

/**
 * Parses the whole text as strtold() in C does: decimal, hexadecimal or infinity. Returns undefined
 * for any other text, for NaN, and if the number overflows or underflows to zero.
 */
export function parseLongDouble(text: string): LongDouble | undefined {
  const short = parseShort(text);
  if (short !== undefined) return short;
  const infinite = INFINITE.exec(text);
  if (infinite !== null) {
    return { mantissa: infinite[1] === "-" ? -1n : 1n, exponent: Number.POSITIVE_INFINITY };
  }
  const hexadecimal = HEXADECIMAL.exec(text);
  const match = hexadecimal ?? DECIMAL.exec(text);
  if (match === null) return undefined;
  const [, sign, whole = "", fraction = match[4] ?? "", , power = "0"] = match;
  const digits = BigInt((hexadecimal === null ? "" : "0x") + whole + fraction);
  if (digits === 0n) return ZERO;
  const value =
    hexadecimal === null
      ? fromDecimal(digits, Number(power) - fraction.length)
      : fromBinary(digits, Number(power) - 4 * fraction.length);
  if (value.mantissa === 0n || isInfinite(value)) return undefined;
  return sign === "-" ? { mantissa: -value.mantissa, exponent: value.exponent } : value;
}

/** Parses a short decimal such as "-12.5" without a regular expression. Otherwise undefined. */
function parseShort(text: string): LongDouble | undefined {
  const first = text[0] === "-" ? 1 : 0;
  if (text.length === first || text.length > EXACT_DIGITS) return undefined;
  let digits = 0;
  // The scale is 0 before the decimal point.
  let scale = 0;
  for (let at = first; at < text.length; at++) {
    const digit = text.charCodeAt(at) - 48;
    if (digit >= 0 && digit <= 9) {
      digits = digits * 10 + digit;
      scale *= 10;
    } else if (text[at] === "." && scale === 0 && at > first) scale = 1;
    else return undefined;
  }
  const value = round(BigInt(digits), BigInt(scale || 1), 0);
  return first === 0 ? value : { mantissa: -value.mantissa, exponent: value.exponent };
}

/** Returns the rounded sum. It is infinite on overflow, or if an operand is infinite. */
export function addLongDoubles(a: LongDouble, b: LongDouble): LongDouble {
  if (isInfinite(a)) return a;
  if (isInfinite(b)) return b;
  const exponent = Math.min(a.exponent, b.exponent);
  const sum = scaled(a, exponent) + scaled(b, exponent);
  const value = round(sum < 0n ? -sum : sum, 1n, exponent);
  return sum < 0n ? { mantissa: -value.mantissa, exponent: value.exponent } : value;
}

export const negate = ({ mantissa, exponent }: LongDouble): LongDouble => ({
  mantissa: -mantissa,
  exponent,
});

export function isBelow(a: LongDouble, b: LongDouble): boolean {
  if (isInfinite(a) && isInfinite(b)) return a.mantissa < b.mantissa;
  if (isInfinite(a)) return a.mantissa < 0n;
  if (isInfinite(b)) return b.mantissa > 0n;
  const exponent = Math.min(a.exponent, b.exponent);
  return scaled(a, exponent) < scaled(b, exponent);
}

export function isInfinite(value: LongDouble): boolean {
  return !Number.isFinite(value.exponent);
}

/** Formats a number with up to 17 decimals, without trailing zeros and never with an exponent. */
export function formatLongDouble(value: LongDouble): string {
  const magnitude = value.mantissa < 0n ? -value.mantissa : value.mantissa;
  const places = magnitude * DECIMAL_SCALE;
  const shift = BigInt(Math.abs(value.exponent));
  const units = value.exponent >= 0 ? places << shift : divideToEven(places, 1n << shift);
  if (units === 0n) return "0";
  const digits = units.toString().padStart(DECIMALS + 1, "0");
  let end = digits.length;
  while (digits[end - 1] === "0") end--;
  const fraction = digits.slice(-DECIMALS, end);
  const sign = value.mantissa < 0n ? "-" : "";
  return sign + digits.slice(0, -DECIMALS) + (fraction === "" ? "" : `.${fraction}`);
}

function fromDecimal(digits: bigint, power: number): LongDouble {
  const near = Math.max(-FAR_POWER_OF_TEN, Math.min(FAR_POWER_OF_TEN, power));
  const scale = 10n ** BigInt(Math.abs(near));
  return near < 0 ? round(digits, scale, 0) : round(digits * scale, 1n, 0);
}

function fromBinary(digits: bigint, power: number): LongDouble {
  return round(digits, 1n, Math.max(-FAR_POWER_OF_TWO, Math.min(FAR_POWER_OF_TWO, power)));
}

/**
 * Rounds numerator / denominator × 2^exponent to the nearest number. The denominator must be
 * positive, and the numerator must not be negative.
 */
function round(numerator: bigint, denominator: bigint, exponent: number): LongDouble {
  if (numerator === 0n) return ZERO;
  const isExact = exponent === 0 && denominator === 1n && numerator <= MAX_MANTISSA;
  if (isExact) return { mantissa: numerator, exponent };
  const excess = quotientBits(numerator, denominator) - MANTISSA_BITS;
  const drop = Math.max(excess, MIN_EXPONENT - exponent);
  const mantissa =
    drop >= 0
      ? divideToEven(numerator, denominator << BigInt(drop))
      : divideToEven(numerator << BigInt(-drop), denominator);
  const result = { mantissa, exponent: exponent + drop };
  const isNearLimit = result.exponent >= MAX_BITS - MANTISSA_BITS;
  const tooLarge = isNearLimit && bitLength(mantissa) + result.exponent > MAX_BITS;
  return tooLarge ? { mantissa: 1n, exponent: Number.POSITIVE_INFINITY } : result;
}

/**
 * Returns the bit length of a quotient's integer part. For a quotient below 1, returns minus the
 * number of zeros after the binary point.
 */
function quotientBits(numerator: bigint, denominator: bigint): number {
  // The estimate is certain unless the quotient is close to a power of two, or a double overflows.
  const power = Math.log2(Number(numerator) / Number(denominator));
  if (Math.abs(power - Math.round(power)) > 1e-6) return Math.floor(power) + 1;
  const bits = bitLength(numerator) - bitLength(denominator);
  const full =
    bits >= 0
      ? numerator >= denominator << BigInt(bits)
      : numerator << BigInt(-bits) >= denominator;
  return full ? bits + 1 : bits;
}

/** Divides two non-negative numbers, rounding to nearest, ties to even. */
function divideToEven(numerator: bigint, denominator: bigint): bigint {
  const quotient = numerator / denominator;
  const twice = (numerator % denominator) * 2n;
  const up = twice > denominator || (twice === denominator && (quotient & 1n) === 1n);
  return up ? quotient + 1n : quotient;
}

/** Returns the mantissa of `value` rescaled to a smaller exponent. */
function scaled(value: LongDouble, exponent: number): bigint {
  if (value.mantissa === 0n || value.exponent === exponent) return value.mantissa;
  return value.mantissa << BigInt(value.exponent - exponent);
}

/** Returns the bit length of a non-negative number. */
function bitLength(value: bigint): number {
  if (value <= 0xffffffffn) return 32 - Math.clz32(Number(value));
  const digits = value.toString(16);
  return digits.length * 4 - Math.clz32(Number.parseInt(digits[0]!, 16)) + 28;
}
