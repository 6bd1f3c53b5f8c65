// Records the writes of a script as RESP commands, so that the other members of a strict database
// can apply them without running the script.

import { copyOver, noMemory } from "./buffers";
import { free, malloc } from "./lua";
import { writeInteger } from "./text";

/** Asks the host to take the recorded writes and then call clearWrites(). */
// @ts-ignore: decorator
@external("host", "flushWrites")
declare function flushWrites(): void;

/** The usual size of a piece. A longer command is a piece of its own. */
const PIECE_BYTES: u32 = 256 * 1024;
/** Upper bound on the RESP header and line ending of one argument, in bytes. */
const HEAD_BYTES: u32 = 16;

const STAR: u8 = 42;
const DOLLAR: u8 = 36;
const LINE_END: u16 = 0x0a0d;

let start: u32 = 0;
let room: u32 = 0;
let length: u32 = 0;
let isRecording: bool = false;

/** Prepares for a new script. */
export function beginWrites(records: bool): void {
  isRecording = records;
  length = 0;
}

export function clearWrites(): void {
  length = 0;
}

export function writesAt(): u32 {
  return start;
}

/** Returns the size in bytes of the writes that were recorded since clearWrites(). */
export function writesLength(): i32 {
  return length;
}

/**
 * Reserves space to record the command in a request (see call.ts). Raises an error if memory runs
 * out, so call this before running the command.
 */
export function reserveWrite(count: i32, request: u32): void {
  if (!isRecording) return;
  const texts = request + (count << 3);
  const textBytes = load<u32>(texts - 8) + load<u32>(texts - 4) - load<u32>(request);
  const bytes = textBytes + (count + 1) * HEAD_BYTES + 32;
  if (length + bytes > PIECE_BYTES) flushWrites();
  const wanted = max(PIECE_BYTES, bytes);
  if (room >= wanted) return;
  // The buffer is empty here: it was either never allocated or just flushed.
  free(start);
  start = malloc(wanted);
  room = start == 0 ? 0 : wanted;
  if (start == 0) noMemory();
}

/** Records the command in a request. Cannot fail after reserveWrite() for the same request. */
export function noteWrite(count: i32, request: u32): void {
  reserveWrite(count, request);
  if (!isRecording) return;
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

/** Writes a RESP type byte, a number and CR LF, and returns the address after them. */
function putHead(to: u32, sign: u8, value: u32): u32 {
  store<u8>(to, sign);
  const end = writeInteger(to + 1, value);
  store<u16>(end, LINE_END);
  return end + 2;
}
