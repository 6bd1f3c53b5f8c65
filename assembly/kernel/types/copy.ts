// Copies a whole collection, and measures its memory use.

import { FILTER } from "../../generated/filters";
import { noteWhole } from "../disk/changes";
import { RING } from "../features";
import { FLAG_OBJECT, recordExpiry, recordSize, recordValue, recordValueLength } from "../records/record";
import { keyHash } from "../records/key-hash";
import { entryFind, entryWrite } from "../table/entries";
import { makeRoom } from "../table/room";
import { takeBlock } from "../collections/blocks";
import { copyBlock, copyTree } from "../collections/copy-tree";
import { FILTER_TOKEN_AT, isLargeAt, kindOf, SCORES_AT, TREE_AT } from "../collections/shape";
import { blocksOfElements, leafCount, leafOwn } from "../collections/leaf";
import { HASH } from "../collections/kinds";
import { block, childAt, childCount, leaf, LEAF_AT, nextLeaf, nodeInCopy, setChildAt, setChildCount, TREE_HEIGHT } from "../collections/nodes";
import { releaseTree } from "../collections/release";
import { seekRank } from "../collections/tree";
import { stateAdopt, stateWrite } from "../table/states";
import { kind as openKind, openRecord, scores as openScores, tree as openTree } from "./collection";
import { forgetOpen } from "./gone-members";
import { markFields } from "../table/expired-fields";

/** Returns the number of bytes that a record's collection uses outside the record. */
export function bytesOf(record: u32): f64 {
  const value = recordValue(record);
  if (!isLargeAt(record)) return <f64>blocksOfElements(value, value + recordValueLength(record));
  return <f64>(treeBytes(value + TREE_AT) + treeBytes(value + SCORES_AT));
}

function treeBytes(tree: u32): u64 {
  const top = load<u32>(tree);
  return top == 0 ? 0 : blockBytes(top, load<u32>(tree, TREE_HEIGHT));
}

function blockBytes(block: u32, height: u32): u64 {
  let bytes = <u64>load<u32>(block);
  if (height == 0) return bytes + blocksOfElements(block + LEAF_AT, block + load<u32>(block));
  for (let index: u32 = 0; index < childCount(block); index++) bytes += blockBytes(childAt(block, index), height - 1);
  return bytes;
}

/**
 * Copies a collection and its expiry to another key, replacing that key's value. Returns 1 on
 * success, 0 if the source does not exist, or -1 if there is no memory.
 */
export function collectionCopy(database: u32, key: u32, length: u32, toDatabase: u32, toKey: u32, toLength: u32): i32 {
  const hash = keyHash(key, length);
  let from = entryFind(database, hash, key, length);
  if (from == 0) return 0;
  const needed = bytesOf(from) + <f64>recordSize(from) + <f64>toLength;
  if (needed > 4e9 || !makeRoom(<u32>needed)) return -1;
  // Freeing memory may have moved or evicted the source.
  from = entryFind(database, hash, key, length);
  if (from == 0) return -1;
  const isLarge = isLargeAt(from);
  if (isLarge) {
    openRecord(from, database, hash, key, length);
    while (forgetOpen());
  }
  let tree: u32 = 0;
  let scores: u32 = 0;
  if (isLarge) {
    tree = copyTree(recordValue(from) + TREE_AT);
    scores = copyTree(recordValue(from) + SCORES_AT);
    if (tree == 0 || (scores == 0 && load<u32>(recordValue(from), SCORES_AT) != 0)) return -1;
  }
  return place(from, toDatabase, toKey, toLength, tree, scores);
}

/** Writes a copy of the record `from` to another key, using the already copied trees. */
function place(from: u32, toDatabase: u32, toKey: u32, toLength: u32, tree: u32, scores: u32): i32 {
  const bytes = recordValueLength(from);
  const hash = keyHash(toKey, toLength);
  const to = RING
    ? stateWrite(toDatabase, hash, toKey, toLength, bytes)
    : entryWrite(toDatabase, hash, toKey, toLength, bytes, FLAG_OBJECT, recordExpiry(from), 0);
  if (to == 0) return -1;
  const value = recordValue(to);
  memory.copy(value, recordValue(from), bytes);
  let isCopied = true;
  if (isLargeAt(from)) {
    store<u32>(value, tree, TREE_AT);
    store<u32>(value, scores, SCORES_AT);
    if (kindOf(to) == FILTER.kind) store<u32>(value, 0, FILTER_TOKEN_AT);
    if (!RING) noteWhole(to);
    markFields(to);
  } else {
    isCopied = leafOwn(value, value + bytes);
  }
  if (RING) stateAdopt(toDatabase, to, recordExpiry(from));
  return isCopied ? 1 : -1;
}

// ---- Incremental copy of a large collection that the host holds and has opened ----

// @ts-ignore: decorator
@inline
function treeOf(number: u32): u32 {
  return number == 0 ? openTree : openScores;
}

/**
 * Copies the inner nodes of the element tree (`number` 0) or the score tree (1), without the
 * leaves. Returns the top of the copy, or 0 if there is no memory. In a hash, tree 1 orders the
 * fields by expiry, and is copied whole.
 */
export function copyNodes(number: u32): u32 {
  const tree = treeOf(number);
  if (number == 1 && openKind == HASH) return copyTree(tree);
  return copyNode(load<u32>(tree), load<u32>(tree, TREE_HEIGHT));
}

function copyNode(node: u32, height: u32): u32 {
  const bytes = load<u32>(node);
  const copy = takeBlock(bytes);
  if (copy == 0) return 0;
  memory.copy(copy + 8, node + 8, bytes - 8);
  setChildCount(copy, 0);
  if (height == 1) return copy;
  for (let index: u32 = 0; index < childCount(node); index++) {
    const child = copyNode(childAt(node, index), height - 1);
    if (child == 0) {
      releaseTree(copy, height);
      return 0;
    }
    addTo(copy, child);
  }
  return copy;
}

function addTo(node: u32, child: u32): void {
  const index = childCount(node);
  setChildAt(node, index, child);
  setChildCount(node, index + 1);
}

/**
 * Adds copies of up to `most` leaves, starting with the leaf that begins at `rank`. Returns the
 * rank after them, or 0 if there is no memory.
 */
export function copyLeaves(number: u32, top: u32, rank: u32, most: u32): u32 {
  seekRank(treeOf(number), rank);
  let next = rank;
  for (let left = most; left != 0; left--) {
    const copy = copyBlock(block, 0);
    if (copy == 0) return 0;
    addTo(nodeInCopy(top), copy);
    next += leafCount(leaf);
    if (!nextLeaf(true)) break;
  }
  return next;
}

/**
 * Finishes a copy: writes the copied trees and the rest of the source to the target key. Returns
 * the same values as collectionCopy(). The caller must have made the memory available.
 */
export function copyEnd(database: u32, key: u32, length: u32, toDatabase: u32, toKey: u32, toLength: u32, tree: u32, scores: u32): i32 {
  const from = entryFind(database, keyHash(key, length), key, length);
  return from == 0 ? 0 : place(from, toDatabase, toKey, toLength, tree, scores);
}

/** Frees a copy that is no longer needed. */
export function copyDrop(top: u32): void {
  releaseTree(top, load<u32>(top, 12));
}
