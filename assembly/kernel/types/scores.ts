// The tree that maps the members of a large sorted set to their scores. Short members are stored
// whole. A longer member is represented by a 128-bit digest, which is taken to be unique.

import { keyDigest } from "../records/key-digest";
import { elementHash } from "../records/key-hash";
import { scores, size, tree } from "./collection";
import { nameAt, nameLength, openElement, valueAt, valueLength } from "../collections/element";
import { SCORES } from "../collections/kinds";
import { elementAt, leafCount, leafLive } from "../collections/leaf";
import { DIGEST_BYTES } from "../collections/name-hash";
import { leaf, leafEnd } from "../collections/nodes";
import { addIn, findIn, PUT_NOTHING, putIn, removeIn } from "./named";
import { plant, seekEnd, seekRank } from "../collections/tree";

const LONGEST_WHOLE: u32 = DIGEST_BYTES - 1;
const short: u32 = <u32>memory.data(24, 8);

let name: u32 = 0;
let length: u32 = 0;

function nameMember(member: u32, bytes: u32): void {
  name = member;
  length = bytes;
  if (bytes <= LONGEST_WHOLE) return;
  store<u64>(short, elementHash(member, bytes));
  store<u64>(short, keyDigest(member, bytes), 8);
  store<u8>(short, <u8>bytes, 16);
  name = short;
  length = DIGEST_BYTES;
}

/** Returns true if a member has a score, and sets valueAt and valueLength to the stored score. */
export function findScore(member: u32, bytes: u32): bool {
  nameMember(member, bytes);
  return findIn(scores, SCORES, name, length) != 0;
}

/** Stores a member's score, as encoded by putScore(). Returns false if there is no memory. */
export function noteScore(member: u32, bytes: u32, score: u32, scoreBytes: u32): bool {
  nameMember(member, bytes);
  return putIn(scores, SCORES, name, length, score, scoreBytes) != PUT_NOTHING;
}

/** Like noteScore(), for a member that has no score yet. */
export function addScore(member: u32, bytes: u32, score: u32, scoreBytes: u32): bool {
  nameMember(member, bytes);
  return addIn(scores, SCORES, name, length, score, scoreBytes);
}

export function forgetScore(member: u32, bytes: u32): void {
  nameMember(member, bytes);
  removeIn(scores, SCORES, name, length);
}

/** Builds the score tree of a sorted set that has just become large. */
export function plantScores(): bool {
  seekEnd(tree, false);
  if (!plant(scores, leafLive(leaf))) return false;
  for (let rank: u32 = 0; rank < size(); ) {
    seekRank(tree, rank);
    const at = leaf;
    const end = leafEnd;
    for (let index: u32 = 0; index < leafCount(at); index++) {
      openElement(elementAt(at, end, index), true);
      if (!addScore(nameAt, nameLength, valueAt, valueLength)) return false;
    }
    rank += leafCount(at);
  }
  return true;
}
