// AES-128-CBC (FIPS 197; NIST SP 800-38A, section 6.2) with PKCS#7 padding (RFC 5652, section 6.3),
// implemented with vector permutes. Each table fits in one register and each lookup is one swizzle,
// so no branch or memory index depends on the key or the data. The technique is from M. Hamburg,
// "Accelerating AES with Vector Permute Instructions", 2009. The tables are derived in
// test/reference/aes-tables.ts.
//
// ShiftRows is not applied in each round. The MixColumns rotations and the round keys are permuted
// instead, and the last round applies all the deferred shifts at once.

import { expandDecryptionKey, expandEncryptionKey, ROUND_KEYS } from "./key-schedule";
import { high, low, pOf, qOf, times } from "./lookup";
import {
  A_OVER,
  DEC_9,
  DEC_B,
  DEC_D,
  DEC_E,
  DEC_IN,
  DEC_OUT,
  DEC_ROTATE,
  ENC_1,
  ENC_2,
  ENC_IN,
  ENC_OUT,
  ENC_ROTATE,
  INVERSE,
  NIBBLE,
  SHIFT_ROWS,
} from "./tables";

export const BLOCK_BYTES: u32 = 16;

/**
 * Pads and encrypts `length` bytes at `pointer` in place, and returns the ciphertext length. Writes
 * up to 16 bytes past the input. `key` and `iv` each point to 16 bytes.
 */
export function aesCbcEncrypt(key: u32, iv: u32, pointer: u32, length: u32): u32 {
  const padding = BLOCK_BYTES - (length & (BLOCK_BYTES - 1));
  memory.fill(pointer + length, <u8>padding, padding);
  aesCbcEncryptBlocks(key, iv, pointer, length + padding);
  return length + padding;
}

/**
 * Decrypts `length` bytes at `pointer` in place and returns the length without padding. Returns -1
 * if the length is not a positive multiple of 16 or the padding is invalid. The running time does
 * not depend on which padding bytes are invalid.
 */
export function aesCbcDecrypt(key: u32, iv: u32, pointer: u32, length: u32): i32 {
  if (length == 0 || (length & (BLOCK_BYTES - 1)) != 0) return -1;
  aesCbcDecryptBlocks(key, iv, pointer, length);
  const padding = paddingOf(pointer + length - BLOCK_BYTES);
  return padding < 0 ? -1 : <i32>length - padding;
}

/** Returns the padding length (1 to 16) of the last plaintext block, or -1 if it is invalid. */
function paddingOf(block: u32): i32 {
  const bytes = v128.load(block);
  const last = i8x16.extract_lane_u(bytes, 15);
  // Each byte's distance from the end, 1 to 16. Bytes within `last` of the end must equal `last`.
  const distance = i8x16(16, 15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1);
  const counted = i8x16.le_u(distance, i8x16.splat(last));
  const wrong = v128.and(i8x16.ne(bytes, i8x16.splat(last)), counted);
  const bad = <i32>v128.any_true(wrong) | <i32>(<u32>last - 1 > 15);
  return <i32>last | -bad;
}

/**
 * Encrypts whole blocks in place, without padding. Stores the last ciphertext block at `iv`, so
 * that another call can continue the chain.
 */
export function aesCbcEncryptBlocks(key: u32, iv: u32, pointer: u32, length: u32): void {
  expandEncryptionKey(key);
  const nibble = v128.load(NIBBLE);
  const inverse = v128.load(INVERSE);
  const aOver = v128.load(A_OVER);
  const end = pointer + length;
  let previous = v128.load(iv);
  for (; pointer < end; pointer += BLOCK_BYTES) {
    let x = v128.xor(v128.load(pointer), previous);
    x = v128.xor(times(ENC_IN, low(x, nibble), high(x, nibble)), v128.load(ROUND_KEYS));
    let p: v128;
    let q: v128;
    let roundKey = ROUND_KEYS + 16;
    let rotate: u32 = 0;
    while (true) {
      p = pOf(x, nibble, inverse, aOver);
      q = qOf(x, nibble, inverse, aOver);
      if (roundKey == ROUND_KEYS + 160) break;
      // MixColumns: with y = 2·s + rotate(s, 1), the result is y + rotate(y, 1) + rotate(s, 3).
      const one = times(ENC_1, p, q);
      const turn = v128.load(ENC_ROTATE + rotate);
      const y = v128.xor(times(ENC_2, p, q), i8x16.swizzle(one, turn));
      const z = v128.xor(i8x16.swizzle(one, v128.load(ENC_ROTATE + rotate, 16)), v128.load(roundKey));
      x = v128.xor(v128.xor(y, i8x16.swizzle(y, turn)), z);
      rotate = (rotate + 32) & 96;
      roundKey += 16;
    }
    previous = v128.xor(i8x16.swizzle(times(ENC_OUT, p, q), v128.load(SHIFT_ROWS, 32)), v128.load(ROUND_KEYS, 160));
    v128.store(pointer, previous);
  }
  v128.store(iv, previous);
}

/**
 * Decrypts whole blocks in place, without removing padding. Stores the last ciphertext block at
 * `iv`, so that another call can continue the chain.
 */
export function aesCbcDecryptBlocks(key: u32, iv: u32, pointer: u32, length: u32): void {
  expandDecryptionKey(key);
  const end = pointer + length;
  let previous = v128.load(iv);
  const nibble = v128.load(NIBBLE);
  const inverse = v128.load(INVERSE);
  const aOver = v128.load(A_OVER);
  // Decrypt two blocks at a time, since neither depends on the result of the other.
  for (; pointer < end; pointer += 2 * BLOCK_BYTES) {
    const cipherA = v128.load(pointer);
    const single = pointer + BLOCK_BYTES == end;
    const cipherB = single ? cipherA : v128.load(pointer, 16);
    const first = v128.load(ROUND_KEYS);
    let a = v128.xor(times(DEC_IN, low(cipherA, nibble), high(cipherA, nibble)), first);
    let b = v128.xor(times(DEC_IN, low(cipherB, nibble), high(cipherB, nibble)), first);
    let pA: v128;
    let qA: v128;
    let pB: v128;
    let qB: v128;
    let roundKey = ROUND_KEYS + 16;
    let rotate: u32 = 0;
    while (true) {
      pA = pOf(a, nibble, inverse, aOver);
      pB = pOf(b, nibble, inverse, aOver);
      qA = qOf(a, nibble, inverse, aOver);
      qB = qOf(b, nibble, inverse, aOver);
      if (roundKey == ROUND_KEYS + 160) break;
      // InvMixColumns: start with 9·s, then rotate and add 13·s, 11·s and 14·s in turn.
      const turn = v128.load(DEC_ROTATE + rotate);
      a = times(DEC_9, pA, qA);
      b = times(DEC_9, pB, qB);
      a = v128.xor(i8x16.swizzle(a, turn), times(DEC_D, pA, qA));
      b = v128.xor(i8x16.swizzle(b, turn), times(DEC_D, pB, qB));
      a = v128.xor(i8x16.swizzle(a, turn), times(DEC_B, pA, qA));
      b = v128.xor(i8x16.swizzle(b, turn), times(DEC_B, pB, qB));
      a = v128.xor(i8x16.swizzle(a, turn), v128.xor(times(DEC_E, pA, qA), v128.load(roundKey)));
      b = v128.xor(i8x16.swizzle(b, turn), v128.xor(times(DEC_E, pB, qB), v128.load(roundKey)));
      rotate = (rotate + 16) & 48;
      roundKey += 16;
    }
    const undo = v128.load(SHIFT_ROWS, 32);
    const last = v128.load(ROUND_KEYS, 160);
    a = v128.xor(i8x16.swizzle(times(DEC_OUT, pA, qA), undo), last);
    b = v128.xor(i8x16.swizzle(times(DEC_OUT, pB, qB), undo), last);
    v128.store(pointer, v128.xor(a, previous));
    if (!single) v128.store(pointer, v128.xor(b, cipherA), 16);
    previous = cipherB;
  }
  v128.store(iv, previous);
}
