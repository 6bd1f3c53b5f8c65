// Shortcuts for SORT without patterns, and for ZRANGESTORE, on short collections and ranges.

import { LIST, SET, SORTED_SET } from "../collections/kinds";
import { DECIMAL, parsedDecimal, parseDecimal, READ_AS_VALUE } from "../decimal";
import { parsedInteger } from "../number";
import { outEnd, outNext, replyArray, setOutput } from "../reply";
import { forgetHit } from "../table/lookups";
import { record, size } from "../types/collection";
import { collectionOpen } from "../types/host";
import { argument, argumentLength, database, DONE, hashOf, HOST, readInteger, withKeyAt, wordAt } from "./command";
import { BACKWARDS, SCORES, tellingOf } from "./elements";
import { endItemsAt, gather, ITEM_BYTES, itemCount, itemsEnd, LENGTH, replyItems, SCORE, sliceItems, sortItems, storeItems } from "./gathered";
import { finishRead, hasFailed, hasReadOnlyName, isAdmitted, leaveToHost, noteAccess, scratch } from "./shortcut";
import { commandZrange } from "./sorted-ranges";

const WORD_ASC: u64 = 0x637361;
const WORD_DESC: u64 = 0x63736564;
const WORD_ALPHA: u64 = 0x6168706c61;
const WORD_LIMIT: u64 = 0x74696d696c;
const WORD_STORE: u64 = 0x65726f7473;

export function commandSort(argv: u32, argc: u32, _: u32): i32 {
  return isAdmitted(argv, argc, 0) ? sort(argv, argc, true) : HOST;
}

export function commandSort_ro(argv: u32, argc: u32, _: u32): i32 {
  if (!hasReadOnlyName(argv) || sort(argv, argc, false) != DONE) return HOST;
  return finishRead(record, false);
}

function sort(argv: u32, argc: u32, mayStore: bool): i32 {
  let direction = 1;
  let isAlpha = false;
  let skipped: i64 = 0;
  let count: i64 = -1;
  let target: u32 = 0;
  for (let i: u32 = 2; i < argc; i++) {
    const option = wordAt(argv, i);
    if (option == WORD_ASC || option == WORD_DESC) {
      direction = option == WORD_ASC ? 1 : -1;
    } else if (option == WORD_ALPHA) {
      isAlpha = true;
    } else if (option == WORD_STORE && mayStore && argc - i > 1) {
      target = ++i;
    } else {
      if (option != WORD_LIMIT || argc - i < 3 || !readInteger(argv, ++i)) return HOST;
      skipped = max<i64>(parsedInteger, 0);
      if (!readInteger(argv, ++i)) return HOST;
      count = parsedInteger;
    }
  }
  const kind = collectionOpen(database, argument(argv, 1), argumentLength(argv, 1));
  endItemsAt(scratch);
  if (kind != 0) {
    if ((kind != LIST && kind != SET && kind != SORTED_SET) || !gather(0, size())) return HOST;
    noteAccess(record);
  }
  if (!scoreItems(isAlpha)) return HOST;
  sortItems(direction, true);
  sliceItems(skipped, count);
  if (target != 0) return storeItems(argv, argc, target, LIST);
  const start = outNext;
  replyArray(itemCount());
  return replyItems(start, false);
}

/** Gives each item its number as its score, or with `isAlpha` 0. Returns false if the host must sort. */
function scoreItems(isAlpha: bool): bool {
  for (let item = scratch; item < itemsEnd; item += ITEM_BYTES) {
    const name = load<u32>(item);
    const length = load<u32>(item, LENGTH);
    if (isAlpha ? hasZeroByte(name, length) : parseDecimal(name, length, READ_AS_VALUE) != DECIMAL) return false;
    store<f64>(item, isAlpha ? 0 : parsedDecimal, SCORE);
  }
  return true;
}

/** Returns true for a text that Redis may compare only up to its first zero byte. */
function hasZeroByte(text: u32, length: u32): bool {
  for (let done: u32 = 0; done < length; done += 16) {
    const zeros = i8x16.bitmask(i8x16.eq(v128.load(text + done), i8x16.splat(0)));
    if (zeros != 0) return done + <u32>ctz(zeros) < length;
  }
  return false;
}

export function commandZrangestore(argv: u32, argc: u32, _: u32): i32 {
  // As in the host, ZRANGE parses the arguments and selects the ranks.
  const start = outNext;
  if (commandZrange(withKeyAt(argv, 2), argc - 1, hashOf(argv, 2)) != DONE || hasFailed(start)) return leaveToHost(start);
  setOutput(start, outEnd);
  const source = record;
  const count = tellingOf(1);
  const what = tellingOf(2);
  endItemsAt(scratch);
  const isGathered = !(what & SCORES) && gather(what & BACKWARDS ? tellingOf(0) - count + 1 : tellingOf(0), count);
  if (isGathered && storeItems(argv, argc, 1, SORTED_SET) == DONE) return DONE;
  forgetHit(source);
  return HOST;
}
