// The hash of the table, 32 bits: the upper 18 are those of SipHash-1-3 (Aumasson, Bernstein 2012)
// with a 128-bit secret, so that a client cannot choose keys that collide; the lower 14 are those
// of the key's digest, the *leaf*, which is the same on every node. So the index alone says which
// entries belong to a leaf of the digests that replicas compare (digests.ts). Keys of one leaf,
// which anybody can choose, lie in 2^18 places all over the index.
//
// A node that is alone has nobody to compare with: all 32 bits are SipHash's, spread unevenly.

import { RING } from "../features";
import { keyDigest } from "./key-digest";

/** Bits of a hash that say its leaf. */
export const LEAF_BITS: u32 = 14;
export const LEAF_MASK: u32 = (1 << LEAF_BITS) - 1;

let secret0: u64 = 0;
let secret1: u64 = 0;

/** Sets the 128-bit secret. */
export function siphashSeed(low: u64, high: u64): void {
  secret0 = low;
  secret1 = high;
}

/** The hash of `length` bytes at `pointer`. Reads up to 7 bytes behind them. */
export function keyHash(pointer: u32, length: u32): u32 {
  if (!RING) return uneven(<u32>(siphash(pointer, length) >> 32));
  return (<u32>(siphash(pointer, length) >> 32) & ~LEAF_MASK) | (<u32>keyDigest(pointer, length) & LEAF_MASK);
}

/**
 * Spreads numbers of 32 bits, in their order, so that they lie nearly twice as close at one end as
 * at the other. Segments of the index are full one after the other then: with even hashes all of
 * them split at about the same time, and the index is half empty behind that.
 */
// @ts-ignore: decorator
@inline
export function uneven(word: u32): u32 {
  const wide = <u64>word;
  return <u32>((wide * 11 + ((wide * wide) >> 32) * 5) >> 4);
}

/** An argument of the command that runs whose hash is known, 0 for none, and that hash. */
let knownName: u32 = 0;
let knownHash: u64 = 0;

/**
 * Has elementHash() know the hash of what lies at `name`, which stays there until this is called
 * anew.
 */
// @ts-ignore: decorator
@inline
export function knowHash(name: u32, hash: u64): void {
  knownName = name;
  knownHash = hash;
}

/**
 * The hash of an element of a collection: all 64 bits of SipHash-1-3. Reads up to 7 bytes behind
 * it.
 */
export function elementHash(pointer: u32, length: u32): u64 {
  return pointer == knownName ? knownHash : siphash(pointer, length);
}

/** SipHash-1-3. */
function siphash(pointer: u32, length: u32): u64 {
  let v0 = secret0 ^ 0x736f6d6570736575;
  let v1 = secret1 ^ 0x646f72616e646f6d;
  let v2 = secret0 ^ 0x6c7967656e657261;
  let v3 = secret1 ^ 0x7465646279746573;
  const whole = pointer + (length & ~7);
  while (pointer < whole) {
    const word = load<u64>(pointer);
    v3 ^= word;
    v0 += v1; v1 = rotl(v1, 13); v1 ^= v0; v0 = rotl(v0, 32);
    v2 += v3; v3 = rotl(v3, 16); v3 ^= v2;
    v0 += v3; v3 = rotl(v3, 21); v3 ^= v0;
    v2 += v1; v1 = rotl(v1, 17); v1 ^= v2; v2 = rotl(v2, 32);
    v0 ^= word;
    pointer += 8;
  }
  const rest = length & 7;
  let last = <u64>length << 56;
  if (rest != 0) last |= load<u64>(pointer) & (((<u64>1) << (rest << 3)) - 1);
  v3 ^= last;
  v0 += v1; v1 = rotl(v1, 13); v1 ^= v0; v0 = rotl(v0, 32);
  v2 += v3; v3 = rotl(v3, 16); v3 ^= v2;
  v0 += v3; v3 = rotl(v3, 21); v3 ^= v0;
  v2 += v1; v1 = rotl(v1, 17); v1 ^= v2; v2 = rotl(v2, 32);
  v0 ^= last;
  v2 ^= 0xff;
  v0 += v1; v1 = rotl(v1, 13); v1 ^= v0; v0 = rotl(v0, 32);
  v2 += v3; v3 = rotl(v3, 16); v3 ^= v2;
  v0 += v3; v3 = rotl(v3, 21); v3 ^= v0;
  v2 += v1; v1 = rotl(v1, 17); v1 ^= v2; v2 = rotl(v2, 32);
  v0 += v1; v1 = rotl(v1, 13); v1 ^= v0; v0 = rotl(v0, 32);
  v2 += v3; v3 = rotl(v3, 16); v3 ^= v2;
  v0 += v3; v3 = rotl(v3, 21); v3 ^= v0;
  v2 += v1; v1 = rotl(v1, 17); v1 ^= v2; v2 = rotl(v2, 32);
  v0 += v1; v1 = rotl(v1, 13); v1 ^= v0; v0 = rotl(v0, 32);
  v2 += v3; v3 = rotl(v3, 16); v3 ^= v2;
  v0 += v3; v3 = rotl(v3, 21); v3 ^= v0;
  v2 += v1; v1 = rotl(v1, 17); v1 ^= v2; v2 = rotl(v2, 32);
  return v0 ^ v1 ^ v2 ^ v3;
}
