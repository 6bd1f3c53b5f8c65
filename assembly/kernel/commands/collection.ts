// Helpers for the commands of all collection types: opening the collection at a key, reserving
// memory for writes, and writing replies of any length.

import { bytesInLeaf } from "../collections/element";
import { hasValues } from "../collections/kinds";
import { RING } from "../features";
import { hasPages, PAGE_BYTES } from "../memory/pages";
import {
  BULK_OVERHEAD,
  noRoom,
  outEnd,
  outNext,
  replyBulkCalled,
  replyError,
  replyErrorWith,
  replyInteger,
  setOutput,
  WRONG_TYPE,
} from "../reply";
import { forgetHit, noteHit } from "../table/lookups";
import { makeRoom } from "../table/room";
import { create, kind as openKind, openRecord, record, settle, size } from "../types/collection";
import { isHostCall } from "../types/long-removal";
import { find, remove } from "../types/named";
import {
  answer,
  argument,
  argumentLength,
  database,
  DONE,
  findKey,
  FULL,
  HOST,
  isObject,
  LARGE,
  refuse,
  setLarge,
  touch,
} from "./command";
import { OUTPUT_BYTES, roomFor } from "./get";

/** Results of openKey(). */
export const NOTHING: i32 = 0;
export const THERE: i32 = 1;
/** The key holds another type. openKey() has written the error reply. */
export const OTHER: i32 = 2;

/** Maximum overhead of an element in bytes, including its share of the surrounding structure. */
const ELEMENT_BYTES: u32 = RING ? 56 : 32;
/** Longer elements need contiguous pages. */
const LONG_BYTES: u32 = 32 * 1024;

/** True if the current command's lookup was counted as a hit or a miss. */
let isCounted: bool = false;

/** True if the current command creates a new collection regardless of what the key holds. */
let isAnew: bool = false;

export function setAnew(anew: bool): void {
  isAnew = anew;
}

/** Opens the collection of the given kind at the key argv[index]. */
export function openKey(argv: u32, index: u32, hash: u32, kind: u32): i32 {
  isCounted = false;
  const found = isAnew ? 0 : findKey(argv, index, hash);
  openRecord(found != 0 && isObject(found) ? found : 0, database, hash, argument(argv, index), argumentLength(argv, index));
  if (found == 0) return NOTHING;
  if (record == 0 || openKind != kind) {
    replyError(WRONG_TYPE);
    return OTHER;
  }
  touch(found);
  return THERE;
}

/** Like openKey(), but writes no error reply and does not count as an access. */
export function peekKey(argv: u32, index: u32, hash: u32, kind: u32): i32 {
  isCounted = false;
  const found = findKey(argv, index, hash);
  if (found != 0 && !isObject(found)) return OTHER;
  openRecord(found, database, hash, argument(argv, index), argumentLength(argv, index));
  return found == 0 ? NOTHING : openKind == kind ? THERE : OTHER;
}

/** Like openKey(), for a command that reads argv[1]. Counts the lookup as a hit or a miss. */
export function openToRead(argv: u32, hash: u32, kind: u32): i32 {
  const found = openKey(argv, 1, hash, kind);
  if (found == OTHER) return found;
  isCounted = true;
  noteHit(record);
  return found;
}

/** Replies with the error for a wrong number of arguments. */
export function refuseArity(argv: u32): i32 {
  replyErrorWith("ERR wrong number of arguments for '", argument(argv, 0), argumentLength(argv, 0), "' command");
  return DONE;
}

/**
 * Makes memory available for adding the arguments from `first` on to a collection. On failure,
 * writes the error reply and returns false.
 */
export function roomToAdd(argv: u32, argc: u32, first: u32): bool {
  let bytes: u64 = 0;
  let isWell = true;
  for (let index = first; index < argc; index++) {
    const length = argumentLength(argv, index);
    bytes += length + ELEMENT_BYTES;
    if (length > LONG_BYTES) isWell = isWell && hasPages((length + 2 * PAGE_BYTES) >> 16, 1);
  }
  bytes += argumentLength(argv, 1);
  if (bytes <= 0xffffffff && makeRoom(<u32>bytes) && (isWell || makeRoom(<u32>bytes))) return true;
  replyError(noRoom());
  return false;
}

/**
 * Creates a collection at a key that has none, with space for the elements from argv[2] on. Returns
 * false if there is no memory.
 */
export function createFor(argv: u32, argc: u32, kind: u32): bool {
  const pairs = hasValues(kind);
  let bytes: u32 = 0;
  for (let i: u32 = 2; i < argc; i++) {
    const length = argumentLength(argv, i);
    bytes += bytesInLeaf(length, pairs ? argumentLength(argv, ++i) : 0, pairs);
  }
  return create(kind, (argc - 2) >> <u32>pairs, bytes);
}

/** Finishes a write that ran out of memory partway, and replies with the error. */
export function outOfMemory(): i32 {
  if (record != 0) settle();
  return refuse(noRoom());
}

/** Ends a command after declinesRemoval(), without a reply. */
export function declined(): i32 {
  return isHostCall ? DONE : HOST;
}

// ---- Commands that several types share ----

/** Replies with the number of elements in the collection at argv[1]. */
export function replySize(argv: u32, hash: u32, kind: u32): i32 {
  const found = openToRead(argv, hash, kind);
  return found == OTHER ? DONE : answer(found == NOTHING ? 0 : size());
}

/** Replies with 1 if the hash or set contains argv[2], else 0. */
export function replyIsThere(argv: u32, hash: u32, kind: u32): i32 {
  const found = openToRead(argv, hash, kind);
  if (found != OTHER) replyInteger(found != NOTHING && find(argument(argv, 2), argumentLength(argv, 2)) != 0 ? 1 : 0);
  return DONE;
}

/** Removes the names from argv[2] on from a hash or a set. */
export function removeNames(argv: u32, argc: u32, hash: u32, kind: u32): i32 {
  const found = openKey(argv, 1, hash, kind);
  if (found == OTHER) return DONE;
  let removed: u32 = 0;
  if (found != NOTHING) {
    for (let i: u32 = 2; i < argc; i++) if (remove(argument(argv, i), argumentLength(argv, i))) removed++;
    if (removed != 0) settle();
  }
  return answer(removed);
}

// ---- Replies ----

/**
 * Replies with a bulk string that may be longer than the output buffer. Returns DONE, or the status
 * that feed() must handle first.
 */
export function replyValue(at: u32, length: u32): i32 {
  const room = roomFor(length);
  if (room == DONE) {
    replyBulkCalled(at, length);
    return DONE;
  }
  if (room == FULL) {
    if (isCounted) forgetHit(record);
    return FULL;
  }
  setLarge(at, length);
  return LARGE;
}

/**
 * The host can pop more than this many members by moving them aside and replying in steps. Equal to
 * FEW_POPPED in src/commands/long-pop.ts.
 */
export const MOST_POPPED: u32 = 1000;

/** Returns true if the output has space for an item of `length` bytes, plus headers and numbers. */
// @ts-ignore: decorator
@inline
export function hasRoomFor(length: u32): bool {
  return outEnd - outNext >= length + BULK_OVERHEAD + 64;
}

/** Writes one bulk string of a longer reply. Returns false if it does not fit. */
// @ts-ignore: decorator
@inline
export function replyItem(at: u32, length: u32): bool {
  if (!hasRoomFor(length)) return false;
  replyBulkCalled(at, length);
  return true;
}

/**
 * Discards the reply that began at `start`, because it does not fit. The command runs again with
 * the whole output buffer or, if that was too small, in the host, which has more space.
 */
export function tooLong(start: u32): i32 {
  const hadAll = outEnd - start >= OUTPUT_BYTES;
  setOutput(start, outEnd);
  if (isCounted) forgetHit(record);
  return hadAll ? HOST : FULL;
}
