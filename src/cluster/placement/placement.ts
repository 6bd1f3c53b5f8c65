/**
 * Computes which members hold a key. The kernel routes by tables that are derived from this
 * placement (assembly/kernel/ring/coordinate/route.ts).
 *
 * Each rack holds every key once. With "vnode", a key belongs to the rack's first token at or after
 * the key's token, wrapping around to the first. With "random_slicing", a key belongs to the slice
 * that contains its point. The positions at which the owner changes in any rack divide the ring
 * into intervals, and all keys of an interval have the same replicas.
 */

import { HASH_NAMES, type HashName, wordsOf } from "../../codec/hash.ts";
import type { Token } from "../../codec/token.ts";
import { hashedPart } from "./hash-tag.ts";
import { lastPosition, ringPosition } from "./position.ts";
import { type SlotRange, slotRangesOf } from "./slot-ranges.ts";
import type { Datacenter, Member, Rack, ReplicaSet, Topology } from "./topology.ts";

/** The positions after the previous interval, up to and including `end`. */
export interface Interval {
  readonly end: bigint;
  /** The index of the interval's replicas in Placement.sets. */
  readonly set: number;
}

export interface Placement {
  readonly topology: Topology;
  /**
   * In ascending order and without gaps. The last interval ends at the hash function's last
   * position.
   */
  readonly intervals: readonly Interval[];
  /** The distinct replica sets. The same members in another order are a separate set. */
  readonly sets: readonly ReplicaSet[];
  /** Returns the element of `sets` that holds a key. */
  replicasOf(key: Uint8Array): ReplicaSet;
  /** Returns the element of `intervals` that contains a key. */
  rangeOf(key: Uint8Array): Interval;
  /** Returns the position of a key on the ring, which depends only on the hash function. */
  positionOf(key: Uint8Array): bigint;
  /** The replicas of each Redis Cluster hash slot. Empty unless the hash function is "slot". */
  readonly slotRanges: readonly SlotRange[];
}

/** Hashes a key as the codec does. */
export type HashKey = (name: HashName, key: Uint8Array) => Token;

/**
 * The number of ranges per rack from which a datacenter's ranges are not subdivided. With fewer,
 * each range is divided into one part per rack, and each part has a different first replica. Until
 * the cluster switches to the current format, the first replica is the executor, so every member
 * executes about the same share of the keys even if all racks have the same few tokens.
 */
export const WHOLE_RANGES_FROM = 16;

export function buildPlacement(topology: Topology, hashKey: HashKey): Placement {
  const last = lastPosition(topology.hash);
  const home = topology.datacenters.find(({ name }) => name === topology.self.datacenter)!;
  // A rack that is joining or has left has no owners.
  const ownedIn = ({ racks }: Datacenter) =>
    racks.filter(({ members }) => members.some(({ tokens }) => tokens.length > 0));
  const homeRacks = ownedIn(home);
  const homeIndex = Math.max(
    0,
    homeRacks.findIndex(({ name }) => name === topology.self.rack),
  );
  const local = homeRacks.map((rack) => ownersOf(rack, topology));
  const others = topology.datacenters.filter((datacenter) => datacenter !== home);
  const remote = others.map((datacenter) =>
    rotate(ownedIn(datacenter), homeIndex).map((rack) => ownersOf(rack, topology)),
  );

  const ranges = rangesOf(local, last);
  const pieces = rotatedPieces(ranges, local.length);
  const beside = [home, ...others].map((datacenter) => ownersBeside(datacenter, topology));
  const ends = sortedOnce([
    ...beside.flat(2).flatMap(({ end }) => (end <= last ? [end] : [])),
    ...pieces.map(({ end }) => end),
    ...remote.flat().flatMap((owners) => owners.flatMap(({ end }) => (end <= last ? [end] : []))),
  ]);

  const sets: ReplicaSet[] = [];
  const known = new Map<string, number>();
  const intervals: Interval[] = [];
  const localWalks = local.map(walk);
  const remoteWalks = remote.map((racks) => racks.map(walk));
  const besideWalks = beside.map((racks) => racks.map(walk));
  let piece = 0;
  for (const end of ends) {
    while (pieces[piece]!.end < end) piece++;
    const replicas: ReplicaSet = {
      local: rotate(
        localWalks.map((ownerOf) => ownerOf(end)),
        pieces[piece]!.rotation,
      ),
      remote: remoteWalks.map((walks) => walks.map((ownerOf) => ownerOf(end))),
    };
    const candidate = withBeside(
      replicas,
      besideWalks.map((walks) => walks.map((ownerOf) => ownerOf(end))),
    );
    const name = setName(candidate);
    const set = known.get(name) ?? sets.push(candidate) - 1;
    known.set(name, set);
    if (intervals.at(-1)?.set === set) intervals.pop();
    intervals.push({ end, set });
  }
  const tokenOf = (key: Uint8Array) => hashKey(topology.hash, hashedPart(key, topology.hashTag));
  const rangeOf = (key: Uint8Array): Interval => rangeOfToken(intervals, tokenOf(key));
  return {
    topology,
    intervals,
    sets,
    rangeOf,
    slotRanges: topology.hash === "slot" ? slotRangesOf(intervals, sets) : [],
    positionOf: (key) => ringPosition(tokenOf(key)),
    replicasOf: (key) => sets[rangeOf(key).set]!,
  };
}

/** Returns the index of the set that holds a token. */
export function setOfToken(intervals: readonly Interval[], token: Token): number {
  return rangeOfToken(intervals, token).set;
}

function rangeOfToken(intervals: readonly Interval[], token: Token): Interval {
  const position = ringPosition(token);
  let low = 0;
  let high = intervals.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (intervals[middle]!.end < position) low = middle + 1;
    else high = middle;
  }
  return intervals[low]!;
}

/**
 * Returns the fraction of all positions that each member owns. The fractions of a rack add up to 1.
 */
export function sharesOf({ topology }: Placement): ReadonlyMap<Member, number> {
  const last = lastPosition(topology.hash);
  const shares = new Map<Member, number>(topology.members.map((member) => [member, 0]));
  for (const rack of topology.datacenters.flatMap(({ racks }) => racks)) {
    const owners = ownersOf(rack, topology);
    if (owners.length === 0) continue;
    const ownerOf = walk(owners);
    let before = -1n;
    for (const end of sortedOnce([...owners.map((owner) => owner.end), last])) {
      if (end > last) break;
      const member = ownerOf(end);
      shares.set(member, shares.get(member)! + Number(end - before) / Number(last + 1n));
      before = end;
    }
  }
  return shares;
}

/** Returns the fraction of all keys whose replica set matches a predicate. */
export function shareOfKeys(
  { topology, intervals, sets }: Placement,
  isMeant: (set: ReplicaSet) => boolean,
): number {
  const last = lastPosition(topology.hash);
  const isSetMeant = sets.map(isMeant);
  let share = 0;
  let before = -1n;
  for (const { end, set } of intervals) {
    if (isSetMeant[set]!) share += Number(end - before) / Number(last + 1n);
    before = end;
  }
  return share;
}

/** Returns the kernel's number for a topology's hash function. */
export function hashKind({ hash }: Topology): number {
  return HASH_NAMES.indexOf(hash);
}

/**
 * A member that owns its rack's positions after the previous owner's, up to and including `end`.
 */
interface Owner {
  readonly end: bigint;
  readonly member: Member;
}

function ownersOf(rack: Rack, topology: Topology): Owner[] {
  const table = topology.slices.find(
    (slices) => slices.rack === rack.name && slices.datacenter === rack.members[0]!.datacenter,
  );
  if (table === undefined) {
    return rack.members
      .flatMap((member) => member.tokens.map((token) => ({ end: ringPosition(token), member })))
      .sort((a, b) => compare(a.end, b.end));
  }
  const owners: Owner[] = [];
  for (const { end, member } of table.slices) {
    const position = positionOfPoint(end, topology.hash);
    // A slice that lies between two consecutive tokens contains no position.
    if (owners.at(-1)?.end !== position) owners.push({ end: position, member });
  }
  return owners;
}

/**
 * Returns, by rack, the owners in a datacenter that receive writes but serve no reads while ranges
 * move.
 */
function ownersBeside({ racks }: Datacenter, { moving }: Topology): Owner[][] {
  if (moving === undefined) return [];
  const members = racks.flatMap((rack) => rack.members);
  return racks
    .map(({ name }) =>
      members
        .filter(({ index, rack }) => (moving.racks?.[index] ?? rack) === name)
        .flatMap((member) => (moving.tokens.get(member) ?? []).map((end) => ({ end, member })))
        .sort((a, b) => compare(a.end, b.end)),
    )
    .filter(({ length }) => length > 0);
}

/** Adds to a set those of the given owners that are not already replicas. */
function withBeside(set: ReplicaSet, owners: readonly (readonly Member[])[]): ReplicaSet {
  const beside = owners.map((members, i) => {
    const replicas = i === 0 ? set.local : set.remote[i - 1]!;
    return members.filter((member) => !replicas.includes(member));
  });
  return beside.every((members) => members.length === 0) ? set : { ...set, beside };
}

/** Returns the last position in a slice that ends at `point`. */
function positionOfPoint(point: bigint, hash: HashName): bigint {
  switch (wordsOf(hash)) {
    case 1:
      return point >> 32n;
    case 2:
      return point;
    default:
      return (point << 64n) | ((1n << 64n) - 1n);
  }
}

/** Returns a function that finds the owner of a position. Call it with ascending positions. */
function walk(owners: readonly Owner[]): (position: bigint) => Member {
  let at = 0;
  return (position) => {
    while (at < owners.length && owners[at]!.end < position) at++;
    return (owners[at] ?? owners[0]!).member;
  };
}

/** Returns the ends of the ranges that have the same owners in this datacenter. */
function rangesOf(local: readonly (readonly Owner[])[], last: bigint): bigint[] {
  const ends = local.flat().flatMap(({ end }) => (end <= last ? [end] : []));
  return sortedOnce([...ends, last]);
}

/**
 * A part of a range, and the number of steps by which its replicas are rotated from the order of
 * the racks.
 */
interface Piece {
  readonly end: bigint;
  readonly rotation: number;
}

function rotatedPieces(ranges: readonly bigint[], racks: number): Piece[] {
  const parts = ranges.length < WHOLE_RANGES_FROM * racks ? racks : 1;
  const pieces: Piece[] = [];
  let before = -1n;
  for (const [i, end] of ranges.entries()) {
    for (let part = 1; part <= parts; part++) {
      const cut = before + ((end - before) * BigInt(part)) / BigInt(parts);
      if (cut > (pieces.at(-1)?.end ?? -1n)) {
        pieces.push({ end: cut, rotation: (i + part - 1) % Math.max(1, racks) });
      }
    }
    before = end;
  }
  return pieces;
}

function setName({ local, remote, beside = [] }: ReplicaSet): string {
  const names = (members: readonly Member[]) => members.map(({ index }) => index).join(",");
  return [names(local), ...remote.map(names), "", ...beside.map(names)].join(";");
}

function rotate<Item>(items: readonly Item[], by: number): Item[] {
  return items.map((_, i) => items[(i + by) % items.length]!);
}

function sortedOnce(ends: readonly bigint[]): bigint[] {
  return [...new Set(ends)].sort(compare);
}

function compare(a: bigint, b: bigint): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
