// Members of large sorted sets that were removed many at a time. Their scores are forgotten in the
// background: until then the root has a tree of these members, and who finds a score looks whether
// its member is still there (findMember()).

import { giveBlock } from "../collections/blocks";
import { append } from "../collections/cut";
import { nameAt, nameLength, openElement } from "../collections/element";
import { SORTED_SET } from "../collections/kinds";
import { elementAt, leafCount } from "../collections/leaf";
import { leaf, leafEnd, TREE_BYTES, TREE_COUNT } from "../collections/nodes";
import { GONE_AT, isLargeAt, kindOf } from "../collections/shape";
import { removeSeveral, seekEnd, seekRank } from "../collections/tree";
import { recordDatabase, recordHash, recordKey, recordKeyLength, recordValue } from "../records/record";
import { slotRecord, tableHome, tableProbe } from "../table/table";
import { isLarge, kind, openRecord, record, root } from "./collection";
import { forgetScore } from "./scores";
import { findMember } from "./sorted";

/** Leaves of members that one step forgets: well under a millisecond. */
const STEP_LEAVES: u32 = 16;

/**
 * Sorted sets that have some: u32 database, u32 hash of the key. Where there are more, they keep
 * these scores until more goes.
 */
const MOST_WAITING: u32 = 64;
const waiting: usize = memory.data(64 * 8, 8);
let count: u32 = 0;

export function goneInit(): void {
  count = 0;
}

/**
 * Has the scores of members be forgotten that were taken out of the open sorted set; the tree of
 * these goes with them.
 */
export function forgetLater(gone: u32): void {
  if (load<u32>(root, GONE_AT) != 0) append(root + GONE_AT, SORTED_SET, gone);
  else memory.copy(root + GONE_AT, gone, TREE_BYTES);
  noteGoneMembers(record);
}

/** Notes that a record may have a sorted set with such members. */
export function noteGoneMembers(held: u32): void {
  if (held == 0 || count == MOST_WAITING || !isLargeAt(held) || load<u32>(recordValue(held), GONE_AT) == 0) return;
  store<u32>(waiting + (count << 3), recordDatabase(held));
  store<u32>(waiting + (count << 3), recordHash(held), 4);
  count++;
}

/**
 * Forgets some of them, of whatever sorted set; whether there were any. Another collection is open
 * then.
 */
export function forgetSome(): bool {
  if (count == 0) return false;
  const entry = waiting + ((count - 1) << 3);
  const home = tableHome(load<u32>(entry), load<u32>(entry, 4));
  const slot = home == 0 ? 0 : tableProbe(home, load<u32>(entry, 4));
  if (slot == 0 || !openSorted(slotRecord(slot)) || !forgetOpen()) count--;
  return true;
}

function openSorted(held: u32): bool {
  if (!isLargeAt(held) || kindOf(held) != SORTED_SET) return false;
  openRecord(held, recordDatabase(held), recordHash(held), recordKey(held), recordKeyLength(held));
  return true;
}

/** The same of the open collection; whether there are more. */
export function forgetOpen(): bool {
  if (!isLarge || kind != SORTED_SET) return false;
  const gone = root + GONE_AT;
  for (let left = STEP_LEAVES; load<u32>(gone) != 0; left--) {
    if (left == 0) return true;
    seekEnd(gone, true);
    forgetLeaf(leaf, leafEnd, false);
    seekEnd(gone, true);
    removeSeveral(gone, SORTED_SET, 0, leafCount(leaf));
    if (load<u32>(gone, TREE_COUNT) != 0) continue;
    giveBlock(load<u32>(gone));
    memory.fill(gone, 0, TREE_BYTES);
  }
  return false;
}

/** The same of members that are in a tree, at once. */
export function forgetAll(gone: u32): void {
  for (let rank: u32 = 0; rank < load<u32>(gone, TREE_COUNT); ) {
    seekRank(gone, rank);
    rank += leafCount(leaf);
    forgetLeaf(leaf, leafEnd, true);
  }
}

/** `isSure`: none of them is in the sorted set. */
function forgetLeaf(at: u32, end: u32, isSure: bool): void {
  for (let index: u32 = 0; index < leafCount(at); index++) {
    openElement(elementAt(at, end, index), true);
    const name = nameAt;
    const length = nameLength;
    // It may have come again.
    if (isSure || !findMember(name, length)) forgetScore(name, length);
  }
}
