// A listing: the keys of a database as they were when it began, told a part at a time while others
// write (KEYS). It goes through the index in the order of hashes. A key that is removed before the
// listing has come to it is told ahead. One that is made then has a mark in its slot that it is not
// to be told; the listing takes the marks away as it comes by. There is one listing at a time.
//
// The host calls listingBegin(), then listingNext() until that says LISTING_END: marks must not
// stay. Keys come as bulk strings of RESP.

import { copyCalled } from "../memory/bytes";
import { freePages, PAGE_BYTES, takePages } from "../memory/pages";
import { expiredUpTo } from "../clock";
import { writeInteger } from "../number";
import { recordExpiry, recordKey, recordKeyLength } from "../records/record";
import { LISTS, observe } from "./observers";
import {
  DEPTH_MASK,
  homeSlot,
  MARK_FIELDS,
  MARK_TOLD,
  MARK_TOMBSTONE,
  MARK_VOLATILE,
  MARKS,
  segmentEntry,
  SLOTS,
  SLOT_MASK,
} from "./table";
import { isOver } from "../collections/last-expiry";
import { hashAfter, touchRecords, walkArea } from "./table-walk";

/** What has been asked for is done: others may come in before the next call. */
export const LISTING_MORE: i32 = 0;
/**
 * The room is full: the next call must come before anything is written. Without bytes: of one key
 * that is too long, there is the record.
 */
export const LISTING_FULL: i32 = 1;
/** All keys have been told. */
export const LISTING_END: i32 = 2;
/**
 * So much was removed that not all could be told ahead: the listing has begun anew. What was told
 * counts no more, and it must come to its end before anything is written.
 */
export const LISTING_ANEW: i32 = 3;

/** Homes that are looked at together, so that the cache misses of their keys overlap. */
const GROUP_HOMES: u32 = 64;
/** Pages of keys that are told ahead at most: 16 MiB. */
const MAX_AHEAD_PAGES: u32 = 256;
/** Most bytes around a bulk string: $, 10 digits, CR LF, CR LF. */
const BULK_OVERHEAD: u32 = 16;
/** What listingNext() leaves in front of the keys. */
const HEADER_BYTES: u32 = 12;
const NOWHERE: u32 = 0xffffffff;

/** The database, and the index that is gone through: a flush gives that another number. */
let database: u32 = NOWHERE;
let index: u32 = NOWHERE;
/** Entries with lower hashes have been told; all, where it is through. */
let next: u32 = 0;
let isThrough: bool = true;
/** The time that it began at: what had expired by then is not told. */
let began: u64 = 0;

/** Records of the present group, in the page of walks: from `groupNext` on they are to be told. */
let groupNext: u32 = 0;
let groupCount: u32 = 0;

/** What is told ahead: bulk strings, and how many of their bytes the host has. */
let ahead: u32 = 0;
let aheadPages: u32 = 0;
let aheadLength: u32 = 0;
let aheadTaken: u32 = 0;
let isLost: bool = false;

let told: u32 = 0;

export function listingInit(): void {
  database = NOWHERE;
  index = NOWHERE;
  aheadPages = 0;
  begin();
}

function begin(): void {
  index = database;
  next = 0;
  isThrough = false;
  began = expiredUpTo;
  groupNext = 0;
  groupCount = 0;
  aheadLength = 0;
  aheadTaken = 0;
  isLost = false;
  told = 0;
}

/** Begins a listing; none may be under way. False at the ceiling. */
export function listingBegin(owner: u32): bool {
  if (walkArea() == 0) return false;
  database = owner;
  begin();
  observe(LISTS, true);
  return true;
}

function end(): void {
  if (aheadPages != 0) freePages(ahead, aheadPages);
  aheadPages = 0;
  database = NOWHERE;
  index = NOWHERE;
  isThrough = true;
  observe(LISTS, false);
}

/**
 * Tells on, until it has looked at about `most` entries. Returns a LISTING_, and leaves in `room`
 * bytes at `out`:
 *
 *   0 u32 bytes of keys   4 u32 how many have been told so far   8 u32 the record of the last one   12 keys
 */
export function listingNext(out: u32, room: u32, most: u32): i32 {
  const first = out + HEADER_BYTES;
  let at = first;
  let looked: u32 = 0;
  while (true) {
    while (groupNext < groupCount) {
      const record = load<u32>(walkArea() + (groupNext << 2));
      const fits = at + recordKeyLength(record) + BULK_OVERHEAD <= out + room;
      if (!fits && at != first) return done(out, at, LISTING_FULL);
      groupNext++;
      told++;
      store<u32>(out, record, 8);
      if (!fits) return done(out, at, LISTING_FULL);
      at = putBulk(at, record);
    }
    if (isThrough) break;
    if (looked >= most) return done(out, at, LISTING_MORE);
    looked += nextGroup();
  }
  const left = min(aheadLength - aheadTaken, out + room - at);
  memory.copy(at, ahead + aheadTaken, left);
  aheadTaken += left;
  let status = LISTING_MORE;
  if (isLost) {
    begin();
    status = LISTING_ANEW;
  } else if (aheadTaken == aheadLength) {
    end();
    status = LISTING_END;
  }
  return done(out, at + left, status);
}

// @ts-ignore: decorator
@inline
function done(out: u32, end: u32, status: i32): i32 {
  store<u32>(out, end - out - HEADER_BYTES);
  store<u32>(out, told, 4);
  return status;
}

/**
 * Gathers the keys to tell whose homes are the next ones; how many entries it has looked at, and a
 * few for the homes.
 */
function nextGroup(): u32 {
  groupNext = 0;
  groupCount = 0;
  const entry = segmentEntry(index, next);
  if (entry == 0) {
    isThrough = true;
    return 0;
  }
  const segment = entry & ~(PAGE_BYTES - 1);
  const depth = entry & DEPTH_MASK;
  const first = homeSlot(next, depth) & ~(GROUP_HOMES - 1);
  const out = walkArea();
  let found: u32 = 0;
  let steps: u32 = 0;
  let place = first;
  while (true) {
    const slot = segment + (place << 3);
    const word = load<u32>(slot, 4);
    if (word == 0) {
      if (steps >= GROUP_HOMES) break;
    } else if (homeSlot(load<u32>(slot), depth) - first < GROUP_HOMES) {
      if (word & MARK_TOLD) {
        store<u32>(slot, word & ~MARK_TOLD, 4);
      } else if (!(word & MARK_TOMBSTONE)) {
        store<u32>(out + (found << 2), word);
        found++;
      }
    }
    place = (place + 1) & SLOT_MASK;
    if (++steps == SLOTS) break;
  }
  next = hashAfter(next, depth, first + GROUP_HOMES);
  isThrough = next == 0;
  touchRecords(out, found, 4);
  for (let i: u32 = 0; i < found; i++) {
    const word = load<u32>(out + (i << 2));
    const record = word & ~MARKS;
    if (word & (MARK_VOLATILE | MARK_FIELDS) && !wasAlive(record)) continue;
    store<u32>(out + (groupCount << 2), record);
    groupCount++;
  }
  return found + GROUP_HOMES / 8;
}

/** Whether what a record holds had not expired when the listing began. */
// @ts-ignore: decorator
@inline
function wasAlive(record: u32): bool {
  const expiry = recordExpiry(record);
  return (expiry == 0 || expiry > began) && !isOver(record, began);
}

/** Writes the key of a record as a bulk string; where it ends. */
function putBulk(out: u32, record: u32): u32 {
  const length = recordKeyLength(record);
  store<u8>(out, 36);
  let at = writeInteger(out + 1, length);
  store<u16>(at, 0x0a0d);
  at += 2;
  copyCalled(at, recordKey(record), length);
  at += length;
  store<u16>(at, 0x0a0d);
  return at + 2;
}

// ---- What others do meanwhile
// ---------------------------------------------------------------------------------------

/**
 * The mark of a slot whose key is made: a listing that has still to come to it does not tell it.
 */
export function listingMark(owner: u32, hash: u32): u32 {
  return owner == index && hash >= next && !isThrough ? MARK_TOLD : 0;
}

/** Instead of marks: the entry goes. A tombstone has the same, since nobody sees it. */
export const GONE: u32 = 2;

/** The entry in a slot is about to get other marks, or, with GONE, to be removed. */
export function listingChanges(owner: u32, slot: u32, marks: u32): void {
  const word = load<u32>(slot, 4);
  if (word & MARK_TOLD || listingMark(owner, load<u32>(slot)) == 0) return;
  const record = word & ~MARKS;
  const wasThere = !(word & MARK_TOMBSTONE) && wasAlive(record);
  if (wasThere && !(marks & GONE)) return;
  if (wasThere) tellAhead(record);
  store<u32>(slot, word | MARK_TOLD, 4);
}

/** The index `from` has the number `to` from now on. */
export function listingFollows(from: u32, to: u32): void {
  if (index == from) index = to;
}

/** An index is gone, and nothing was left in it. */
export function listingLeaves(owner: u32): void {
  if (index == owner) isThrough = true;
}

function tellAhead(record: u32): void {
  const needed = aheadLength + recordKeyLength(record) + BULK_OVERHEAD;
  if (needed > aheadPages << 16 && !enlarge(needed)) isLost = true;
  if (isLost) return;
  aheadLength = putBulk(ahead + aheadLength, record) - ahead;
  told++;
}

function enlarge(bytes: u32): bool {
  const pages = max(aheadPages << 1, (bytes + PAGE_BYTES - 1) >> 16);
  const larger = pages > MAX_AHEAD_PAGES ? 0 : takePages(pages, 1);
  if (larger == 0) return false;
  memory.copy(larger, ahead, aheadLength);
  if (aheadPages != 0) freePages(ahead, aheadPages);
  ahead = larger;
  aheadPages = pages;
  return true;
}
