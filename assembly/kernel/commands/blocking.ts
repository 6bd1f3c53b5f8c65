// Shortcuts for blocking pops and moves that find data. The host runs those that block or fail.

import { LIST, SORTED_SET } from "../collections/kinds";
import { outEnd, outNext, replyArray, setOutput } from "../reply";
import { NOTHING, peekKey, replyItem, THERE } from "./collection";
import { argument, argumentLength, DONE, hashOf, HOST, withKeyAt } from "./command";
import { commandLmove, commandLpop, commandRpop, commandRpoplpush } from "./lists";
import { commandZpopmax, commandZpopmin } from "./sorted-ranges";

/** A timeout of up to this many characters cannot be out of range. */
const MAX_TIMEOUT_BYTES: u32 = 12;
/** The length of the header of an array with two items. */
const PAIR_HEADER_BYTES: u32 = 4;
const POINT: u32 = 46;
/** The first two bytes of a null in RESP2 and in RESP3. */
const NULL_2: u16 = 0x2d24;
const NULL_3: u16 = 0x0d5f;

export function commandBlpop(argv: u32, argc: u32, _: u32): i32 {
  return popFirst(argv, argc, LIST, false);
}
export function commandBrpop(argv: u32, argc: u32, _: u32): i32 {
  return popFirst(argv, argc, LIST, true);
}
export function commandBzpopmin(argv: u32, argc: u32, _: u32): i32 {
  return popFirst(argv, argc, SORTED_SET, false);
}
export function commandBzpopmax(argv: u32, argc: u32, _: u32): i32 {
  return popFirst(argv, argc, SORTED_SET, true);
}

/** Pops the first or the last element of the first key that exists. */
function popFirst(argv: u32, argc: u32, kind: u32, isLast: bool): i32 {
  if (!hasPlainTimeout(argv, argc)) return HOST;
  for (let index: u32 = 1; index < argc - 1; index++) {
    const hash = hashOf(argv, index);
    const found = peekKey(argv, index, hash, kind);
    if (found == NOTHING) continue;
    const start = outNext;
    if (found == THERE && pop(withKeyAt(argv, index), hash, kind, isLast)) return DONE;
    setOutput(start, outEnd);
    break;
  }
  return HOST;
}

/** Replies with argv[1] and an element of it. Returns false, with nothing popped, if they do not fit. */
function pop(argv: u32, hash: u32, kind: u32, isLast: bool): bool {
  replyArray(kind == LIST ? 2 : 3);
  if (!replyItem(argument(argv, 1), argumentLength(argv, 1))) return false;
  if (kind == LIST) return (isLast ? commandRpop(argv, 2, hash) : commandLpop(argv, 2, hash)) == DONE;
  const pair = outNext;
  if ((isLast ? commandZpopmax(argv, 2, hash) : commandZpopmin(argv, 2, hash)) != DONE) return false;
  // The member and its score follow the key in the same array.
  setOutput(outNext - PAIR_HEADER_BYTES, outEnd);
  memory.copy(pair, pair + PAIR_HEADER_BYTES, outNext - pair);
  return true;
}

export function commandBlmove(argv: u32, argc: u32, _: u32): i32 {
  if (!hasPlainTimeout(argv, argc)) return HOST;
  const start = outNext;
  return unlessNull(commandLmove(argv, argc - 1, 0), start);
}

export function commandBrpoplpush(argv: u32, argc: u32, _: u32): i32 {
  if (!hasPlainTimeout(argv, argc)) return HOST;
  const start = outNext;
  return unlessNull(commandRpoplpush(argv, argc - 1, 0), start);
}

/** Leaves a move to the host if its reply, which begins at `start`, is null. */
function unlessNull(outcome: i32, start: u32): i32 {
  if (outcome != DONE || (load<u16>(start) != NULL_2 && load<u16>(start) != NULL_3)) return outcome;
  setOutput(start, outEnd);
  return HOST;
}

/** Returns true if the last argument consists of a few digits, with at most one point between them. */
export function hasPlainTimeout(argv: u32, argc: u32): bool {
  const length = argumentLength(argv, argc - 1);
  if (length == 0 || length > MAX_TIMEOUT_BYTES) return false;
  let hasPoint = false;
  for (let i: u32 = 0; i < length; i++) {
    const byte = <u32>load<u8>(argument(argv, argc - 1) + i);
    if (byte - 48 < 10) continue;
    if (byte != POINT || hasPoint || i == 0 || i == length - 1) return false;
    hasPoint = true;
  }
  return true;
}
