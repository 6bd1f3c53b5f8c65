// List commands. The commands that search by value are in list-search.ts.

import { bytesInLeaf, nameAt, nameLength, openElement } from "../collections/element";
import { LIST } from "../collections/kinds";
import { parsedInteger } from "../number";
import { noRoom, NOT_AN_INTEGER, outNext, replyArray, replyError, replyInteger, replyNull, replyNullArray, replyOk, SYNTAX_ERROR } from "../reply";
import { makeRoom } from "../table/room";
import { create, removeKey, settle, size } from "../types/collection";
import { elementOf, pop, push, setElement } from "../types/lists";
import { declinesRemoval, defersRemoval, isLongRemoval } from "../types/long-removal";
import { walkBack, walkFrom, walkOn } from "../types/walk";
import { declined, createFor, NOTHING, openKey, openToRead, OTHER, outOfMemory, refuseArity, replyItem, replySize, replyValue, roomToAdd, tooLong } from "./collection";
import { answer, argument, argumentLength, DONE, hashOf, HOST, readInteger, refuse, wordAt } from "./command";
import { NAMES, replyElements } from "./elements";

const WORD_LEFT: u64 = 0x7466656c;
const WORD_RIGHT: u64 = 0x7468676972;

export function commandLpush(argv: u32, argc: u32, hash: u32): i32 {
  return pushAll(argv, argc, hash, true, true);
}
export function commandRpush(argv: u32, argc: u32, hash: u32): i32 {
  return pushAll(argv, argc, hash, false, true);
}
export function commandLpushx(argv: u32, argc: u32, hash: u32): i32 {
  return pushAll(argv, argc, hash, true, false);
}
export function commandRpushx(argv: u32, argc: u32, hash: u32): i32 {
  return pushAll(argv, argc, hash, false, false);
}

function pushAll(argv: u32, argc: u32, hash: u32, front: bool, creates: bool): i32 {
  if (!roomToAdd(argv, argc, 2)) return DONE;
  const found = openKey(argv, 1, hash, LIST);
  if (found == OTHER) return DONE;
  if (found == NOTHING) {
    if (!creates) {
      return answer(0);
    }
    if (!createFor(argv, argc, LIST)) return refuse(noRoom());
  }
  for (let i: u32 = 2; i < argc; i++) if (!push(front, argument(argv, i), argumentLength(argv, i))) return outOfMemory();
  settle();
  return answer(size());
}

export function commandLpop(argv: u32, argc: u32, hash: u32): i32 {
  return popAll(argv, argc, hash, true);
}
export function commandRpop(argv: u32, argc: u32, hash: u32): i32 {
  return popAll(argv, argc, hash, false);
}

function popAll(argv: u32, argc: u32, hash: u32, front: bool): i32 {
  if (argc > 3) return refuseArity(argv);
  const isCounted = argc == 3;
  let wanted: i64 = 1;
  if (isCounted) {
    if (!readInteger(argv, 2) || parsedInteger < 0) {
      return refuse("ERR value is out of range, must be positive");
    }
    wanted = parsedInteger;
  }
  const found = openKey(argv, 1, hash, LIST);
  if (found == OTHER) return DONE;
  if (found == NOTHING) {
    if (isCounted) replyNullArray();
    else replyNull();
    return DONE;
  }
  const start = outNext;
  const all = size();
  const count = <u64>wanted < all ? <u32>wanted : all;
  if (isLongRemoval(count)) return HOST;
  if (isCounted) replyArray(count);
  if (count > 1) walkFrom(front ? 0 : all - 1);
  for (let left = count; left != 0; left--) {
    const element = count == 1 ? elementOf(front ? 0 : all - 1) : front ? walkOn() : walkBack();
    openElement(element, false);
    if (!replyItem(nameAt, nameLength)) return tooLong(start);
  }
  if (count == 0) return DONE;
  if (count == all) {
    removeKey();
    return DONE;
  }
  pop(front, count);
  settle();
  return DONE;
}

export function commandLlen(argv: u32, argc: u32, hash: u32): i32 {
  return replySize(argv, hash, LIST);
}

/**
 * Converts argv[index] to a rank in the open list. Returns -1 if it is out of range, or -2 after
 * writing an error reply.
 */
function readRank(argv: u32, index: u32): i64 {
  if (!readInteger(argv, index)) {
    replyError(NOT_AN_INTEGER);
    return -2;
  }
  const rank = parsedInteger < 0 ? parsedInteger + <i64>size() : parsedInteger;
  return rank < 0 || rank >= <i64>size() ? -1 : rank;
}

export function commandLindex(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, LIST);
  if (found == OTHER) return DONE;
  const rank = found == NOTHING ? -1 : readRank(argv, 2);
  if (rank == -2) return DONE;
  if (rank == -1) {
    replyNull();
    return DONE;
  }
  openElement(elementOf(<u32>rank), false);
  return replyValue(nameAt, nameLength);
}

export function commandLset(argv: u32, argc: u32, hash: u32): i32 {
  if (!roomToAdd(argv, argc, 3)) return DONE;
  const found = openKey(argv, 1, hash, LIST);
  if (found == OTHER) return DONE;
  if (found == NOTHING) return refuse("ERR no such key");
  const rank = readRank(argv, 2);
  if (rank == -2) return DONE;
  if (rank == -1) return refuse("ERR index out of range");
  if (!setElement(<u32>rank, argument(argv, 3), argumentLength(argv, 3))) return outOfMemory();
  settle();
  replyOk();
  return DONE;
}

/**
 * The first rank and length of a range. findRange() computes them from the indexes that readRange()
 * parsed.
 */
let first: u32 = 0;
let count: u32 = 0;
let from: i64 = 0;
let to: i64 = 0;

function readRange(argv: u32): bool {
  if (!readInteger(argv, 2)) return false;
  from = parsedInteger;
  if (!readInteger(argv, 3)) return false;
  to = parsedInteger;
  return true;
}

function findRange(): void {
  const all = <i64>size();
  let low = from < 0 ? from + all : from;
  let high = to < 0 ? to + all : to;
  if (low < 0) low = 0;
  if (high >= all) high = all - 1;
  first = <u32>low;
  count = low > high ? 0 : <u32>(high - low + 1);
}

export function commandLrange(argv: u32, argc: u32, hash: u32): i32 {
  if (!readRange(argv)) return refuse(NOT_AN_INTEGER);
  const found = openToRead(argv, hash, LIST);
  if (found == OTHER) return DONE;
  const start = outNext;
  if (found == NOTHING) count = 0;
  else findRange();
  replyArray(count);
  return replyElements(start, first, count, NAMES);
}

export function commandLtrim(argv: u32, argc: u32, hash: u32): i32 {
  if (!readRange(argv)) return refuse(NOT_AN_INTEGER);
  const found = openKey(argv, 1, hash, LIST);
  if (found == OTHER) return DONE;
  if (found != NOTHING) {
    findRange();
    const behind = size() - first - count;
    if (declinesRemoval(size() - count)) return declined();
    if (defersRemoval(count == 0 ? 0 : first + count, size() - count)) {
      settle();
    } else if (count == 0) {
      removeKey();
    } else if (first + behind != 0) {
      if (first != 0) pop(true, first);
      if (behind != 0) pop(false, behind);
      settle();
    }
  }
  replyOk();
  return DONE;
}

export function commandRpoplpush(argv: u32, argc: u32, _: u32): i32 {
  return move(argv, false, true);
}

export function commandLmove(argv: u32, argc: u32, _: u32): i32 {
  const source = wordAt(argv, 3);
  const target = wordAt(argv, 4);
  const isKnown = (source == WORD_LEFT || source == WORD_RIGHT) && (target == WORD_LEFT || target == WORD_RIGHT);
  return isKnown ? move(argv, source == WORD_LEFT, target == WORD_LEFT) : refuse(SYNTAX_ERROR);
}

/** Moves an element from an end of argv[1] to an end of argv[2]. */
function move(argv: u32, fromFront: bool, toFront: bool): i32 {
  const hash = hashOf(argv, 1);
  const hashOfTarget = hashOf(argv, 2);
  let found = openKey(argv, 1, hash, LIST);
  if (found == OTHER) return DONE;
  if (found == NOTHING) {
    replyNull();
    return DONE;
  }
  openElement(elementOf(fromFront ? 0 : size() - 1), false);
  if (!makeRoom(nameLength * 2 + argumentLength(argv, 2) + 1024)) return refuse(noRoom());
  // Freeing memory may have evicted either list.
  if (openKey(argv, 2, hashOfTarget, LIST) == OTHER) return DONE;
  found = openKey(argv, 1, hash, LIST);
  if (found == NOTHING) {
    replyNull();
    return DONE;
  }
  const start = outNext;
  openElement(elementOf(fromFront ? 0 : size() - 1), false);
  const length = nameLength;
  if (!replyItem(nameAt, length)) return tooLong(start);
  // From here on, use the copy of the element in the reply.
  const moved = outNext - 2 - length;
  found = openKey(argv, 2, hashOfTarget, LIST);
  if ((found == NOTHING && !create(LIST, 1, bytesInLeaf(length, 0, false))) || !push(toFront, moved, length)) return outOfMemory();
  settle();
  openKey(argv, 1, hash, LIST);
  pop(fromFront, 1);
  settle();
  return DONE;
}
