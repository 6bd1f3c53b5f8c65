/**
 * JavaScript versions of the most used hash functions, for ASCII strings. Copying a short string to
 * WebAssembly costs as much as hashing it. Each function returns NOT_ASCII for any other string.
 */
import { CRC16, SLOTS } from "../base/key-slot.ts";

export const NOT_ASCII = -1;

const MURMUR_MULTIPLIER = 0x5bd1e995;
const FNV_PRIME = 0x01000193;

/** The hash of assembly/codec/hash/murmur.ts. */
export function asciiMurmur(key: string): number {
  const { length } = key;
  let hash = Math.imul(0xdeadbeef, length) ^ length;
  let bits = 0;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const a = key.charCodeAt(at);
    const b = key.charCodeAt(at + 1);
    const c = key.charCodeAt(at + 2);
    const d = key.charCodeAt(at + 3);
    bits |= a | b | c | d;
    const word = Math.imul(a | (b << 8) | (c << 16) | (d << 24), MURMUR_MULTIPLIER);
    hash = Math.imul(hash, MURMUR_MULTIPLIER) ^ Math.imul(word ^ (word >>> 24), MURMUR_MULTIPLIER);
  }
  if (at < length) {
    for (let shift = 0; at < length; at++, shift += 8) {
      const code = key.charCodeAt(at);
      bits |= code;
      hash ^= code << shift;
    }
    hash = Math.imul(hash, MURMUR_MULTIPLIER);
  }
  hash = Math.imul(hash ^ (hash >>> 13), MURMUR_MULTIPLIER);
  return bits < 0x80 ? (hash ^ (hash >>> 15)) >>> 0 : NOT_ASCII;
}

/** The hash fnv1a_32 of assembly/codec/hash/fnv.ts. */
export function asciiFnv1a(key: string): number {
  const { length } = key;
  let hash = 0x811c9dc5 | 0;
  let bits = 0;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const a = key.charCodeAt(at);
    const b = key.charCodeAt(at + 1);
    const c = key.charCodeAt(at + 2);
    const d = key.charCodeAt(at + 3);
    bits |= a | b | c | d;
    hash = Math.imul(Math.imul(hash ^ a, FNV_PRIME) ^ b, FNV_PRIME);
    hash = Math.imul(Math.imul(hash ^ c, FNV_PRIME) ^ d, FNV_PRIME);
  }
  for (; at < length; at++) {
    const code = key.charCodeAt(at);
    bits |= code;
    hash = Math.imul(hash ^ code, FNV_PRIME);
  }
  return bits < 0x80 ? hash >>> 0 : NOT_ASCII;
}

/** The Redis Cluster hash slot of the characters from `start` up to `end`. */
export function asciiSlot(key: string, start: number, end: number): number {
  const table = CRC16;
  let crc = 0;
  for (let at = start; at < end; at++) {
    const code = key.charCodeAt(at);
    if (code >= 0x80) return NOT_ASCII;
    crc = (crc << 8) ^ table[((crc >>> 8) ^ code) & 0xff]!;
  }
  return crc & (SLOTS - 1);
}
