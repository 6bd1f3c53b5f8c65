// AES-128 key expansion (FIPS 197, section 5.2), with no secret-dependent branch or memory index.
//
// The round keys are produced in the form that cbc.ts needs. They use its internal byte
// representation, include the SubBytes constant 0x63, and are permuted to undo the ShiftRows steps
// that have not yet been applied to the state in that round.

import { high, low, pOf, qOf, times } from "./lookup";
import { A_OVER, DEC_IN, ENC_IN, ENC_OUT, INVERSE, NIBBLE, SHIFT_ROWS } from "./tables";

/** The eleven round keys, in the order in which they are used. */
export const ROUND_KEYS: u32 = <u32>memory.data(11 * 16, 16);

const AFFINE: u8 = 0x63;

/** Computes the encryption round keys from the 16 bytes at `key`. */
export function expandEncryptionKey(key: u32): void {
  const constant = i8x16.splat(AFFINE);
  let round = v128.load(key);
  let factor: i32 = 1;
  v128.store(ROUND_KEYS, map(ENC_IN, round));
  for (let n: u32 = 1; n < 10; n++) {
    round = nextKey(round, factor);
    factor = nextFactor(factor);
    v128.store(ROUND_KEYS + (n << 4), shifted(map(ENC_IN, v128.xor(round, constant)), 0 - n));
  }
  v128.store(ROUND_KEYS, v128.xor(nextKey(round, factor), constant), 160);
}

/**
 * Computes the decryption round keys from the 16 bytes at `key`, for the equivalent inverse cipher
 * (FIPS 197, section 5.3.5).
 */
export function expandDecryptionKey(key: u32): void {
  const constant = i8x16.splat(AFFINE);
  let round = v128.load(key);
  let factor: i32 = 1;
  v128.store(ROUND_KEYS, round, 160);
  for (let n: u32 = 9; n > 0; n--) {
    round = nextKey(round, factor);
    factor = nextFactor(factor);
    v128.store(ROUND_KEYS + (n << 4), shifted(map(DEC_IN, v128.xor(inverseMixColumns(round), constant)), n));
  }
  v128.store(ROUND_KEYS, map(DEC_IN, v128.xor(nextKey(round, factor), constant)));
}

function nextKey(key: v128, factor: i32): v128 {
  const zero = i32x4.splat(0);
  // Every word becomes SubWord(RotWord(last word)) + factor.
  const bytes = v128.xor(substituted(key), i8x16.splat(AFFINE));
  const word = i8x16.shuffle(bytes, bytes, 13, 14, 15, 12, 13, 14, 15, 12, 13, 14, 15, 12, 13, 14, 15, 12);
  // Every word of the key becomes the sum of itself and those before it.
  let sum = v128.xor(key, i8x16.shuffle(zero, key, 0, 0, 0, 0, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27));
  sum = v128.xor(sum, i8x16.shuffle(zero, sum, 0, 0, 0, 0, 0, 0, 0, 0, 16, 17, 18, 19, 20, 21, 22, 23));
  return v128.xor(v128.xor(sum, word), i32x4.splat(factor));
}

/** Multiplies `factor` by two in GF(256). */
// @ts-ignore: decorator
@inline
function nextFactor(factor: i32): i32 {
  return (factor << 1) ^ (0x11b & -(factor >> 7));
}

/** Applies SubBytes without its constant. */
function substituted(bytes: v128): v128 {
  const nibble = v128.load(NIBBLE);
  const inverse = v128.load(INVERSE);
  const aOver = v128.load(A_OVER);
  const x = map(ENC_IN, bytes);
  return times(ENC_OUT, pOf(x, nibble, inverse, aOver), qOf(x, nibble, inverse, aOver));
}

/**
 * Applies a linear map to each byte. The low-nibble table is at `table`, followed by the
 * high-nibble table.
 */
function map(table: u32, bytes: v128): v128 {
  const nibble = v128.load(NIBBLE);
  return times(table, low(bytes, nibble), high(bytes, nibble));
}

// @ts-ignore: decorator
@inline
function shifted(key: v128, times: u32): v128 {
  return i8x16.swizzle(key, v128.load(SHIFT_ROWS + ((times & 3) << 4)));
}

/** Computes InvMixColumns as MixColumns of v + 4·(v + v rotated by two rows). */
function inverseMixColumns(v: v128): v128 {
  const u = twice(twice(v128.xor(v, turned2(v))));
  const w = v128.xor(v, u);
  const w1 = i8x16.shuffle(w, w, 1, 2, 3, 0, 5, 6, 7, 4, 9, 10, 11, 8, 13, 14, 15, 12);
  return v128.xor(v128.xor(twice(v128.xor(w, w1)), w1), turned2(v128.xor(w, w1)));
}

// @ts-ignore: decorator
@inline
function turned2(v: v128): v128 {
  return v128.or(i32x4.shl(v, 16), i32x4.shr_u(v, 16));
}

// @ts-ignore: decorator
@inline
function twice(v: v128): v128 {
  const carry = v128.and(i8x16.lt_s(v, i8x16.splat(0)), i8x16.splat(0x1b));
  return v128.xor(i8x16.add(v, v), carry);
}
