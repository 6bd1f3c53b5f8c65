// Implements math.random() as Redis does, with the drand48() generator, which produces the same
// sequence on every machine.

import { checknumber, gettop, pushnumber } from "./lua";
import { badArgument, fail } from "./text";

const MULTIPLIER: u64 = 0x5deece66d;
const ADDEND: u64 = 0xb;
const MASK: u64 = 0xffffffffffff;
const MOST: f64 = 2147483647;

let state48: u64 = 0;

export function seedRandom(seed: i32): void {
  state48 = ((<u64>(<u32>seed)) << 16) | 0x330e;
}

export function randomSeed(state: u32): i32 {
  seedRandom(<i32>(<i64>checknumber(state, 1)));
  return 0;
}

export function random(state: u32): i32 {
  state48 = (state48 * MULTIPLIER + ADDEND) & MASK;
  const drawn = <f64>((state48 >> 17) % <u64>MOST) / MOST;
  const count = gettop(state);
  if (count == 0) {
    pushnumber(state, drawn);
    return 1;
  }
  if (count > 2) return fail(state, "wrong number of arguments");
  const first = <f64>(<i32>(<i64>checknumber(state, 1)));
  const lower = count == 1 ? 1 : first;
  const upper = count == 1 ? first : <f64>(<i32>(<i64>checknumber(state, 2)));
  if (lower > upper) return badArgument(state, count, "interval is empty");
  pushnumber(state, floor(drawn * (upper - lower + 1)) + lower);
  return 1;
}
