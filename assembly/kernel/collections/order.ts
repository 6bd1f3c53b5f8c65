// The order of what is sorted: by a key of 64 bits, then by name. Of a sorted set the key is the
// score; of a stream it is the first half of the id, which is the name, 16 bytes, the highest
// first.

import { compareBytes, copyCalled } from "../memory/bytes";
import { nameAt, nameLength, openEach, valueAt, valueLength } from "./element";
import { SORTED_SET } from "./kinds";

/** Before and behind all names with one key. */
export const BEFORE: i32 = -1;
export const BEHIND: i32 = 1;

/** What is sought: see seek(). */
export let soughtKey: u64 = 0;
let soughtName: u32 = 0;
let soughtLength: u32 = 0;
let soughtEdge: i32 = 0;

/**
 * Sets what orderOf() compares with: a key with a name, or with `edge` (BEFORE, BEHIND) the place
 * in front of or behind all names.
 */
export function sought(key: u64, name: u32, length: u32, edge: i32): void {
  soughtKey = key;
  soughtName = name;
  soughtLength = length;
  soughtEdge = edge;
}

/** The key of a score: their order is the same. */
// @ts-ignore: decorator
@inline
export function scoreKey(score: f64): u64 {
  // 0 and -0 are equal: their sum is 0.
  const bits = reinterpret<u64>(score + 0);
  return bits ^ (<u64>(<i64>bits >> 63) | 0x8000000000000000);
}

// A score is kept as a whole number of up to 7 bytes where it is one, else as its 8 bytes.

/** Where putScore() has written. */
const written: u32 = <u32>memory.data(8, 8);
export let scoreLength: u32 = 0;

/** Writes a score as it is kept; returns where, and `scoreLength` bytes. */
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

/** Writes the score of putScore() over one that has `length` bytes; false where it needs more. */
export function putScoreOver(at: u32, length: u32, score: f64): bool {
  if (length < scoreLength) return false;
  if (length == 8) store<f64>(at, score);
  else copyCalled(at, written, length);
  return true;
}

/** The score that `length` bytes keep. */
export function readScore(at: u32, length: u32): f64 {
  return readEach(at, length);
}

/** The same for loops over many elements, which get a copy of it. */
// @ts-ignore: decorator
@inline
function readEach(at: u32, length: u32): f64 {
  if (length == 8) return load<f64>(at);
  if (length == 0) return 0;
  const shift = <i64>((8 - length) << 3);
  return <f64>((load<i64>(at) << shift) >> shift);
}

/** The key of an element that openElement() has read. */
export function openedKey(kind: u32): u64 {
  return kind == SORTED_SET ? scoreKey(readScore(valueAt, valueLength)) : bswap(load<u64>(nameAt));
}

/** 1 if an element is before what is sought, else 0. */
// @ts-ignore: decorator
@inline
export function isBefore(element: u32, kind: u32): u32 {
  openEach(element, true);
  const key = kind == SORTED_SET ? scoreKey(readEach(valueAt, valueLength)) : bswap(load<u64>(nameAt));
  return <u32>(key != soughtKey ? key < soughtKey : orderOfOpened() < 0);
}

/** Whether an element is before what is sought (less than 0), it itself (0), or behind it. */
export function orderOf(element: u32, kind: u32): i32 {
  openEach(element, true);
  const key = openedKey(kind);
  return key != soughtKey ? (key < soughtKey ? -1 : 1) : orderOfOpened();
}

/** The same of one that is open, and has the key that is sought. */
function orderOfOpened(): i32 {
  if (soughtEdge != 0) return -soughtEdge;
  return compareBytes(nameAt, nameLength, soughtName, soughtLength);
}
