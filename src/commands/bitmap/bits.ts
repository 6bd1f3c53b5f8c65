// Bit operations on byte strings. Bit 0 is the most significant bit of the first byte. Ranges are
// in bits, include both ends, and must lie within the string. Long ranges are processed in 32-bit
// words.

import type { KernelExports } from "../../store/kernel/kernel.ts";
import type { Range } from "../parse.ts";

export function getBit(bytes: Uint8Array, bit: number): 0 | 1 {
  const byte = bytes[Math.floor(bit / 8)] ?? 0;
  return ((byte >> (7 - (bit % 8))) & 1) as 0 | 1;
}

export function setBit(bytes: Uint8Array, bit: number, value: 0 | 1): void {
  const at = Math.floor(bit / 8);
  const mask = 0x80 >> (bit % 8);
  const byte = bytes[at]!;
  bytes[at] = value === 1 ? byte | mask : byte & ~mask;
}

/** Counts the set bits in a range of a string in the kernel's memory. */
export function countOnes(kernel: KernelExports, bytes: Uint8Array, range: Range): number {
  const { first, last } = byteRange(range);
  const whole = kernel.countOnes(bytes.byteOffset + first, bytes.byteOffset + last + 1);
  return (
    whole - onesOf(bytes[first]! & ~firstMask(range)) - onesOf(bytes[last]! & ~lastMask(range))
  );
}

/** Returns the position of the first bit in a range that equals `value`, or -1. */
export function findBit(bytes: Uint8Array, value: 0 | 1, range: Range): number {
  // To find a 0, invert the bytes and search for a 1.
  const flip = value === 1 ? 0 : 0xff;
  const { first, last } = byteRange(range);
  let byte = (bytes[first]! ^ flip) & firstMask(range);
  let at = first;
  if (byte === 0 && first !== last) {
    at = skipBytes(bytes, flip, first + 1, last);
    byte = bytes[at]! ^ flip;
  }
  if (at === last) byte &= lastMask(range);
  return byte === 0 ? -1 : at * 8 + Math.clz32(byte) - 24;
}

/**
 * Returns the index of the first byte from `start` to `end` that differs from `value`, or `end`.
 */
function skipBytes(bytes: Uint8Array, value: number, start: number, end: number): number {
  let at = start;
  const { from, to } = alignedPart(bytes, start, end);
  while (at < from && bytes[at] === value) at++;
  if (at < from) return at;
  const words = wordsOf(bytes, from, to);
  const same = value === 0 ? 0 : -1;
  let word = 0;
  while (word < words.length && words[word] === same) word++;
  at = from + word * 4;
  while (at < end && bytes[at] === value) at++;
  return at;
}

function onesOf(byte: number): number {
  let count = 0;
  for (let rest = byte; rest !== 0; rest &= rest - 1) count++;
  return count;
}

/**
 * Returns the word-aligned part of the range from `start` to `end`. `from` equals `to` if there is
 * none.
 */
function alignedPart(bytes: Uint8Array, start: number, end: number): { from: number; to: number } {
  const from = Math.min(end, start + (-(bytes.byteOffset + start) & 3));
  return { from, to: end - ((end - from) & 3) };
}

function wordsOf(bytes: Uint8Array, from: number, to: number): Int32Array {
  // An empty part may not be aligned.
  if (from === to) return NO_WORDS;
  return new Int32Array(bytes.buffer, bytes.byteOffset + from, (to - from) >>> 2);
}

const NO_WORDS = new Int32Array(0);

/** Returns the range of bytes that a bit range touches. */
function byteRange({ first, last }: Range): Range {
  return { first: Math.floor(first / 8), last: Math.floor(last / 8) };
}

/** The masks that select a range's bits in its first and last byte. Each ignores the other end. */
const firstMask = ({ first }: Range): number => 0xff >> (first % 8);
const lastMask = ({ last }: Range): number => (0xff80 >> (last % 8)) & 0xff;
