// Digests of what this node holds, for comparing it with other replicas: once counted they are kept
// up to date with every write, so that equal replicas find that out without looking at an entry.
//
// Every record has an *element*: a word that says what it holds (of a string or a tombstone: stamp
// and node, since one stamp has one value; of a host object: the digest of its state) times a
// factor that says which key that is. What expires becomes a tombstone with the same stamp, and
// counts as before. An element is counted in the leaf that the lower bits of the key's hash name:
//
//   per database   ranges × 2^`leafBits` leaves × u64: the sum of the elements modulo 2^64
//
// A *range* is all that the same members are replicas of; which one a key belongs to, the tables of
// the ring say.
//
// The leaves of a database are there from the first look on (digestsBuild()), and what was in it
// before is counted bit by bit, in the order of hashes: an entry counts when its hash is below
// `counted`.
//
// A write that is counted costs more than one that is not. So when as many have come since the last
// look as it takes to count the whole table, the digests rest: writes cost nothing more, and the
// next look counts anew. Whatever the load is, the work is at most twice the least.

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

/** `counted` of a database of which all is counted. */
const ALL: u64 = 1 << 32;
/** Home slots that one step of a walk covers, and most entries that it notes. */
const STEP_HOMES: u32 = 16;
const MAX_NOTED: u32 = 8192;
/**
 * Steps that one digestsList() takes at most: 16 segments of the index, well under a millisecond.
 */
const LIST_STEPS: u32 = 8192;

/** Fewest writes that are counted after a look before the digests rest. */
const LEAST_ALLOWANCE: u32 = 65536;

/** Whether writes are counted. */
export let digestsOn: bool = false;
/** Writes that are counted still before the digests rest. */
let allowance: u32 = 0;
let ranges: u32 = 0;
/** Bits of a hash that say in which of a range's leaves it counts, and the mask of them. */
let leafBits: u32 = LEAF_BITS;
let leafMask: u32 = 0;

// Per database, 16 bytes: u64 hash up to which its entries are counted, u32 address of its leaves.
const databases: usize = memory.data(16 * 16, 16);

/** Entries that digestsList() wrote last, and all that it has ever looked at. */
let listed: u32 = 0;
let visited: u64 = 0;

/** Forgets them; the pages must have been given back by pagesInit(). */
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
 * Prepares digests of so many ranges, 0: none, with 2^`bits` leaves each, 14 bits at most.
 * digestsBuild() begins to count.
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

/** Pages that the leaves of a database take. */
function leafPages(): u32 {
  return ((ranges << leafBits << 3) + PAGE_BYTES - 1) >> 16;
}

// ---- Counting
// -------------------------------------------------------------------------------------------------------

/** What a stamp counts for; 0 for none. */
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
 * Tells the keys of all databases apart; odd, so that two words that differ never count for the
 * same.
 */
// @ts-ignore: decorator
@inline
function factorOf(record: u32): u64 {
  const digest = keyDigest(recordKey(record), recordKeyLength(record));
  return (digest + <u64>recordDatabase(record) * 0xe7037ed1a0b428db) | 1;
}

/** The element of a record: 64 bits that are the same for the same record on every node. */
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
 * Gives a record the stamp of the write that has made it: with this the write is done. Before, the
 * record has the stamp and node of the one that was there (also in a new place), or 0 and 0 where
 * there was none.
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

/** Counts a record with the stamp that it is about to get instead of the one that it has. */
export function noteStamp(record: u32, stamp: u64, node: u32): void {

  count(record, stampWord(stamp, node) - stampWord(recordStamp(record), recordNode(record)));
}

/**
 * Gives the record of an object the digest of its state; 0: what it holds is not known yet, and
 * does not count.
 */
export function recordDigestWith(record: u32, digest: u64): void {
  const state = stateOf(record);
  if (digestsOn) count(record, digest - load<u64>(state, DIGEST_AT));
  store<u64>(state, digest, DIGEST_AT);
}

/** Counts a record no more that is about to go. */
export function countGone(record: u32): void {
  if (RING && digestsOn) count(record, 0 - recordWord(record));
}

/**
 * Counts a record that was in a table that was taken away, and has come into the one that took its
 * place.
 */
export function countCome(record: u32): void {
  if (RING && digestsOn) count(record, recordWord(record));
}

/** A database is empty now. */
export function noteEmpty(database: u32): void {
  const leaves = leavesOf(database);
  if (leaves != 0) memory.fill(leaves, 0, leafPages() << 16);
  if (leaves != 0) setCounted(database, ALL);
}

/** What is in a database has changed in ways that were not counted: all of it is counted anew. */
export function noteUnknown(database: u32): void {
  noteEmpty(database);
  setCounted(database, 0);
}

// ---- Counting what is there
// -----------------------------------------------------------------------------------------

/** What digestsBuild() answers. */
const NOT_ALL: i32 = 0;
const ALL_COUNTED: i32 = 1;
const NO_MEMORY: i32 = -1;

/**
 * Brings the digests up to date for a look at them: counts entries that are not counted, of about
 * `slots` slots.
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
  // In the order of hashes all that this step has met is below the next one.
  setCounted(database, next == 0 ? ALL : <u64>next);
  for (let i: u32 = 0; i < walkCount; i++) countCome(load<u32>(noted + (i << 2)));
}

// ---- What the digests say
// -------------------------------------------------------------------------------------------

/**
 * Writes the sums of a range over all databases to `out`: 2^`bits` × u64, of leaves whose lower
 * `bits` bits are the same together; `bits`: at most those of the leaves. Returns the sum of them
 * all.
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
 * Writes the element and the stamp, both u64, of entries of a range to `out`, until less than 8,192
 * of `room` entries are left or a bounded part of the index was passed: of those in the leaves at
 * `leaves` (see walkLeaves()). Returns the cursor to go on from, 0 at the end; the first is 0.
 * digestsListed() says how many.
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
