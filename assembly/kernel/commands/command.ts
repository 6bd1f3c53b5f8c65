// Definitions shared by the kernel's commands: argument access, keywords, and the statuses that
// commands return to feed().

import { RAN } from "../../generated/calls";
import { parseInteger } from "../number";
import { keyHash } from "../records/key-hash";
import { FLAG_OBJECT, recordFlags } from "../records/record";
import { replyError, replyInteger } from "../reply";
import { entryTouch } from "../table/accesses";
import { entryFind } from "../table/entries";

/** The command is done; its reply is in the output. */
export const DONE: i32 = RAN.done;
/** The host must run this command. */
export const HOST: i32 = RAN.host;
/** The reply does not fit in the remaining output. Flush the output, then rerun the command. */
export const FULL: i32 = RAN.full;
/** The reply is one value that is larger than the output region; see setLarge(). */
export const LARGE: i32 = RAN.large;

/** With LARGE: the address and length of the value to send. */
export let largePointer: u32 = 0;
export let largeLength: u32 = 0;

export function setLarge(pointer: u32, length: u32): void {
  largePointer = pointer;
  largeLength = length;
}

/**
 * The connection's database, and whether its lookups skip updating the access clock (CLIENT
 * NO-TOUCH).
 */
export let database: u32 = 0;
export let noTouch: bool = false;
/** Maximum length of a string value in bytes. */
export let maxValueBytes: u32 = 512 * 1024 * 1024;

export function setDatabase(index: u32, untouched: bool): void {
  database = index;
  noTouch = untouched;
}

export function setMaxValueBytes(bytes: u32): void {
  maxValueBytes = bytes;
}

// @ts-ignore: decorator
@inline
export function argument(argv: u32, index: u32): u32 {
  return load<u32>(argv + (index << 3));
}
// @ts-ignore: decorator
@inline
export function argumentLength(argv: u32, index: u32): u32 {
  return load<u32>(argv + (index << 3), 4);
}

/** Returns an argv in which the argument at `index` is argv[1], to run another command on that key. */
// @ts-ignore: decorator
@inline
export function withKeyAt(argv: u32, index: u32): u32 {
  return argv + ((index - 1) << 3);
}

// @ts-ignore: decorator
@inline
export function hashOf(argv: u32, index: u32): u32 {
  return keyHash(argument(argv, index), argumentLength(argv, index));
}

/** Returns the live record of a key argument, or 0. */
// @ts-ignore: decorator
@inline
export function findKey(argv: u32, index: u32, hash: u32): u32 {
  return entryFind(database, hash, argument(argv, index), argumentLength(argv, index));
}

// @ts-ignore: decorator
@inline
export function touch(record: u32): void {
  if (!noTouch) entryTouch(record);
}

// @ts-ignore: decorator
@inline
export function isObject(record: u32): bool {
  return (recordFlags(record) & FLAG_OBJECT) != 0;
}

/** Parses an argument as an integer into `parsedInteger`. Returns false if it is not an integer. */
export function readInteger(argv: u32, index: u32): bool {
  return parseInteger(argument(argv, index), argumentLength(argv, index));
}

/** Returns an argument as a packed word. See word(). */
export function wordAt(argv: u32, index: u32): u64 {
  return word(argument(argv, index), argumentLength(argv, index));
}

/** Finishes the command with an error reply. */
export function refuse(text: string): i32 {
  replyError(text);
  return DONE;
}

/** Finishes the command with an integer reply. */
export function answer(value: i64): i32 {
  replyInteger(value);
  return DONE;
}

/**
 * Packs a word of up to eight letters into a number, in lower case, for case-insensitive
 * comparison. Returns 0 for longer words.
 */
export function word(pointer: u32, length: u32): u64 {
  return wordOfEach(pointer, length);
}

/** Inlined version of word(), for the path that every command takes. */
// @ts-ignore: decorator
@inline
export function wordOfEach(pointer: u32, length: u32): u64 {
  if (length - 1 > 7) return 0;
  const shift = (8 - length) << 3;
  return ((load<u64>(pointer) | 0x2020202020202020) << shift) >> shift;
}

// Packed keywords, with the first letter in the lowest byte.
export const WORD_NX: u64 = 0x786e;
export const WORD_XX: u64 = 0x7878;
export const WORD_EX: u64 = 0x7865;
export const WORD_PX: u64 = 0x7870;
export const WORD_GET: u64 = 0x746567;
export const WORD_EXAT: u64 = 0x74617865;
export const WORD_PXAT: u64 = 0x74617870;
export const WORD_IFEQ: u64 = 0x71656669;
export const WORD_IFNE: u64 = 0x656e6669;
export const WORD_IFDEQ: u64 = 0x7165646669;
export const WORD_IFDNE: u64 = 0x656e646669;
export const WORD_KEEPTTL: u64 = 0x6c74747065656b;
