// Ordering of sorted collections: by a 64-bit key, then by name. In a sorted set, the key is the
// score. In a stream, the name is the 16-byte big-endian ID, and the key is its first half.

import { compareBytes, copyCalled } from "../memory/bytes";
import { nameAt, nameLength, openEach, valueAt, valueLength } from "./element";
import { SORTED_SET } from "./kinds";

/** Positions before and after all names with the same key. */
export const BEFORE: i32 = -1;
export const BEHIND: i32 = 1;

/** The search target. See seek(). */
export let soughtKey: u64 = 0;
let soughtName: u32 = 0;
let soughtLength: u32 = 0;
let soughtEdge: i32 = 0;

/**
 * Sets the search target that orderOf() compares with: a key and a name or, if `edge` is BEFORE or
 * BEHIND, the position before or after all names with that key.
 */
export function sought(key: u64, name: u32, length: u32, edge: i32): void {
  soughtKey = key;
  soughtName = name;
  soughtLength = length;
  soughtEdge = edge;
}

/** Converts a score to a key with the same ordering. */
// @ts-ignore: decorator
@inline
export function scoreKey(score: f64): u64 {
  // Adding 0 turns -0 into 0, so that the two compare equal.
  const bits = reinterpret<u64>(score + 0);
  return bits ^ (<u64>(<i64>bits >> 63) | 0x8000000000000000);
}

// A score is stored as an integer of up to 7 bytes if possible, and otherwise as an 8-byte double.

/** Output buffer of putScore(). */
const written: u32 = <u32>memory.data(8, 8);
export let scoreLength: u32 = 0;

/** Encodes a score and returns the address of the result. Sets `scoreLength` to its length. */
export function putScore(score: f64): u32 {
  const whole: i64 = score > -3.6e16 && score < 3.6e16 ? <i64>score : 0;
  const isWhole = <f64>whole == score && reinterpret<u64>(score) != 0x8000000000000000;
  if (!isWhole) {
    store<f64>(written, score);
    scoreLength = 8;
  } else {
    store<i64>(written, whole);
    scoreLength = whole == 0 ? 0 : (72 - <u32>clz(whole ^ (whole >> 63))) >> 3;
  }
  return written;
}

/**
 * Overwrites a stored score of `length` bytes with the result of putScore(). Returns false if the
 * new score does not fit.
 */
export function putScoreOver(at: u32, length: u32, score: f64): bool {
  if (length < scoreLength) return false;
  if (length == 8) store<f64>(at, score);
  else copyCalled(at, written, length);
  return true;
}

/** Decodes a score of `length` bytes. */
export function readScore(at: u32, length: u32): f64 {
  return readEach(at, length);
}

/** Inlined version of readScore(), for loops over many elements. */
// @ts-ignore: decorator
@inline
function readEach(at: u32, length: u32): f64 {
  if (length == 8) return load<f64>(at);
  if (length == 0) return 0;
  const shift = <i64>((8 - length) << 3);
  return <f64>((load<i64>(at) << shift) >> shift);
}

/** Returns the key of the element that openElement() last read. */
export function openedKey(kind: u32): u64 {
  return kind == SORTED_SET ? scoreKey(readScore(valueAt, valueLength)) : bswap(load<u64>(nameAt));
}

/** Returns 1 if an element is before the search target, else 0. */
// @ts-ignore: decorator
@inline
export function isBefore(element: u32, kind: u32): u32 {
  openEach(element, true);
  const key = kind == SORTED_SET ? scoreKey(readEach(valueAt, valueLength)) : bswap(load<u64>(nameAt));
  return <u32>(key != soughtKey ? key < soughtKey : orderOfOpened() < 0);
}

/**
 * Compares an element with the search target: negative if before, 0 if equal, positive if after.
 */
export function orderOf(element: u32, kind: u32): i32 {
  openEach(element, true);
  const key = openedKey(kind);
  return key != soughtKey ? (key < soughtKey ? -1 : 1) : orderOfOpened();
}

/** Like orderOf(), for the open element when its key equals the target's key. */
function orderOfOpened(): i32 {
  if (soughtEdge != 0) return -soughtEdge;
  return compareBytes(nameAt, nameLength, soughtName, soughtLength);
}
