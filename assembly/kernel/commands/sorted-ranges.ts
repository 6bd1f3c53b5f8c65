// Sorted set ranges by rank, by score and by member. Every range is converted to the ranks [`low`,
// `high`).

import { nameAt, nameLength, openElement, valueAt, valueLength } from "../collections/element";
import { SORTED_SET } from "../collections/kinds";
import { BEFORE, BEHIND, readScore, scoreKey, sought } from "../collections/order";
import { NO_DECIMAL, parsedDecimal, parseDecimal, READ_AS_BOUND, UNREAD } from "../decimal";
import { RING } from "../features";
import { INITIAL_LOG, logVersion, NO_LOG, RANK_OFFSET_LOG } from "../log-version";
import { compareBytes } from "../memory/bytes";
import { parsedInteger } from "../number";
import { NOT_AN_INTEGER, outNext, replyArray, replyDouble, resp3, SYNTAX_ERROR } from "../reply";
import { removeKey, settle, size } from "../types/collection";
import { declinesRemoval, defersRemoval, isLongRemoval } from "../types/long-removal";
import { removeMany } from "../types/ranges";
import { rankOfSought, removeRank } from "../types/sorted";
import { walkBack, walkFrom, walkOn } from "../types/walk";
import { declined, MOST_POPPED, NOTHING, openKey, openToRead, OTHER, replyItem, tooLong } from "./collection";
import { answer, argument, argumentLength, DONE, HOST, readInteger, refuse, word, wordAt } from "./command";
import { BACKWARDS, NAMES, NESTED, replyElements, SCORES } from "./elements";

const BY_RANK: u32 = 1;
const BY_SCORE: u32 = 2;
const BY_LEX: u32 = 3;

const WORD_REV: u64 = 0x766572;
const WORD_LIMIT: u64 = 0x74696d696c;
const WORD_BYLEX: u64 = 0x78656c7962;
const WORD_BYSCORE: u64 = 0x65726f63737962;
const WORD_WITHSCOR: u64 = 0x726f637368746977;

/** Returns true if argv[index] is WITHSCORES. */
function isWithScores(argv: u32, index: u32): bool {
  if (argumentLength(argv, index) != 10 || word(argument(argv, index), 8) != WORD_WITHSCOR) return false;
  return (load<u16>(argument(argv, index), 8) | 0x2020) == 0x7365;
}

// ---- Bounds ----

// The lower and upper bound that readBounds() parsed: numbers for a range by rank, keys and edges
// for a range by score, and names and edges for a range by member.
let lowNumber: i64 = 0;
let highNumber: i64 = 0;
let lowKey: u64 = 0;
let highKey: u64 = 0;
let lowEdge: i32 = 0;
let highEdge: i32 = 0;
let lowName: u32 = 0;
let lowLength: u32 = 0;
let highName: u32 = 0;
let highLength: u32 = 0;
/** Edges for the lexicographic bounds "-" and "+", which are before and after all members. */
const FIRST_OF_ALL: i32 = 2;
const LAST_OF_ALL: i32 = 3;

/** Parses the bounds argv[low] and argv[high]. Returns -1 on success, else the command's status. */
function readBounds(argv: u32, low: u32, high: u32, by: u32): i32 {
  if (by == BY_RANK) {
    if (!readInteger(argv, low)) return refuse(NOT_AN_INTEGER);
    lowNumber = parsedInteger;
    if (!readInteger(argv, high)) return refuse(NOT_AN_INTEGER);
    highNumber = parsedInteger;
    return -1;
  }
  if (by == BY_LEX) {
    lowEdge = nameEdge(argument(argv, low), argumentLength(argv, low), false);
    lowName = argument(argv, low) + 1;
    lowLength = argumentLength(argv, low) - 1;
    highEdge = nameEdge(argument(argv, high), argumentLength(argv, high), true);
    highName = argument(argv, high) + 1;
    highLength = argumentLength(argv, high) - 1;
    return lowEdge == NO_EDGE || highEdge == NO_EDGE ? refuse("ERR min or max not valid string range item") : -1;
  }
  let read = readScoreBound(argument(argv, low), argumentLength(argv, low));
  lowKey = scoreKey(parsedDecimal);
  lowEdge = isOpen ? BEHIND : BEFORE;
  if (read != UNREAD && read != NO_DECIMAL) {
    read = readScoreBound(argument(argv, high), argumentLength(argv, high));
    highKey = scoreKey(parsedDecimal);
    highEdge = isOpen ? BEFORE : BEHIND;
  }
  if (read == UNREAD) return HOST;
  return read == NO_DECIMAL ? refuse("ERR min or max is not a float") : -1;
}

/** True if the bound that readScoreBound() last parsed is exclusive. */
let isOpen: bool = false;

function readScoreBound(at: u32, length: u32): i32 {
  isOpen = length != 0 && load<u8>(at) == 40;
  return isOpen ? parseDecimal(at + 1, length - 1, READ_AS_BOUND) : parseDecimal(at, length, READ_AS_BOUND);
}

const NO_EDGE: i32 = 9;

/**
 * Returns the edge of a lexicographic bound, as for sought(): 0 is before the name, and BEHIND is
 * after it.
 */
function nameEdge(at: u32, length: u32, isHigh: bool): i32 {
  const first = length == 0 ? 0 : <u32>load<u8>(at);
  if (length == 1 && first == 45) return FIRST_OF_ALL;
  if (length == 1 && first == 43) return LAST_OF_ALL;
  if (first == 91) return isHigh ? BEHIND : 0;
  if (first == 40) return isHigh ? 0 : BEHIND;
  return NO_EDGE;
}

// ---- Ranks ----

let low: u32 = 0;
let high: u32 = 0;

/** Converts the bounds to ranks in the open sorted set, which must not be empty. */
function findRanks(by: u32): void {
  const count = size();
  if (by == BY_RANK) {
    low = rankFor(lowNumber, count);
    const last = highNumber < 0 ? highNumber + <i64>count : highNumber;
    high = last < 0 ? 0 : last >= <i64>count ? count : <u32>last + 1;
  } else if (by == BY_SCORE) {
    sought(lowKey, 0, 0, lowEdge);
    low = rankOfSought();
    sought(highKey, 0, 0, highEdge);
    high = rankOfSought();
  } else {
    low = rankOfName(lowName, lowLength, lowEdge);
    high = rankOfName(highName, highLength, highEdge);
  }
  if (high < low) high = low;
}

/** Converts an index to a rank from 0 to `count`. Negative indexes count from the end. */
function rankFor(number: i64, count: u32): u32 {
  const rank = number < 0 ? number + <i64>count : number;
  return rank < 0 ? 0 : rank > <i64>count ? count : <u32>rank;
}

/**
 * Returns the number of members before a lexicographic bound. Assumes that the names are in order.
 * Otherwise the result is unspecified, as in Redis.
 */
function rankOfName(name: u32, length: u32, edge: i32): u32 {
  if (edge == FIRST_OF_ALL) return 0;
  let first: u32 = 0;
  let last = size();
  if (edge == LAST_OF_ALL) return last;
  while (first < last) {
    const middle = (first + last) >> 1;
    walkFrom(middle);
    openElement(walkOn(), true);
    const order = compareBytes(nameAt, nameLength, name, length);
    if (order < 0 || (order == 0 && edge == BEHIND)) first = middle + 1;
    else last = middle;
  }
  return first;
}

// ---- Commands ----

export function commandZrange(argv: u32, argc: u32, hash: u32): i32 {
  return range(argv, argc, hash, 0, false);
}
export function commandZrevrange(argv: u32, argc: u32, hash: u32): i32 {
  return range(argv, argc, hash, BY_RANK, true);
}
export function commandZrangebyscore(argv: u32, argc: u32, hash: u32): i32 {
  return range(argv, argc, hash, BY_SCORE, false);
}
export function commandZrevrangebyscore(argv: u32, argc: u32, hash: u32): i32 {
  return range(argv, argc, hash, BY_SCORE, true);
}
export function commandZrangebylex(argv: u32, argc: u32, hash: u32): i32 {
  return range(argv, argc, hash, BY_LEX, false);
}
export function commandZrevrangebylex(argv: u32, argc: u32, hash: u32): i32 {
  return range(argv, argc, hash, BY_LEX, true);
}

/** Runs a range command. If `given` is 0, the options select the range type and the direction. */
function range(argv: u32, argc: u32, hash: u32, given: u32, reversed: bool): i32 {
  let by = given;
  let isReversed = reversed;
  let withScores = false;
  let offset: i64 = 0;
  let limit: i64 = -1;
  for (let i: u32 = 4; i < argc; i++) {
    const option = wordAt(argv, i);
    if (isWithScores(argv, i)) {
      withScores = true;
    } else if (option == WORD_LIMIT && argc - i > 2) {
      if (!readInteger(argv, i + 1)) return refuse(NOT_AN_INTEGER);
      offset = parsedInteger;
      if (!readInteger(argv, i + 2)) return refuse(NOT_AN_INTEGER);
      limit = parsedInteger;
      i += 2;
    } else if (option == WORD_REV && given == 0) {
      isReversed = true;
    } else if (option == WORD_BYLEX && by == 0) {
      by = BY_LEX;
    } else if (option == WORD_BYSCORE && by == 0) {
      by = BY_SCORE;
    } else {
      return refuse(SYNTAX_ERROR);
    }
  }
  if (by == 0) by = BY_RANK;
  if (limit != -1 && by == BY_RANK) {
    return refuse("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  // Redis accepts LIMIT with a count of -1 in a range by rank, and ignores the offset.
  if (by == BY_RANK && (logVersion == NO_LOG || logVersion > RANK_OFFSET_LOG)) offset = 0;
  if (withScores && by == BY_LEX) return refuse("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  const isSwapped = isReversed && by != BY_RANK;
  const read = readBounds(argv, isSwapped ? 3 : 2, isSwapped ? 2 : 3, by);
  if (read >= 0) return read;
  const found = openToRead(argv, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  low = 0;
  high = 0;
  if (found != NOTHING) findRanks(by);
  let count = high - low;
  if (offset != 0) count = offset < 0 || offset >= <i64>count ? 0 : count - <u32>offset;
  if (limit >= 0 && <u64>limit < count) count = <u32>limit;
  // In a reversed range by rank, the ranks count from the end.
  const last = by == BY_RANK ? size0(found) - 1 - low : high - 1;
  return replyRange(isReversed ? last - <u32>offset : low + <u32>offset, count, isReversed, withScores);
}

function size0(found: i32): u32 {
  return found == NOTHING ? 0 : size();
}

function replyRange(rank: u32, count: u32, isReversed: bool, withScores: bool): i32 {
  const start = outNext;
  replyArray(withScores && !resp3 ? count << 1 : count);
  return replyElements(start, rank, count, NAMES | (withScores ? SCORES | NESTED : 0) | (isReversed ? BACKWARDS : 0));
}

export function commandZcount(argv: u32, argc: u32, hash: u32): i32 {
  return count(argv, hash, BY_SCORE);
}
export function commandZlexcount(argv: u32, argc: u32, hash: u32): i32 {
  return count(argv, hash, BY_LEX);
}

function count(argv: u32, hash: u32, by: u32): i32 {
  const read = readBounds(argv, 2, 3, by);
  if (read >= 0) return read;
  const found = openToRead(argv, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  if (found != NOTHING) findRanks(by);
  return answer(found == NOTHING ? 0 : high - low);
}

export function commandZremrangebyrank(argv: u32, argc: u32, hash: u32): i32 {
  return removeRange(argv, hash, BY_RANK);
}
export function commandZremrangebyscore(argv: u32, argc: u32, hash: u32): i32 {
  return removeRange(argv, hash, BY_SCORE);
}
export function commandZremrangebylex(argv: u32, argc: u32, hash: u32): i32 {
  return removeRange(argv, hash, BY_LEX);
}

function removeRange(argv: u32, hash: u32, by: u32): i32 {
  const read = readBounds(argv, 2, 3, by);
  if (read >= 0) return read;
  const found = openKey(argv, 1, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  if (found == NOTHING) {
    return answer(0);
  }
  findRanks(by);
  const removed = high - low;
  if (declinesRemoval(removed)) return declined();
  if (defersRemoval(low, removed)) {
    settle();
  } else if (removed == size()) {
    removeKey();
  } else if (removed != 0) {
    removeRanks(low, removed);
    settle();
  }
  return answer(removed);
}

/** Removes `count` members starting at `rank`. At least one member must remain. */
export function removeRanks(rank: u32, count: u32): void {
  if (!removeMany(rank, count)) for (let left = count; left != 0; left--) removeRank(rank);
}

export function commandZpopmin(argv: u32, argc: u32, hash: u32): i32 {
  return popMembers(argv, argc, hash, false);
}
export function commandZpopmax(argv: u32, argc: u32, hash: u32): i32 {
  return popMembers(argv, argc, hash, true);
}

function popMembers(argv: u32, argc: u32, hash: u32, highest: bool): i32 {
  let wanted: i64 = 1;
  if (argc > 3) return refuse(SYNTAX_ERROR);
  if (argc == 3) {
    if (!readInteger(argv, 2) || parsedInteger < 0) {
      return refuse("ERR value is out of range, must be positive");
    }
    wanted = parsedInteger;
  }
  const found = openKey(argv, 1, hash, SORTED_SET);
  if (found == OTHER) return DONE;
  const all = size0(found);
  const count = <u64>wanted < all ? <u32>wanted : all;
  // The host generates other stamps than the code below. In a strict database, the choice must not
  // depend on the size of the reply: a script may use RESP3, but its writes are replayed in RESP2.
  if (!RING && count > MOST_POPPED && logVersion > INITIAL_LOG) return HOST;
  if (isLongRemoval(count)) return HOST;
  const start = outNext;
  const isNested = argc == 3 && resp3;
  replyArray(isNested ? count : count << 1);
  if (count != 0) walkFrom(highest ? all - 1 : 0);
  for (let left = count; left != 0; left--) {
    openElement(highest ? walkBack() : walkOn(), true);
    if (isNested) replyArray(2);
    if (!replyItem(nameAt, nameLength)) return tooLong(start);
    replyDouble(readScore(valueAt, valueLength));
  }
  if (count == 0) return DONE;
  if (count == all) {
    removeKey();
    return DONE;
  }
  removeRanks(highest ? all - count : 0, count);
  settle();
  return DONE;
}
