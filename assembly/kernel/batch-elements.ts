// Prefetches the parts of large collections that a batch of commands will access. The leaves and
// their elements are located and loaded before any command runs (collections/searches.ts), as
// batch.ts does for records. The commands then follow the same paths.

import { nameAt, nameLength, openElement, valueAt, valueLength } from "./collections/element";
import { HASH, SET, SORTED_SET } from "./collections/kinds";
import { elementAt } from "./collections/leaf";
import { leaf, leafEnd, TREE_COUNT } from "./collections/nodes";
import { readScore, scoreKey } from "./collections/order";
import { beginSearch, FOUND, OWN, SEARCH_BYTES, searchNothing, searchTogether, TAG, WHOLE } from "./collections/searches";
import { KIND_MASK, LARGE, SCORES_AT, TREE_AT } from "./collections/shape";
import { knowSearches, place, seekRank } from "./collections/tree";
import { argument, argumentLength, isObject } from "./commands/command";
import { BATCH_ARGC, BATCH_ARGV, BATCH_COMMAND, BATCH_ENTRY_BYTES, CTX_BATCH, CTX_SLOTS } from "./context";
import { DECIMAL, parsedDecimal, parseDecimal, READ_AS_VALUE } from "./decimal";
import { ZADD, ZPOPMIN, ZSCORE } from "./generated/commands";
import { elementHash, knowHash } from "./records/key-hash";
import { loneValueOfEach } from "./records/lone-record";
import { slotRecord } from "./table/table";

/** For each command in the batch, the search for its element name. */
const names: u32 = <u32>memory.data(32 * 48, 8);
/**
 * Extra fields of such a search. NAME: the argument whose hash is the search key, or 0. ORDER: the
 * tree in which that member moves to another score, or 0.
 */
const NAME: u32 = OWN;
const ORDER: u32 = OWN + 4;
/** For each command, two searches: for the member's new position and for its current position. */
const scores: u32 = <u32>memory.data(64 * 48, 8);

/**
 * Searches for the element names of the first `count` commands of a batch. Their records must
 * already be loaded.
 */
export function batchLookInside(context: u32, count: u32): void {
  let isAny = false;
  let hasScores = false;
  let popped: u32 = 0;
  for (let index: u32 = 0; index < count; index++) {
    const search = names + index * SEARCH_BYTES;
    forget(search);
    const record = slotRecord(load<u32>(context + (index << 2), CTX_SLOTS));
    if (record == 0 || !isObject(record)) continue;
    const root = loneValueOfEach(record);
    const first = <u32>load<u8>(root);
    if (!(first & LARGE)) continue;
    const entry = context + CTX_BATCH + index * BATCH_ENTRY_BYTES;
    const command = load<u32>(entry, BATCH_COMMAND);
    const argv = load<u32>(entry, BATCH_ARGV);
    const argc = load<u32>(entry, BATCH_ARGC);
    const kind = first & KIND_MASK;
    let tree = root + TREE_AT;
    let named: u32 = 2;
    let order: u32 = 0;
    if (kind == SORTED_SET) {
      if (command == ZADD && argc == 4 && parseDecimal(argument(argv, 2), argumentLength(argv, 2), READ_AS_VALUE) == DECIMAL) {
        named = 3;
        order = tree;
        beginSearch(scoresOf(search), order, scoreKey(parsedDecimal), WHOLE);
        hasScores = true;
      } else if (command == ZPOPMIN && popped < load<u32>(tree, TREE_COUNT)) {
        // The preceding commands have most likely each popped one member of the same set.
        seekRank(tree, popped++);
        openElement(elementAt(leaf, leafEnd, place), true);
        named = 0;
      } else if (command != ZSCORE) continue;
      tree = root + SCORES_AT;
    } else if ((kind != HASH && kind != SET) || argc < 3) continue;
    const name = named == 0 ? 0 : argument(argv, named);
    const hash = name == 0 ? elementHash(nameAt, nameLength) : elementHash(name, argumentLength(argv, named));
    beginSearch(search, tree, hash, <u32>hash & 0xff);
    isAny = true;
    store<u32>(search, name, NAME);
    store<u32>(search, order, ORDER);
  }
  if (!isAny) return;
  const end = names + count * SEARCH_BYTES;
  searchTogether(names, end);
  if (!hasScores) return;
  for (let search = names; search < end; search += SEARCH_BYTES) {
    const order = load<u32>(search, ORDER);
    const element = load<u32>(search, FOUND);
    const from = scoresOf(search) + SEARCH_BYTES;
    if (order == 0) searchNothing(scoresOf(search));
    searchNothing(from);
    if (order == 0 || element == 0) continue;
    openElement(element, true);
    beginSearch(from, order, scoreKey(readScore(valueAt, valueLength)), load<u32>(search, TAG));
  }
  searchTogether(scores, scoresOf(end));
}

/** Returns the score searches that belong to the same command as a name search. */
// @ts-ignore: decorator
@inline
function scoresOf(search: u32): u32 {
  return scores + ((search - names) << 1);
}

// @ts-ignore: decorator
@inline
function forget(search: u32): void {
  searchNothing(search);
  store<u64>(search, 0, OWN);
}

/** Makes the search results of command `index` available as hints, replacing earlier hints. */
// @ts-ignore: decorator
@inline
export function batchKnow(index: u32): void {
  const search = names + index * SEARCH_BYTES;
  knowHash(load<u32>(search, NAME), load<u64>(search));
  knowSearches(search, scoresOf(search));
}

/** Clears the hints, because new names may be at the addresses of old ones. */
// @ts-ignore: decorator
@inline
export function batchForget(): void {
  knowHash(0, 0);
  knowSearches(0, 0);
}

/** Clears the searches of a batch that is too short for prefetching. */
export function batchLooksNowhere(count: u32): void {
  for (let index: u32 = 0; index < count; index++) forget(names + index * SEARCH_BYTES);
}
