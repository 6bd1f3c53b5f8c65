// Parses and formats stream IDs: "ms-sequence", "ms", and the bounds of ranges.

import { putNumber } from "../number";
import { replyError } from "../reply";
import { ID_BYTES } from "../types/stream-elements";
import { replyItem } from "./collection";
import { argument, argumentLength } from "./command";

export const STAR: u32 = 42;
export const LAST_NUMBER: u64 = u64.MAX_VALUE;

export function refuseId(): bool {
  return isNot("ERR Invalid stream ID specified as stream command argument");
}

/** Replies with an error and returns false. */
function isNot(text: string): bool {
  replyError(text);
  return false;
}

/** Returns the byte of a one-byte argument, or 0 for any other argument. */
export function letterAt(argv: u32, index: u32): u32 {
  return argumentLength(argv, index) == 1 ? <u32>load<u8>(argument(argv, index)) : 0;
}

/** The results of readId(). */
export let ms: u64 = 0;
export let sequence: u64 = 0;
/** True if the sequence number was `*`, which asks for the next one. */
export let isAuto: bool = false;

/** Parses "ms-sequence", "ms-*", or "ms" with the sequence number `missing`. */
export function readId(at: u32, length: u32, missing: u64): bool {
  let hyphen: u32 = 0;
  while (hyphen < length && load<u8>(at + hyphen) != 45) hyphen++;
  isAuto = false;
  if (!readNumber(at, hyphen)) return false;
  ms = numberRead;
  sequence = missing;
  if (hyphen == length) return true;
  isAuto = length - hyphen == 2 && load<u8>(at + hyphen, 1) == STAR;
  if (isAuto) return true;
  if (!readNumber(at + hyphen + 1, length - hyphen - 1)) return false;
  sequence = numberRead;
  return true;
}

/**
 * Parses an argument as a complete ID. Replies with an error and returns false if it is invalid.
 */
export function readIdAt(argv: u32, index: u32): bool {
  return (readId(argument(argv, index), argumentLength(argv, index), 0) && !isAuto) || refuseId();
}

let numberRead: u64 = 0;

/** Parses an unsigned number. Leading spaces are ignored, as in Redis. */
function readNumber(at: u32, length: u32): bool {
  while (length != 0 && load<u8>(at) == 32) {
    at++;
    length--;
  }
  if (length == 0 || length > 20) return false;
  let value: u64 = 0;
  for (let i: u32 = 0; i < length; i++) {
    const digit = <u64>load<u8>(at + i) - 48;
    if (digit > 9 || value > 1844674407370955161 || (value == 1844674407370955161 && digit > 5)) return false;
    value = value * 10 + digit;
  }
  numberRead = value;
  return true;
}

/** A buffer for putId(). */
export const name: u32 = <u32>memory.data(ID_BYTES, 8);

const text: u32 = <u32>memory.data(56, 8);

export function replyId(ofMs: u64, ofSequence: u64): void {
  const hyphen = putNumber(text, ofMs);
  store<u8>(hyphen, 45);
  replyItem(text, putNumber(hyphen + 1, ofSequence) - text);
}

/** Parses a bound of a range. Replies with an error and returns false if it is invalid. */
export function readBound(argv: u32, index: u32, isEnd: bool): bool {
  const letter = letterAt(argv, index);
  if (letter == 45 || letter == 43) {
    ms = letter == 45 ? 0 : LAST_NUMBER;
    sequence = ms;
    return true;
  }
  const at = argument(argv, index);
  const length = argumentLength(argv, index);
  const isOpen: u32 = length > 1 && load<u8>(at) == 40 ? 1 : 0;
  if (!readId(at + isOpen, length - isOpen, isEnd ? LAST_NUMBER : 0) || isAuto) return refuseId();
  if (isOpen == 0) return true;
  if (isEnd) {
    if ((ms | sequence) == 0) return isNot("ERR invalid end ID for the interval");
    if (sequence-- == 0) ms--;
    return true;
  }
  if ((ms & sequence) == LAST_NUMBER) return isNot("ERR invalid start ID for the interval");
  if (++sequence == 0) ms++;
  return true;
}
