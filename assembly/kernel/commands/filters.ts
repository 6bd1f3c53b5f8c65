// BF.ADD, BF.MADD, BF.EXISTS and BF.MEXISTS. The host runs the other commands on Bloom filters.

import { FILTER, FILTER_DEFAULT } from "../../generated/filters";
import { MODULE } from "../collections/kinds";
import { FILTERS_LOG, logVersion, NO_LOG } from "../log-version";
import {
  noRoom,
  outEnd,
  outNext,
  replyArray,
  replyBoolean,
  replyError,
  setOutput,
  WRONG_TYPE,
} from "../reply";
import { noteHit } from "../table/lookups";
import { hasRoom, makeRoom } from "../table/room";
import { record } from "../types/collection";
import { isFilterOpen } from "../types/filters/elements";
import {
  filterAdd,
  filterBytesFor,
  filterCreate,
  filterHas,
  filterOpen,
  filterPlan,
  filterSettle,
  ITEM_ADDED,
  ITEM_NO_LAYER,
  ITEM_NO_MEMORY,
  ITEM_REFUSED,
} from "../types/filters/filter";
import { hasRoomFor, NOTHING, OTHER, peekKey, THERE, tooLong } from "./collection";
import { argument, argumentLength, DONE, HOST, refuse, touch } from "./command";

const FIRST_ITEM: u32 = 2;
/** The longest reply for an item that is tested, and for one that is added. */
const TEST_REPLY_BYTES: u32 = 4;
const ADD_REPLY_BYTES: u32 = 40;
/** A result of openFilter(): a copy from another replica has brought blocks, but not the header. */
const INCOMPLETE: i32 = 3;
const IS_INCOMPLETE: string =
  "TRYAGAIN the filter has not been copied to this replica completely; nothing was changed";

export function commandBf_add(argv: u32, argc: u32, hash: u32): i32 {
  return addItems(argv, argc, hash, false);
}

export function commandBf_madd(argv: u32, argc: u32, hash: u32): i32 {
  return addItems(argv, argc, hash, true);
}

export function commandBf_exists(argv: u32, argc: u32, hash: u32): i32 {
  return testItems(argv, argc, hash, false);
}

export function commandBf_mexists(argv: u32, argc: u32, hash: u32): i32 {
  return testItems(argv, argc, hash, true);
}

/** As in Redis, a key of another type contains no item. */
function testItems(argv: u32, argc: u32, hash: u32, isList: bool): i32 {
  if (isLogTooOld()) return HOST;
  const found = openFilter(argv, hash);
  if (!hasRoomFor(argc * TEST_REPLY_BYTES)) return tooLong(outNext);
  if (found == INCOMPLETE) return refuse(IS_INCOMPLETE);
  if (found == THERE) touch(record);
  if (found != OTHER) noteHit(record);
  if (isList) replyArray(argc - FIRST_ITEM);
  for (let i = FIRST_ITEM; i < argc; i++)
    replyBoolean(found == THERE && filterHas(argument(argv, i), argumentLength(argv, i)));
  return DONE;
}

function addItems(argv: u32, argc: u32, hash: u32, isList: bool): i32 {
  if (isLogTooOld()) return HOST;
  let found = openFilter(argv, hash);
  if (!hasRoomFor(argc * ADD_REPLY_BYTES)) return tooLong(outNext);
  const bytes =
    argumentLength(argv, 1) +
    FILTER.blockBytes +
    (found == THERE ? filterBytesFor(argc - FIRST_ITEM) : 0);
  if (!hasRoom(bytes)) {
    if (!makeRoom(bytes)) return refuse(noRoom());
    found = openFilter(argv, hash);
  }
  if (found == OTHER) return refuse(WRONG_TYPE);
  if (found == INCOMPLETE) return refuse(IS_INCOMPLETE);
  if (found == THERE) touch(record);
  else
    filterPlan(
      1.0 / FILTER_DEFAULT.itemsPerError,
      FILTER_DEFAULT.capacity,
      FILTER_DEFAULT.expansion,
      true,
    );
  const start = outNext;
  const hasMemory = (found == THERE || filterCreate()) && addEach(argv, argc, isList);
  filterSettle();
  if (hasMemory) return DONE;
  setOutput(start, outEnd);
  return refuse(noRoom());
}

/** Adds the items and replies. Returns false if there is no memory. */
function addEach(argv: u32, argc: u32, isList: bool): bool {
  const start = outNext;
  if (isList) replyArray(argc - FIRST_ITEM);
  const firstReply = outNext;
  for (let i = FIRST_ITEM; i < argc; i++) {
    const outcome = filterAdd(argument(argv, i), argumentLength(argv, i));
    if (outcome == ITEM_NO_MEMORY) return false;
    if (outcome == ITEM_REFUSED) {
      replyError("ERR non scaling filter is full");
      if (isList) shortenList(start, firstReply, i + 1 - FIRST_ITEM);
      break;
    }
    if (outcome == ITEM_NO_LAYER) replyError("ERR problem inserting into filter");
    else replyBoolean(outcome == ITEM_ADDED);
  }
  return true;
}

/** Corrects the length of the array at `start`, whose items begin at `items`. */
function shortenList(start: u32, items: u32, length: u32): void {
  const bytes = outNext - items;
  // Writing a number may overwrite a few bytes after it.
  const kept = v128.load(items);
  setOutput(start, outEnd);
  replyArray(length);
  v128.store(items, kept);
  memory.copy(outNext, items, bytes);
  setOutput(outNext + bytes, outEnd);
}

function openFilter(argv: u32, hash: u32): i32 {
  const found = peekKey(argv, 1, hash, MODULE);
  if (found == NOTHING) return NOTHING;
  if (found == OTHER || !isFilterOpen()) return OTHER;
  return filterOpen() ? THERE : INCOMPLETE;
}

/** Returns true if the host must refuse the command, because some member cannot apply it. */
function isLogTooOld(): bool {
  return logVersion != NO_LOG && logVersion < FILTERS_LOG;
}
