// Helpers for the shortcuts that run only outside a ring. A shortcut issues the same stamps as the
// host, because the members of a strict database may differ in which of the two runs a command.

import { recordExpiry, recordValue, recordValueLength } from "../records/record";
import { outEnd, outNext, setOutput } from "../reply";
import { entryRemove, entryWrite, foundSlot } from "../table/entries";
import { noteHit } from "../table/lookups";
import { hasRoom } from "../table/room";
import { answer, argument, argumentLength, database, DONE, findKey, hashOf, HOST, touch, word } from "./command";

/** An upper bound for the memory that one argument of a write needs in addition to its bytes. */
export const WORD_OVERHEAD_BYTES: u32 = 128;
/** The host runs larger writes, which may need pages of their own. */
const MAX_WRITE_BYTES: u64 = 200_000;
const UNDERSCORE: u8 = 95;

/** Working memory, which is valid during one command. */
export const SCRATCH_BYTES: u32 = 24 * 1024;
// @ts-ignore: decorator
@lazy
export const scratch: u32 = <u32>memory.data(SCRATCH_BYTES, 16);

/**
 * Returns true if twice the arguments and `moreBytes` can be written without evicting or moving a
 * record. Otherwise the host frees memory, or refuses the command.
 */
export function isAdmitted(argv: u32, argc: u32, moreBytes: u64): bool {
  let bytes = moreBytes;
  for (let i: u32 = 0; i < argc; i++) bytes += <u64>argumentLength(argv, i) * 2 + WORD_OVERHEAD_BYTES;
  return bytes <= MAX_WRITE_BYTES && hasRoom(<u32>bytes);
}

// The next four functions accept 0 for a missing key. They are not inlined, to keep the module small.

export function noteAccess(record: u32): void {
  if (record != 0) touch(record);
}

/** Ends a read: counts its key as a hit or a miss, and as an access if `isAccess` is true. */
export function finishRead(record: u32, isAccess: bool): i32 {
  noteHit(record);
  if (isAccess) noteAccess(record);
  return DONE;
}

export function lengthOrZero(record: u32): u32 {
  return record == 0 ? 0 : recordValueLength(record);
}

export function expiryOrZero(record: u32): u64 {
  return record == 0 ? 0 : recordExpiry(record);
}

/** Discards the reply that began at `start`, and leaves the command to the host. */
export function leaveToHost(start: u32): i32 {
  setOutput(start, outEnd);
  return HOST;
}

/** Returns true if the reply that began at `start` is an error. */
export function hasFailed(start: u32): bool {
  return outNext != start && load<u8>(start) == 45;
}

/** Returns true if an argument is the keyword of 9 to 16 letters whose packed halves are given. */
export function isLongWord(argv: u32, index: u32, head: u64, tail: u64): bool {
  const at = argument(argv, index);
  return word(at + 8, argumentLength(argv, index) - 8) == tail && word(at, 8) == head;
}

/** Returns true if the command's name ends in "_RO". The lookup takes the byte 127 for "_" too. */
export function hasReadOnlyName(argv: u32): bool {
  return load<u8>(argument(argv, 0) + argumentLength(argv, 0) - 3) == UNDERSCORE;
}

/** Finishes a command whose result is empty: removes the key at argv[target], and replies with 0. */
export function storeNothing(argv: u32, target: u32): i32 {
  if (findKey(argv, target, hashOf(argv, target)) != 0) entryRemove(database, foundSlot);
  return answer(0);
}

/**
 * Stores `length` bytes as the string at argv[key]. They may be the key's own value. Returns their
 * new address, or 0, with nothing changed, if there is no memory.
 */
export function writeString(argv: u32, key: u32, hash: u32, from: u32, length: u32, flags: u32, expiry: u64): u32 {
  const record = entryWrite(database, hash, argument(argv, key), argumentLength(argv, key), length, flags, expiry, 0);
  if (record == 0) return 0;
  const value = recordValue(record);
  if (value != from) memory.copy(value, from, length);
  return value;
}

// ---- The arguments of another command, which a shortcut runs as a part of its own ----

/** The most elements that such a command adds. Equal to STEP_ELEMENTS in src/commands/store-result.ts. */
export const MAX_ADDED: u32 = 500;
/** Each element may have a score, and a few options may precede the elements. */
const MAX_WORDS: u32 = 2 * MAX_ADDED + 8;

// @ts-ignore: decorator
@lazy
export const words: u32 = <u32>memory.data(MAX_WORDS * 8, 8);
export let wordCount: u32 = 0;
/** The scores among the words. A score can use 16 bytes, because a member follows it. */
// @ts-ignore: decorator
@lazy
const scores: u32 = <u32>memory.data(MAX_WORDS * 8, 8);

/** Starts the arguments with a key. The command's name stays empty. */
export function beginWords(key: u32, length: u32): void {
  wordCount = 1;
  addWord(key, length);
}

export function addWord(at: u32, length: u32): void {
  const entry = words + (wordCount++ << 3);
  store<u32>(entry, at);
  store<u32>(entry, length, 4);
}

export function addArgument(argv: u32, index: u32): void {
  addWord(argument(argv, index), argumentLength(argv, index));
}

/** Adds a number in the form that parseDecimal() accepts after decimalsBegin(true). */
export function addScore(score: f64): void {
  const at = scores + (wordCount << 3);
  store<u8>(at, 0);
  store<f64>(at, score, 1);
  addWord(at, 9);
}
