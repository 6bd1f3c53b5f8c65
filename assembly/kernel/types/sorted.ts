// Sorted sets: members in the order of their scores. A large one has a second tree, from members to
// scores (scores.ts).

import { nameAt, nameLength, openElement, prepare, valueAt, valueLength } from "../collections/element";
import { SORTED_SET } from "../collections/kinds";
import { elementAt, leafFind } from "../collections/leaf";
import { elementsBefore, leaf, leafEnd } from "../collections/nodes";
import { putScore, putScoreOver, readScore, scoreKey, scoreLength, sought } from "../collections/order";
import { mark } from "../collections/readers";
import { GONE_AT } from "../collections/shape";
import { leafPlace, place, removeAt, seek, seekLeaf, seekRank } from "../collections/tree";
import { elementHash } from "../records/key-hash";
import { elementsGo, findSmall, isLarge, removeSmall, root, rootEnd, tree } from "./collection";
import { noteElement, noteGoneElement } from "./notes";
import { putOrdered } from "./ordered";
import { addScore, findScore, forgetScore, noteScore, plantScores } from "./scores";

/** The score of the member that findMember() has found. */
export let foundScore: f64 = 0;

/** Whether the sorted set that is open has a member. */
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
 * Whether a member whose score was found is there: it may have gone with many others
 * (gone-members.ts).
 */
function isStill(member: u32, length: u32): bool {
  return seekMember(member, length, readScore(valueAt, valueLength)) >= 0 && findScore(member, length);
}

/** The rank of a member that is there with this score. */
export function rankOf(member: u32, length: u32, score: f64): u32 {
  if (!isLarge) return findSmall(member, length);
  const index = seekMember(member, length, score);
  return elementsBefore() + index;
}

/**
 * Goes to the leaf of a large sorted set where a member with this score belongs: its place there,
 * -1 where it is not.
 */
function seekMember(member: u32, length: u32, score: f64): i32 {
  sought(scoreKey(score), member, length, 0);
  seekLeaf(tree, SORTED_SET);
  // By its tag it is found without a look at the others.
  return leafFind(leaf, leafEnd, <u32>elementHash(member, length) & 0xff, member, length, true);
}

/** Like findMember(), but opens the member's element rather than its entry in the score tree. */
export function openMember(member: u32, length: u32): bool {
  return findMember(member, length) && (!isLarge || seekMember(member, length, foundScore) >= 0);
}

/** Elements in front of a place in the order: see sought(). */
export function rankOfSought(): u32 {
  if (!isLarge) return leafPlace(root, rootEnd, SORTED_SET);
  seek(tree, SORTED_SET);
  return elementsBefore() + place;
}

/** Adds a member that is not there. False: there is no memory. */
export function addMember(member: u32, length: u32, score: f64): bool {
  const wasLarge = isLarge;
  if (!putInOrder(member, length, score)) return false;
  if (!isLarge) return true;
  if (!wasLarge) return plantScores();
  const value = putScore(score);
  // The score of one that has gone with many others may still be there.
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

/** Removes a member that is there with this score. */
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

/** Gives the member that findMember() has just found another score. False: there is no memory. */
export function moveMember(member: u32, length: u32, from: f64, to: f64): bool {
  if (!isLarge) {
    removeMember(member, length, from);
    return addMember(member, length, to);
  }
  const known = valueAt;
  const bytes = valueLength;
  removeFromTree(member, length, from);
  if (!putInOrder(member, length, to)) return false;
  return (mark == 0 && putScoreOver(known, bytes, to)) || noteScore(member, length, putScore(to), scoreLength);
}

/** Removes the member with a rank. */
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
