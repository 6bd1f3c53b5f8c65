// What a script writes, noted as commands in RESP: other members of a strict database do these without the script.

import { copyOver, noMemory } from "./buffers";
import { free, malloc } from "./lua";
import { writeInteger } from "./text";

/** Has the host take the noted writes, and call clearWrites(). */
// @ts-ignore: decorator
@external("host", "flushWrites")
declare function flushWrites(): void;

// How writes are noted: not at all, in one piece of limited size, or in any number of pieces.
const OFF: i32 = 0;
const WHOLE: i32 = 1;
const STREAMED: i32 = 2;

const WHOLE_BYTES: u32 = 1024 * 1024;
/** The usual size of a streamed piece. A longer command is a piece of its own. */
const PIECE_BYTES: u32 = 256 * 1024;
/** What stands in front of an argument, and the end of it, take no more. */
const HEAD_BYTES: u32 = 16;

const STAR: u8 = 42;
const DOLLAR: u8 = 36;
const LINE_END: u16 = 0x0a0d;

let start: u32 = 0;
let room: u32 = 0;
let length: u32 = 0;
let mode: i32 = OFF;

/** A script begins. `chosen` is OFF, WHOLE or STREAMED. */
export function beginWrites(chosen: i32): void {
  mode = chosen;
  length = 0;
}

/** The script does more than its writes say, so other members must run it themselves. */
export function spoilWrites(): void {
  if (mode == WHOLE) mode = OFF;
}

export function clearWrites(): void {
  length = 0;
}

export function writesAt(): u32 {
  return start;
}

/** Bytes of what the last script has written; -1: that is not known. */
export function writesLength(): i32 {
  return mode == OFF ? -1 : length;
}

/**
 * Makes room to note the command of a request (call.ts). If streamed writes have no room, raises an
 * error, so the command must not have run yet.
 */
export function reserveWrite(count: i32, request: u32): void {
  if (mode == OFF) return;
  const texts = request + (count << 3);
  const textBytes = load<u32>(texts - 8) + load<u32>(texts - 4) - load<u32>(request);
  const bytes = textBytes + (count + 1) * HEAD_BYTES + 32;
  const most = mode == WHOLE ? WHOLE_BYTES : PIECE_BYTES;
  if (length + bytes > most) {
    if (mode == WHOLE) {
      mode = OFF;
      return;
    }
    flushWrites();
  }
  const wanted = max(most, bytes);
  if (room >= wanted) return;
  // Nothing is noted at this point: the room was missing from the start, or it was just flushed.
  free(start);
  start = malloc(wanted);
  room = start == 0 ? 0 : wanted;
  if (start != 0) return;
  if (mode == STREAMED) noMemory();
  mode = OFF;
}

/** Notes the command of a request. It cannot fail after reserveWrite() for the same request. */
export function noteWrite(count: i32, request: u32): void {
  reserveWrite(count, request);
  if (mode == OFF) return;
  const texts = request + (count << 3);
  const first = load<u32>(request);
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

/** Puts a sign, a number and the end of the line; where that ends. */
function putHead(to: u32, sign: u8, value: u32): u32 {
  store<u8>(to, sign);
  const end = writeInteger(to + 1, value);
  store<u16>(end, LINE_END);
  return end + 2;
}
