// Formats doubles as Redis does.

import { fromLatin1 } from "../base/latin1.ts";
import type { Reply } from "../store/reply.ts";

/** Replies with a score. */
export function replyScore(reply: Pick<Reply, "latin1" | "protocol" | "raw">, score: number): void {
  const text = scoreText(score);
  if (reply.protocol === 3) reply.raw(fromLatin1(`,${text}\r\n`));
  else reply.latin1(text);
}

/** Integers below this limit are written with all their digits. */
const MOST_WHOLE = 4.6e18;

/**
 * Formats a score with the fewest digits that round-trip, in the same layout as the kernel
 * (assembly/kernel/decimal.ts).
 */
export function scoreText(score: number): string {
  if (!Number.isFinite(score)) return score > 0 ? "inf" : "-inf";
  if (Object.is(score, -0)) return "-0";
  if (Number.isSafeInteger(score)) return String(score);
  const sign = score < 0 ? "-" : "";
  const size = Math.abs(score);
  if (size < MOST_WHOLE && Number.isInteger(size)) return sign + BigInt(size);
  const { digits, exponent } = digitsOf(size.toExponential());
  const power = exponent - digits.length + 1;
  const distance = Math.abs(exponent);
  if (power >= 0 && distance < digits.length + 7) return sign + digits + "0".repeat(power);
  if (power < 0 && (power > -7 || distance < 4)) return sign + withPoint(digits, exponent);
  return `${sign}${scientific(digits, exponent)}`;
}

/** Formats a number like %g in C, by default with 17 significant digits. */
export function fullText(value: number, precision = MAX_DIGITS): string {
  if (!Number.isFinite(value)) return value > 0 ? "inf" : "-inf";
  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  const size = Math.abs(value);
  if (Number.isSafeInteger(size) && size < 10 ** precision) return sign + size;
  const { digits, exponent } = digitsOf(size.toExponential(precision - 1));
  if (exponent >= -4 && exponent < precision) {
    const zeros = "0".repeat(Math.max(0, exponent + 1 - digits.length));
    return sign + withPoint(digits + zeros, exponent);
  }
  const [mantissa, power] = scientific(digits, exponent).split("e") as [string, string];
  return `${sign}${mantissa}e${power[0]}${power.slice(1).padStart(2, "0")}`;
}

const MAX_DIGITS = 17;

/**
 * Splits the output of toExponential() into its digits, without trailing zeros, and the power of
 * ten of the first digit.
 */
function digitsOf(text: string): { readonly digits: string; readonly exponent: number } {
  const mark = text.indexOf("e");
  let end = mark;
  while (end > 2 && text[end - 1] === "0") end--;
  return { digits: text[0] + text.slice(2, end), exponent: Number(text.slice(mark + 1)) };
}

/** Inserts the decimal point into digits whose first digit has the weight 10^exponent. */
function withPoint(digits: string, exponent: number): string {
  if (exponent < 0) return `0.${"0".repeat(-exponent - 1)}${digits}`;
  const whole = digits.slice(0, exponent + 1);
  return digits.length === whole.length ? whole : `${whole}.${digits.slice(exponent + 1)}`;
}

function scientific(digits: string, exponent: number): string {
  const mantissa = digits.length === 1 ? digits : `${digits[0]}.${digits.slice(1)}`;
  return `${mantissa}e${exponent < 0 ? "-" : "+"}${Math.abs(exponent)}`;
}
