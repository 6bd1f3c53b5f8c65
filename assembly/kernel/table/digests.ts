// Digests of this node's data, for comparison with other replicas. Every write updates them, so
// equal replicas can confirm their equality without reading any entry.
//
// Each record has an *element*: a word for its contents, multiplied by a factor for its key. The
// word of a string or a tombstone comes from its stamp and node, because a stamp identifies one
// value. The word of a record that merges is the digest of its state. An expired string becomes a
// tombstone with the same stamp, so its element does not change. Each element is added to the leaf
// that the lower bits of the key's hash select:
//
//   per database   ranges × 2^`leafBits` leaves × u64: the sum of the elements modulo 2^64
//
// A *range* consists of all keys that have the same replicas. The ring's routing tables map keys to
// ranges.
//
// The leaves of a database are allocated by the first digestsBuild(). Existing entries are then
// counted in slices, in the order of their hashes. An entry is included once its hash is below
// `counted`.
//
// Counting makes writes slower. Once there have been as many writes since the last comparison as
// the table has entries, counting therefore stops, and the next comparison rebuilds the digests.
// Under any load, this costs at most twice as much as the better of the two strategies.

import { RING } from "../features";
import { keyDigest } from "../records/key-digest";
import { LEAF_BITS } from "../records/key-hash";
import { loneStampWith } from "../records/lone-record";
import { freePages, PAGE_BYTES, takePages } from "../memory/pages";
import {
  isMerged,
  isStaging,
  recordDatabase,
  recordHash,
  recordKey,
  recordKeyLength,
  recordNode,
  recordStamp,
} from "../records/record";
import { DIGEST_AT, stateOf } from "../records/state";
import { NO_RANGE, rangeOf } from "../ring/coordinate/route";
import { DATABASES, tableEntries } from "./table";
import { tableWalk, walkArea, walkCount, walkLeaves } from "./table-walk";

/** The value of `counted` for a database that is completely counted. */
const ALL: u64 = 1 << 32;
/** The number of home slots in one step of a walk, and the most entries that a step can find. */
const STEP_HOMES: u32 = 16;
const MAX_NOTED: u32 = 8192;
/** The maximum number of steps in one digestsList(): 16 segments, well under a millisecond. */
const LIST_STEPS: u32 = 8192;

/** The minimum number of writes that are counted after a comparison. */
const LEAST_ALLOWANCE: u32 = 65536;

/** True while writes are counted. */
export let digestsOn: bool = false;
/** The number of writes that remain until counting stops. */
let allowance: u32 = 0;
let ranges: u32 = 0;
/** The number of hash bits that select a leaf within a range, and their mask. */
let leafBits: u32 = LEAF_BITS;
let leafMask: u32 = 0;

// 16 bytes per database: u64 hash below which entries are counted, u32 address of the leaves.
const databases: usize = memory.data(DATABASES * 16, 16);

/** The number of entries that the last digestsList() wrote, and that all calls have examined. */
let listed: u32 = 0;
let visited: u64 = 0;

/** Resets the digests. pagesInit() must have freed their pages. */
export function digestsInit(): void {
  digestsOn = false;
  visited = 0;
  ranges = 0;
  memory.fill(databases, 0, DATABASES * 16);
}

// @ts-ignore: decorator
@inline
function countedOf(database: u32): u64 {
  return load<u64>(databases + (database << 4));
}
// @ts-ignore: decorator
@inline
function leavesOf(database: u32): u32 {
  return load<u32>(databases + (database << 4), 8);
}
function setCounted(database: u32, hash: u64): void {
  store<u64>(databases + (database << 4), hash);
}

/**
 * Prepares digests for `count` ranges with 2^`bits` leaves each. `bits` is capped at 14. Counting
 * starts with digestsBuild().
 */
export function digestsOpen(count: u32, bits: u32): void {
  for (let database: u32 = 0; database < DATABASES; database++) {
    const leaves = leavesOf(database);
    if (leaves != 0) freePages(leaves, leafPages());
  }
  digestsInit();
  ranges = count;
  leafBits = bits < LEAF_BITS ? bits : LEAF_BITS;
  leafMask = (1 << leafBits) - 1;
}

/** Returns the number of pages that the leaves of a database take. */
function leafPages(): u32 {
  return ((ranges << leafBits << 3) + PAGE_BYTES - 1) >> 16;
}

// ---- Counting writes

/** Returns the word of a stamp. It is 0 if there is no stamp. */
// @ts-ignore: decorator
@inline
function stampWord(stamp: u64, node: u32): u64 {
  const product = (stamp ^ (<u64>node << 40)) * 0x9fb21c651e98df25;
  return product ^ (product >> 32);
}

// @ts-ignore: decorator
@inline
export function recordWord(record: u32): u64 {
  if (isMerged(record)) return load<u64>(stateOf(record), DIGEST_AT);
  return stampWord(recordStamp(record), recordNode(record));
}

/**
 * Returns a factor that distinguishes the keys of all databases. It is odd, so different words
 * always give different products.
 */
// @ts-ignore: decorator
@inline
function factorOf(record: u32): u64 {
  const digest = keyDigest(recordKey(record), recordKeyLength(record));
  return (digest + <u64>recordDatabase(record) * 0xe7037ed1a0b428db) | 1;
}

/** Returns the element of a record: 64 bits that are the same for that record on every node. */
export function elementOf(record: u32): u64 {
  const factor = factorOf(record);
  const element = recordWord(record) * factor;
  return isMerged(record) ? withIdentity(factor, element) : element;
}

const VERSION_BITS: u64 = 40;

/**
 * Returns a word whose upper bits identify a key or an element, and whose lower bits identify its
 * version. Data that merges must be found again even if it has been written since it was listed.
 */
export function withIdentity(identity: u64, version: u64): u64 {
  return ((identity >> VERSION_BITS) << VERSION_BITS) | (version >> (64 - VERSION_BITS));
}

/**
 * Returns true if a word is among `count` ascending words. With `anyVersion`, only the identity from
 * withIdentity() must match.
 */
export function hasWord(words: u32, count: u32, word: u64, anyVersion: bool): bool {
  const shift: u64 = anyVersion ? VERSION_BITS : 0;
  let first: u32 = 0;
  let last = count;
  while (first < last) {
    const middle = (first + last) >> 1;
    if (load<u64>(words + (middle << 3)) >> shift < word >> shift) first = middle + 1;
    else last = middle;
  }
  return first < count && load<u64>(words + (first << 3)) >> shift == word >> shift;
}

/** Adds the difference of two words to the leaf of a record. */
function count(record: u32, difference: u64): void {
  if (!RING || isStaging(record)) return;
  const database = recordDatabase(record);
  const hash = recordHash(record);
  if (<u64>hash >= countedOf(database)) return;
  if (allowance == 0) {
    digestsOn = false;
    return;
  }
  allowance--;
  const range = rangeOf(recordKey(record), recordKeyLength(record));
  if (range == NO_RANGE) return;
  const leaf = leavesOf(database) + (((range << leafBits) | (hash & leafMask)) << 3);
  store<u64>(leaf, load<u64>(leaf) + difference * factorOf(record));
}

/**
 * Completes a write by setting the record's stamp. The record must still have the stamp and node of
 * the key's previous record, even if it has moved, or zeros if the key is new.
 */
// @ts-ignore: decorator
@inline
export function recordStampWith(record: u32, stamp: u64, expiryAndNode: u64): void {
  if (RING && digestsOn) noteStamp(record, stamp, <u32>expiryAndNode & 0xffff);
  if (!RING) {
    loneStampWith(record, stamp, expiryAndNode);
    return;
  }
  store<u64>(record, stamp, 8);
  store<u64>(record, expiryAndNode, 16);
}

/** Updates the digests for a record that is about to get a new stamp. */
export function noteStamp(record: u32, stamp: u64, node: u32): void {

  count(record, stampWord(stamp, node) - stampWord(recordStamp(record), recordNode(record)));
}

/** Stores the digest of a record's merge state, and updates the digests of its range. */
export function recordDigestWith(record: u32, digest: u64): void {
  const state = stateOf(record);
  if (digestsOn) count(record, digest - load<u64>(state, DIGEST_AT));
  store<u64>(state, digest, DIGEST_AT);
}

/** Subtracts a record that is about to be removed. */
export function countGone(record: u32): void {
  if (RING && digestsOn) count(record, 0 - recordWord(record));
}

/** Adds a record that is not counted yet, such as one that has survived a flush. */
export function countCome(record: u32): void {
  if (RING && digestsOn) count(record, recordWord(record));
}

/** Records that a database is now empty. */
export function noteEmpty(database: u32): void {
  const leaves = leavesOf(database);
  if (leaves != 0) memory.fill(leaves, 0, leafPages() << 16);
  if (leaves != 0) setCounted(database, ALL);
}

/** Records that a database has changed without being counted, so it must be counted again. */
export function noteUnknown(database: u32): void {
  noteEmpty(database);
  setCounted(database, 0);
}

// ---- Counting existing entries

/** The results of digestsBuild(). */
const NOT_ALL: i32 = 0;
const ALL_COUNTED: i32 = 1;
const NO_MEMORY: i32 = -1;

/**
 * Brings the digests closer to being up to date, by counting the entries in about `slots` slots.
 */
export function digestsBuild(slots: u32): i32 {
  if (!digestsOn) {
    for (let database: u32 = 0; database < DATABASES; database++) noteUnknown(database);
    digestsOn = true;
  }
  allowance = u32.MAX_VALUE;
  const done = countAll(<i32>slots);
  if (done != ALL_COUNTED) return done;
  let entries: u32 = 0;
  for (let database: u32 = 0; database < DATABASES; database++) entries += tableEntries(database);
  allowance = entries > LEAST_ALLOWANCE ? entries : LEAST_ALLOWANCE;
  return ALL_COUNTED;
}

function countAll(left: i32): i32 {
  for (let database: u32 = 0; database < DATABASES; database++) {
    if (countedOf(database) == ALL) continue;
    if (leavesOf(database) == 0) {
      if (tableEntries(database) == 0) continue;
      if (walkArea() == 0 || !openDatabase(database)) return NO_MEMORY;
    }
    while (countedOf(database) != ALL) {
      if (left <= 0) return NOT_ALL;
      left -= STEP_HOMES;
      countStep(database);
    }
  }
  return ALL_COUNTED;
}

function openDatabase(database: u32): bool {
  const leaves = takePages(leafPages(), 1);
  if (leaves == 0) return false;
  store<u32>(databases + (database << 4), leaves, 8);
  noteUnknown(database);
  return true;
}

function countStep(database: u32): void {
  const noted = walkArea();
  const next = tableWalk(database, <u32>countedOf(database), noted);
  // The walk is ordered by hash, so all entries of this step are below the next cursor.
  setCounted(database, next == 0 ? ALL : <u64>next);
  for (let i: u32 = 0; i < walkCount; i++) countCome(load<u32>(noted + (i << 2)));
}

// ---- Reading the digests

/**
 * Writes the leaves of a range, summed over all databases, as 2^`bits` u64 to `out`. Leaves with
 * the same lower `bits` bits are added up, and `bits` must not exceed `leafBits`. Returns the
 * total.
 */
export function digestsRead(range: u32, bits: u32, out: u32): u64 {
  let root: u64 = 0;
  const mask: u32 = (1 << bits) - 1;
  memory.fill(out, 0, 8 << bits);
  if (range >= ranges) return 0;
  for (let database: u32 = 0; database < DATABASES; database++) {
    const leaves = leavesOf(database);
    if (leaves == 0) continue;
    const first = leaves + (range << leafBits << 3);
    for (let leaf: u32 = 0; leaf <= leafMask; leaf++) {
      const sum = load<u64>(first + (leaf << 3));
      const to = out + ((leaf & mask) << 3);
      store<u64>(to, load<u64>(to) + sum);
      root += sum;
    }
  }
  return root;
}

/**
 * Writes the element and the stamp, both u64, of a range's entries in the leaves at `leaves` (see
 * walkLeaves()) to `out`. It stops when fewer than 8,192 of `room` entries are free, or after a
 * bounded part of the index. The first cursor is 0. Returns the next cursor, or 0 at the end.
 * digestsListed() returns the number of entries written.
 */
export function digestsList(
  database: u32,
  cursor: u32,
  range: u32,
  leaves: u32,
  bits: u32,
  out: u32,
  room: u32,
): u32 {
  listed = 0;
  const noted = walkArea();
  if (noted == 0 || tableEntries(database) == 0) return 0;
  walkLeaves(leaves, bits);
  let at = cursor;
  for (let step: u32 = 0; step < LIST_STEPS && listed + MAX_NOTED <= room; step++) {
    at = tableWalk(database, at, noted);
    visited += walkCount;
    for (let i: u32 = 0; i < walkCount; i++) {
      const record = load<u32>(noted + (i << 2));
      if (rangeOf(recordKey(record), recordKeyLength(record)) != range) continue;
      store<u64>(out + (listed << 4), elementOf(record));
      store<u64>(out + (listed << 4), recordStamp(record), 8);
      listed++;
    }
    if (at == 0) break;
  }
  walkLeaves(0, 0);
  return at;
}

export function digestsListed(): u32 {
  return listed;
}

export function digestsVisited(): f64 {
  return <f64>visited;
}
