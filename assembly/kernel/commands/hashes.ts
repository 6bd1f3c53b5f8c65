// The hash commands that run in the kernel.

import { bytesInLeaf, expiryOf, setNewExpiry, valueAt, valueLength } from "../collections/element";
import { HASH } from "../collections/kinds";
import { RING } from "../features";
import { integerLength, parsedInteger, parseInteger, writeInteger } from "../number";
import { NOT_AN_INTEGER, outNext, replyArray, replyInteger, replyMap, replyNull, replyOk } from "../reply";
import { create, settle, size } from "../types/collection";
import { prepareIncrement } from "../types/counter-elements";
import { noteAdded } from "../types/encoding";
import { find, put, PUT_NEW, PUT_NOTHING } from "../types/named";
import {
  createFor,
  hasRoomFor,
  NOTHING,
  openKey,
  openToRead,
  OTHER,
  outOfMemory,
  refuseArity,
  removeNames,
  replyIsThere,
  replyItem,
  replySize,
  replyValue,
  roomToAdd,
  tooLong,
} from "./collection";
import { answer, argument, argumentLength, DONE, readInteger, refuse } from "./command";
import { NAMES, replyElements, VALUES } from "./elements";

/** The number of new fields that setFields() has added. */
let added: u32 = 0;

/** Sets the fields from argv[2] on. Returns false if it has written an error reply. */
function setFields(argv: u32, argc: u32, hash: u32): bool {
  if (argc & 1) {
    refuseArity(argv);
    return false;
  }
  if (!roomToAdd(argv, argc, 2)) return false;
  const found = openKey(argv, 1, hash, HASH);
  if (found == OTHER) return false;
  if (found == NOTHING && !createFor(argv, argc, HASH)) return hasNoRoom();
  added = 0;
  for (let i: u32 = 2; i < argc; i += 2) {
    const outcome = put(argument(argv, i), argumentLength(argv, i), argument(argv, i + 1), argumentLength(argv, i + 1));
    if (outcome == PUT_NOTHING) return hasNoRoom();
    if (outcome == PUT_NEW) added++;
    noteAdded(max(argumentLength(argv, i), argumentLength(argv, i + 1)));
  }
  settle();
  return true;
}

function hasNoRoom(): bool {
  outOfMemory();
  return false;
}

export function commandHset(argv: u32, argc: u32, hash: u32): i32 {
  return setFields(argv, argc, hash) ? answer(added) : DONE;
}

export function commandHmset(argv: u32, argc: u32, hash: u32): i32 {
  if (setFields(argv, argc, hash)) replyOk();
  return DONE;
}

export function commandHsetnx(argv: u32, argc: u32, hash: u32): i32 {
  const found = openKey(argv, 1, hash, HASH);
  if (found == OTHER) return DONE;
  if (found != NOTHING && find(argument(argv, 2), argumentLength(argv, 2)) != 0) replyInteger(0);
  else if (setFields(argv, argc, hash)) replyInteger(1);
  return DONE;
}

export function commandHget(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, HASH);
  if (found == OTHER) return DONE;
  if (found != NOTHING && find(argument(argv, 2), argumentLength(argv, 2)) != 0) return replyValue(valueAt, valueLength);
  replyNull();
  return DONE;
}

export function commandHmget(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, HASH);
  if (found == OTHER) return DONE;
  const start = outNext;
  replyArray(argc - 2);
  for (let i: u32 = 2; i < argc; i++) {
    if (found != NOTHING && find(argument(argv, i), argumentLength(argv, i)) != 0) {
      if (!replyItem(valueAt, valueLength)) return tooLong(start);
    } else {
      if (!hasRoomFor(0)) return tooLong(start);
      replyNull();
    }
  }
  return DONE;
}

export function commandHdel(argv: u32, argc: u32, hash: u32): i32 {
  return removeNames(argv, argc, hash, HASH);
}

export function commandHexists(argv: u32, argc: u32, hash: u32): i32 {
  return replyIsThere(argv, hash, HASH);
}

export function commandHlen(argv: u32, argc: u32, hash: u32): i32 {
  return replySize(argv, hash, HASH);
}

export function commandHstrlen(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, HASH);
  if (found == OTHER) return DONE;
  const isThere = found != NOTHING && find(argument(argv, 2), argumentLength(argv, 2)) != 0;
  return answer(isThere ? valueLength : 0);
}

/** The buffer for the result of HINCRBY, which has at most 20 digits and a sign. */
const digits: u32 = <u32>memory.data(32, 8);

export function commandHincrby(argv: u32, argc: u32, hash: u32): i32 {
  if (!readInteger(argv, 3)) {
    return refuse(NOT_AN_INTEGER);
  }
  const by = parsedInteger;
  if (!roomToAdd(argv, argc, 2)) return DONE;
  const found = openKey(argv, 1, hash, HASH);
  if (found == OTHER) return DONE;
  let value: i64 = 0;
  const element = found != NOTHING ? find(argument(argv, 2), argumentLength(argv, 2)) : 0;
  if (element != 0) {
    if (!parseInteger(valueAt, valueLength)) {
      return refuse("ERR hash value is not an integer");
    }
    value = parsedInteger;
  }
  if ((by > 0 && value > i64.MAX_VALUE - by) || (by < 0 && value < i64.MIN_VALUE - by)) {
    return refuse("ERR increment or decrement would overflow");
  }
  value += by;
  const length = integerLength(value);
  writeInteger(digits, value);
  const bytes = bytesInLeaf(argumentLength(argv, 2), length, true);
  if (element != 0) setNewExpiry(expiryOf(element));
  if (found == NOTHING && !create(HASH, 1, bytes)) return outOfMemory();
  if (RING) prepareIncrement(argument(argv, 2), argumentLength(argv, 2), digits, length);
  if (put(argument(argv, 2), argumentLength(argv, 2), digits, length) == PUT_NOTHING) return outOfMemory();
  noteAdded(argumentLength(argv, 2));
  settle();
  return answer(value);
}

export function commandHgetall(argv: u32, argc: u32, hash: u32): i32 {
  return replyAll(argv, hash, NAMES | VALUES);
}

export function commandHkeys(argv: u32, argc: u32, hash: u32): i32 {
  return replyAll(argv, hash, NAMES);
}

export function commandHvals(argv: u32, argc: u32, hash: u32): i32 {
  return replyAll(argv, hash, VALUES);
}

function replyAll(argv: u32, hash: u32, what: u32): i32 {
  const found = openToRead(argv, hash, HASH);
  if (found == OTHER) return DONE;
  const start = outNext;
  const count = found == NOTHING ? 0 : size();
  if (what == (NAMES | VALUES)) replyMap(count);
  else replyArray(count);
  return replyElements(start, 0, count, what);
}
