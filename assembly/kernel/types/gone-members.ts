// Cleans up after bulk removals from large sorted sets. The scores of the removed members are
// deleted in the background. Until then, the root holds a tree of these members, and a lookup that
// finds a score also checks that the member still exists (findMember()).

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
import { canUndo, setLogsBlocks } from "../collections/block-log";
import { logBlocksIfLogged } from "../table/lone-undo-log";

/** Number of leaves cleaned up per step, which takes well under a millisecond. */
const STEP_LEAVES: u32 = 16;

/**
 * The queue of sorted sets to clean up: u32 database, u32 key hash. A sorted set that does not fit
 * in the queue keeps its stale scores until its next bulk removal.
 */
const MOST_WAITING: u32 = 64;
const waiting: usize = memory.data(64 * 8, 8);
let count: u32 = 0;

export function goneInit(): void {
  count = 0;
}

/**
 * Schedules the deletion of the scores of members that were removed from the open sorted set. Takes
 * ownership of their tree, `gone`.
 */
export function forgetLater(gone: u32): void {
  if (load<u32>(root, GONE_AT) != 0) append(root + GONE_AT, SORTED_SET, gone);
  else memory.copy(root + GONE_AT, gone, TREE_BYTES);
  noteGoneMembers(record);
}

/** Queues a record for cleanup if it holds a sorted set with stale scores. */
export function noteGoneMembers(held: u32): void {
  if (held == 0 || count == MOST_WAITING || !isLargeAt(held) || load<u32>(recordValue(held), GONE_AT) == 0) return;
  store<u32>(waiting + (count << 3), recordDatabase(held));
  store<u32>(waiting + (count << 3), recordHash(held), 4);
  count++;
}

/**
 * Runs one cleanup step on a queued sorted set. Returns false if the queue is empty. Changes which
 * collection is open.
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

/** Runs one cleanup step on the open collection. Returns true if work remains. */
export function forgetOpen(): bool {
  if (!isLarge || kind != SORTED_SET) return false;
  if (!canUndo || record == 0) return forgetLeaves();
  const wasLogging = logBlocksIfLogged(record);
  const hasMore = forgetLeaves();
  setLogsBlocks(wasLogging);
  return hasMore;
}

function forgetLeaves(): bool {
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

/** Immediately deletes the scores of all members in the tree `gone`. */
export function forgetAll(gone: u32): void {
  for (let rank: u32 = 0; rank < load<u32>(gone, TREE_COUNT); ) {
    seekRank(gone, rank);
    rank += leafCount(leaf);
    forgetLeaf(leaf, leafEnd, true);
  }
}

/**
 * Deletes the scores of a leaf's members. `isSure` means that none of them is in the sorted set.
 */
function forgetLeaf(at: u32, end: u32, isSure: bool): void {
  for (let index: u32 = 0; index < leafCount(at); index++) {
    openElement(elementAt(at, end, index), true);
    const name = nameAt;
    const length = nameLength;
    // The member may have been added again.
    if (isSure || !findMember(name, length)) forgetScore(name, length);
  }
}
