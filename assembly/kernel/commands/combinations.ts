// Shortcuts for intersections, unions and differences of a few short sets or sorted sets. The order
// of members and of additions is that of src/commands/set/ and src/commands/sorted-set/.

import { SET, SORTED_SET } from "../collections/kinds";
import { DECIMAL, parsedDecimal, parseDecimal, READ_AS_VALUE } from "../decimal";
import { INITIAL_LOG, logVersion } from "../log-version";
import { parsedInteger, parseInteger } from "../number";
import { outNext, replyArray, replySet, resp3 } from "../reply";
import { noteHit } from "../table/lookups";
import { kind as openKind, openRecord, record, size } from "../types/collection";
import { mostPacked } from "../types/encoding";
import { collectionOpen } from "../types/host";
import { find } from "../types/named";
import { findMember, foundScore } from "../types/sorted";
import { answer, argument, argumentLength, database, DONE, HOST, readInteger, wordAt } from "./command";
import { endItemsAt, gather, ITEM_BYTES, itemCount, itemsEnd, LENGTH, replyItems, SCORE, sortItems, storeItems } from "./gathered";
import { isLongWord, noteAccess, scratch } from "./shortcut";

// The form of a command is one operation and any of the flags.
const INTERSECTION: u32 = 1;
const UNION: u32 = 2;
const DIFFERENCE: u32 = 4;
const SORTED: u32 = 8;
const STORES: u32 = 16;
const COUNTS: u32 = 32;

const WORD_WEIGHTS: u64 = 0x73746867696577;
const WORD_AGGREGAT: u64 = 0x7461676572676761;
const WORD_E: u64 = 0x65;
const WORD_WITHSCOR: u64 = 0x726f637368746977;
const WORD_ES: u64 = 0x7365;
const WORD_LIMIT: u64 = 0x74696d696c;
const WORD_SUM: u64 = 0x6d7573;
const WORD_MIN: u64 = 0x6e696d;
const WORD_MAX: u64 = 0x78616d;

const MAX_SOURCES: u32 = 8;
/** For each key: 0 u32 record, or 0 if it is missing   4 u32 number of members   8 f64 weight. */
const sources: u32 = <u32>memory.data(MAX_SOURCES * 16, 16);
const SOURCE_BYTES: u32 = 16;
const MEMBERS: usize = 4;
const WEIGHT: usize = 8;
let sourcesEnd: u32 = 0;

/** The results of readOptions(). `aggregate` is a keyword, and `limit` is 0 for no limit. */
let aggregate: u64 = 0;
let withScores: bool = false;
let limit: u64 = 0;

/** The largest integer that a score can represent together with all smaller ones. */
const MAX_EXACT: f64 = 9007199254740991;

export function commandSinter(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, INTERSECTION);
}
export function commandSunion(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, UNION);
}
export function commandSdiff(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, DIFFERENCE);
}
export function commandSinterstore(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, INTERSECTION | STORES);
}
export function commandSunionstore(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, UNION | STORES);
}
export function commandSdiffstore(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, DIFFERENCE | STORES);
}
export function commandSintercard(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, INTERSECTION | COUNTS);
}
export function commandZinter(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, SORTED | INTERSECTION);
}
export function commandZunion(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, SORTED | UNION);
}
export function commandZdiff(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, SORTED | DIFFERENCE);
}
export function commandZinterstore(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, SORTED | INTERSECTION | STORES);
}
export function commandZunionstore(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, SORTED | UNION | STORES);
}
export function commandZdiffstore(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, SORTED | DIFFERENCE | STORES);
}
export function commandZintercard(argv: u32, argc: u32, _: u32): i32 {
  return combine(argv, argc, SORTED | INTERSECTION | COUNTS);
}

function combine(argv: u32, argc: u32, form: u32): i32 {
  let first: u32 = form & STORES ? 2 : 1;
  let end = argc;
  if (form & (SORTED | COUNTS)) {
    if (!readInteger(argv, first++) || <u64>(parsedInteger - 1) >= <u64>(argc - first)) return HOST;
    end = first + <u32>parsedInteger;
  }
  if (logVersion == INITIAL_LOG || end - first > MAX_SOURCES) return HOST;
  if (!findSources(argv, first, end, form) || !readOptions(argv, argc, end, form)) return HOST;
  if (form & INTERSECTION || (form & UNION && form & SORTED)) sortSources();
  if (!gatherResult(form)) return HOST;
  if (form & STORES) return storeItems(argv, argc, 1, form & SORTED ? SORTED_SET : SET);
  if (replyResult(form) != DONE) return HOST;
  for (let source = sources; source < sourcesEnd; source += SOURCE_BYTES) noteHit(load<u32>(source));
  return DONE;
}

function findSources(argv: u32, first: u32, end: u32, form: u32): bool {
  sourcesEnd = sources;
  for (let i = first; i < end; i++) {
    const kind = collectionOpen(database, argument(argv, i), argumentLength(argv, i));
    if (kind != 0 && kind != SET && !(kind == SORTED_SET && (form & SORTED) != 0)) return false;
    const members: u32 = kind == 0 ? 0 : size();
    // For such a set, the host passes duplicates to SADD, which can change the result's encoding.
    if (form == (UNION | STORES) && members > mostPacked(0)) return false;
    noteAccess(record);
    store<u32>(sourcesEnd, record);
    store<u32>(sourcesEnd, members, MEMBERS);
    store<f64>(sourcesEnd, 1, WEIGHT);
    sourcesEnd += SOURCE_BYTES;
  }
  return true;
}

function readOptions(argv: u32, argc: u32, first: u32, form: u32): bool {
  aggregate = WORD_SUM;
  withScores = false;
  limit = 0;
  const isWeighted = (form & (DIFFERENCE | COUNTS)) == 0;
  for (let i = first; i < argc; i++) {
    const option = wordAt(argv, i);
    if (!(form & (STORES | COUNTS)) && isLongWord(argv, i, WORD_WITHSCOR, WORD_ES)) {
      withScores = true;
    } else if (isWeighted && option == WORD_WEIGHTS) {
      for (let source = sources; source < sourcesEnd; source += SOURCE_BYTES) {
        if (++i == argc || parseDecimal(argument(argv, i), argumentLength(argv, i), READ_AS_VALUE) != DECIMAL) return false;
        store<f64>(source, parsedDecimal, WEIGHT);
      }
    } else if (isWeighted && isLongWord(argv, i, WORD_AGGREGAT, WORD_E)) {
      aggregate = ++i == argc ? 0 : wordAt(argv, i);
      if (aggregate != WORD_SUM && aggregate != WORD_MIN && aggregate != WORD_MAX) return false;
    } else {
      if (!(form & COUNTS) || option != WORD_LIMIT || ++i == argc || !readInteger(argv, i) || parsedInteger < 0) return false;
      limit = parsedInteger;
    }
  }
  return true;
}

/** Sorts the sources by their number of members. The sort is stable. */
function sortSources(): void {
  for (let next = sources + SOURCE_BYTES; next < sourcesEnd; next += SOURCE_BYTES) {
    for (let at = next - SOURCE_BYTES; at >= sources && load<u32>(at, MEMBERS) > load<u32>(at + SOURCE_BYTES, MEMBERS); at -= SOURCE_BYTES) {
      const larger = v128.load(at);
      v128.store(at, v128.load(at + SOURCE_BYTES));
      v128.store(at + SOURCE_BYTES, larger);
    }
  }
}

/** Gathers the first source, or for a union each source, and looks its members up in the others. */
function gatherResult(form: u32): bool {
  endItemsAt(scratch);
  const end = form & UNION ? sourcesEnd : sources + SOURCE_BYTES;
  for (let source = sources; source < end; source += SOURCE_BYTES) {
    const first = itemsEnd;
    openSource(source);
    if (!gather(0, load<u32>(source, MEMBERS))) return false;
    for (let item = first; item < itemsEnd; item += ITEM_BYTES) {
      store<f64>(item, orZero(load<f64>(item, SCORE) * load<f64>(source, WEIGHT)), SCORE);
    }
    for (let other = sources; other < sourcesEnd; other += SOURCE_BYTES) {
      // A union already has the members of the earlier sources.
      if (other < source) lookUp(first, other, DIFFERENCE);
      else if (other > source && (form & (UNION | SORTED)) != UNION) lookUp(first, other, form);
    }
  }
  return true;
}

function openSource(source: u32): void {
  openRecord(load<u32>(source), database, 0, 0, 0);
}

/** Applies an operation with a source to the items from `first` on. */
function lookUp(first: u32, source: u32, form: u32): void {
  openSource(source);
  const hasScores = openKind == SORTED_SET;
  let kept = first;
  for (let item = first; item < itemsEnd; item += ITEM_BYTES) {
    const name = load<u32>(item);
    const length = load<u32>(item, LENGTH);
    const isThere = record != 0 && (hasScores ? findMember(name, length) : find(name, length) != 0);
    if (form & (isThere ? DIFFERENCE : INTERSECTION)) continue;
    let score = load<f64>(item, SCORE);
    if (isThere) {
      let other = (hasScores ? foundScore : 1) * load<f64>(source, WEIGHT);
      if (form & UNION) other = orZero(other);
      if (aggregate == WORD_SUM) score = orZero(score + other);
      else if (aggregate == WORD_MIN ? other < score : other > score) score = other;
    }
    store<u64>(kept, load<u64>(item));
    store<f64>(kept, score, SCORE);
    kept += ITEM_BYTES;
  }
  endItemsAt(kept);
}

/** As in Redis, 0 replaces a result that is not a number, such as infinity times 0. */
function orZero(score: f64): f64 {
  return isNaN(score) ? 0 : score;
}

function replyResult(form: u32): i32 {
  const count = itemCount();
  if (form & COUNTS) return answer(limit == 0 ? <u64>count : min(limit, <u64>count));
  const start = outNext;
  if (form & SORTED) {
    sortItems(1, true);
    replyArray(withScores && !resp3 ? count << 1 : count);
  } else {
    if (!(form & INTERSECTION) && count <= mostPacked(0) && !sortIfIntegers()) return HOST;
    replySet(count);
  }
  return replyItems(start, withScores);
}

/** Sorts the items as an intset would, if all are integers. Returns false if the host must do that. */
function sortIfIntegers(): bool {
  for (let item = scratch; item < itemsEnd; item += ITEM_BYTES) {
    if (!parseInteger(load<u32>(item), load<u32>(item, LENGTH))) return true;
    if (abs(<f64>parsedInteger) > MAX_EXACT) return false;
    store<f64>(item, <f64>parsedInteger, SCORE);
  }
  sortItems(1, false);
  return true;
}
