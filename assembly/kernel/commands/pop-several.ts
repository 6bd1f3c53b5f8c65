// Shortcuts for LMPOP and ZMPOP, and for BLMPOP and BZMPOP if they find data.

import { LIST, SORTED_SET } from "../collections/kinds";
import { parsedInteger } from "../number";
import { outNext, replyArray, replyNullArray } from "../reply";
import { record, removeKey, settle, size } from "../types/collection";
import { pop } from "../types/lists";
import { hasPlainTimeout } from "./blocking";
import { MOST_POPPED, NOTHING, OTHER, peekKey, replyItem } from "./collection";
import { argument, argumentLength, DONE, hashOf, HOST, readInteger, withKeyAt, wordAt } from "./command";
import { BACKWARDS, NAMES, PAIRS, putElements, SCORES } from "./elements";
import { leaveToHost, noteAccess } from "./shortcut";
import { removeRanks } from "./sorted-ranges";

const WORD_LEFT: u64 = 0x7466656c;
const WORD_RIGHT: u64 = 0x7468676972;
const WORD_MIN: u64 = 0x6e696d;
const WORD_MAX: u64 = 0x78616d;
const WORD_COUNT: u64 = 0x746e756f63;

export function commandLmpop(argv: u32, argc: u32, _: u32): i32 {
  return popSeveral(argv, argc, LIST, false);
}
export function commandZmpop(argv: u32, argc: u32, _: u32): i32 {
  return popSeveral(argv, argc, SORTED_SET, false);
}
export function commandBlmpop(argv: u32, argc: u32, _: u32): i32 {
  return hasPlainTimeout(argv, 2) ? popSeveral(withKeyAt(argv, 2), argc - 1, LIST, true) : HOST;
}
export function commandBzmpop(argv: u32, argc: u32, _: u32): i32 {
  return hasPlainTimeout(argv, 2) ? popSeveral(withKeyAt(argv, 2), argc - 1, SORTED_SET, true) : HOST;
}

/** Pops from the first key that exists. argv[1] is the number of keys. */
function popSeveral(argv: u32, argc: u32, kind: u32, blocks: bool): i32 {
  if (!readInteger(argv, 1) || <u64>(parsedInteger - 1) >= <u64>(argc - 3)) return HOST;
  const end = <u32>parsedInteger + 2;
  const side = wordAt(argv, end);
  const isLast = side == (kind == LIST ? WORD_RIGHT : WORD_MAX);
  if (!isLast && side != (kind == LIST ? WORD_LEFT : WORD_MIN)) return HOST;
  let wanted: i64 = 1;
  if (argc != end + 1) {
    if (argc != end + 3 || wordAt(argv, end + 1) != WORD_COUNT || !readInteger(argv, end + 2) || parsedInteger < 1) return HOST;
    wanted = parsedInteger;
  }
  for (let i: u32 = 2; i < end; i++) {
    const found = peekKey(argv, i, hashOf(argv, i), kind);
    if (found == OTHER) return HOST;
    if (found != NOTHING) return popFromOpen(argv, i, kind, <u32>min(wanted, <i64>size()), isLast);
  }
  if (blocks) return HOST;
  replyNullArray();
  return DONE;
}

function popFromOpen(argv: u32, index: u32, kind: u32, count: u32, isLast: bool): i32 {
  const all = size();
  const start = outNext;
  replyArray(2);
  if (count > MOST_POPPED || !replyItem(argument(argv, index), argumentLength(argv, index))) return leaveToHost(start);
  replyArray(count);
  const what = (kind == LIST ? NAMES : NAMES | SCORES | PAIRS) | (isLast ? BACKWARDS : 0);
  if (putElements(isLast ? all - 1 : 0, count, what) != count) return leaveToHost(start);
  noteAccess(record);
  if (count == all) {
    removeKey();
    return DONE;
  }
  if (kind == LIST) pop(!isLast, count);
  else removeRanks(isLast ? all - count : 0, count);
  settle();
  return DONE;
}
