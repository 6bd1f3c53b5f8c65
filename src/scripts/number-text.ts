// Formats numbers for scripts in the same way as Redis and C.

/** Every decimal number with at most this many digits survives a conversion to a double and back. */
const EXACT_DIGITS = 15;

/**
 * Returns the shortest text that round-trips, in the format of Redis replies: 0.1, 1e+20, 1.5e-7.
 */
export function shortestText(value: number): string {
  if (!Number.isFinite(value)) return nameOf(value);
  const [sign, digits, power] = partsOf(value.toExponential());
  const count = digits.length;
  // The number of digits before the decimal point.
  const point = power + 1;
  const zeros = point - count;
  if (zeros >= 0 && power < count + 7) return sign + digits + "0".repeat(zeros);
  if (zeros < 0 && (zeros > -7 || Math.abs(power) < 4)) {
    return point <= 0
      ? `${sign}0.${"0".repeat(-point)}${digits}`
      : `${sign}${digits.slice(0, point)}.${digits.slice(point)}`;
  }
  const mantissa = count === 1 ? digits : `${digits[0]}.${digits.slice(1)}`;
  return `${sign}${mantissa}e${power < 0 ? "-" : "+"}${Math.abs(power)}`;
}

/** Formats like %.*g in C, with at most `precision` significant digits. */
export function preciseText(value: number, precision: number): string {
  if (!Number.isFinite(value)) return nameOf(value);
  if (value === 0) return Object.is(value, -0) ? "-0" : "0";
  const size = Math.abs(value);
  if (precision <= EXACT_DIGITS && size >= 1e-4 && size < 1e21) {
    // Both C and JavaScript write this range without an exponent, if the digits fit the precision.
    const shortest = String(value);
    if (shortest.length <= precision) return shortest;
  }
  const [sign, allDigits, power] = partsOf(value.toExponential(precision - 1));
  const digits = allDigits.replace(/0+$/, "");
  if (power < -4 || power >= precision) {
    const mantissa = digits.length === 1 ? digits : `${digits[0]}.${digits.slice(1)}`;
    return `${sign}${mantissa}e${power < 0 ? "-" : "+"}${String(Math.abs(power)).padStart(2, "0")}`;
  }
  if (power < 0) return `${sign}0.${"0".repeat(-power - 1)}${digits}`;
  const whole = digits.slice(0, power + 1).padEnd(power + 1, "0");
  const part = digits.slice(power + 1);
  return sign + (part === "" ? whole : `${whole}.${part}`);
}

/** Splits exponential notation into the sign, the digits and the exponent. */
function partsOf(exponential: string): [sign: string, digits: string, power: number] {
  const [, sign = "", mantissa = "", power] = /^(-?)([\d.]+)e(.+)$/.exec(exponential)!;
  return [sign, mantissa.replace(".", ""), Number(power)];
}

function nameOf(value: number): string {
  if (Number.isNaN(value)) return "nan";
  return value > 0 ? "inf" : "-inf";
}
