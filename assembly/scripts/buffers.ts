// Areas in Lua's memory that grow: what a script sends to a command, the reply, and texts that are put together.

import { noteUnrepeatable } from "./control";
import { error, free, pushlstring, realloc } from "./lua";
import { spend } from "./work";

/** Where each area begins, and how many bytes it has. */
const REQUEST: usize = memory.data(8, 4);
const REPLY: usize = memory.data(8, 4);
const TEXT: usize = memory.data(8, 4);

const FIRST_BYTES: u32 = 16 * 1024;
/** An area that has grown beyond this is given back when the script is over. */
const KEPT_BYTES: u32 = 1024 * 1024;

/** Bytes that all areas may take together. */
let most: u32 = 0;
let total: u32 = 0;

export function limitBuffers(bytes: u32): void {
  most = bytes;
}

/** The state that an error is raised in where there is no memory. */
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

/** Where a request of so many bytes goes. */
export function requestRoom(bytes: u32): u32 {
  return roomIn(REQUEST, bytes);
}

/** Where a reply of so many bytes goes. */
export function replyRoom(bytes: u32): u32 {
  return roomIn(REPLY, bytes);
}

/** Gives back what has grown long. */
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

// ---- Text ---------------------------------------------------------------------------------------------------------------

/** Where the text begins, where its next byte goes, and the end of the room for it. */
export let textStart: u32 = 0;
export let textNext: u32 = 0;
let textEnd: u32 = 0;

export function beginText(): void {
  textStart = roomIn(TEXT, FIRST_BYTES);
  textNext = textStart;
  textEnd = textStart + load<u32>(TEXT, 4);
}

/** For the host. */
export function textAt(): u32 {
  return textStart;
}

export function textLength(): u32 {
  return textNext - textStart;
}

/** Makes sure that so many bytes more have room. */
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

/** Puts ASCII characters. */
export function putText(text: string): void {
  expect(text.length);
  for (let i = 0; i < text.length; i++) store<u8>(textNext++, <u8>text.charCodeAt(i));
}

/** What so many bytes that expect() has made room for end at. */
// @ts-ignore: decorator
@inline
export function putTo(end: u32): void {
  textNext = end;
}

/** Copies bytes, which are few as a rule, where up to 32 more may be read and written. */
// @ts-ignore: decorator
@inline
export function copyOver(to: u32, from: u32, length: u32): void {
  // Nothing is read behind the end of the memory.
  if (length > 32 || (from + 32) >> 16 >= <u32>memory.size()) {
    memory.copy(to, from, length);
    return;
  }
  v128.store(to, v128.load(from));
  v128.store(to, v128.load(from, 16), 16);
}
