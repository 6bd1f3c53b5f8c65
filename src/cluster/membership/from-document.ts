/** Converts a topology document into the Topology that one of its members uses. */
import { type HashName, wordsOf } from "../../codec/hash.ts";
import { parseToken } from "../../codec/token.ts";
import { digestOf } from "../placement/digest.ts";
import type { Member } from "../placement/member.ts";
import { ringPosition } from "../placement/position.ts";
import { groupByPlace, type Topology } from "../placement/topology.ts";
import type { DocumentMember, Step, TopologyDocument } from "./document.ts";

/**
 * Builds the topology for the member with index `self`. If `before`, the previous topology, is
 * given, its Member objects are updated in place and keep their addresses.
 */
export function topologyFrom(
  document: TopologyDocument,
  self: number,
  before?: Topology,
): Topology {
  const hash = document.hash as HashName;
  const known = new Map<string, Member>(before?.members.map((member) => [member.id, member]));
  const leaving = document.change?.step === "waiting" ? [] : (document.change?.goes ?? []);
  const members = document.members.map((member) => {
    const same = known.get(member.id);
    const next = memberOf(member, hash, same);
    const isLeaving = leaving.includes(member.index);
    if (isLeaving || same?.isLeaving) Object.assign(next, { isLeaving });
    return same === undefined ? next : Object.assign(same, { ...next, address: same.address });
  });
  const byIndex = new Map(members.map((member) => [member.index, member]));
  // Members that have left can still be referenced for a while.
  const gone = new Set(document.gone.map(({ id }) => id));
  const former = [...(before?.former ?? []), ...(before?.members ?? [])].filter(
    ({ index, id }) => gone.has(id) && !byIndex.has(index),
  );
  const { change, hashTag } = document;
  return {
    cluster: document.cluster,
    hash,
    formerHash: document.formerHash,
    distribution: "vnode",
    slices: [],
    hashTag: hashTag === "" ? undefined : [hashTag.charCodeAt(0), hashTag.charCodeAt(1)],
    members,
    former,
    memberAt: (index) => byIndex.get(index) ?? former.find((member) => member.index === index),
    datacenters: groupByPlace(members.toSorted(byPlace)),
    self: byIndex.get(self) ?? before!.self,
    moving:
      change === undefined || change.step === "waiting"
        ? undefined
        : { tokens: tokensBeside(document, byIndex), racks: change.racks, answers: false },
    // Version 0 describes the configured members, so it has the digest of their configuration.
    digest:
      document.version === 0
        ? document.origin
        : digestOf([["ringlet topology 2", document.cluster, String(document.version)]]),
    origin: document.origin,
  };
}

/** Returns true if no membership change lies between two documents, or is under way in either. */
export const isSameRing = (one: TopologyDocument, other: TopologyDocument): boolean =>
  (one.change ?? other.change) === undefined &&
  one.began === other.began &&
  one.hash === other.hash &&
  one.origin === other.origin;

/**
 * Returns true if two documents are steps of the same change and assign every range to the same
 * owners.
 */
export function haveSameOwners(one: TopologyDocument, other: TopologyDocument): boolean {
  const [a, b] = [one.change, other.change];
  return a !== undefined && a.id === b?.id && SHARES[a.step] === SHARES[b.step];
}

/** Steps with the same number have the same owners, and the same additional write targets. */
const SHARES: Readonly<Record<Step, number>> = {
  waiting: 0,
  writing: 1,
  copying: 1,
  reading: 2,
  settling: 2,
};

/**
 * Returns the tokens for which members receive writes during a change, in addition to those that
 * they serve reads for. Only racks in which tokens change are included.
 */
function tokensBeside(
  { change, hash, members }: TopologyDocument,
  byIndex: ReadonlyMap<number, Member>,
): NonNullable<Topology["moving"]>["tokens"] {
  const beside = change?.beside ?? {};
  const rackOf = ({ datacenter, rack }: DocumentMember) => `${datacenter}:${rack}`;
  const racks = new Set(members.flatMap((one) => (one.index in beside ? rackOf(one) : [])));
  for (const one of members) {
    const rack = change?.racks?.[one.index];
    if (rack !== undefined) racks.add(rackOf({ ...one, rack }));
  }
  const words = wordsOf(hash as HashName);
  return new Map(
    members.flatMap((one) => {
      if (!racks.has(rackOf(one))) return [];
      const member = byIndex.get(one.index)!;
      const tokens = beside[one.index]?.map((token) => parseToken(token, words)) ?? member.tokens;
      return [[member, tokens.map(ringPosition)] as const];
    }),
  );
}

/** Builds a Member. `before` is the same member in the previous topology, if it existed. */
function memberOf(member: DocumentMember, hash: HashName, before: Member | undefined): Member {
  const { index, id, place, address, datacenter, rack } = member;
  // Avoid parsing unchanged tokens again, because there may be tens of thousands of them.
  const tokens =
    before?.tokenTexts === member.tokens
      ? before.tokens
      : member.tokens.map((token) => parseToken(token, wordsOf(hash)));
  return {
    index,
    id,
    place,
    ...(member.instance !== undefined && { isPiloted: true }),
    address,
    datacenter,
    rack,
    tokens,
    tokenTexts: member.tokens,
    firstToken: undefined,
  };
}

/** Orders members by datacenter and rack name, so that the racks keep their original order. */
function byPlace(one: Member, other: Member): number {
  const [a, b] = [one, other].map(({ datacenter, rack }) => `${datacenter}\n${rack}`);
  return a === b ? one.index - other.index : a! < b! ? -1 : 1;
}
