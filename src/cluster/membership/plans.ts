/**
 * Plans a membership change, in which any number of members join and leave. The plan assigns the
 * new token ranges. It is refused if it would remove a complete copy of the data without the
 * operator's consent. Errors are RingletErrors with code RING_BUSY or RING_REFUSED and a message
 * that says what to do.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import { addressKey, formatHostPort, type HostPort } from "../../base/host-port.ts";
import { shellWord } from "../../base/shell-word.ts";
import type { HashName } from "../../codec/hash.ts";
import { digestOf } from "../placement/digest.ts";
import { nameOf } from "../placement/peer-list.ts";
import { lastPosition } from "../placement/position.ts";
import { balanced } from "./balance.ts";
import {
  type DocumentMember,
  isPiloted,
  type TopologyChange,
  type TopologyDocument,
} from "./document.ts";
import { type Beginning, begun, refused, requireQuiet } from "./edits.ts";
import { indexFor } from "./indexes.ts";
import { rackToAdd, spareFor } from "./rack-changes.ts";

/** Describes a node that wants to join the cluster. */
export interface JoinOptions {
  /** The address at which other members will reach the node. */
  readonly address: HostPort;
  /**
   * Identifies the node where addresses are recycled. If omitted, a node at the address of a member
   * that is down is taken for that member.
   */
  readonly instance?: string | undefined;
  readonly datacenter?: string | undefined;
  readonly rack?: string | undefined;
  /** The node's strict databases, as formatted by strictNameOf(). Omitted if it has none. */
  readonly strict?: string | undefined;
}

/**
 * A joining member. `instead` is the index of a leaving member whose ranges it takes over
 * unchanged.
 */
export interface Comer extends JoinOptions {
  readonly instead?: number | undefined;
  /** The wording of a refusal, if the joining member has no flags. */
  readonly advice?: Advice | undefined;
}

export interface MemberPlan {
  readonly comes: readonly Comer[];
  /** The indexes of the leaving members. */
  readonly goes: readonly number[];
  /** The groups whose loss the operator has accepted. */
  readonly lost?: readonly string[] | undefined;
  /** The copies of the data that may be removed: racks ("datacenter/rack") and datacenters. */
  readonly copies?: readonly string[] | undefined;
  /** See TopologyChange for this field and the next two. */
  readonly givenUp?: readonly number[] | undefined;
  readonly awaited?: readonly number[] | undefined;
  readonly patienceMs?: number | undefined;
  /** See WantedChange. */
  readonly refillsRack?: boolean | undefined;
  /** True if all members support reused indexes, moves to another rack, and `movesVotesLate`. */
  readonly mayReassign?: boolean | undefined;
}

/** Returns the document that starts the planned change. */
export function planned(
  document: TopologyDocument,
  plan: MemberPlan,
  beginning: Beginning,
): TopologyDocument {
  requireQuiet(document);
  const { goes, lost = [], copies = [], givenUp = [], awaited, patienceMs } = plan;
  let after = document;
  /** Maps the index of each replaced member to the index of its replacement. */
  const heirs = new Map<number, number>();
  const come: DocumentMember[] = [];
  for (const comer of plan.comes) {
    const member = memberOf(after, comer, plan, beginning);
    if (comer.instead !== undefined) heirs.set(comer.instead, member.index);
    come.push(member);
    after = including(after, member);
  }
  const going = document.members.filter(({ index }) => goes.includes(index));
  const mayRefill = plan.refillsRack && plan.mayReassign && come.length === 0 && going.length === 1;
  const spare = mayRefill ? spareFor(document, going[0]!) : undefined;
  if (spare === undefined) requireCopies(document, after, goes, copies);
  const racks = new Map([...come, ...going].map((member) => [rackOf(member), member]));
  return begun(after, beginning, {
    what: describeChange(come, going, heirs),
    comes: come.map(({ index }) => index),
    goes,
    ...(plan.mayReassign && movesVotesLate(document, come, going) && { movesVotesLate: true }),
    ...(lost.length > 0 && { lost }),
    ...(givenUp.length > 0 && { givenUp }),
    ...(awaited !== undefined && { awaited }),
    ...(patienceMs !== undefined && { patienceMs }),
    beside: Object.assign(
      {},
      ...[...racks.values()].map((one) => sharesIn(after, one, goes, heirs)),
    ),
    ...(spare && moveOf(document, spare, going[0]!)),
  });
}

/**
 * Returns true if a cancellation could remove a majority of a Raft group's voters, or if the
 * autopilot may cancel the change because of a further failure.
 */
function movesVotesLate(
  { members, shards }: TopologyDocument,
  come: readonly DocumentMember[],
  going: readonly DocumentMember[],
): boolean {
  // A shard may have a single voter, however large the cluster is.
  if (shards !== undefined && come.length > 0 && going.length > 0) return true;
  if ([...come, ...going].some(({ instance }) => instance !== undefined)) return true;
  return come.length >= (members.length < 3 ? 1 : 2);
}

/** Adds a member to a document, and marks its index as used. */
function including(document: TopologyDocument, member: DocumentMember): TopologyDocument {
  const { members, next, free } = document;
  return {
    ...document,
    members: [...members, member].sort((one, other) => one.index - other.index),
    next: Math.max(next, member.index + 1),
    ...(free && { free: free.filter(({ index }) => index !== member.index) }),
  };
}

/** Gives the ranges of `spare` to the others in its rack, and the rack of `leaving` to `spare`. */
function moveOf(
  document: TopologyDocument,
  spare: DocumentMember,
  leaving: DocumentMember,
): Pick<TopologyChange, "what" | "beside" | "racks"> {
  return {
    what: describeChange(
      [{ ...spare, rack: leaving.rack }],
      [leaving],
      new Map([[leaving.index, spare.index]]),
    ),
    beside: {
      ...sharesIn(document, spare, [spare.index], new Map()),
      [spare.index]: leaving.tokens,
      [leaving.index]: [],
    },
    racks: { [spare.index]: leaving.rack },
  };
}

/** Plans the addition of one member, which takes over ranges from the others in its rack. */
export const withMember = (
  document: TopologyDocument,
  joining: JoinOptions,
  beginning: Beginning,
) => planned(document, { comes: [joining], goes: [] }, beginning);

/** Plans the removal of one member, whose ranges go to the others in its rack. */
export const withoutMember = (
  document: TopologyDocument,
  { index }: DocumentMember,
  beginning: Beginning,
) => planned(document, { comes: [], goes: [index] }, beginning);

/** Returns the display name of a rack, "datacenter/rack". */
export const rackOf = ({ datacenter, rack }: Pick<DocumentMember, "datacenter" | "rack">): string =>
  `${datacenter}/${rack}`;

function memberOf(
  document: TopologyDocument,
  comer: Comer,
  plan: MemberPlan,
  beginning: Beginning,
): DocumentMember {
  const { next, members, cluster, version } = document;
  const { goes, mayReassign = false } = plan;
  const { instance } = comer;
  const key = addressKey(comer.address);
  // Only its instance distinguishes a joining member from a leaving member at the same address.
  const yieldsAddress = (member: DocumentMember) =>
    goes.includes(member.index) && instance !== undefined && instance !== member.instance;
  if (members.some((member) => addressKey(member.address) === key && !yieldsAddress(member))) {
    const name = formatHostPort(comer.address);
    throw refused(
      `${name} is already the address of a member: give the new member a different address`,
    );
  }
  const { datacenter, rack } = placeFor(document, comer, plan);
  const index = indexFor(document, datacenter, mayReassign);
  return {
    index,
    datacenter,
    rack,
    address: comer.address,
    ...(instance !== undefined && { instance }),
    tokens: [],
    id: digestOf([["ringlet member 2", cluster, String(index), beginning.id]]),
    place: `${datacenter}/${rack}/member${index}${index < next ? `v${version + 1}` : ""}`,
  };
}

/** Chooses a joining member's datacenter and rack: by default a missing rack, or the smallest. */
function placeFor(
  document: TopologyDocument,
  { instead, advice, ...joining }: Comer,
  { goes, copies = [] }: MemberPlan,
): Pick<DocumentMember, "datacenter" | "rack"> {
  const { members } = document;
  const former = members.find(({ index }) => index === instead);
  if (former !== undefined) return former;
  const staying = members.filter(({ index }) => !goes.includes(index));
  const candidates = staying.length === 0 ? members : staying;
  const datacenters = [...new Set(candidates.map((member) => member.datacenter))];
  if (joining.datacenter === undefined && datacenters.length !== 1) {
    throw refused(
      `there are several datacenters: give ${flagName(advice, "--datacenter")}, one of ${datacenters.join(", ")}. In a plan, write the address as host:port:rack:datacenter`,
    );
  }
  const datacenter = joining.datacenter ?? datacenters[0]!;
  if (joining.rack !== undefined) return { datacenter, rack: joining.rack };
  const racks = new Map<string, number>();
  for (const member of members) {
    if (member.datacenter !== datacenter) continue;
    // A rack whose members all leave is the smallest, unless the operator wants to remove it.
    const stays = !goes.includes(member.index);
    if (!stays && copies.includes(rackOf(member))) continue;
    racks.set(member.rack, (racks.get(member.rack) ?? 0) + (stays ? 1 : 0));
  }
  if (racks.size === 0) {
    throw refused(
      `there is no datacenter ${datacenter}, only ${datacenters.join(", ")}: to create a datacenter, also give ${flagName(advice, "--rack")}`,
    );
  }
  const [[smallest]] = [...racks].sort(
    ([rack, size], [other, otherSize]) => size - otherSize || (rack < other ? -1 : 1),
  ) as [[string, number]];
  return { datacenter, rack: rackToAdd(document, datacenter, goes) ?? smallest };
}

/** Returns the new tokens of the members whose tokens change in the rack of `one`. */
function sharesIn(
  { hash, members }: TopologyDocument,
  one: DocumentMember,
  goes: readonly number[],
  heirs: ReadonlyMap<number, number>,
): TopologyChange["beside"] {
  const mates = members.filter((mate) => rackOf(mate) === rackOf(one));
  const staying = mates.map(({ index }) => index).filter((index) => !goes.includes(index));
  const owned = new Map(
    mates
      .filter(({ tokens }) => tokens.length !== 0)
      .map(({ index, tokens }) => [heirs.get(index) ?? index, tokens.map(positionOf)]),
  );
  const isHandedOver = owned.size === staying.length && staying.every((index) => owned.has(index));
  let next: ReadonlyMap<number, readonly bigint[]> = new Map();
  if (isHandedOver) next = owned;
  else if (staying.length > 0) next = balanced(owned, staying, lastPosition(hash as HashName));
  return Object.fromEntries(
    mates.flatMap(({ index, tokens }) => {
      const after = (next.get(index) ?? []).map(String);
      return after.join() === tokens.join() ? [] : [[index, after]];
    }),
  );
}

function positionOf(token: string): bigint {
  if (/^\d+$/.test(token)) return BigInt(token);
  throw refused(`the token ${token} has a minus sign: such members cannot change while they run`);
}

/**
 * Throws if the change removes a complete copy of the data that is not listed in `accepted`. Also
 * throws if a datacenter gains or loses more than one rack, because the old and new quorums might
 * then not overlap.
 */
function requireCopies(
  before: TopologyDocument,
  after: TopologyDocument,
  goes: readonly number[],
  accepted: readonly string[],
): void {
  const staying = after.members.filter(({ index }) => !goes.includes(index));
  const datacenters = new Set(before.members.map(({ datacenter }) => datacenter));
  for (const datacenter of datacenters) {
    const racksIn = (members: readonly DocumentMember[]) =>
      new Set(members.flatMap((one) => (one.datacenter === datacenter ? one.rack : [])));
    const [old, next] = [racksIn(before.members), racksIn(staying)];
    const lost = [...old].filter((rack) => !next.has(rack));
    const isOver = next.size === 0;
    if (isOver && staying.length === 0) {
      throw refused("without its last members the cluster would lose all data: stop them instead");
    }
    const changes = lost.length + [...next].filter((rack) => !old.has(rack)).length;
    if (changes > 1 && !isOver) {
      throw refused(
        `racks of ${datacenter} must be added or removed one at a time, so that each quorum overlaps the previous quorum: split this into several changes`,
      );
    }
    const name = isOver ? datacenter : `${datacenter}/${lost[0]}`;
    if (lost.length === 0 || accepted.includes(name)) continue;
    const loss = isOver
      ? `datacenter ${datacenter} would have no member, so its clients would have no local data`
      : `rack ${lost[0]} would have no member: ${datacenter} would keep ${copies(next.size)} of all keys in place of ${old.size}, and ${bearing(next.size)}`;
    const remedy = isOver ? "Accept it" : "Replace it by another member, or accept it";
    throw refused(`${loss}. ${remedy} with --lose-copy ${shellWord(name)}`);
  }
}

const copies = (count: number): string => (count === 1 ? "1 copy" : `${count} copies`);

function bearing(racks: number): string {
  const dead = Math.ceil(racks / 2) - 1;
  return dead === 0 ? "no member could fail without an error" : `${dead} could fail at a time`;
}

/** Returns a human-readable description of a change, which names the members if there are few. */
function describeChange(
  come: readonly DocumentMember[],
  going: readonly DocumentMember[],
  heirs: ReadonlyMap<number, number>,
): string {
  const ofOwners = isPiloted({ members: [...come, ...going] });
  const at = ({ rack, datacenter }: DocumentMember) =>
    ofOwners ? "the owners" : `rack ${rack} of ${datacenter}`;
  const texts = [
    ...come.map((member) => {
      const former = going.find(({ index }) => heirs.get(index) === member.index);
      return former === undefined
        ? `${nameOf(member)} joins ${at(member)}`
        : `${nameOf(member)} takes the place of ${nameOf(former)}${ofOwners ? "" : ` in ${at(member)}`}`;
    }),
    ...going
      .filter(({ index }) => !heirs.has(index))
      .map((member) => `${nameOf(member)} leaves ${at(member)}`),
  ];
  if (texts.length <= MOST_NAMED) return texts.join(", ");
  return `${come.length} ${ofOwners ? "owners" : "members"} join, and ${going.length} leave`;
}

const MOST_NAMED = 4;
