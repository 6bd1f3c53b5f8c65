// A short list of elements that a shortcut gathers from collections, filters and sorts, and then
// returns or stores. The names stay in their collections, so nothing may be written in between.
//
//   item   0 u32 address of the name   4 u32 its length   8 f64 score   16 f64 for the caller's use

import { nameAt, nameLength, openElement, valueAt, valueLength } from "../collections/element";
import { SET, SORTED_SET } from "../collections/kinds";
import { readScore } from "../collections/order";
import { decimalsBegin } from "../decimal";
import { INITIAL_LOG, logVersion } from "../log-version";
import { compareBytes } from "../memory/bytes";
import { keyHash } from "../records/key-hash";
import { outNext, replyArray, replyDouble, resp3 } from "../reply";
import { digitCount } from "../shortest-digits";
import { entryFind, entryRemove, foundSlot } from "../table/entries";
import { entryRename } from "../table/rename";
import { STAGING, tableHint } from "../table/table";
import { kind as openKind } from "../types/collection";
import { sortedElement, sortIntegers } from "../types/integer-order";
import { walkFrom, walkOn } from "../types/walk";
import { replyItem } from "./collection";
import { argument, argumentLength, database, DONE, hashOf, HOST, noTouch, setDatabase } from "./command";
import { commandRpush } from "./lists";
import { commandSadd } from "./sets";
import { addScore, addWord, beginWords, hasFailed, isAdmitted, leaveToHost, MAX_ADDED, scratch, storeNothing, WORD_OVERHEAD_BYTES, wordCount, words } from "./shortcut";
import { commandZadd } from "./sorted-sets";

export const ITEM_BYTES: u32 = 24;
export const LENGTH: usize = 4;
export const SCORE: usize = 8;
export const EXTRA: usize = 16;
/** The host processes more elements in steps. The scratch memory holds one more item than this. */
export const MAX_ITEMS: u32 = 1000;

/** The address after the last item. The first item is at `scratch`. */
export let itemsEnd: u32 = 0;

/** Drops the items from an address on. */
export function endItemsAt(item: u32): void {
  itemsEnd = item;
}

export function itemCount(): u32 {
  return (itemsEnd - scratch) / ITEM_BYTES;
}

/** Appends the open element, and returns its item. The list must not be full. */
export function addItem(score: f64): u32 {
  const item = itemsEnd;
  store<u32>(item, nameAt);
  store<u32>(item, nameLength, LENGTH);
  store<f64>(item, score, SCORE);
  itemsEnd += ITEM_BYTES;
  return item;
}

/**
 * Appends elements of the open list, set or sorted set, in the order in which clients get them.
 * Elements without a score get the score 1. Returns false if they are too many.
 */
export function gather(rank: u32, count: u32): bool {
  if (count > MAX_ITEMS - itemCount()) return false;
  if (count == 0) return true;
  const hasScores = openKind == SORTED_SET;
  const isSorted = sortIntegers();
  walkFrom(rank);
  for (let done: u32 = 0; done < count; done++) {
    openElement(isSorted ? sortedElement(rank + done) : walkOn(), hasScores);
    addItem(hasScores ? readScore(valueAt, valueLength) : 1);
  }
  return true;
}

/** Keeps at most `count` items, after skipping `skipped`. A negative count keeps all the others. */
export function sliceItems(skipped: u64, count: i64): void {
  const all = <u64>itemCount();
  const first = min(skipped, all);
  const bytes = <u32>min(all - first, <u64>count) * ITEM_BYTES;
  memory.copy(scratch, scratch + <u32>first * ITEM_BYTES, bytes);
  itemsEnd = scratch + bytes;
}

/**
 * Sorts the items by score, and those with equal scores by name if `byName` is true. `direction` is
 * 1 for ascending and -1 for descending order. The sort is stable.
 */
export function sortItems(direction: i32, byName: bool): void {
  const count = itemCount();
  for (let sorted: u32 = 1; sorted < count; sorted++) {
    const item = scratch + sorted * ITEM_BYTES;
    const score = load<f64>(item, SCORE);
    let low: u32 = 0;
    let high = sorted;
    // The first comparison is with the last item, because the input is often sorted already.
    for (let middle = high - 1; low < high; middle = (low + high) >> 1) {
      const other = scratch + middle * ITEM_BYTES;
      const otherScore = load<f64>(other, SCORE);
      let order = <i32>(score > otherScore) - <i32>(score < otherScore);
      if (order == 0 && byName) order = compareBytes(load<u32>(item), load<u32>(item, LENGTH), load<u32>(other), load<u32>(other, LENGTH));
      if (order * direction < 0) high = middle;
      else low = middle + 1;
    }
    if (low == sorted) continue;
    const place = scratch + low * ITEM_BYTES;
    const head = v128.load(item);
    const extra = load<u64>(item, EXTRA);
    memory.copy(place + ITEM_BYTES, place, item - place);
    v128.store(place, head);
    store<u64>(place, extra, EXTRA);
  }
}

/** The host may format larger scores, and fractions with more digits, differently (score-text.ts). */
const MAX_SCORE: f64 = 4.6e18;
const MAX_DIGITS: u32 = 15;

/** Replies with the items, after the header that was written at `start`. */
export function replyItems(start: u32, withScores: bool): i32 {
  for (let item = scratch; item < itemsEnd; item += ITEM_BYTES) {
    const score = load<f64>(item, SCORE);
    if (withScores && resp3) replyArray(2);
    if (!replyItem(load<u32>(item), load<u32>(item, LENGTH))) return leaveToHost(start);
    if (!withScores) continue;
    replyDouble(score);
    if (score == floor(score) ? abs(score) >= MAX_SCORE : digitCount > MAX_DIGITS) return leaveToHost(start);
  }
  return DONE;
}

/** The staging key of a result. The names of the host's staging keys are digits. */
// @ts-ignore: decorator
@lazy
const staged: u32 = <u32>memory.data<u8>([107]);

/**
 * Replaces the key at argv[target] with a collection of the items, and replies with its size. Takes
 * the same steps as src/commands/store-result.ts.
 */
export function storeItems(argv: u32, argc: u32, target: u32, kind: u32): i32 {
  const count = itemCount();
  let bytes = <u64>count * WORD_OVERHEAD_BYTES;
  let longest = scratch;
  for (let item = scratch; item < itemsEnd; item += ITEM_BYTES) {
    bytes += load<u32>(item, LENGTH);
    if (load<u32>(item, LENGTH) > load<u32>(longest, LENGTH)) longest = item;
  }
  if (count > MAX_ADDED || logVersion == INITIAL_LOG || !isAdmitted(argv, argc, bytes)) return HOST;
  tableHint(0);
  if (count == 0) return storeNothing(argv, target);
  beginWords(staged, 1);
  // The longest member of a sorted set comes first, because it determines the encoding.
  let next = kind == SORTED_SET ? longest : scratch;
  for (let left = count; left != 0; left--) {
    if (kind == SORTED_SET) addScore(load<f64>(next, SCORE));
    addWord(load<u32>(next), load<u32>(next, LENGTH));
    next += ITEM_BYTES;
    if (next == itemsEnd) next = scratch;
  }
  const start = outNext;
  const hash = keyHash(staged, 1);
  const own = database;
  setDatabase(STAGING, noTouch);
  if (kind == SORTED_SET) addScoredWords(hash);
  else if (kind == SET) commandSadd(words, wordCount, hash);
  else commandRpush(words, wordCount, hash);
  setDatabase(own, noTouch);
  if (entryFind(STAGING, hash, staged, 1) == 0) return leaveToHost(start);
  const slot = foundSlot;
  if (!hasFailed(start) && entryRename(STAGING, slot, own, hashOf(argv, target), argument(argv, target), argumentLength(argv, target))) return DONE;
  entryRemove(STAGING, slot);
  return leaveToHost(start);
}

/** Runs ZADD with `words`, whose scores are from addScore(). */
export function addScoredWords(hash: u32): i32 {
  decimalsBegin(true);
  const outcome = commandZadd(words, wordCount, hash);
  decimalsBegin(false);
  return outcome;
}
