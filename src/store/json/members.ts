// Finds the members of JSON objects by name.

import { crc32 } from "../../base/crc32.ts";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Progress } from "../../base/progress.ts";
import {
  BACKSLASH,
  Children,
  CLOSE_OBJECT,
  COMMA,
  OPEN_OBJECT,
  QUOTE,
  type Span,
  stringEnd,
} from "./text.ts";

/** Up to this number of names, comparing all pairs is faster than hashing. */
const FEW_NAMES = 12;
/** A client can choose numbers that collide in a Set, so their count needs a bound. */
const MAX_HASHED_NAMES = 256;
const REPORT_NAMES = 1024;

/** V8 hashes a longer string by its length alone. */
const MAX_HASHED_BYTES = 16_383;

/** Returns a map key for the name that begins at `start`. */
export function nameAt(text: Uint8Array, start: number): string {
  const name = text.subarray(start, stringEnd(text, start));
  // The checksum makes colliding names differ at their start, so they are compared quickly.
  return name.length > MAX_HASHED_BYTES ? crc32(name) + latin1(name) : latin1(name);
}

/** Returns the values of the object at `start`, by nameAt(). */
export function membersOf(text: Uint8Array, start: number): Map<string, Span> {
  const members = new Map<string, Span>();
  for (const child = new Children(text, start); child.next();) {
    members.set(nameAt(text, child.nameStart), { start: child.start, end: child.end });
  }
  return members;
}

/** Returns true if two of the names that begin at the offsets `names` are equal. */
export function hasRepeatedName(
  text: Uint8Array,
  names: readonly number[],
  progress?: Progress,
): boolean {
  if (names.length > FEW_NAMES) {
    if (names.length <= MAX_HASHED_NAMES && haveDistinctHashes(text, names)) return false;
    return effectiveMembers(text, names, progress).length < names.length;
  }
  for (let i = 1; i < names.length; i++) {
    for (let j = 0; j < i; j++) if (isSameName(text, names[i]!, names[j]!)) return true;
  }
  return false;
}

/** Rewrites the object that has its members at the offsets `names` and ends at `end`. */
export function withoutRepeatedNames(
  text: Uint8Array,
  names: readonly number[],
  end: number,
  progress?: Progress,
): Uint8Array {
  const object = new GrowingBytes(end - names[0]! + 1);
  for (const index of effectiveMembers(text, names, progress)) {
    object.addByte(object.length === 0 ? OPEN_OBJECT : COMMA);
    object.add(text.subarray(names[index], (names[index + 1] ?? end) - 1));
  }
  object.addByte(CLOSE_OBJECT);
  return object.taken;
}

/** Returns the index of the last occurrence of each name, in the order of the first occurrences. */
function effectiveMembers(
  text: Uint8Array,
  names: readonly number[],
  progress?: Progress,
): number[] {
  const positions = new Map<string, number>();
  const members: number[] = [];
  for (const [index, start] of names.entries()) {
    if ((index + 1) % REPORT_NAMES === 0) progress?.report();
    const name = nameAt(text, start);
    const position = positions.get(name) ?? members.length;
    positions.set(name, position);
    members[position] = index;
  }
  return members;
}

/** Returns true if all names differ in their FNV-1a hashes, which need no string for each name. */
function haveDistinctHashes(text: Uint8Array, names: readonly number[]): boolean {
  const hashes = new Set<number>();
  for (const start of names) {
    let hash = 0x811c9dc5 | 0;
    // Stopping at an escaped quote only makes more hashes equal.
    for (let at = start + 1; text[at] !== QUOTE; at++)
      hash = Math.imul(hash ^ text[at]!, 0x1000193);
    // V8 stores 31 bits without allocating.
    hashes.add(hash >> 1);
  }
  return hashes.size === names.length;
}

function isSameName(text: Uint8Array, a: number, b: number): boolean {
  let isEscaped = false;
  for (let i = 1; text[a + i] === text[b + i]; i++) {
    if (!isEscaped && text[a + i] === QUOTE) return true;
    isEscaped = !isEscaped && text[a + i] === BACKSLASH;
  }
  return false;
}
