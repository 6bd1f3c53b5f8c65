// Set commands.

import { nameAt, nameLength, openElement } from "../collections/element";
import { SET } from "../collections/kinds";
import { RING } from "../features";
import { INITIAL_LOG, logVersion } from "../log-version";
import { parsedInteger, parseInteger } from "../number";
import { randomSeed, randomState, replicatedRandom } from "../random";
import { outEnd, outNext, replyArray, replyInteger, replyNull, replySet, setOutput, SYNTAX_ERROR } from "../reply";
import { flags, record, removeKey, setFlags, settle, size } from "../types/collection";
import { isLongRemoval } from "../types/long-removal";
import { drawElement } from "../types/draw";
import { longestPacked, mostPacked, NUMBERS, PACKED, SPREAD } from "../types/encoding";
import { keepIntegerOrder } from "../types/integer-order";
import { find, put, PUT_NEW, PUT_NOTHING, remove } from "../types/named";
import { createFor, hasRoomFor, MOST_POPPED, NOTHING, openKey, openToRead, OTHER, outOfMemory, peekKey, removeNames, replyIsThere, replyItem, replySize, roomToAdd, THERE, tooLong } from "./collection";
import { answer, argument, argumentLength, DONE, hashOf, HOST, readInteger, refuse, touch, withKeyAt } from "./command";
import { NAMES, replyWhole } from "./elements";

const ERROR_MARKER: u8 = 45;

/** Returns the encoding of a new set, given its first member and its expected size. */
export function firstFlags(member: u32, length: u32, members: u32): u32 {
  if (parseInteger(member, length)) return members <= mostPacked(0) ? NUMBERS : SPREAD;
  return members <= mostPacked(SET) ? PACKED : SPREAD;
}

/** Updates the encoding of the open set after a member was added. */
export function noteMember(member: u32, length: u32): void {
  const before = flags();
  if (before == SPREAD) return;
  if (before == NUMBERS) {
    if (parseInteger(member, length)) {
      if (size() > mostPacked(0)) setFlags(SPREAD);
      return;
    }
    keepIntegerOrder();
  }
  setFlags(length > longestPacked(SET) || size() > mostPacked(SET) ? SPREAD : PACKED);
}

export function commandSadd(argv: u32, argc: u32, hash: u32): i32 {
  if (!roomToAdd(argv, argc, 2)) return DONE;
  const found = openKey(argv, 1, hash, SET);
  if (found == OTHER) return DONE;
  if (found == NOTHING) {
    if (!createFor(argv, argc, SET)) return outOfMemory();
    setFlags(firstFlags(argument(argv, 2), argumentLength(argv, 2), argc - 2));
  }
  let added: u32 = 0;
  for (let i: u32 = 2; i < argc; i++) {
    const outcome = put(argument(argv, i), argumentLength(argv, i), 0, 0);
    if (outcome == PUT_NOTHING) return outOfMemory();
    if (outcome != PUT_NEW) continue;
    added++;
    noteMember(argument(argv, i), argumentLength(argv, i));
  }
  if (RING || added != 0) settle();
  return answer(added);
}

export function commandSrem(argv: u32, argc: u32, hash: u32): i32 {
  return removeNames(argv, argc, hash, SET);
}

export function commandSmove(argv: u32, argc: u32, _: u32): i32 {
  const hash = hashOf(argv, 1);
  const hashOfTarget = hashOf(argv, 2);
  const member = argument(argv, 3);
  const length = argumentLength(argv, 3);
  // Equal hashes include the case that both keys are the same.
  if (hash == hashOfTarget || peekKey(argv, 1, hash, SET) != THERE) return HOST;
  const source = record;
  const isMember = find(member, length) != 0;
  if (peekKey(argv, 2, hashOfTarget, SET) == OTHER) return HOST;
  touch(source);
  if (record != 0) touch(record);
  if (!isMember) return answer(0);
  // Add before removing, so that nothing changes if memory runs out.
  const start = outNext;
  commandSadd(withKeyAt(argv, 2), 3, hashOfTarget);
  if (load<u8>(start) == ERROR_MARKER) return DONE;
  setOutput(start, outEnd);
  // Freeing memory may have evicted the source.
  if (peekKey(argv, 1, hash, SET) == THERE && remove(member, length)) settle();
  return answer(1);
}

export function commandSismember(argv: u32, argc: u32, hash: u32): i32 {
  return replyIsThere(argv, hash, SET);
}

export function commandSmismember(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, SET);
  if (found == OTHER) return DONE;
  const start = outNext;
  replyArray(argc - 2);
  for (let i: u32 = 2; i < argc; i++) {
    if (!hasRoomFor(0)) return tooLong(start);
    replyInteger(found != NOTHING && find(argument(argv, i), argumentLength(argv, i)) != 0 ? 1 : 0);
  }
  return DONE;
}

export function commandScard(argv: u32, argc: u32, hash: u32): i32 {
  return replySize(argv, hash, SET);
}

export function commandSmembers(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, SET);
  if (found == OTHER) return DONE;
  const start = outNext;
  return replyMembers(start, found == NOTHING ? 0 : size());
}

/** Replies with all `count` members of the open set. */
function replyMembers(start: u32, count: u32): i32 {
  replySet(count);
  return replyWhole(start, count, NAMES);
}

export function commandSpop(argv: u32, argc: u32, hash: u32): i32 {
  let wanted: i64 = 1;
  if (argc > 3) {
    return refuse(SYNTAX_ERROR);
  }
  if (argc == 3) {
    if (!readInteger(argv, 2) || parsedInteger < 0) {
      return refuse("ERR value is out of range, must be positive");
    }
    wanted = parsedInteger;
  }
  const found = openKey(argv, 1, hash, SET);
  if (found == OTHER) return DONE;
  const start = outNext;
  if (found == NOTHING || wanted == 0) {
    if (argc == 3) replySet(0);
    else replyNull();
    return DONE;
  }
  if (isLongRemoval(<u32>min<i64>(wanted, size()))) return HOST;
  if (<u64>wanted >= size() && argc == 3) {
    const outcome = replyMembers(start, size());
    if (outcome == DONE) removeKey();
    return outcome;
  }
  if (!RING && wanted > <i64>MOST_POPPED) return HOST;
  if (argc == 3) replySet(<u32>wanted);
  const first = outNext;
  const seed = randomState();
  for (let left = <u32>wanted; left != 0; left--) {
    openElement(drawElement(replicatedRandom()), false);
    if (!replyItem(nameAt, nameLength)) {
      takeBack(first);
      if (RING) settle();
      // The retry must draw the same members, because other replicas may need no retry.
      if (logVersion != INITIAL_LOG) randomSeed(seed);
      return tooLong(start);
    }
    remove(nameAt, nameLength);
  }
  settle();
  return DONE;
}

/** Adds the members that were written to the reply from address `reply` on back to the set. */
function takeBack(reply: u32): void {
  let at = reply;
  while (at < outNext) {
    let length: u32 = 0;
    for (at++; load<u8>(at) != 13; at++) length = length * 10 + load<u8>(at) - 48;
    put(at + 2, length, 0, 0);
    at += length + 4;
  }
}
