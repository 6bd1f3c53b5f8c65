/**
 * Computes how much data a ring can hold. Each rack stores all keys, so a ring is full as soon as
 * one member has reached its memory limit with its share of them.
 */

import type { DocumentMember, TopologyDocument } from "../../cluster/membership/document.ts";
import { lastPosition } from "../../cluster/placement/position.ts";
import type { HashName } from "../../codec/hash.ts";

/** What a set of members and their tokens provides. */
export interface Capacity {
  /** The number of members that store keys. */
  readonly members: number;
  /** The size of one copy of the data at which the first member is full, in bytes. */
  readonly bytes: number;
  /** The probability, from 0 to 1, that two hash tags have different owners. */
  readonly apart: number;
  /** The racks that limit the capacity. */
  readonly smallestRacks: readonly string[];
  /** The capacity after one member has joined each of these racks, in bytes. */
  readonly grownBytes: number;
}

/** The capacity before and after the change of a document. Without a change, `after` is omitted. */
export interface Capacities {
  readonly before: Capacity;
  readonly after?: Capacity | undefined;
}

/** Capacities that differ by less than this factor count as equal, because shares are not exact. */
export const SAME_CAPACITY = 1.03;

/**
 * `limitOf` returns the memory limit of a member in bytes. Returns undefined if a token has a minus
 * sign. Such a cluster cannot change its members while it runs.
 */
export function capacitiesOf(
  { members, change, hash }: TopologyDocument,
  limitOf: (index: number) => number,
): Capacities | undefined {
  if (members.some(({ tokens }) => tokens.some((token) => !/^\d+$/.test(token)))) return undefined;
  const last = lastPosition(hash as HashName);
  const serving = capacityOf(members, limitOf, last);
  if (change === undefined) return { before: serving };
  const swapped = members.map((one) => ({
    ...one,
    tokens: change.beside[one.index] ?? one.tokens,
  }));
  const beside = capacityOf(swapped, limitOf, last);
  const hasSwapped = change.step === "reading" || change.step === "settling";
  return hasSwapped ? { before: beside, after: serving } : { before: serving, after: beside };
}

function capacityOf(
  all: readonly DocumentMember[],
  limitOf: (index: number) => number,
  last: bigint,
): Capacity {
  const members = all.filter(({ tokens }) => tokens.length > 0);
  const hasDatacenters = members.some(({ datacenter }) => datacenter !== members[0]!.datacenter);
  const byRack = new Map<string, DocumentMember[]>();
  for (const member of members) {
    const name = hasDatacenters ? `${member.datacenter}/${member.rack}` : member.rack;
    byRack.set(name, [...(byRack.get(name) ?? []), member]);
  }
  const { ofMembers, ofSets } = sharesOf([...byRack.values()], last);
  const racks = [...byRack].map(([name, mates]) => ({
    name,
    bytes: Math.min(...mates.map(({ index }) => limitOf(index) / (ofMembers.get(index) ?? 0))),
    // The members of a rack get equal shares, whatever their limits.
    grownBytes: (mates.length + 1) * Math.min(...mates.map(({ index }) => limitOf(index))),
  }));
  const bytes = Math.min(...racks.map((rack) => rack.bytes));
  const smallest = racks.filter((rack) => rack.bytes < bytes * SAME_CAPACITY);
  const grown = racks.map((rack) => (smallest.includes(rack) ? rack.grownBytes : rack.bytes));
  return {
    members: members.length,
    bytes: Math.round(bytes),
    apart: ofSets.length === 1 ? 0 : 1 - ofSets.reduce((sum, share) => sum + share ** 2, 0),
    smallestRacks: smallest.map(({ name }) => name).sort(),
    grownBytes: Math.round(Math.min(...grown)),
  };
}

/** Returns the share of the keys of each member, by index, and the share of each replica set. */
function sharesOf(racks: readonly (readonly DocumentMember[])[], last: bigint) {
  const ends = racks
    .flatMap((mates, rack) =>
      mates.flatMap(({ index, tokens }) =>
        tokens.map((end) => ({ rack, index, end: BigInt(end) })),
      ),
    )
    .sort((one, other) => Number(other.end - one.end));
  // The positions after a rack's last token belong to the owner of its first token.
  const owners = racks.map((_, rack) => ends.findLast((end) => end.rack === rack)!.index);
  const ofMembers = new Map<number, number>();
  const ofSets = new Map<string, number>();
  let upTo = last;
  const addDownTo = (end: bigint): void => {
    if (end >= upTo) return;
    const share = Number(upTo - end) / Number(last + 1n);
    for (const index of owners) ofMembers.set(index, (ofMembers.get(index) ?? 0) + share);
    ofSets.set(owners.join(), (ofSets.get(owners.join()) ?? 0) + share);
    upTo = end;
  };
  for (const { rack, index, end } of ends) {
    addDownTo(end);
    owners[rack] = index;
  }
  addDownTo(-1n);
  return { ofMembers, ofSets: [...ofSets.values()] };
}
