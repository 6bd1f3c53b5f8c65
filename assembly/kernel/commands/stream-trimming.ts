// Parses the trimming options of XADD and XTRIM, and removes entries from the start of a stream.

import { valueLength } from "../collections/element";
import { STREAM } from "../collections/kinds";
import { RING } from "../features";
import { parsedInteger } from "../number";
import { NOT_AN_INTEGER, SYNTAX_ERROR } from "../reply";
import { size } from "../types/collection";
import { declinesRemoval, defersRemoval, isLongRemoval, MAX_SHORT_REMOVAL } from "../types/long-removal";
import { mostPacked } from "../types/encoding";
import { FACT_BYTES, ID_BYTES, LAST, REMOVED } from "../types/stream-elements";
import { ORIGIN_BYTES } from "../types/stream-origins";
import {
  lastMs,
  lastSequence,
  ownFacts,
  putId,
  rankOfId,
  readLast,
  removedEntries,
  removeFrom,
  setOwnFacts,
} from "../types/streams";
import { argument, argumentLength, readInteger, refuse, word, wordAt } from "./command";
import { letterAt, ms, name, readId, readIdAt, refuseId, sequence, STAR } from "./stream-ids";

const WORD_NOMKSTRE: u64 = 0x657274736b6d6f6e;
const WORD_MAXLEN: u64 = 0x6e656c78616d;
const WORD_MINID: u64 = 0x64696e696d;
const WORD_LIMIT: u64 = 0x74696d696c;
const WORD_KEEPREF: u64 = 0x6665727065656b;
const WORD_DELREF: u64 = 0x6665726c6564;
const WORD_ACKED: u64 = 0x64656b6361;

/** The result of readOptions() for an option that only the host implements. */
export const FOR_HOST: u32 = 1;

const KEEP_ALL: u32 = 0;
const BY_LENGTH: u32 = 1;
const BY_ID: u32 = 2;

let trimBy: u32 = KEEP_ALL;
let trimLength: u64 = 0;
let trimMs: u64 = 0;
let trimSequence: u64 = 0;
/** True for `~`, which removes only as many entries as would fill whole nodes in Redis. */
let isNear: bool = false;
/** The maximum number of entries to remove, or 0 for no limit. */
let trimMost: u64 = 0;
export let makesNone: bool = false;

/**
 * Parses the options from argv[2] on, and returns the index after them. Returns 0 after replying
 * with an error, or FOR_HOST. `isAdding` says that an ID follows the options.
 */
export function readOptions(argv: u32, argc: u32, isAdding: bool): u32 {
  trimBy = KEEP_ALL;
  isNear = false;
  makesNone = false;
  let limit: i64 = -1;
  let i: u32 = 2;
  for (; i < argc; i++) {
    const option = wordAt(argv, i);
    const hasMore = i + 1 < argc;
    if (isAdding && argumentLength(argv, i) == 10 && word(argument(argv, i), 8) == WORD_NOMKSTRE) {
      makesNone = true;
    } else if (hasMore && (option == WORD_MAXLEN || option == WORD_MINID)) {
      if (trimBy != KEEP_ALL) return refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
      i++;
      const sign = letterAt(argv, i);
      isNear = i + 1 < argc && sign == 126;
      if (isNear || (i + 1 < argc && sign == 61)) i++;
      if (option == WORD_MAXLEN) {
        if (!readInteger(argv, i)) return refuse(NOT_AN_INTEGER);
        if (parsedInteger < 0) return refuse("ERR The MAXLEN argument must be >= 0.");
        trimBy = BY_LENGTH;
        trimLength = <u64>parsedInteger;
      } else {
        if (!readIdAt(argv, i)) return 0;
        trimBy = BY_ID;
        trimMs = ms;
        trimSequence = sequence;
      }
    } else if (hasMore && option == WORD_LIMIT) {
      i++;
      if (!readInteger(argv, i)) return refuse(NOT_AN_INTEGER);
      if (parsedInteger < 0) return refuse("ERR The LIMIT argument must be >= 0.");
      limit = parsedInteger;
    } else if (option == WORD_KEEPREF || option == WORD_DELREF || option == WORD_ACKED) {
      return FOR_HOST;
    } else if (isAdding) {
      break;
    } else {
      return refuse(SYNTAX_ERROR);
    }
  }
  if (isAdding && i < argc && letterAt(argv, i) != STAR && !readId(argument(argv, i), argumentLength(argv, i), 0)) {
    refuseId();
    return 0;
  }
  if (trimBy == KEEP_ALL) {
    if (limit > 0) return refuse("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (!isAdding) return refuse("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (limit >= 0 && !isNear) return refuse("ERR syntax error, LIMIT cannot be used without the special ~ option");
  trimMost = limit >= 0 ? <u64>limit : isNear ? NEAR_NODES * nodeEntries() : 0;
  return i;
}

/** The maximum number of nodes that `~` removes without LIMIT. */
const NEAR_NODES: u64 = 100;

/**
 * The maximum size of a node in Redis. If entries are long enough to reach it, they are removed in
 * smaller groups here, so that no more of them remain than in Redis.
 */
const NODE_BYTES: u64 = 4096;
const LONG_BYTES: u64 = 512;

/** Returns the number of short entries in a node of Redis. */
function nodeEntries(): u64 {
  const most = <u64>mostPacked(STREAM);
  return most == 0 ? 100 : most;
}

/**
 * The approximate size that the last entry would have in a node of Redis. Set by beginRemoving().
 */
let lastBytes: u64 = 0;

/** The metadata that endRemoving() will write. */
export const facts: u32 = <u32>memory.data(FACT_BYTES, 8);

/** Prepares to remove entries. Saves the last ID, because its entry may be removed. */
export function beginRemoving(): void {
  readLast();
  const bytes = RING ? max(valueLength, ORIGIN_BYTES) - ORIGIN_BYTES : valueLength;
  lastBytes = bytes + (bytes >> 2) + 12;
  memory.copy(facts, ownFacts(), FACT_BYTES);
  store<u64>(facts, lastMs, LAST);
  store<u64>(facts, lastSequence, LAST + 8);
}

/** Records the number of removed entries. Returns false if there is no memory. */
export function endRemoving(count: u32): bool {
  store<u64>(facts, load<u64>(facts, REMOVED) + count, REMOVED);
  return setOwnFacts(facts);
}

/** Calls declinesRemoval() for the entries that the options would remove from the open stream. */
export function declinesTrim(): bool {
  if (trimBy == KEEP_ALL || !isLongRemoval(size()) || (trimMost != 0 && trimMost <= MAX_SHORT_REMOVAL)) return false;
  const end = trimBy == BY_ID ? rankOfId(trimMs, trimSequence) : size() - <u32>min<u64>(trimLength, size());
  return isLongRemoval(end) && declinesRemoval(end - min(end, rankOfId(0, 1)));
}

/** Trims the stream as the options say, and returns the number of removed entries. */
export function trim(): u32 {
  if (trimBy == KEEP_ALL) return 0;
  const first = rankOfId(0, 1);
  const all = <u64>(size() - first);
  let count: u64 = 0;
  if (trimBy == BY_ID) count = <u64>(max(rankOfId(trimMs, trimSequence), first) - first);
  else if (all > trimLength) count = all - trimLength;
  if (count == 0) return 0;
  beginRemoving();
  if (isNear) {
    // The first node may have lost entries already, and the last node may not be full.
    const few = nodeEntries();
    const most = few * lastBytes <= NODE_BYTES ? few : max(LONG_BYTES / lastBytes, 1);
    let node = most - removedEntries % most;
    let whole: u64 = 0;
    while (whole < all) {
      const next = whole + min(node, all - whole);
      if (next > count || (trimMost != 0 && next > trimMost)) break;
      whole = next;
      node = most;
    }
    count = whole;
    if (count == 0) return 0;
  }
  if (defersRemoval(first, <u32>count)) {
    endRemoving(<u32>count);
    // The metadata may be a new element before the first entry.
    defersRemoval(rankOfId(0, 1), <u32>count);
    return <u32>count;
  }
  putId(name, 0, 1);
  removeFrom(name, ID_BYTES, <u32>count);
  endRemoving(<u32>count);
  return <u32>count;
}
