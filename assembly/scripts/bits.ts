// The Lua `bit` library: 32-bit bitwise operations, compatible with LuaBitOp.

import { gettop, isnumber, pushlstring, pushnumber, tonumber, typerror } from "./lua";
import { cString } from "./text";
import { spend } from "./work";

/** Adding this constant to a double leaves its value modulo 2^32 in the low bits. */
const MAGIC: f64 = 6755399441055744;
const HEX: usize = memory.data(8, 4);

function bitsOf(state: u32, index: i32): u32 {
  spend(10);
  const bits = <u32>reinterpret<u64>(tonumber(state, index) + MAGIC);
  if (bits == 0 && isnumber(state, index) == 0) typerror(state, index, cString("number"));
  return bits;
}

function answer(state: u32, bits: u32): i32 {
  pushnumber(state, <f64>(<i32>bits));
  return 1;
}

export function bitToBit(state: u32): i32 {
  return answer(state, bitsOf(state, 1));
}

export function bitNot(state: u32): i32 {
  return answer(state, ~bitsOf(state, 1));
}

export function bitAnd(state: u32): i32 {
  let bits = bitsOf(state, 1);
  for (let index = gettop(state); index > 1; index--) bits &= bitsOf(state, index);
  return answer(state, bits);
}

export function bitOr(state: u32): i32 {
  let bits = bitsOf(state, 1);
  for (let index = gettop(state); index > 1; index--) bits |= bitsOf(state, index);
  return answer(state, bits);
}

export function bitXor(state: u32): i32 {
  let bits = bitsOf(state, 1);
  for (let index = gettop(state); index > 1; index--) bits ^= bitsOf(state, index);
  return answer(state, bits);
}

export function bitShiftLeft(state: u32): i32 {
  const bits = bitsOf(state, 1);
  return answer(state, bits << (bitsOf(state, 2) & 31));
}

export function bitShiftRight(state: u32): i32 {
  const bits = bitsOf(state, 1);
  return answer(state, bits >> (bitsOf(state, 2) & 31));
}

export function bitShiftArithmetic(state: u32): i32 {
  const bits = bitsOf(state, 1);
  return answer(state, <u32>((<i32>bits) >> (bitsOf(state, 2) & 31)));
}

export function bitRotateLeft(state: u32): i32 {
  const bits = bitsOf(state, 1);
  return answer(state, rotl<u32>(bits, bitsOf(state, 2) & 31));
}

export function bitRotateRight(state: u32): i32 {
  const bits = bitsOf(state, 1);
  return answer(state, rotr<u32>(bits, bitsOf(state, 2) & 31));
}

export function bitSwap(state: u32): i32 {
  return answer(state, bswap<u32>(bitsOf(state, 1)));
}

export function bitToHex(state: u32): i32 {
  const bits = bitsOf(state, 1);
  let digits = gettop(state) < 2 ? 8 : <i32>bitsOf(state, 2);
  const letters = digits < 0 ? 55 : 87;
  if (digits < 0) digits = -digits;
  if (<u32>digits > 8) digits = 8;
  for (let i = 0; i < digits; i++) {
    const digit = (bits >> ((digits - 1 - i) << 2)) & 15;
    store<u8>(HEX + i, <u8>(digit < 10 ? 48 + digit : letters + digit));
  }
  pushlstring(state, <u32>HEX, digits);
  return 1;
}
