// Access to collections for the commands that run in the host. The host opens a collection and
// reads its elements in batches, in this format:
//
//   element   u32 name length, u32 value length, name, value (an f64 score in a sorted set),
//             padding to a multiple of 4

import { COPIED_AT, KIND } from "../../generated/collections";
import { nameAt, nameLength, openElement, valueAt, valueLength } from "../collections/element";
import { hasValues, isHashed, SORTED_SET, STREAM } from "../collections/kinds";
import { elementAt, HAS_LONG, leafCount } from "../collections/leaf";
import { block, highestKey, leaf, leafEnd, nextLeaf, readKeys } from "../collections/nodes";
import { BEFORE, readScore, scoreKey, sought } from "../collections/order";
import { beginReading, losses } from "../collections/readers";
import { kindOf, MARK_AT } from "../collections/shape";
import { seekHash, seekRank } from "../collections/tree";
import { elementHash, keyHash } from "../records/key-hash";
import { FLAG_OBJECT, recordFlags } from "../records/record";
import { entryFind } from "../table/entries";
import { isLarge, kind, openRecord, openRoot, record, root, rootEnd, size, tree } from "./collection";
import { sortedElement, sortIntegers } from "./integer-order";
import { find } from "./named";
import { findMember, rankOfSought } from "./sorted";
import { findEntry } from "./streams";
import { walkFrom, walkOn } from "./walk";

/** The result of collectionOpen() for a string. */
const STRING: u32 = KIND.string;

let out: u32 = 0;
let outEnd: u32 = 0;
let needed: u32 = 0;

/**
 * Opens the value of a key. Returns its kind (kinds.ts), 15 for a string, or 0 if the key does not
 * exist. The collection stays open until the next command, or a call for another key.
 */
export function collectionOpen(database: u32, key: u32, length: u32): u32 {
  const hash = keyHash(key, length);
  const found = entryFind(database, hash, key, length);
  if (found != 0 && !(recordFlags(found) & FLAG_OBJECT)) return STRING;
  openRecord(found, database, hash, key, length);
  return found == 0 ? 0 : kindOf(record);
}

/** Returns the number of elements in the open collection. */
export function collectionSize(): u32 {
  return size();
}

/**
 * Writes up to `count` elements starting at `rank` to `to`, within `room` bytes. Returns the number
 * written. With `inOrder`, an intset is read in ascending order.
 */
export function collectionRead(rank: u32, count: u32, to: u32, room: u32, inOrder: bool): u32 {
  begin(to, room);
  const last = min(count, size() - min(rank, size()));
  if (last == 0) return 0;
  const isSorted = inOrder && sortIntegers();
  walkFrom(rank);
  for (let done: u32 = 0; done < last; done++) if (!put(isSorted ? sortedElement(rank + done) : walkOn())) return done;
  return last;
}

/** Writes the named element. Returns 0 if it does not exist or does not fit. */
export function collectionFind(name: u32, length: u32, to: u32, room: u32): u32 {
  begin(to, room);
  if (kind == STREAM ? !findEntry(name, length) : kind == SORTED_SET ? !findMember(name, length) : find(name, length) == 0) return 0;
  return putOpened(name, length) ? 1 : 0;
}

/** Returns the size in bytes of the element that did not fit. */
export function collectionNeeds(): u32 {
  return needed;
}

/**
 * Runs one step of a scan of a hash or set in hash order. Writes the elements of one leaf from
 * `cursor` on, and returns the next cursor, or 0 at the end. An element that exists throughout the
 * scan is returned regardless of concurrent changes, and only once if the collection stays large.
 * collectionStepped() returns the number of elements written.
 */
export function collectionStep(cursor: u32, to: u32, room: u32): u32 {
  begin(to, room);
  stepped = 0;
  if (!isLarge || !isHashed(kind) || sortIntegers()) {
    stepped = collectionRead(0, size(), to, room, true);
    return 0;
  }
  seekHash(tree, <u64>cursor << 32);
  while (true) {
    readKeys();
    const next = <u32>((highestKey + 1) >> 32);
    // A cursor is the upper 32 bits of a hash. Elements whose upper bits equal `next` can be in this
    // leaf and in the following one. The next step returns them all, so this step skips them.
    const last = next > cursor ? next - 1 : u32.MAX_VALUE;
    for (let index: u32 = 0; index < leafCount(leaf); index++) {
      openElement(elementAt(leaf, leafEnd, index), hasValues(kind));
      const place = <u32>(elementHash(nameAt, nameLength) >> 32);
      if (place < cursor || place > last) continue;
      if (!putOpened(nameAt, nameLength)) return cursor;
      stepped++;
    }
    if (highestKey == u64.MAX_VALUE) return 0;
    if (next > cursor) return next;
    // Leaves that start at the same cursor value are returned in one step.
    nextLeaf(true);
  }
}

let stepped: u32 = 0;

export function collectionStepped(): u32 {
  return stepped;
}

/**
 * Holds a snapshot of the open collection for an incremental reader until collectionRelease().
 * Returns the address of the root, which the reader must copy, or 0 if no snapshot is possible.
 */
export function collectionHold(): u32 {
  if (!isLarge && load<u8>(root) & HAS_LONG) return 0;
  const mark = beginReading();
  if (isLarge) store<u32>(root, mark, MARK_AT);
  return root;
}

export function collectionRootBytes(): u32 {
  return rootEnd - root;
}

/** Returns the number of times that readers have lost their snapshots. */
export function collectionLosses(): u32 {
  return losses;
}

/** Holds the reopened root of a large collection, so that the host can reuse its own area. */
const REOPENED_BYTES: u32 = 64;
const reopened: u32 = <u32>memory.data(REOPENED_BYTES, 8);

/**
 * Reopens a copied root for reading. Returns 0 if the snapshot has been lost. `after` is the value
 * of collectionLosses() when the snapshot was taken.
 */
export function collectionReopen(at: u32, bytes: u32, after: u32): u32 {
  if (after != losses) return 0;
  const fits = bytes <= REOPENED_BYTES;
  if (fits) memory.copy(reopened, at, bytes);
  openRoot(fits ? reopened : at, bytes);
  return 1;
}

/** Returns the number of members of the open sorted set with a score below `score`. */
export function collectionBelow(score: f64): u32 {
  sought(scoreKey(score), 0, 0, BEFORE);
  return rankOfSought();
}

/**
 * Moves to the leaf of the open list that has a rank, and returns the number of its elements.
 * Returns 0 for a small list, whose elements have no numbers.
 */
export function listLeafAt(rank: u32): u32 {
  if (!isLarge) return 0;
  seekRank(tree, rank);
  return leafCount(leaf);
}

/** Returns the number of the first element of that leaf. See lists.ts. */
export function listLeafNumber(): u64 {
  return load<u64>(block, 8);
}

function begin(to: u32, room: u32): void {
  out = to;
  outEnd = to + room;
  needed = 0;
}

function put(element: u32): bool {
  openElement(element, hasValues(kind));
  return putOpened(nameAt, nameLength);
}

function putOpened(name: u32, length: u32): bool {
  const second = kind == SORTED_SET ? 8 : hasValues(kind) ? valueLength : 0;
  const bytes: u32 = (length + second + 11) & ~3;
  if (outEnd - out < bytes) {
    needed = bytes;
    return false;
  }
  store<u32>(out, length);
  store<u32>(out, second, COPIED_AT.valueLength);
  memory.copy(out + COPIED_AT.name, name, length);
  if (kind == SORTED_SET) store<f64>(out + COPIED_AT.name + length, readScore(valueAt, valueLength));
  else if (second != 0) memory.copy(out + COPIED_AT.name + length, valueAt, second);
  out += bytes;
  return true;
}
