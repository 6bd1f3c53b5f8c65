// Entries of the files that keep a table: frames, and a header that tells whether all of them are
// there.
//
//    0 u32 MARK          4 u32 length of all of it, a multiple of 8
//    8 u64 checksum      of everything from 16 on
//   16 u64 synced        bytes of this file that surely lay on the disk when the entry was written
//   24 u64 ceiling       no stamp that has left the node is above it
//   32 frames, zeros up to the length

import { lastStamp, observeStamp } from "../clock";
import { keepsTombstones } from "../records/tombstones";

export const ENTRY_HEADER_BYTES: u32 = 32;
/** "RENT" */
export const ENTRY_MARK: u32 = 0x544e4552;

/**
 * How far above the newest stamp a ceiling is, as a stamp: 1 s, so that one is written about as
 * often while nothing else is.
 */
const CEILING_AHEAD: u64 = 1000 << 16;

/** The ceiling of the entry that was written last. */
let ceiling: u64 = 0;

export function ceilingInit(): void {
  ceiling = 0;
}

/**
 * Whether a stamp may have been minted that no entry covers. A node that is alone shows its stamps
 * to nobody.
 */
export function needsCeiling(): bool {
  return lastStamp > ceiling && keepsTombstones();
}

/** An entry has been written. */
export function ceilingWritten(entry: u32): void {
  ceiling = load<u64>(entry, 24);
}

/**
 * Writes the header in front of `length` bytes of frames at `entry` + ENTRY_HEADER_BYTES, and zeros
 * behind; returns the entry's length.
 */
export function entrySeal(entry: u32, length: u32, synced: f64): u32 {
  const bytes = (ENTRY_HEADER_BYTES + length + 7) & ~7;
  // Up to 7 bytes: pages may be written a little beyond what is used of them.
  for (let at = entry + ENTRY_HEADER_BYTES + length; at < entry + bytes; at++) store<u8>(at, 0);
  store<u32>(entry, ENTRY_MARK);
  store<u32>(entry, bytes, 4);
  store<u64>(entry, <u64>synced, 16);
  store<u64>(entry, lastStamp <= ceiling ? ceiling : keepsTombstones() ? lastStamp + CEILING_AHEAD : lastStamp, 24);
  store<u64>(entry, checksum(entry + 16, bytes - 16), 8);
  return bytes;
}

/**
 * The length of the entry at `entry`, of which `available` bytes are there; 0: there is none, or
 * not all of it. Stamps are minted above its ceiling from then on.
 */
export function entryLength(entry: u32, available: u32): u32 {
  if (available < ENTRY_HEADER_BYTES || load<u32>(entry) != ENTRY_MARK) return 0;
  const bytes = load<u32>(entry, 4);
  if (bytes < ENTRY_HEADER_BYTES || bytes > available || (bytes & 7) != 0) return 0;
  if (checksum(entry + 16, bytes - 16) != load<u64>(entry, 8)) return 0;
  observeStamp(load<u64>(entry, 24));
  return bytes;
}

/**
 * 64 bits of `length` bytes, a multiple of 8, that differ when any of them does: four sums that are
 * multiplied and rotated with each word, so that the machine works at all of them at once. Finds
 * what was torn, and keeps nobody out.
 */
function checksum(pointer: u32, length: u32): u64 {
  let a: u64 = FACTOR ^ length;
  let b: u64 = FACTOR + 1;
  let c: u64 = FACTOR + 2;
  let d: u64 = FACTOR + 3;
  const end = pointer + length;
  const whole = pointer + (length & ~31);
  while (pointer < whole) {
    a = step(a, load<u64>(pointer));
    b = step(b, load<u64>(pointer, 8));
    c = step(c, load<u64>(pointer, 16));
    d = step(d, load<u64>(pointer, 24));
    pointer += 32;
  }
  while (pointer < end) {
    a = step(a, load<u64>(pointer));
    pointer += 8;
  }
  let sum = step(step(step(a, b), c), d);
  sum ^= sum >> 29;
  sum *= FACTOR;
  return sum ^ (sum >> 32);
}

/** Odd, with as many ones as zeros: the golden ratio of 2^64. */
const FACTOR: u64 = 0x9e3779b97f4a7c15;

// @ts-ignore: decorator
@inline
function step(sum: u64, word: u64): u64 {
  return rotl((sum ^ word) * FACTOR, 31);
}
