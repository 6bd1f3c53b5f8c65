// Collections for the commands of the host: it opens one, and has its elements written out, some at
// a time.
//
//   element   u32 bytes of the name, u32 bytes of the value, name, value (of a sorted set the score, f64), nothing up to a multiple of 4

import { nameAt, nameLength, openElement, valueAt, valueLength } from "../collections/element";
import { hasValues, isHashed, SORTED_SET, STREAM } from "../collections/kinds";
import { elementAt, HAS_LONG, leafCount } from "../collections/leaf";
import { highestKey, leaf, leafEnd, nextLeaf, readKeys } from "../collections/nodes";
import { BEFORE, readScore, scoreKey, sought } from "../collections/order";
import { beginReading, losses } from "../collections/readers";
import { kindOf, MARK_AT } from "../collections/shape";
import { seekHash } from "../collections/tree";
import { elementHash, keyHash } from "../records/key-hash";
import { FLAG_OBJECT, recordFlags } from "../records/record";
import { entryFind } from "../table/entries";
import { isLarge, kind, openRecord, openRoot, record, root, rootEnd, size, tree } from "./collection";
import { sortedElement, sortIntegers } from "./integer-order";
import { find } from "./named";
import { findMember, rankOfSought } from "./sorted";
import { findEntry } from "./streams";
import { walkFrom, walkOn } from "./walk";

/** What collectionOpen() answers for a string. */
const STRING: u32 = 15;

let out: u32 = 0;
let outEnd: u32 = 0;
let needed: u32 = 0;

/**
 * Opens what is at a key: its kind (kinds.ts), 15 for a string, 0 for nothing. It is open until the
 * next command or call for another key.
 */
export function collectionOpen(database: u32, key: u32, length: u32): u32 {
  const hash = keyHash(key, length);
  const found = entryFind(database, hash, key, length);
  if (found != 0 && !(recordFlags(found) & FLAG_OBJECT)) return STRING;
  openRecord(found, database, hash, key, length);
  return found == 0 ? 0 : kindOf(record);
}

/** Elements of the collection that is open. */
export function collectionSize(): u32 {
  return size();
}

/**
 * Writes up to `count` elements from a rank on to `to`, as far as `room` goes; how many. `inOrder`:
 * an intset is read in ascending order.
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

/** Writes the element with a name; 0: there is none, or no room for it. */
export function collectionFind(name: u32, length: u32, to: u32, room: u32): u32 {
  begin(to, room);
  if (kind == STREAM ? !findEntry(name, length) : kind == SORTED_SET ? !findMember(name, length) : find(name, length) == 0) return 0;
  return putOpened(name, length) ? 1 : 0;
}

/** Bytes that the element needs for which there was no room. */
export function collectionNeeds(): u32 {
  return needed;
}

/**
 * One step of a walk through a hash or a set in the order of hashes: writes the elements of a leaf
 * from `cursor` on, and returns the cursor to go on from, 0 at the end. What is there all the time
 * is told, however it changes meanwhile. The number of elements is in collectionStepped().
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
    for (let index: u32 = 0; index < leafCount(leaf); index++) {
      openElement(elementAt(leaf, leafEnd, index), hasValues(kind));
      if (<u32>(elementHash(nameAt, nameLength) >> 32) < cursor) continue;
      if (!putOpened(nameAt, nameLength)) return cursor;
      stepped++;
    }
    readKeys();
    if (highestKey == u64.MAX_VALUE) return 0;
    const next = <u32>((highestKey + 1) >> 32);
    if (next > cursor) return next;
    // Leaves that begin within one cursor go together.
    nextLeaf(true);
  }
}

let stepped: u32 = 0;

export function collectionStepped(): u32 {
  return stepped;
}

/**
 * Has the collection that is open stay as it is for a reader in steps, who keeps a copy of its
 * root, until collectionRelease(). The address of the root; 0: that cannot be.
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

/** How often readers have lost what they read. */
export function collectionLosses(): u32 {
  return losses;
}

/**
 * Opens a copy of a root once more, to read it; 0: what it leads to is lost. `after`: the losses
 * when it was held.
 */
export function collectionReopen(at: u32, bytes: u32, after: u32): u32 {
  if (after != losses) return 0;
  openRoot(at, bytes);
  return 1;
}

/** Members of the open sorted set with lower scores. */
export function collectionBelow(score: f64): u32 {
  sought(scoreKey(score), 0, 0, BEFORE);
  return rankOfSought();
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
  store<u32>(out, second, 4);
  memory.copy(out + 8, name, length);
  if (kind == SORTED_SET) store<f64>(out + 8 + length, readScore(valueAt, valueLength));
  else if (second != 0) memory.copy(out + 8 + length, valueAt, second);
  out += bytes;
  return true;
}
