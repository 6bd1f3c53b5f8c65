/**
 * Divides a ring into ranges. A range consists of all keys that have the same replicas, in any
 * order. Replicas compare their data range by range.
 */

import { RANGE } from "../../base/layouts/routing.ts";
import type { Placement } from "./placement.ts";
import { lastPosition } from "./position.ts";
import type { Member, ReplicaSet } from "./topology.ts";

export interface Range {
  /** The range's number in the digests of this node's kernel. */
  readonly number: number;
  /** A hash of the members, which is the same on every node. */
  readonly name: number;
  /** The replicas in all datacenters, ordered by index. This node is one of them. */
  readonly members: readonly Member[];
  /** True if some members do not hold the whole range yet, or no longer do. */
  readonly isMoving?: boolean;
}

export interface Ranges {
  /** The ranges that this node is a replica of. */
  readonly own: readonly Range[];
  /**
   * The range number of each element of Placement.sets, or NO_RANGE if this node is not a replica.
   */
  readonly ofSets: readonly number[];
}

/** The range number of keys that this node does not hold. */
export const NO_RANGE = RANGE.none;

export function rangesOf({
  sets,
  topology: { self },
}: Pick<Placement, "sets" | "topology">): Ranges {
  const own: Range[] = [];
  const known = new Map<string, Range>();
  const ofSets = sets.map((set) => {
    // In a large cluster each member is in only a few sets, so the others are skipped first.
    const { local, remote, beside = [] } = set;
    const isIn = (replicas: readonly Member[]) => replicas.includes(self);
    if (!isIn(local) && !remote.some(isIn) && !beside.some(isIn)) return NO_RANGE;
    const members = membersOf(set);
    const isMoving = set.beside !== undefined;
    const text = `${members.map(({ index }) => index).join(",")}${isMoving ? " moving" : ""}`;
    let range = known.get(text);
    if (range === undefined) {
      range = { number: own.length, name: hashOf(text), members, ...(isMoving && { isMoving }) };
      known.set(text, range);
      own.push(range);
    }
    return range.number;
  });
  return { own, ofSets };
}

/** Returns the fraction of all positions in each of this node's ranges, indexed by range number. */
export function sharesOfRanges(placement: Placement): number[] {
  const { own, ofSets } = rangesOf(placement);
  const last = lastPosition(placement.topology.hash);
  const shares = own.map(() => 0);
  let before = -1n;
  for (const { end, set } of placement.intervals) {
    const range = ofSets[set]!;
    if (range !== NO_RANGE) shares[range]! += Number(end - before) / Number(last + 1n);
    before = end;
  }
  return shares;
}

/** Returns the members in all datacenters that receive a set's writes, ordered by index. */
function membersOf({ local, remote, beside = [] }: ReplicaSet): Member[] {
  return [...new Set([...local, ...remote.flat(), ...beside.flat()])].sort(
    (a, b) => a.index - b.index,
  );
}

/** FNV-1a. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  return hash >>> 0;
}

/**
 * Returns the number of bits that select a key's leaf within its range. Each range has 2^14 leaves,
 * unless the leaves of all ranges would take more than 4 MiB per database.
 */
export function leafBitsFor(ranges: number): number {
  let bits = RANGE.leafBits;
  while (bits > MIN_LEAF_BITS && ranges << bits > MAX_LEAVES) bits--;
  return bits;
}

export const MIN_LEAF_BITS = 6;
const MAX_LEAVES = 2 ** 19;
