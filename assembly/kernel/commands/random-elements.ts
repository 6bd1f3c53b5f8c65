// Shortcuts for SRANDMEMBER, HRANDFIELD and ZRANDMEMBER with a small count.

import { HASH, SET, SORTED_SET } from "../collections/kinds";
import { INITIAL_LOG, logVersion } from "../log-version";
import { parsedInteger } from "../number";
import { randomBelow } from "../random";
import { outNext, replyArray, replyNull, resp3 } from "../reply";
import { record, size } from "../types/collection";
import { OTHER, peekKey, tooLong } from "./collection";
import { argument, argumentLength, DONE, HOST, readInteger, word } from "./command";
import { NAMES, NESTED, putElements, replyWhole, SCORES, VALUES } from "./elements";
import { finishRead } from "./shortcut";

const WORD_WITH: u64 = 0x68746977;
const WORD_VALUES: u64 = 0x7365756c6176;
const WORD_SCORES: u64 = 0x7365726f6373;

const MAX_DRAWN: i32 = 32;
/** The u32 ranks that the command has drawn so far. */
const ranks: usize = memory.data(MAX_DRAWN * 4, 4);

export function commandSrandmember(argv: u32, argc: u32, hash: u32): i32 {
  return argc > 3 ? HOST : replyRandom(argv, argc, hash, SET);
}
export function commandHrandfield(argv: u32, argc: u32, hash: u32): i32 {
  return replyRandom(argv, argc, hash, HASH);
}
export function commandZrandmember(argv: u32, argc: u32, hash: u32): i32 {
  return replyRandom(argv, argc, hash, SORTED_SET);
}

function replyRandom(argv: u32, argc: u32, hash: u32, kind: u32): i32 {
  // In log version 1, the number of draws affects later writes, so it must be that of the host.
  if (logVersion == INITIAL_LOG || argc > 4 || (argc > 2 && !readInteger(argv, 2))) return HOST;
  const wanted: i64 = argc == 2 ? 1 : parsedInteger;
  if (wanted < -MAX_DRAWN || wanted > MAX_DRAWN || (argc == 4 && !asksForValues(argv, kind))) return HOST;
  if (peekKey(argv, 1, hash, kind) == OTHER) return HOST;
  const all: u32 = record == 0 ? 0 : size();
  const mayRepeat = wanted < 0 && all != 0;
  const count = mayRepeat ? <u32>-wanted : min(<u32>wanted, all);
  const what = argc == 4 ? NAMES | NESTED | (kind == HASH ? VALUES : SCORES) : NAMES;
  const start = outNext;
  if (argc > 2) replyArray(argc == 4 && !resp3 ? count << 1 : count);
  else if (all == 0) replyNull();
  const outcome = count == all && !mayRepeat ? replyWhole(start, all, what) : replyDrawn(start, count, mayRepeat, what);
  return outcome == DONE ? finishRead(record, true) : outcome;
}

/** Returns true if argv[3] is WITHVALUES for a hash, or WITHSCORES for a sorted set. */
function asksForValues(argv: u32, kind: u32): bool {
  const option = argument(argv, 3);
  if (argumentLength(argv, 3) != 10 || word(option, 4) != WORD_WITH) return false;
  return word(option + 4, 6) == (kind == HASH ? WORD_VALUES : WORD_SCORES);
}

function replyDrawn(start: u32, count: u32, mayRepeat: bool, what: u32): i32 {
  for (let done: u32 = 0; done < count; done++) {
    let rank = randomBelow(size());
    while (!mayRepeat && isDrawn(rank, done)) rank = randomBelow(size());
    store<u32>(ranks + (done << 2), rank);
    if (putElements(rank, 1, what) == 0) return tooLong(start);
  }
  return DONE;
}

function isDrawn(rank: u32, done: u32): bool {
  for (let i: u32 = 0; i < done; i++) if (load<u32>(ranks + (i << 2)) == rank) return true;
  return false;
}
