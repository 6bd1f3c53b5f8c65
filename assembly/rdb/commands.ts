// Writes the RESP requests that create a key, with the limits of src/backup/rdb/commands-of.ts.

import { putInteger, putNumber } from "../kernel/number";
import { copyBytes, key, OUTPUT_BYTES, output, SLACK_BYTES } from "./regions";

/** A command takes no further element beyond these limits. Its first element may be larger. */
const MAX_WORDS: u32 = 1000;
const MAX_ELEMENT_BYTES: u32 = 256 * 1024;
const CRLF: u16 = 0x0a0d;
const ARRAY: u8 = 42;
const BULK: u8 = 36;

/** Command names and options, each as a length followed by the letters. */
export const DEL: u32 = <u32>memory.data<u8>([3, 68, 69, 76]);
export const SET: u32 = <u32>memory.data<u8>([3, 83, 69, 84]);
export const PXAT: u32 = <u32>memory.data<u8>([4, 80, 88, 65, 84]);
export const PEXPIREAT: u32 = <u32>memory.data<u8>([9, 80, 69, 88, 80, 73, 82, 69, 65, 84]);
export const RPUSH: u32 = <u32>memory.data<u8>([5, 82, 80, 85, 83, 72]);
export const SADD: u32 = <u32>memory.data<u8>([4, 83, 65, 68, 68]);
export const HSET: u32 = <u32>memory.data<u8>([4, 72, 83, 69, 84]);
export const ZADD: u32 = <u32>memory.data<u8>([4, 90, 65, 68, 68]);
const digits: u32 = <u32>memory.data(32, 8);

/** The size and the number of the commands in the output. */
export let outputLength: u32 = 0;
export let commandCount: u32 = 0;
/** True if a word did not fit. The output must then be truncated. */
export let hasOverflowed = false;

/** The open command: its offset, its words so far, and the bytes of its elements. */
let commandStart: u32 = 0;
let words: u32 = 0;
let elementBytes: u32 = 0;

/** Discards the open command, and all commands after the given point. */
export function truncate(length: u32, count: u32): void {
  outputLength = length;
  commandCount = count;
  words = 0;
  hasOverflowed = false;
}

/** Begins a command on the current key. Its header assumes a number of words below 10. */
export function openCommand(name: u32, keyLength: u32): void {
  commandStart = outputLength;
  outputLength += 4;
  elementBytes = 0;
  addName(name);
  addWord(key, keyLength);
}

/** Completes the open command, if there is one. */
export function closeCommand(): void {
  if (words == 0 || hasOverflowed) return;
  const start = output + commandStart;
  const extraDigits: u32 = words < 10 ? 0 : words < 100 ? 1 : words < 1000 ? 2 : 3;
  if (extraDigits != 0)
    memory.copy(start + 4 + extraDigits, start + 4, outputLength - commandStart - 4);
  outputLength += extraDigits;
  store<u8>(start, ARRAY);
  store<u16>(start + 2 + extraDigits, CRLF);
  for (let at = start + 1 + extraDigits; words != 0; words /= 10)
    store<u8>(at--, <u8>(48 + (words % 10)));
  commandCount++;
}

/** Ensures that a command named `name` is open, and can take an element of `bytes` bytes. */
@inline
export function prepareElement(name: u32, keyLength: u32, bytes: u32): void {
  if (words >= MAX_WORDS || (elementBytes != 0 && elementBytes + bytes > MAX_ELEMENT_BYTES))
    closeCommand();
  if (words == 0) openCommand(name, keyLength);
  elementBytes += bytes;
}

export function addWord(from: u32, length: u32): void {
  words++;
  if (outputLength + length + SLACK_BYTES > OUTPUT_BYTES) {
    hasOverflowed = true;
    return;
  }
  let to = output + outputLength;
  store<u8>(to, BULK);
  to = putNumber(to + 1, length);
  store<u16>(to, CRLF);
  copyBytes(to + 2, from, length);
  store<u16>(to + length, CRLF, 2);
  outputLength = to + length + 4 - output;
}

export function addName(name: u32): void {
  addWord(name + 1, load<u8>(name));
}

export function addInteger(value: i64): void {
  addWord(digits, putInteger(digits, value) - digits);
}
