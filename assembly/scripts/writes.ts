// What a script writes, noted as commands in RESP: other members of a strict database do these without the script.

import { copyOver } from "./buffers";
import { realloc } from "./lua";
import { writeInteger } from "./text";

const FIRST_BYTES: u32 = 16 * 1024;
/** What more than that is written is not noted. */
const MOST_BYTES: u32 = 1024 * 1024;
/** What stands in front of an argument, and the end of it, take no more. */
const HEAD_BYTES: u32 = 16;

const STAR: u8 = 42;
const DOLLAR: u8 = 36;
const LINE_END: u16 = 0x0a0d;

let start: u32 = 0;
let room: u32 = 0;
let length: u32 = 0;
let isNoted: bool = false;

/** A script begins, of which it is to be noted. */
export function beginWrites(isWanted: bool): void {
  isNoted = isWanted;
  length = 0;
}

/** It does something that is more than the writes say. */
export function spoilWrites(): void {
  isNoted = false;
}

export function writesAt(): u32 {
  return start;
}

/** Bytes of what the last script has written; -1: that is not known. */
export function writesLength(): i32 {
  return isNoted ? length : -1;
}

/** The command of a request (call.ts) is a write. */
export function noteWrite(count: i32, request: u32): void {
  if (!isNoted) return;
  const texts = request + (count << 3);
  const first = load<u32>(request);
  const bytes = load<u32>(texts - 8) + load<u32>(texts - 4) - first;
  if (!hasRoomFor(bytes + (count + 1) * HEAD_BYTES + 32)) return;
  let to = putHead(start + length, STAR, count);
  for (let pair = request; pair < texts; pair += 8) {
    const size = load<u32>(pair, 4);
    to = putHead(to, DOLLAR, size);
    copyOver(to, texts + load<u32>(pair) - first, size);
    store<u16>(to + size, LINE_END);
    to += size + 2;
  }
  length = to - start;
}

function hasRoomFor(bytes: u32): bool {
  const needed = length + bytes;
  if (needed <= room) return true;
  const wanted = max(max(room * 2, FIRST_BYTES), needed);
  const grown = needed > MOST_BYTES ? 0 : realloc(start, wanted);
  isNoted = grown != 0;
  if (!isNoted) return false;
  start = grown;
  room = wanted;
  return true;
}

/** Puts a sign, a number and the end of the line; where that ends. */
function putHead(to: u32, sign: u8, value: u32): u32 {
  store<u8>(to, sign);
  const end = writeInteger(to + 1, value);
  store<u16>(end, LINE_END);
  return end + 2;
}
