// Lists and merges the access bits of entries, so that the members of a strict database can share
// their reads (src/strict/machine/shared-accesses.ts). All members hash keys alike, so a list names
// each key by its hash. Keys with the same hash share their accesses.
//
//   element of a list   0 u32 hash   4 u32 access bits in the upper 24 bits, database in the lower 8

import { ACCESSES } from "../../generated/table";
import { accessClock } from "../clock";
import { RING } from "../features";
import { freePages, PAGE_BYTES, takePages } from "../memory/pages";
import {
  nextAccess,
  recordAccess,
  recordDatabase,
  recordFlags,
  recordHash,
  recordSetAccess,
  recordTouch,
} from "../records/record";
import { foundSlot } from "./entries";
import { accessScore } from "./policies";
import { DATABASES, slotHash, slotRecord, tableHome, tableProbe } from "./table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext, touchRecords } from "./table-walk";

const ELEMENT_BYTES: u32 = 8;
/** The elements whose slots and records are prefetched together. */
const GROUP_BYTES: u32 = 32 * ELEMENT_BYTES;
const groupSlots: u32 = <u32>memory.data(GROUP_BYTES, 8);

/** The list of recent accesses, or 0 if they are not listed. */
let list: u32 = 0;
let listLength: u32 = 0;
let isPaused: bool = false;
/** The access bits that entries got when they were loaded. They say nothing about the key's use. */
let loadedAccess: u32 = 0;

export function accessesInit(): void {
  list = 0;
  listLength = 0;
  isPaused = false;
  loadedAccess = u32.MAX_VALUE;
}

/** Records an access to the record that entryFind() has returned. */
// @ts-ignore: decorator
@inline
export function entryTouch(record: u32): void {
  if (RING) recordTouch(record);
  else if (recordAccess(record) != accessClock) touchAndList(record);
}

/** Lists an access only if it changes the bits, which happens at most once a second under LRU. */
function touchAndList(record: u32): void {
  const access = nextAccess(record);
  if (access == recordAccess(record)) return;
  recordSetAccess(record, access, recordFlags(record));
  if (list == 0 || isPaused || listLength == ACCESSES.listPages * PAGE_BYTES) return;
  writeElement(
    list + listLength,
    slotRecord(foundSlot) == record ? slotHash(foundSlot) : recordHash(record),
    record,
  );
  listLength += ELEMENT_BYTES;
}

function writeElement(at: u32, hash: u32, record: u32): void {
  store<u32>(at, hash);
  store<u32>(at, (recordAccess(record) << 8) | recordDatabase(record), 4);
}

/** Starts or stops listing accesses. Returns the list, or 0 if it is off or there is no memory. */
export function accessesList(isOn: bool): u32 {
  if (isOn && list == 0) list = takePages(ACCESSES.listPages, 1);
  if (!isOn && list != 0) {
    freePages(list, ACCESSES.listPages);
    list = 0;
    listLength = 0;
  }
  return list;
}

/** Omits accesses from the list while a command runs that every member runs. */
export function accessesPause(pauses: bool): void {
  isPaused = pauses;
}

/** Empties the list, and returns its former length. It stays readable until the next access. */
export function accessesTake(): u32 {
  const length = listLength;
  listLength = 0;
  return length;
}

/** Notes that the entries that are created at the current time are loaded from a snapshot. */
export function accessesLoading(): void {
  loadedAccess = accessClock & 0xffffff;
}

/**
 * Lists the entries of a database in hash order, from `cursor` on, except those that are unused since
 * they were loaded. Writes a u32 length and the list to the page `out`. Returns the next cursor, or 0
 * at the end.
 */
export function accessesWalk(database: u32, cursor: u32, out: u32): u32 {
  let at = out + 4;
  // Each slot has space in the page, so a step also ends if it omits all entries.
  for (let left = PAGE_BYTES / (SWEEP_SLOTS * ELEMENT_BYTES) - 1; left != 0; left--) {
    const first = tableSweep(database, cursor);
    for (let slot = first; first != 0 && slot < first + (SWEEP_SLOTS << 3); slot += 8) {
      const record = slotRecord(slot);
      if (record == 0 || recordAccess(record) == loadedAccess) continue;
      writeElement(at, slotHash(slot), record);
      at += ELEMENT_BYTES;
    }
    cursor = first == 0 ? 0 : tableSweepNext(database, cursor);
    if (cursor == 0) break;
  }
  store<u32>(out, at - out - 4);
  return cursor;
}

/**
 * Merges another member's list. An entry keeps the bits with which it is evicted later, so repeated
 * and reordered lists do no harm.
 */
export function accessesMerge(start: u32, length: u32): void {
  for (let at = start; at + ELEMENT_BYTES <= start + length; at += ELEMENT_BYTES) {
    if ((at - start) % GROUP_BYTES == 0)
      prefetch(at, min(start + length - at, GROUP_BYTES) / ELEMENT_BYTES);
    const hash = load<u32>(at);
    const access = load<u32>(at, 4) >> 8;
    let slot = homeOf(at);
    while (slot != 0 && (slot = tableProbe(slot, hash)) != 0) {
      const record = slotRecord(slot);
      const own = recordAccess(record);
      if (own == loadedAccess || accessScore(access) < accessScore(own))
        recordSetAccess(record, access, recordFlags(record));
      slot = (slot & ~(PAGE_BYTES - 1)) | ((slot + 8) & (PAGE_BYTES - 1));
    }
  }
}

function homeOf(element: u32): u32 {
  return tableHome(load<u32>(element, 4) & (DATABASES - 1), load<u32>(element));
}

/** Loads the slots and then the records of some elements, so that their cache misses overlap. */
function prefetch(first: u32, count: u32): void {
  for (let i: u32 = 0; i < count; i++)
    store<u32>(groupSlots + (i << 3), homeOf(first + i * ELEMENT_BYTES));
  // Address 0 is safe to read.
  for (let i: u32 = 0; i < count; i++)
    store<u32>(groupSlots + (i << 3), load<u32>(load<u32>(groupSlots + (i << 3))), 4);
  for (let i: u32 = 0; i < count; i++) {
    const home = load<u32>(groupSlots + (i << 3));
    const slot = home == 0 ? 0 : tableProbe(home, load<u32>(first + i * ELEMENT_BYTES));
    store<u32>(groupSlots + (i << 3), slot == 0 ? 0 : slotRecord(slot));
  }
  touchRecords(groupSlots, count, 8);
}
