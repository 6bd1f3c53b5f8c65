// What Redis would call the encoding of a collection: clients and their tests look at it. It says
// nothing of how it is kept here.

import { flags, kind, setFlags, size } from "./collection";

/**
 * Flags of a collection: it fits into a listpack; it has become too large for that once; it has
 * whole numbers only (sets).
 */
export const PACKED: u32 = 0;
export const SPREAD: u32 = 1;
export const NUMBERS: u32 = 2;

/**
 * By kind: u32 most elements, u32 longest element of a listpack, and, for sets, u32 most elements
 * of an intset in the place of kind 0.
 */
const limits: usize = memory.data(8 * 8, 8);

/**
 * Sets up to which size a collection of a kind is PACKED; `kind` 0: most elements of a set of whole
 * numbers.
 */
export function setPacked(kind: u32, elements: u32, bytes: u32): void {
  store<u32>(limits + (kind << 3), elements);
  store<u32>(limits + (kind << 3), bytes, 4);
}

// @ts-ignore: decorator
@inline
export function mostPacked(kind: u32): u32 {
  return load<u32>(limits + (kind << 3));
}
// @ts-ignore: decorator
@inline
export function longestPacked(kind: u32): u32 {
  return load<u32>(limits + (kind << 3), 4);
}

/** Notes that something of `length` bytes has come into the open collection. */
export function noteAdded(length: u32): void {
  if (flags() == SPREAD) return;
  if (length > longestPacked(kind) || size() > mostPacked(kind)) setFlags(SPREAD);
}
