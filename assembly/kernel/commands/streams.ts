// The stream commands XADD, XLEN, XDEL, XTRIM, XRANGE and XREVRANGE. The host implements XREAD and
// consumer groups (src/commands/stream/).

import { now } from "../clock";
import { giveBlock, takeBlock } from "../collections/blocks";
import { STREAM } from "../collections/kinds";
import { sought } from "../collections/order";
import { RING } from "../features";
import { copyBytes } from "../memory/bytes";
import { parsedInteger } from "../number";
import { NOT_AN_INTEGER, outNext, replyArray, replyNull, replyNullArray, SYNTAX_ERROR } from "../reply";
import { settle, size } from "../types/collection";
import { DELETED, ID_BYTES } from "../types/stream-elements";
import { ORIGIN_BYTES, ownSequence, putOrigin } from "../types/stream-origins";
import {
  addEntry,
  createStream,
  lastMs,
  lastSequence,
  putId,
  rankOfId,
  readLast,
  removeEntry,
} from "../types/streams";
import {
  declined,
  NOTHING,
  openKey,
  openToRead,
  OTHER,
  outOfMemory,
  refuseArity,
  roomToAdd,
  THERE,
} from "./collection";
import { answer, argument, argumentLength, DONE, HOST, readInteger, refuse, wordAt } from "./command";
import { BACKWARDS, ENTRIES, replyElements } from "./elements";
import { isAuto, LAST_NUMBER, letterAt, ms, name, readBound, readIdAt, replyId, sequence, STAR } from "./stream-ids";
import { beginRemoving, declinesTrim, endRemoving, facts, FOR_HOST, makesNone, readOptions, trim } from "./stream-trimming";

const WORD_COUNT: u64 = 0x746e756f63;

export function commandXadd(argv: u32, argc: u32, hash: u32): i32 {
  const at = readOptions(argv, argc, true);
  if (at == 0) return DONE;
  if (at == FOR_HOST) return HOST;
  const isNext = at < argc && letterAt(argv, at) == STAR;
  if (argc - at < 3 || ((argc - at) & 1) == 0) return refuseArity(argv);
  const isGiven = !isNext && !isAuto;
  if (isGiven && ms == 0 && sequence == 0) return refuse("ERR The ID specified in XADD must be greater than 0-0");
  if (!roomToAdd(argv, argc, at)) return DONE;
  const found = openKey(argv, 1, hash, STREAM);
  if (found == OTHER) return DONE;
  if (found == THERE) {
    if (RING && declinesTrim()) return declined();
    readLast();
  } else if (makesNone) {
    replyNull();
    return DONE;
  }
  const beforeMs = found == THERE ? lastMs : 0;
  const before = found == THERE ? lastSequence : 0;
  if (beforeMs == LAST_NUMBER && before == LAST_NUMBER) {
    return refuse("ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  let addedMs = isNext ? max(now, beforeMs) : ms;
  let addedSequence = sequence;
  if (!isGiven) {
    addedSequence = addedMs == beforeMs ? before + 1 : 0;
    if (isNext && addedMs == beforeMs && addedSequence == 0) addedMs++;
  }
  const isBehind = addedMs > beforeMs || (addedMs == beforeMs && addedSequence > before);
  if (!isBehind) return refuse("ERR The ID specified in XADD is equal or smaller than the target stream top item");
  if (RING && !isGiven) addedSequence = ownSequence(addedSequence, argument(argv, 1), argumentLength(argv, 1));
  if (!add(argv, argc, at + 1, found == NOTHING, addedMs, addedSequence)) return outOfMemory();
  trim();
  settle();
  replyId(addedMs, addedSequence);
  return DONE;
}

/** Writes a length as one byte, or as 0xfd and a u32. Returns the address after it. */
// @ts-ignore: decorator
@inline
function putLength(at: u32, length: u32): u32 {
  store<u8>(at, <u8>min(length, 0xfd));
  if (length < 0xfd) return at + 1;
  store<u32>(at, length, 1);
  return at + 5;
}

/** The buffer in which the value of a short entry is built. */
const short: u32 = <u32>memory.data(512, 8);

/** Adds an entry with the fields from argv[first] on. */
function add(argv: u32, argc: u32, first: u32, isNew: bool, addedMs: u64, addedSequence: u64): bool {
  let bytes: u32 = RING ? 5 + ORIGIN_BYTES : 5;
  for (let i = first; i < argc; i++) bytes += argumentLength(argv, i) + 5;
  const block = bytes <= 512 ? 0 : takeBlock(bytes + 8);
  if (block == 0 && bytes > 512) return false;
  const value = block == 0 ? short : block + 8;
  let next = putLength(value, argc - first);
  for (let i = first; i < argc; i++) {
    const length = argumentLength(argv, i);
    next = putLength(next, length);
    copyBytes(next, argument(argv, i), length);
    next += length;
  }
  if (RING) {
    putOrigin(next, !isNew);
    next += ORIGIN_BYTES;
  }
  const length = next - value;
  let isAdded = !isNew || createStream(length + ID_BYTES + 8);
  if (isAdded) {
    putId(name, addedMs, addedSequence);
    sought(addedMs, name, ID_BYTES, 0);
    isAdded = addEntry(name, ID_BYTES, value, length, true);
  }
  if (block != 0) giveBlock(block);
  return isAdded;
}

export function commandXlen(argv: u32, argc: u32, hash: u32): i32 {
  const found = openToRead(argv, hash, STREAM);
  return found == OTHER ? DONE : answer(found == NOTHING ? 0 : size() - rankOfId(0, 1));
}

export function commandXdel(argv: u32, argc: u32, hash: u32): i32 {
  const found = openKey(argv, 1, hash, STREAM);
  if (found == OTHER) return DONE;
  if (found == NOTHING) return answer(0);
  for (let i: u32 = 2; i < argc; i++) if (!readIdAt(argv, i)) return DONE;
  beginRemoving();
  let removed: u32 = 0;
  for (let i: u32 = 2; i < argc; i++) {
    readIdAt(argv, i);
    putId(name, ms, sequence);
    if ((ms | sequence) == 0 || !removeEntry(name, ID_BYTES)) continue;
    removed++;
    const highest = load<u64>(facts, DELETED);
    if (ms < highest || (ms == highest && sequence < load<u64>(facts, DELETED + 8))) continue;
    store<u64>(facts, ms, DELETED);
    store<u64>(facts, sequence, DELETED + 8);
  }
  if (removed != 0) {
    endRemoving(removed);
    settle();
  }
  return answer(removed);
}

export function commandXtrim(argv: u32, argc: u32, hash: u32): i32 {
  const end = readOptions(argv, argc, false);
  if (end == 0) return DONE;
  if (end == FOR_HOST) return HOST;
  const found = openKey(argv, 1, hash, STREAM);
  if (found == OTHER) return DONE;
  if (RING && found == THERE && declinesTrim()) return declined();
  const removed: u32 = found == NOTHING ? 0 : trim();
  if (removed != 0) settle();
  return answer(removed);
}

export function commandXrange(argv: u32, argc: u32, hash: u32): i32 {
  return range(argv, argc, hash, false);
}
export function commandXrevrange(argv: u32, argc: u32, hash: u32): i32 {
  return range(argv, argc, hash, true);
}

function range(argv: u32, argc: u32, hash: u32, isReversed: bool): i32 {
  if (!readBound(argv, isReversed ? 3 : 2, false)) return DONE;
  const fromMs = ms;
  const fromSequence = sequence;
  if (!readBound(argv, isReversed ? 2 : 3, true)) return DONE;
  const toMs = ms;
  const toSequence = sequence;
  let most: i64 = -1;
  for (let i: u32 = 4; i < argc; i += 2) {
    if (wordAt(argv, i) != WORD_COUNT || i + 1 == argc) return refuse(SYNTAX_ERROR);
    if (!readInteger(argv, i + 1)) return refuse(NOT_AN_INTEGER);
    most = max(parsedInteger, 0);
  }
  const found = openToRead(argv, hash, STREAM);
  if (found == OTHER) return DONE;
  if (found != NOTHING && most == 0) {
    replyNullArray();
    return DONE;
  }
  let low: u32 = 0;
  let high: u32 = 0;
  if (found != NOTHING) {
    // The elements with the ID 0-0 are not entries.
    low = rankOfId(fromMs, max(fromSequence, fromMs == 0 ? 1 : 0));
    const isAll = (toMs & toSequence) == LAST_NUMBER;
    high = isAll ? size() : rankOfId(toSequence == LAST_NUMBER ? toMs + 1 : toMs, toSequence + 1);
  }
  let count: u32 = high > low ? high - low : 0;
  if (most > 0 && most < <i64>count) count = <u32>most;
  const start = outNext;
  replyArray(count);
  return replyElements(start, isReversed ? high - 1 : low, count, isReversed ? ENTRIES | BACKWARDS : ENTRIES);
}
