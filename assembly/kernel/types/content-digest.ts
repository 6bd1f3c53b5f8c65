// Digests of the contents of a database, one slice at a time. Members of a strict database compare
// them, so a digest depends only on keys, values, expiries and stamps. It does not depend on how a
// value is stored, nor on which expired keys and fields have been removed yet.
//
// A slice is a range of positions. The upper 32 bits of a position are the hash of a key, and the
// lower 32 bits are an offset within its value, so a large value is spread over many slices:
//
//   string                      the number of a byte
//   list, sorted set, stream    the rank of an element
//   hash, set                   the upper 32 bits of the hash of an element's name

import { now } from "../clock";
import { expiryOf, nameAt, nameLength, openElement, valueAt, valueLength } from "../collections/element";
import { hasValues, isHashed, SORTED_SET } from "../collections/kinds";
import { elementAt, leafCount } from "../collections/leaf";
import { highestKey, leaf, leafEnd, lowestKey, nextLeaf, readKeys } from "../collections/nodes";
import { readScore } from "../collections/order";
import { seekHash } from "../collections/tree";
import { hashBytes, mix } from "../records/hash-bytes";
import { elementHash } from "../records/key-hash";
import { FLAG_OBJECT, recordBodyLength, recordExpiry, recordFlags, recordKey, recordKeyLength, recordStamp, recordValue, recordValueLength } from "../records/record";
import { isOver } from "../collections/last-expiry";
import { NOTED_HASHES, tableWalk, touchRecords, walkCount } from "../table/table-walk";
import { isLarge, kind, openRoot, root, rootEnd, size, tree } from "./collection";
import { walkFrom, walkOn } from "./walk";

/** The last offset of every value. */
const END: u32 = u32.MAX_VALUE;
/** Work is counted in bytes of a value. A key and an element count as this many bytes more. */
const KEY_WORK: i64 = 192;
const ELEMENT_WORK: i64 = 64;

/** True if the walk only counts work, to find the end of a slice. */
let isPlanning: bool = false;
let workLeft: i64 = 0;
/** The sum of the hashes of all keys and elements, so that their order does not matter. */
let sum: u64 = 0;
/** The hash of the current key, which its elements' hashes start from. */
let seed: u64 = 0;

/**
 * Returns the last position of the slice that starts at `first` and takes about `work`.
 * Values with a stamp below `since` are left out. `area` is a free page.
 */
export function contentPlan(database: u32, first: u64, since: u64, work: u32, area: u32): u64 {
  isPlanning = true;
  workLeft = work;
  return visitKeys(database, first, u64.MAX_VALUE, since, area);
}

/** Returns the work that contentPlan() has not used. */
export function contentWorkLeft(): u32 {
  return <u32>max<i64>(workLeft, 0);
}

/** Returns the digest of the slice from `first` to `last`, both included. */
export function contentDigest(database: u32, first: u64, last: u64, since: u64, area: u32): u64 {
  beginDigest();
  visitKeys(database, first, last, since, area);
  return sum;
}

/** Returns the digest of all elements of a collection, continued from `hash`. */
export function collectionDigest(record: u32, hash: u64): u64 {
  beginDigest();
  seed = hash;
  visitCollection(record, 0, END);
  return sum;
}

/**
 * Returns the digest of a record's key, value and expiry, for offline pages. It depends neither on
 * the stamp nor on the table's secret, so it is the same on every node and after a restart.
 */
export function recordDigest(record: u32): u64 {
  const hash = hashBytes(recordKey(record), recordKeyLength(record), mix(recordExpiry(record) + 1));
  if (recordFlags(record) & FLAG_OBJECT) return hash + collectionDigest(record, hash);
  return hashBytes(recordValue(record), recordValueLength(record), hash);
}

function beginDigest(): void {
  isPlanning = false;
  workLeft = i64.MAX_VALUE;
  sum = 0;
}

/** Visits a range until the work is used up, and returns the last position that it has reached. */
function visitKeys(database: u32, first: u64, last: u64, since: u64, area: u32): u64 {
  const firstHash = <u32>(first >> 32);
  const lastHash = <u32>(last >> 32);
  let cursor = firstHash;
  while (true) {
    cursor = tableWalk(database, cursor, area);
    const end = area + (walkCount << 2);
    if (isPlanning) sortByHash(area, end);
    touchRecords(area, walkCount, 4);
    for (let at = area; at < end; at += 4) {
      const hash = load<u32>(at, NOTED_HASHES);
      if (hash < firstHash || hash > lastHash) continue;
      const from = hash == firstHash ? <u32>first : 0;
      const reached = visitKey(load<u32>(at), hash, from, hash == lastHash ? <u32>last : END, since);
      if (workLeft <= 0) return (<u64>hash << 32) | reached;
    }
    if (cursor == 0 || cursor > lastHash) return last;
    // Empty slots take time, too.
    workLeft -= KEY_WORK;
    if (workLeft <= 0) return (<u64>cursor << 32) - 1;
  }
}

/** Sorts the few records of one step of tableWalk(), which are nearly in order already. */
function sortByHash(area: u32, end: u32): void {
  for (let next = area + 4; next < end; next += 4) {
    const record = load<u32>(next);
    const hash = load<u32>(next, NOTED_HASHES);
    let at = next;
    for (; at > area && load<u32>(at - 4, NOTED_HASHES) > hash; at -= 4) {
      store<u32>(at, load<u32>(at - 4));
      store<u32>(at, load<u32>(at - 4, NOTED_HASHES), NOTED_HASHES);
    }
    store<u32>(at, record);
    store<u32>(at, hash, NOTED_HASHES);
  }
}

/**
 * Visits the offsets `from` to `to` of a key. Returns the offset at which the work was used up, or
 * END.
 */
// @ts-ignore: decorator
@inline
function visitKey(record: u32, hash: u32, from: u32, to: u32, since: u64): u32 {
  workLeft -= KEY_WORK;
  const expiry = recordExpiry(record);
  const isCollection = (recordFlags(record) & FLAG_OBJECT) != 0;
  if ((expiry != 0 && expiry <= now) || (isCollection && isOver(record, now))) return END;
  const stamp = recordStamp(record);
  seed = mix(stamp ^ (<u64>hash << 32)) ^ expiry;
  if (stamp < since) {
    sum += seed;
    return END;
  }
  workLeft -= recordKeyLength(record);
  seed = mixBytes(seed, recordKey(record), recordKeyLength(record));
  sum += seed;
  return isCollection ? visitCollection(record, from, to) : visitString(recordValue(record), recordBodyLength(record), from, to);
}

function visitCollection(record: u32, from: u32, to: u32): u32 {
  openRoot(recordValue(record), recordValueLength(record));
  seed = mix(seed ^ kind);
  return isHashed(kind) ? visitByHash(from, to) : visitByRank(from, to);
}

function visitString(value: u32, length: u32, from: u32, to: u32): u32 {
  if (from >= length) return END;
  const wanted = min(to, length - 1) - from + 1;
  const bytes = <u32>min<i64>(wanted, max<i64>(workLeft, 1));
  workLeft -= bytes;
  sum += mixBytes(mix(seed ^ length), value + from, bytes);
  return bytes < wanted ? from + bytes - 1 : END;
}

function visitByRank(from: u32, to: u32): u32 {
  if (from >= size()) return END;
  const last = min(to, size() - 1);
  walkFrom(from);
  for (let rank = from; rank <= last; rank++) {
    openElement(walkOn(), hasValues(kind));
    addOpenElement(rank);
    if (workLeft <= 0) return rank;
  }
  return END;
}

function visitByHash(from: u32, to: u32): u32 {
  if (!isLarge) {
    visitLeaf(root, rootEnd, from, to);
    return END;
  }
  seekHash(tree, <u64>from << 32);
  while (true) {
    readKeys();
    const highest = <u32>(highestKey >> 32);
    const isInside = <u32>(lowestKey >> 32) >= from && highest <= to;
    visitLeaf(leaf, leafEnd, isInside ? 0 : from, isInside ? END : to);
    if (workLeft <= 0) return highest;
    if (highest > to || !nextLeaf(true)) return END;
  }
}

/** Visits the elements of a leaf of a hash or set whose offsets are in a range. */
function visitLeaf(at: u32, end: u32, from: u32, to: u32): void {
  for (let index: u32 = 0; index < leafCount(at); index++) {
    const element = elementAt(at, end, index);
    openElement(element, hasValues(kind));
    if (from != 0 || to != END) {
      const offset = <u32>(elementHash(nameAt, nameLength) >> 32);
      if (offset < from || offset > to) continue;
    }
    const expiry = expiryOf(element);
    if (expiry != 0 && expiry <= now) workLeft -= ELEMENT_WORK;
    else addOpenElement(expiry);
  }
}

/** Adds the element that openElement() has read. `detail` is its rank or its expiry. */
function addOpenElement(detail: u64): void {
  workLeft -= ELEMENT_WORK + nameLength + valueLength;
  const name = mixBytes(mix(seed ^ detail), nameAt, nameLength);
  sum += kind == SORTED_SET ? mix(name ^ reinterpret<u64>(readScore(valueAt, valueLength))) : mixBytes(name, valueAt, valueLength);
}

function mixBytes(hash: u64, at: u32, length: u32): u64 {
  return isPlanning ? 0 : hashBytes(at, length, hash);
}
