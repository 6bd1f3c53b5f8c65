// The sorted set commands for members and scores. The range commands are in sorted-ranges.ts.

import { bytesInLeaf, extraLength, newExtraLength } from "../collections/element";
import { SORTED_SET } from "../collections/kinds";
import { mark } from "../collections/readers";
import { NO_DECIMAL, parsedDecimal, parseDecimal, READ_AS_VALUE, UNREAD } from "../decimal";
import { RING } from "../features";
import { noRoom, outNext, replyArray, replyDouble, replyInteger, replyNull, replyNullArray, SYNTAX_ERROR } from "../reply";
import { create, flags, restamp, setFlags, settle, size } from "../types/collection";
import { prepareIncrement } from "../types/counter-elements";
import { longestPacked, mostPacked, PACKED, SPREAD } from "../types/encoding";
import { addMember, findMember, foundScore, moveMember, openMember, rankOf, removeMember } from "../types/sorted";
import {
  hasRoomFor,
  NOTHING,
  openKey,
  openToRead,
  OTHER,
  outOfMemory,
  refuseArity,
  replySize,
  roomToAdd,
  THERE,
  tooLong,
} from "./collection";
import { answer, argument, argumentLength, DONE, HOST, refuse, word, WORD_NX, WORD_XX, wordAt } from "./command";

const OPTION_NX: u32 = 1;
const OPTION_XX: u32 = 2;
const OPTION_CH: u32 = 4;
const OPTION_INCR: u32 = 8;
const OPTION_GT: u32 = 16;
const OPTION_LT: u32 = 32;

const WORD_CH: u64 = 0x6863;
const WORD_GT: u64 = 0x7467;
const WORD_LT: u64 = 0x746c;
const WORD_INCR: u64 = 0x72636e69;
const WORD_WITHSCOR: u64 = 0x726f637368746977;

function optionOf(name: u64): u32 {
  if (name == WORD_NX) return OPTION_NX;
  if (name == WORD_XX) return OPTION_XX;
  if (name == WORD_CH) return OPTION_CH;
  if (name == WORD_INCR) return OPTION_INCR;
  if (name == WORD_GT) return OPTION_GT;
  if (name == WORD_LT) return OPTION_LT;
  return 0;
}

export function commandZadd(argv: u32, argc: u32, hash: u32): i32 {
  let options: u32 = 0;
  let first: u32 = 2;
  for (; first < argc; first++) {
    const option = optionOf(wordAt(argv, first));
    if (option == 0) break;
    options |= option;
  }
  if (first == argc || ((argc - first) & 1) != 0) return refuse(SYNTAX_ERROR);
  return add(argv, argc, hash, first, options);
}

export function commandZincrby(argv: u32, argc: u32, hash: u32): i32 {
  return add(argv, argc, hash, 2, OPTION_INCR);
}

/** Adds pairs of scores and members from argv[first] on. */
function add(argv: u32, argc: u32, hash: u32, first: u32, options: u32): i32 {
  const onlyNew = (options & OPTION_NX) != 0;
  const above = (options & OPTION_GT) != 0;
  const below = (options & OPTION_LT) != 0;
  const increments = (options & OPTION_INCR) != 0;
  if (onlyNew && options & OPTION_XX) return refuse("ERR XX and NX options at the same time are not compatible");
  if ((onlyNew && (above || below)) || (above && below)) {
    return refuse("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (increments && argc - first > 2) return refuse("ERR INCR option supports a single increment-element pair");
  let bytes: u32 = 0;
  for (let i = first; i < argc; i += 2) {
    const read = parseDecimal(argument(argv, i), argumentLength(argv, i), READ_AS_VALUE);
    if (read == UNREAD) return HOST;
    if (read == NO_DECIMAL) return refuse("ERR value is not a valid float");
    bytes += bytesInLeaf(argumentLength(argv, i + 1), 4, true);
  }
  if (!roomToAdd(argv, argc, first)) return DONE;
  const found = openKey(argv, 1, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  if (found == NOTHING) {
    if (options & OPTION_XX) {
      if (increments) replyNull();
      else replyInteger(0);
      return DONE;
    }
    if (!create(SORTED_SET, (argc - first) >> 1, bytes)) return refuse(noRoom());
    if ((argc - first) >> 1 > mostPacked(SORTED_SET)) setFlags(SPREAD);
  }
  let added: u32 = 0;
  let changed: u32 = 0;
  let isDone = false;
  let score: f64 = 0;
  for (let i = first; i < argc; i += 2) {
    const member = argument(argv, i + 1);
    const length = argumentLength(argv, i + 1);
    // A single score is still in `parsedDecimal` from the validation above.
    if (argc - first != 2) parseDecimal(argument(argv, i), argumentLength(argv, i), READ_AS_VALUE);
    score = parsedDecimal;
    if (findMember(member, length)) {
      const before = foundScore;
      if (onlyNew) continue;
      if (increments) score += before;
      if (isNaN(score)) return refuse("ERR resulting score is not a number (NaN)");
      if ((above && score <= before) || (below && score >= before)) continue;
      isDone = true;
      if (RING && increments) prepareScore(member, length, score == before ? before : kept(score));
      if (score == before) {
        // In a ring, the member must still win over an earlier removal elsewhere.
        if (RING && !rewriteMember(member, length, before)) return outOfMemory();
        continue;
      }
      if (!moveMember(member, length, before, kept(score))) return outOfMemory();
      changed++;
    } else if (!(options & OPTION_XX)) {
      if (flags() == PACKED && (size() >= mostPacked(SORTED_SET) || length > longestPacked(SORTED_SET))) setFlags(SPREAD);
      if (RING && increments) prepareScore(member, length, kept(score));
      if (!addMember(member, length, kept(score))) return outOfMemory();
      isDone = true;
      added++;
    }
  }
  if (added + changed != 0 || size() == 0 || (RING && isDone)) settle();
  if (!increments) replyInteger(options & OPTION_CH ? added + changed : added);
  else if (isDone) replyDouble(score);
  else replyNull();
  return DONE;
}

const newScore: u32 = <u32>memory.data(8, 8);

/** In a ring, prepares to write a score as the result of an increment, and finds the member again. */
function prepareScore(member: u32, length: u32, score: f64): void {
  store<f64>(newScore, score);
  prepareIncrement(member, length, newScore, 8);
  findMember(member, length);
}

/** In a ring, writes a member whose score has not changed. Returns false if there is no memory. */
function rewriteMember(member: u32, length: u32, score: f64): bool {
  openMember(member, length);
  // A reader must keep seeing the old stamp.
  if (extraLength() != 0 || newExtraLength != 0 || mark != 0) return findMember(member, length) && moveMember(member, length, score, score);
  restamp();
  return true;
}

/** Returns a score as Redis stores it. A listpack cannot represent -0. */
function kept(score: f64): f64 {
  return score == 0 && flags() == PACKED ? 0 : score;
}

export function commandZrem(argv: u32, argc: u32, hash: u32): i32 {
  const found = openKey(argv, 1, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  let removed: u32 = 0;
  if (found == THERE) {
    for (let i: u32 = 2; i < argc && size() != 0; i++) {
      if (!findMember(argument(argv, i), argumentLength(argv, i))) continue;
      removeMember(argument(argv, i), argumentLength(argv, i), foundScore);
      removed++;
    }
    if (removed != 0) settle();
  }
  return answer(removed);
}

export function commandZcard(argv: u32, argc: u32, hash: u32): i32 {
  return replySize(argv, hash, SORTED_SET);
}

export function commandZscore(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  if (found == THERE && findMember(argument(argv, 2), argumentLength(argv, 2))) replyDouble(foundScore);
  else replyNull();
  return DONE;
}

export function commandZmscore(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  const start = outNext;
  replyArray(argc - 2);
  for (let i: u32 = 2; i < argc; i++) {
    if (!hasRoomFor(0)) return tooLong(start);
    if (found == THERE && findMember(argument(argv, i), argumentLength(argv, i))) replyDouble(foundScore);
    else replyNull();
  }
  return DONE;
}

export function commandZrank(argv: u32, argc: u32, hash: u32): i32 {
  return replyRank(argv, argc, hash, false);
}

export function commandZrevrank(argv: u32, argc: u32, hash: u32): i32 {
  return replyRank(argv, argc, hash, true);
}

function replyRank(argv: u32, argc: u32, hash: u32, isReversed: bool): i32 {
  if (argc > 4) return refuseArity(argv);
  const withScore = argc == 4;
  if (withScore) {
    const isOption = argumentLength(argv, 3) == 9 && word(argument(argv, 3), 8) == WORD_WITHSCOR && (load<u8>(argument(argv, 3), 8) | 32) == 101;
    if (!isOption) return refuse(SYNTAX_ERROR);
  }
  const found = openToRead(argv, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  const member = argument(argv, 2);
  const length = argumentLength(argv, 2);
  if (found == NOTHING || !findMember(member, length)) {
    if (withScore) replyNullArray();
    else replyNull();
    return DONE;
  }
  const score = foundScore;
  const rank = rankOf(member, length, score);
  if (withScore) replyArray(2);
  replyInteger(isReversed ? size() - 1 - rank : rank);
  if (withScore) replyDouble(score);
  return DONE;
}
