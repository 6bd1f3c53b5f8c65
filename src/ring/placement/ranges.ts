/**
 * The ranges of a ring: all keys that the same members are replicas of, in whatever order, are one
 * range. Replicas compare what they hold range by range.
 */
import type { Placement } from "./placement.ts";
import { lastPosition } from "./position.ts";
import type { Member, ReplicaSet } from "./topology.ts";

export interface Range {
  /** Its number in the digests of this node's kernel. */
  readonly number: number;
  /** The same on every node: a hash of who is in it. */
  readonly name: number;
  /** All replicas, of every datacenter, by their index; this node is one of them. */
  readonly members: readonly Member[];
  /** Some of them do not hold all of it yet, or not any more. */
  readonly isMoving?: boolean;
}

export interface Ranges {
  /** Those that this node is a replica of. */
  readonly own: readonly Range[];
  /**
   * The number of each set's range, by the set's place in Placement.sets; NO_RANGE where this node
   * is no replica.
   */
  readonly ofSets: readonly number[];
}

/** In the place of a range's number: none. */
export const NO_RANGE = 0xffff;

export function rangesOf({
  sets,
  topology: { self },
}: Pick<Placement, "sets" | "topology">): Ranges {
  const own: Range[] = [];
  const known = new Map<string, Range>();
  const ofSets = sets.map((set) => {
    // Of a thousand members each has a few sets.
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

/**
 * The share of all positions that each of the ranges of this node has, from 0 to 1, by its number.
 */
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

/** All that take writes of a set, of every datacenter, by their index. */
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
 * Bits that say in which leaf of its range a key counts, for so many ranges: 2^14 leaves each as
 * long as those of all take no more than 4 MiB for each database.
 */
export function leafBitsFor(ranges: number): number {
  let bits = MAX_LEAF_BITS;
  while (bits > MIN_LEAF_BITS && ranges << bits > MAX_LEAVES) bits--;
  return bits;
}

export const MAX_LEAF_BITS = 14;
export const MIN_LEAF_BITS = 6;
const MAX_LEAVES = 2 ** 19;
