// Sorted sets: members in the order of their scores. A large one has a second tree, from members to
// scores (scores.ts).

import { nameAt, nameLength, openElement, prepare, valueAt, valueLength } from "../collections/element";
import { SORTED_SET } from "../collections/kinds";
import { elementAt, leafFind } from "../collections/leaf";
import { elementsBefore, leaf, leafEnd } from "../collections/nodes";
import { putScore, putScoreOver, readScore, scoreKey, scoreLength, sought } from "../collections/order";
import { GONE_AT } from "../collections/shape";
import { leafPlace, place, removeAt, seek, seekLeaf, seekRank } from "../collections/tree";
import { elementHash } from "../records/key-hash";
import { elementsGo, findSmall, isLarge, mayOverwrite, removeSmall, root, rootEnd, tree } from "./collection";
import { noteElement, noteGoneElement } from "./notes";
import { putOrdered } from "./ordered";
import { addScore, findScore, forgetScore, noteScore, plantScores } from "./scores";

/** The score of the member that findMember() has found. */
export let foundScore: f64 = 0;

/** Returns true if the open sorted set contains a member, and sets `foundScore`. */
export function findMember(member: u32, length: u32): bool {
  if (isLarge) {
    if (!findScore(member, length)) return false;
    if (load<u32>(root, GONE_AT) != 0 && !isStill(member, length)) return false;
  } else if (findSmall(member, length) < 0) {
    return false;
  }
  foundScore = readScore(valueAt, valueLength);
  return true;
}

/**
 * Returns true if a member whose score was found still exists. A bulk removal may have left a stale
 * score (gone-members.ts).
 */
function isStill(member: u32, length: u32): bool {
  return seekMember(member, length, readScore(valueAt, valueLength)) >= 0 && findScore(member, length);
}

/** Returns the rank of an existing member with this score. */
export function rankOf(member: u32, length: u32, score: f64): u32 {
  if (!isLarge) return findSmall(member, length);
  const index = seekMember(member, length, score);
  return elementsBefore() + index;
}

/**
 * Moves to the leaf of a large sorted set in which a member with this score belongs. Returns the
 * member's index in the leaf, or -1 if it is not there.
 */
function seekMember(member: u32, length: u32, score: f64): i32 {
  sought(scoreKey(score), member, length, 0);
  seekLeaf(tree, SORTED_SET);
  // The tag finds the member without reading the other elements.
  return leafFind(leaf, leafEnd, <u32>elementHash(member, length) & 0xff, member, length, true);
}

/** Like findMember(), but opens the member's element rather than its entry in the score tree. */
export function openMember(member: u32, length: u32): bool {
  return findMember(member, length) && (!isLarge || seekMember(member, length, foundScore) >= 0);
}

/** Returns the number of elements before the position set by sought(). */
export function rankOfSought(): u32 {
  if (!isLarge) return leafPlace(root, rootEnd, SORTED_SET);
  seek(tree, SORTED_SET);
  return elementsBefore() + place;
}

/** Adds a member that does not exist yet. Returns false if there is no memory. */
export function addMember(member: u32, length: u32, score: f64): bool {
  const wasLarge = isLarge;
  if (!putInOrder(member, length, score)) return false;
  if (!isLarge) return true;
  if (!wasLarge) return plantScores();
  const value = putScore(score);
  // A bulk removal may have left a stale score for this member.
  if (load<u32>(root, GONE_AT) != 0) return noteScore(member, length, value, scoreLength);
  return addScore(member, length, value, scoreLength);
}

function putInOrder(member: u32, length: u32, score: f64): bool {
  const value = putScore(score);
  if (!prepare(member, length, value, scoreLength, true)) return false;
  sought(scoreKey(score), member, length, 0);
  if (!putOrdered(false)) return false;
  noteElement(member, length, value, scoreLength);
  return true;
}

/** Removes an existing member with this score. */
export function removeMember(member: u32, length: u32, score: f64): void {
  if (isLarge) {
    noteGoneElement(member, length);
    forgetScore(member, length);
    removeFromTree(member, length, score);
    return;
  }
  removeSmall(findSmall(member, length));
}

function removeFromTree(member: u32, length: u32, score: f64): void {
  const index = seekMember(member, length, score);
  elementsGo(index, 1);
  removeAt(tree, SORTED_SET, index);
}

/**
 * Changes the score of the member that findMember() just found. Returns false if there is no
 * memory.
 */
export function moveMember(member: u32, length: u32, from: f64, to: f64): bool {
  if (!isLarge) {
    removeMember(member, length, from);
    return addMember(member, length, to);
  }
  const known = valueAt;
  const bytes = valueLength;
  removeFromTree(member, length, from);
  if (!putInOrder(member, length, to)) return false;
  return (mayOverwrite(known, bytes) && putScoreOver(known, bytes, to)) || noteScore(member, length, putScore(to), scoreLength);
}

/** Removes the member at `rank`. */
export function removeRank(rank: u32): void {
  if (!isLarge) {
    removeSmall(rank);
    return;
  }
  seekRank(tree, rank);
  openElement(elementAt(leaf, leafEnd, place), true);
  const name = nameAt;
  const length = nameLength;
  noteGoneElement(name, length);
  forgetScore(name, length);
  seekRank(tree, rank);
  elementsGo(place, 1);
  removeAt(tree, SORTED_SET, place);
}
