// Growable buffers in Lua's memory: one for the command that a script sends, one for its reply, and
// a text buffer for building strings.

import { noteUnrepeatable } from "./control";
import { error, free, pushlstring, realloc } from "./lua";
import { spend } from "./work";

/** Each buffer is described by its start address and its capacity in bytes. */
const REQUEST: usize = memory.data(8, 4);
const REPLY: usize = memory.data(8, 4);
const TEXT: usize = memory.data(8, 4);

const FIRST_BYTES: u32 = 16 * 1024;
/** A buffer that has grown beyond this size is freed when the script ends. */
const KEPT_BYTES: u32 = 1024 * 1024;

/** The limit on the total size of all buffers, in bytes. */
let most: u32 = 0;
let total: u32 = 0;

export function limitBuffers(bytes: u32): void {
  most = bytes;
}

/** The Lua state in which out-of-memory errors are raised. */
let raiser: u32 = 0;

export function setRaiser(state: u32): void {
  raiser = state;
}

function roomIn(area: usize, bytes: u32): u32 {
  const room = load<u32>(area, 4);
  const start = load<u32>(area);
  if (bytes <= room) return start;
  let wanted = max(max(room, FIRST_BYTES / 2) * 2, bytes);
  if (wanted > most - min(total - room, most)) wanted = bytes;
  const grown = wanted > most - min(total - room, most) ? 0 : realloc(start, wanted);
  if (grown == 0) noMemory();
  total += wanted - room;
  store<u32>(area, grown);
  store<u32>(area, wanted, 4);
  return grown;
}

const NO_MEMORY = "not enough memory";

export function noMemory(): void {
  noteUnrepeatable();
  const at = <u32>memory.data(32, 4);
  for (let i = 0; i < NO_MEMORY.length; i++) store<u8>(at + i, <u8>NO_MEMORY.charCodeAt(i));
  pushlstring(raiser, at, NO_MEMORY.length);
  error(raiser);
}

/** Returns the request buffer, grown to hold at least `bytes` bytes. */
export function requestRoom(bytes: u32): u32 {
  return roomIn(REQUEST, bytes);
}

/** Returns the reply buffer, grown to hold at least `bytes` bytes. */
export function replyRoom(bytes: u32): u32 {
  return roomIn(REPLY, bytes);
}

/** Frees the buffers that are larger than KEPT_BYTES. */
export function shrinkBuffers(): void {
  shrink(REQUEST);
  shrink(REPLY);
  shrink(TEXT);
}

function shrink(area: usize): void {
  const room = load<u32>(area, 4);
  if (room <= KEPT_BYTES) return;
  free(load<u32>(area));
  total -= room;
  store<u64>(area, 0);
}

// ---- Text buffer ----

/** The start of the text buffer, its write position, and the end of its capacity. */
export let textStart: u32 = 0;
export let textNext: u32 = 0;
let textEnd: u32 = 0;

export function beginText(): void {
  textStart = roomIn(TEXT, FIRST_BYTES);
  textNext = textStart;
  textEnd = textStart + load<u32>(TEXT, 4);
}

/** Returns the address of the text, for the host. */
export function textAt(): u32 {
  return textStart;
}

export function textLength(): u32 {
  return textNext - textStart;
}

/** Ensures that the text buffer has space for `bytes` more bytes. */
// @ts-ignore: decorator
@inline
export function expect(bytes: u32): void {
  if (textEnd - textNext < bytes) grow(bytes);
}

function grow(bytes: u32): void {
  const length = textNext - textStart;
  textStart = roomIn(TEXT, length + bytes);
  textNext = textStart + length;
  textEnd = textStart + load<u32>(TEXT, 4);
}

// @ts-ignore: decorator
@inline
export function putByte(byte: u32): void {
  expect(1);
  store<u8>(textNext++, <u8>byte);
}

export function putBytes(from: u32, length: u32): void {
  spend(length >> 3);
  expect(length);
  memory.copy(textNext, from, length);
  textNext += length;
}

/** Appends an ASCII string. */
export function putText(text: string): void {
  expect(text.length);
  for (let i = 0; i < text.length; i++) store<u8>(textNext++, <u8>text.charCodeAt(i));
}

/** Sets the write position, after the caller has filled space reserved with expect(). */
// @ts-ignore: decorator
@inline
export function putTo(end: u32): void {
  textNext = end;
}

/** Copies bytes, optimized for short lengths. May read and write up to 32 bytes past the end. */
// @ts-ignore: decorator
@inline
export function copyOver(to: u32, from: u32, length: u32): void {
  // Never read past the end of linear memory.
  if (length > 32 || (from + 32) >> 16 >= <u32>memory.size()) {
    memory.copy(to, from, length);
    return;
  }
  v128.store(to, v128.load(from));
  v128.store(to, v128.load(from, 16), 16);
}
