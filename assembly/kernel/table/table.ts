// The table's index: extendible hashing, with one index per database. The upper bits of a key's
// hash select a segment through the directory. The next 13 bits select its home slot in the
// segment, where linear probing starts. A full segment splits in two by the next bit, so there is
// never a full rehash: the longest step moves one segment.
//
//   hash       | d bits: segment | 13 bits: home slot | rest |
//   slot       u32 hash, u32 record | marks (record 0 means empty; records are 8-byte aligned)
//   directory  2^depth × u32: segment (a page of 64 KiB) | its own depth d
//
// Apart from probing, slots are in hash order, so a SCAN cursor is simply the hash at which to
// continue. It stays valid however many segments split in between, and every key is seen exactly
// once.
//
// This file has the layout, lookup, removal and replacement. Insertion is in table-grow.ts, and
// iteration in table-walk.ts.

import { DATABASE_NUMBER, MEMORY } from "../../generated/table";
import { sameBytes } from "../memory/bytes";
import { RING } from "../features";
import { freePages, PAGE_BYTES, takePages } from "../memory/pages";
import { DATABASES, databasesInit } from "../records/databases";
import { isLoneKey } from "../records/lone-record";
import { FLAG_OBJECT, recordDatabase, recordFlags, recordHash, recordKey, recordKeyLength } from "../records/record";
import { COUNTED_AT, stateOf } from "../records/state";

export { DATABASES };
/**
 * Number of detached indexes (detached.ts), which are numbered after the databases. A power of 2.
 */
export const DETACHED: u32 = DATABASE_NUMBER.detached;
/** The next indexes, one per database, hold the missing keys that are watched (watched.ts). */
export const WATCHED: u32 = DATABASES + DETACHED;
/**
 * The next index holds a standalone node's invisible values, which the host builds or sends in
 * steps. Its number is chosen so that its records have FLAG_TOMBSTONE, which no other record on
 * such a node has.
 */
export const STAGING: u32 = RING ? DATABASE_NUMBER.staging : DATABASE_NUMBER.loneStaging;
/** The last index is used only while two databases are swapped. */
export const SPARE: u32 = STAGING + 1;
export const SLOT_BITS: u32 = 13;
export const SLOTS: u32 = 1 << SLOT_BITS;
export const SLOT_MASK: u32 = SLOTS - 1;
export const DEPTH_MASK: u32 = 0x1f;

/** Slot mark: the entry has an expiry. */
export const MARK_VOLATILE: u32 = 1;
/**
 * Slot mark. In a ring: the entry is a tombstone. On a standalone node, which has no tombstones:
 * the entry is a hash with expiring fields.
 */
const MARK_OTHER: u32 = 2;
export const MARK_TOMBSTONE: u32 = RING ? MARK_OTHER : 0;
export const MARK_FIELDS: u32 = RING ? 0 : MARK_OTHER;
/** Slot mark: the running listing has already returned the entry, or must skip it (listing.ts). */
export const MARK_TOLD: u32 = 4;
/** All marks, and the marks that describe the entry itself. */
export const MARKS: u32 = 7;
const KIND_MARKS: u32 = MARK_VOLATILE | MARK_OTHER;

// 32 bytes per database: directory, depth, entries, entries with MARK_OTHER, volatile entries,
// segments. In a ring also: hashes with expiring fields, and those of them without a key expiry.
export const DATABASE_BYTES: u32 = 32;
const WITH_FIELDS_AT: u32 = 24;
const FIELDS_ONLY_AT: u32 = 28;
const databases: usize = memory.data((SPARE + 1) * DATABASE_BYTES, 16);

/** Number of used slots in each segment, indexed by page. */
export const takenSlots: usize = memory.data(65536 * 2, 16);

/** Pages of all segments and directories. */
export let tablePages: u32 = 0;
/** Entries and tombstones of all databases. */
let allEntries: u32 = 0;
/**
 * Index bytes charged for each entry: one slot at the mean fill of the segments. Charging for pages
 * would make the usage grow in jumps.
 */
export const CHARGED_SLOT_BYTES: u32 = MEMORY.slotBytes;

/** Returns the bytes of the index that count against maxmemory. */
// @ts-ignore: decorator
@inline
export function chargedTableBytes(): u64 {
  return <u64>allEntries * CHARGED_SLOT_BYTES;
}

/** Returns the address of a database's index header. */
// @ts-ignore: decorator
@inline
export function indexAt(database: u32): usize {
  return databases + database * DATABASE_BYTES;
}
// @ts-ignore: decorator
@inline
export function directoryOf(database: u32): u32 {
  return load<u32>(indexAt(database));
}
// @ts-ignore: decorator
@inline
export function depthOf(database: u32): u32 {
  return load<u32>(indexAt(database), 4);
}
/** Returns the number of live entries and tombstones in a database. */
// @ts-ignore: decorator
@inline
export function tableEntries(database: u32): u32 {
  return load<u32>(indexAt(database), 8);
}
// @ts-ignore: decorator
@inline
export function tableTombstones(database: u32): u32 {
  return RING ? load<u32>(indexAt(database), 12) : 0;
}
/** Returns the number of hashes with expiring fields. */
// @ts-ignore: decorator
@inline
export function tableWithFields(database: u32): u32 {
  return load<u32>(indexAt(database) + (RING ? WITH_FIELDS_AT : 12));
}
/** Returns the number of hashes that have MARK_VOLATILE only because of their fields. */
export function tableFieldsOnly(database: u32): u32 {
  return RING ? load<u32>(indexAt(database), FIELDS_ONLY_AT) : 0;
}
// @ts-ignore: decorator
@inline
export function tableVolatile(database: u32): u32 {
  return load<u32>(indexAt(database), 16);
}

/** Resets all indexes. The pages must already have been freed by pagesInit(). */
export function tableInit(): void {
  memory.fill(databases, 0, (SPARE + 1) * DATABASE_BYTES);
  databasesInit();
  tablePages = 0;
  allEntries = 0;
  noteMoved();
}

// ---- Lookup ----

/** Returns the directory entry of the segment for `hash`, or 0 if the database has no index yet. */
// @ts-ignore: decorator
@inline
export function segmentEntry(database: u32, hash: u32): u32 {
  const directory = directoryOf(database);
  if (directory == 0) return 0;
  // Two shifts, because a shift by 32 would act as a shift by 0.
  return load<u32>(directory + ((hash >>> 1) >>> (31 - depthOf(database)) << 2));
}

// @ts-ignore: decorator
@inline
export function homeSlot(hash: u32, depth: u32): u32 {
  return (hash << depth) >>> (32 - SLOT_BITS);
}

/**
 * Counts the events that may move entries to other slots. While it is unchanged, none has moved.
 */
export let tableLayout: u32 = 0;
/** The slot that most likely holds the current command's key, or 0 if unknown. */
let likely: u32 = 0;

/**
 * Sets the slot, from tableProbeFrom(), that tableFindHinted() tries first until the next call. 0
 * means no hint.
 */
// @ts-ignore: decorator
@inline
export function tableHint(slot: u32): void {
  likely = slot;
}

/** Returns the slot given to tableHint() while that slot is still in use, or else 0. */
// @ts-ignore: decorator
@inline
export function hintedSlot(): u32 {
  return likely;
}

/** Records that entries have moved to other slots. */
// @ts-ignore: decorator
@inline
export function noteMoved(): void {
  tableLayout++;
  likely = 0;
}

/** Returns the slot at which a lookup of `hash` starts, or 0 if the database has no index. */
// @ts-ignore: decorator
@inline
export function tableHome(database: u32, hash: u32): u32 {
  const entry = segmentEntry(database, hash);
  return entry == 0 ? 0 : (entry & ~(PAGE_BYTES - 1)) + (homeSlot(hash, entry & DEPTH_MASK) << 3);
}

/** Returns the first slot from `home` (tableHome()) on whose entry has this hash, or 0. */
// @ts-ignore: decorator
@inline
export function tableProbeFrom(home: u32, hash: u32): u32 {
  // Check eight slots at once, without a branch for each. No entry after an empty slot can have
  // this hash.
  if ((home & (PAGE_BYTES - 1)) <= PAGE_BYTES - 64) {
    const wanted = i32x4.splat(hash);
    const low = v128.shuffle<i32>(v128.load(home), v128.load(home, 16), 0, 2, 4, 6);
    const high = v128.shuffle<i32>(v128.load(home, 32), v128.load(home, 48), 0, 2, 4, 6);
    const equal = i32x4.bitmask(i32x4.eq(low, wanted)) | (i32x4.bitmask(i32x4.eq(high, wanted)) << 4);
    const slot = home + (<u32>ctz(equal) << 3);
    if (equal != 0 && load<u32>(slot, 4) != 0) return slot;
  }
  return tableProbe(home, hash);
}

/** Non-inlined version of tableProbeFrom(), for infrequent callers. */
export function tableProbe(home: u32, hash: u32): u32 {
  let slot = home;
  while (true) {
    if (load<u32>(slot, 4) == 0) return 0;
    if (load<u32>(slot) == hash) return slot;
    slot = (slot & ~(PAGE_BYTES - 1)) | ((slot + 8) & (PAGE_BYTES - 1));
  }
}

/**
 * Like tableFind(), but first tries `hint`: a slot from tableProbeFrom() if no entry has moved
 * since, or else 0.
 */
// @ts-ignore: decorator
@inline
export function tableFindAt(hint: u32, database: u32, hash: u32, key: u32, length: u32): u32 {
  if (hint != 0) {
    const record = slotRecord(hint);
    if (isKey(record, key, length)) return hint;
  }
  return tableFind(database, hash, key, length);
}

/** Like tableFind(), for the current command's key. Tries the slot of tableHint() first. */
// @ts-ignore: decorator
@inline
export function tableFindHinted(database: u32, hash: u32, key: u32, length: u32): u32 {
  if (likely != 0) {
    const record = slotRecord(likely);
    if (isKey(record, key, length) && recordDatabase(record) == database) return likely;
  }
  return tableFind(database, hash, key, length);
}

/** Returns the address of the slot that holds the key, or 0. */
export function tableFind(database: u32, hash: u32, key: u32, length: u32): u32 {
  const entry = segmentEntry(database, hash);
  if (entry == 0) return 0;
  const segment = entry & ~(PAGE_BYTES - 1);
  let index = homeSlot(hash, entry & DEPTH_MASK);
  while (true) {
    const slot = segment + (index << 3);
    const word = load<u32>(slot, 4);
    if (word == 0) return 0;
    if (load<u32>(slot) == hash) {
      const record = word & ~MARKS;
      if (isKey(record, key, length)) return slot;
    }
    index = (index + 1) & SLOT_MASK;
  }
}

/** Returns true if a record has this key. */
// @ts-ignore: decorator
@inline
export function isKey(record: u32, key: u32, length: u32): bool {
  if (!RING) return isLoneKey(record, key, length);
  return recordKeyLength(record) == length && sameBytes(recordKey(record), key, length);
}

/** Returns the hash of the entry in a slot. */
// @ts-ignore: decorator
@inline
export function slotHash(slot: u32): u32 {
  return load<u32>(slot);
}
/** Returns the record in a slot. */
// @ts-ignore: decorator
@inline
export function slotRecord(slot: u32): u32 {
  return load<u32>(slot, 4) & ~MARKS;
}
// @ts-ignore: decorator
@inline
export function slotMarks(slot: u32): u32 {
  return load<u32>(slot, 4) & KIND_MARKS;
}

/** Counts the times that a slot was filled, changed or emptied. */
export let slotWrites: u32 = 0;

/** Stores `record` and `marks` in a slot that is in use, and updates the counts. */
export function slotSet(database: u32, slot: u32, record: u32, marks: u32): void {
  slotWrites++;
  const before = slotMarks(slot);
  if (before != marks) {
    count(database, 12, (marks & MARK_OTHER ? 1 : 0) - (before & MARK_OTHER ? 1 : 0));
    count(database, 16, (marks & MARK_VOLATILE ? 1 : 0) - (before & MARK_VOLATILE ? 1 : 0));
  }
  store<u32>(slot, record | marks | (load<u32>(slot, 4) & MARK_TOLD), 4);
}

/** Adds (`by` 1) or subtracts (-1) an entry with `marks` in the counts. */
// @ts-ignore: decorator
@inline
export function countEntry(database: u32, record: u32, marks: u32, by: i32): void {
  slotWrites++;
  count(database, 8, by);
  allEntries += by;
  if (marks & MARK_OTHER) count(database, 12, by);
  if (marks & MARK_VOLATILE) {
    count(database, 16, by);
    if (RING) countFields(database, record, by);
  }
}

// A ring's slots have no mark for hashes with expiring fields, so the merge state of such a hash
// records which counts include it.
export const COUNTED_WITH_FIELDS: u8 = 1;
export const COUNTED_FIELDS_ONLY: u8 = 2;

function countFields(database: u32, record: u32, by: i32): void {
  if (!(recordFlags(record) & FLAG_OBJECT)) return;
  const counted = load<u8>(stateOf(record), COUNTED_AT);
  if (counted & COUNTED_WITH_FIELDS) count(database, WITH_FIELDS_AT, by);
  if (counted & COUNTED_FIELDS_ONLY) count(database, FIELDS_ONLY_AT, by);
}

/** Sets which counts include a ring's collection: COUNTED_ flags, or 0 before it is replaced. */
export function recountFields(database: u32, record: u32, counted: u8): void {
  if (load<u8>(stateOf(record), COUNTED_AT) == counted) return;
  countFields(database, record, -1);
  store<u8>(stateOf(record), counted, COUNTED_AT);
  countFields(database, record, 1);
}

/** Clears the index header of a database, and subtracts its entries from the total. */
export function forgetIndex(database: u32): void {
  allEntries -= tableEntries(database);
  memory.fill(indexAt(database), 0, DATABASE_BYTES);
}

// @ts-ignore: decorator
@inline
function count(database: u32, field: u32, by: i32): void {
  const at = indexAt(database) + field;
  store<u32>(at, load<u32>(at) + by);
}

export function takeTablePages(pages: u32): u32 {
  const address = takePages(pages, 1);
  if (address != 0) tablePages += pages;
  return address;
}

export function freeTablePages(address: u32, pages: u32): void {
  freePages(address, pages);
  tablePages -= pages;
}

// ---- Removing and moving ----

/** Removes the entry from its slot, and closes the resulting gap in the probe sequence. */
export function tableRemove(database: u32, slot: u32): void {
  noteMoved();
  const marks = slotMarks(slot);
  countEntry(database, slotRecord(slot), marks, -1);
  const segment = slot & ~(PAGE_BYTES - 1);
  const depth = segmentEntry(database, load<u32>(slot)) & DEPTH_MASK;
  const taken = takenSlots + (segment >> 16 << 1);
  store<u16>(taken, load<u16>(taken) - 1);
  let gap = (slot & (PAGE_BYTES - 1)) >> 3;
  let index = gap;
  while (true) {
    index = (index + 1) & SLOT_MASK;
    const from = segment + (index << 3);
    const word = load<u32>(from, 4);
    if (word == 0) break;
    const home = homeSlot(load<u32>(from), depth);
    // The entry may fill the gap unless its home is after the gap.
    if (((index - home) & SLOT_MASK) < ((index - gap) & SLOT_MASK)) continue;
    store<u64>(segment + (gap << 3), load<u64>(from));
    gap = index;
  }
  store<u64>(segment + (gap << 3), 0);
}

/**
 * Updates the slot of a record that has moved. Returns false if the record is not in this index.
 */
export function tableReplace(database: u32, from: u32, to: u32): bool {
  const hash = recordHash(to);
  const entry = segmentEntry(database, hash);
  if (entry == 0) return false;
  const segment = entry & ~(PAGE_BYTES - 1);
  let index = homeSlot(hash, entry & DEPTH_MASK);
  while (true) {
    const slot = segment + (index << 3);
    const word = load<u32>(slot, 4);
    if (word == 0) return false;
    if ((word & ~MARKS) == from) {
      store<u32>(slot, to | (word & MARKS), 4);
      return true;
    }
    index = (index + 1) & SLOT_MASK;
  }
}
