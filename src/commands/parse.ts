// Parses arguments and values as Redis does: 64-bit integers, floats, expiry times and ranges.

import type { ArgumentReader, Arguments } from "../store/arguments.ts";
import { type Call, CommandError, notAnInteger } from "../store/command.ts";
import { storedExpiry } from "../store/far-expiry.ts";
import { EXACT_DIGITS, type LongDouble, parseLongDouble } from "./long-double.ts";

/** The length of the longest 64-bit integer, including its sign. */
export const MAX_INTEGER_CHARACTERS = 20;

const INTEGER = /^(?:0|-?[1-9][0-9]{0,18})$/;

/** Parses up to 15 digits without a leading zero. Returns -1 for any other text. */
export function parseDigits(text: string): number {
  const { length } = text;
  if (length === 0 || length > EXACT_DIGITS || (length > 1 && text[0] === "0")) return -1;
  let value = 0;
  for (let at = 0; at < length; at++) {
    const digit = text.charCodeAt(at) - 48;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  return value;
}

/**
 * Parses a 64-bit integer without leading zeros, plus sign or spaces. Returns undefined for any
 * other text.
 */
export function parseInteger(text: string): bigint | undefined {
  const small = parseDigits(text);
  if (small >= 0) return BigInt(small);
  if (!INTEGER.test(text)) return undefined;
  const value = BigInt(text);
  return BigInt.asIntN(64, value) === value ? value : undefined;
}

/**
 * Parses an argument as a 64-bit integer. Throws `error`, by default "value is not an integer or
 * out of range".
 */
export function readInteger(
  args: ArgumentReader,
  index: number,
  error: () => CommandError = notAnInteger,
): bigint {
  // Check the length first, to avoid converting a huge argument to a string.
  if (args.size(index) > MAX_INTEGER_CHARACTERS) throw error();
  const value = parseInteger(args.text(index));
  if (value === undefined) throw error();
  return value;
}

/** The maximum length of a valid float. */
export const MAX_FLOAT_CHARACTERS = 5119;

/** Parses an argument as an 80-bit float. Throws `error`, by default "value is not a valid float". */
export function readFloat(
  args: Arguments,
  index: number,
  error: () => CommandError = notAFloat,
): LongDouble {
  const short = args.size(index) <= MAX_FLOAT_CHARACTERS;
  const value = short ? parseLongDouble(args.text(index)) : undefined;
  if (value === undefined) throw error();
  return value;
}

export const notAFloat = (): CommandError => new CommandError("ERR value is not a valid float");

/** The latest expiry that a field can have, in ms since the epoch (in the year 10889). */
export const MAX_EXPIRY_MS = 2 ** 48 - 1;

/**
 * The form of an expiry argument: its unit in milliseconds, and whether it is a Unix time or
 * relative to now.
 */
export interface ExpiryForm {
  readonly unitMs: number;
  readonly absolute: boolean;
}

/**
 * Parses the expiry argument of SET and related commands into its stored form. The value must be
 * positive and fit in 64 bits as milliseconds. Throws "invalid expire time".
 */
export function readExpiry(call: Call, index: number, form: ExpiryForm): number {
  const value = readInteger(call.args, index);
  const base = form.absolute ? 0n : BigInt(call.store.now);
  const expiry = value * BigInt(form.unitMs) + base;
  if (value <= 0n || BigInt.asIntN(64, expiry) !== expiry) throw invalidExpiry(call);
  return storedExpiry(expiry);
}

export const invalidExpiry = (call: Call): CommandError =>
  new CommandError(`ERR invalid expire time in '${call.args.word(0)}' command`);

/** An inclusive range of zero-based indexes. */
export interface Range {
  readonly first: number;
  readonly last: number;
}

/**
 * Resolves `start` and `end` in a sequence of `length` items. Negative indexes count from the end,
 * and the range is clamped to the sequence. Returns undefined if the range is empty.
 */
export function resolveRange(start: bigint, end: bigint, length: number): Range | undefined {
  const first = place(start, length);
  const last = Math.min(place(end, length), length - 1);
  return first > last ? undefined : { first, last };
}

/**
 * Returns true if both indexes are negative and `start` is after `end`. Some commands treat this as
 * an empty range regardless of the value's length.
 */
export function isReversed(start: bigint, end: bigint): boolean {
  return start < 0n && end < 0n && start > end;
}

function place(index: bigint, length: number): number {
  // This rounds beyond 2^53, which is far beyond any length.
  const at = Number(index);
  return Math.max(0, at < 0 ? at + length : at);
}
