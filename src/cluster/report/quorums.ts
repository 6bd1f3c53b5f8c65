/** Lists every set of members of which the cluster needs a quorum, and the state of each member. */

import { formatHostPort } from "../../base/host-port.ts";
import { type GroupCondition, shardName } from "../../gossip/member-condition.ts";
import type { DatacenterLag } from "../peers/lag-report.ts";
import type { MemberKnowledge } from "../peers/member-links.ts";
import type { Placement } from "../placement/placement.ts";
import type { Member } from "../placement/topology.ts";
import { majority, neededReplicas, neededToWrite, parseLevel } from "../quorum/levels.ts";
import type { FormatView } from "../ring-api.ts";
import type { WaitingHints } from "./hints-view.ts";
import { isLagging } from "./lag-texts.ts";
import { publishedAddresses } from "./published-addresses.ts";

export interface Quorum {
  /** Names the set and its size, such as "shard 2 has 3 voters". */
  readonly text: string;
  readonly participants: readonly Participant[];
  /** The number of participants without which requests fail. */
  readonly needed: number;
  /** The datacenter of a replica set. Omitted for voters. */
  readonly datacenter?: string;
  /** Omitted if the quorum stores no data of clients. */
  readonly data?: {
    /** The members with a copy, in all datacenters. */
    readonly holders: readonly Participant[];
    /** The number of copies that a write has when it is acknowledged. */
    readonly acknowledged: number;
  };
}

export interface Participant {
  /** The member's index. Omitted for a voter that is no longer a member. */
  readonly index?: number;
  readonly name: string;
  readonly machine: string;
  /** The reason why the member does not count. */
  readonly fault: Fault | undefined;
}

export interface Fault {
  readonly text: string;
  /**
   * A member that is "slow" or "behind" still responds, although the cluster cannot rely on it. One
   * that is "returning" from a restart or has "failed" does not. Only "absent" hides its data.
   */
  readonly kind: "slow" | "behind" | "returning" | "failed" | "absent";
  readonly isOfMemory?: true;
  /** Set if the member serves no clients, but still stores data. Its copy then counts. */
  readonly isOfClients?: true;
  /** Set if the member's disk has stopped completing syncs. */
  readonly isOfSyncs?: true;
}

export const responds = (fault: Fault | undefined): boolean =>
  fault === undefined || fault.kind === "slow" || fault.kind === "behind";

const failed = (text: string): Fault => ({ kind: "failed", text });
const absent = (text: string): Fault => ({ kind: "absent", text });
const OUT_OF_MEMORY: Fault = { ...failed("is out of memory"), isOfMemory: true };
const HUNG_DISK: Fault = { ...failed("has a disk that does not respond"), isOfSyncs: true };
const NOT_READY: Fault = { kind: "slow", text: "is not ready" };
const ONLY_NOT_READY: Fault = { ...NOT_READY, isOfClients: true };
const BEHIND: Fault = { kind: "behind", text: "is catching up" };
const RETURNING: Fault = { kind: "returning", text: "cannot vote yet" };
const FENCED: Fault = { kind: "returning", text: "is fenced until it has copied its data" };
const WRONG_CLOCK: Fault = { kind: "slow", text: "has a wrong clock" };
const TAKING_OVER: Fault = { kind: "behind", text: "is becoming an owner" };
const HANDED_OVER: Fault = { kind: "behind", text: "has handed over" };
const REMOVED: Participant = { name: "a voter", machine: "", fault: absent("has been removed") };

/** The parts of a RingView that determine the quorums. */
export interface QuorumSource {
  readonly placement: Placement;
  readonly format?: FormatView | undefined;
  readonly datacenterLags?: readonly DatacenterLag[];
  readonly autopilot?:
    | { readonly machines?: Readonly<Record<number, string | undefined>> }
    | undefined;
}

/**
 * An owner's part in a change of the autopilot. While it is "starting" or has "left", the cluster
 * does not depend on it, and a missing link is no failure. One that is "taking-over" needs its links,
 * but may not have its votes yet.
 */
export type Handover = "starting" | "taking-over" | "left";

/** The parts of a MemberView that determine whether the member counts. */
export interface SeenMember extends MemberKnowledge {
  readonly member: Member;
  readonly state: string;
  readonly isSlow?: boolean | undefined;
  readonly refuses?: string | undefined;
  readonly refusesReads?: boolean | undefined;
  readonly handover?: Handover | undefined;
  /** Defaults to the host of the member's peer address. */
  readonly machine?: string | undefined;
  readonly hints: WaitingHints | undefined;
}

type Views = ReadonlyMap<number, SeenMember>;

/** Returns the address at which an operator reaches a member. */
export const operatorAddress = (view: MemberKnowledge & Pick<SeenMember, "member">): string =>
  publishedAddresses(view.member.address.host, view).clientAddress ??
  formatHostPort(view.member.address);

export const machineOf = ({ machine, member }: SeenMember): string =>
  machine ?? member.address.host.toLowerCase();

export const isReachable = ({ state, finding }: SeenMember): boolean =>
  state !== "down" && finding?.health !== "suspect" && finding?.health !== "dead";

/** Returns true if the cluster expects no link to the member at this step of a handover. */
export const isInTransit = ({ handover }: Pick<SeenMember, "handover">): boolean =>
  handover === "starting" || handover === "left";

/** Requires the condition of this node, and of every other reachable member. */
export function quorumsOf(ring: QuorumSource, members: readonly SeenMember[]): Quorum[] {
  const views = new Map(members.map((view) => [view.member.index, view]));
  const self = views.get(ring.placement.topology.self.index)!;
  return [
    ...(self.condition!.levels.length > 0 ? rangeQuorums(ring, views, self) : []),
    ...groupQuorums(views, self),
    // A ring of backends has no format, and serves without votes on members and users.
    ...(ring.format === undefined ? [] : metadataQuorums(members)),
  ];
}

/** `fault` concerns only one quorum. The more serious of it and the member's own fault counts. */
function participant(view: SeenMember, fault?: Fault): Participant {
  const own = faultOf(view);
  return {
    index: view.member.index,
    name: operatorAddress(view),
    machine: machineOf(view),
    fault: responds(own) ? (handoverFault(view, fault) ?? own) : own,
  };
}

/** An owner that comes or goes as planned adds no tolerance before it has its data and votes. */
function handoverFault(view: SeenMember, fault: Fault | undefined): Fault | undefined {
  if (view.handover === undefined) return fault;
  if (view.handover === "left") return HANDED_OVER;
  return view.handover === "starting" || fault !== undefined ? TAKING_OVER : undefined;
}

function faultOf(view: SeenMember): Fault | undefined {
  if (!isReachable(view) && !isInTransit(view)) {
    return absent(view.state === "down" ? "is down" : "is not responding");
  }
  if (view.condition?.hasDiskFailure) return failed("cannot write to its disk");
  if (view.condition?.hasHungDisk) return HUNG_DISK;
  if (view.refuses !== undefined) return failed("has a backend that refuses commands");
  // Such a member serves no clients, but may still store and vote.
  if (view.condition?.hasSteppedAside) return view.isSlow ? NOT_READY : ONLY_NOT_READY;
  return view.isSlow ? { kind: "slow", text: "is slow" } : undefined;
}

/** Returns a quorum for each replica set in each datacenter. */
function rangeQuorums(ring: QuorumSource, views: Views, self: SeenMember): Quorum[] {
  const { sets, topology } = ring.placement;
  const lagging = (ring.datacenterLags ?? []).filter(isLagging).map((lag) => lag.datacenter);
  const replicas = new Map<number, Participant>();
  for (const [index, view] of views) {
    const isOwed = view.member.datacenter === self.member.datacenter && Boolean(view.hints?.hints);
    const isBehind = view.state !== "up" || view.condition?.isCatchingUp || isOwed;
    const lag = isBehind ? BEHIND : view.condition?.hasWrongClock ? WRONG_CLOCK : undefined;
    replicas.set(index, participant(view, view.condition?.isRingFull ? OUT_OF_MEMORY : lag));
  }
  const replicaOf = ({ index }: Member) => replicas.get(index)!;
  // A fenced member answers no reads, which the next owner of a moving range need not do.
  const ownerOf = (member: Member) => {
    const view = views.get(member.index)!;
    const replica = replicaOf(member);
    return view.state === "fenced" && responds(replica.fault) ? participant(view, FENCED) : replica;
  };
  return sets.flatMap(({ local, remote, beside = [] }) =>
    [local, ...remote].flatMap((owners, at) => {
      if (owners.length === 0) return [];
      const { datacenter } = owners[0]!;
      const next = beside[at] ?? [];
      const coordinators = [
        ...owners.map(({ index }) => views.get(index)!),
        ...(at === 0 ? [self] : []),
      ];
      const levelsAt = (position: number) =>
        coordinators.map(
          ({ condition = self.condition! }) =>
            parseLevel(condition.levels[position] ?? "") ?? "DC_QUORUM",
        );
      const reads = levelsAt(0).map((level) => neededReplicas(level, owners.length) + next.length);
      const writes = levelsAt(1).map((level) => neededToWrite(level, owners.length, next.length));
      const holders = [local, ...remote]
        .flat()
        .filter((one) => one.datacenter === datacenter || !lagging.includes(one.datacenter));
      const where = topology.datacenters.length > 1 ? ` in ${datacenter}` : "";
      const copies = owners.length === 1 ? "only one copy" : `${owners.length} copies`;
      return {
        text: `each key has ${copies}${where}${next.length > 0 ? ` and ${next.length} more while it moves` : ""}`,
        datacenter,
        participants: [...owners.map(ownerOf), ...next.map(replicaOf)],
        needed: Math.max(...reads, ...writes),
        data: {
          holders: holders.map(replicaOf),
          acknowledged: Math.max(1, Math.min(...writes) - next.length),
        },
      };
    }),
  );
}

function groupQuorums(views: Views, self: SeenMember): Quorum[] {
  const groups = new Map<string, Map<SeenMember, GroupCondition>>();
  // A shard counts even if none of its members has ever reported.
  for (let shard = 0; shard < self.condition!.shards; shard++)
    groups.set(shardName(shard), new Map());
  for (const view of views.values()) {
    for (const group of view.condition?.groups ?? []) {
      groups.set(group.name, (groups.get(group.name) ?? new Map()).set(view, group));
    }
  }
  return Array.from(groups, ([name, reports]) => groupQuorum(name, reports, views));
}

function groupQuorum(
  name: string,
  reports: ReadonlyMap<SeenMember, GroupCondition>,
  views: Views,
): Quorum {
  const current = [...reports].flatMap(([view, report]) => (isReachable(view) ? report : []));
  const ofLeader = current.find(({ state }) => state === "leader");
  const { voters = [] } =
    ofLeader ?? [...current, ...reports.values()].find((one) => one.voters.length > 0) ?? {};
  const participants = voters.map((index) => {
    const view = views.get(index);
    if (view === undefined) return REMOVED;
    const { state = "out" } = reports.get(view) ?? {};
    if (state === "out") return participant(view, failed(`does not take part in ${name}`));
    if (state === "returning") return participant(view, RETURNING);
    // The members of other shards forward writes to this one, which refuses them.
    const { shards, isOutOfMemory } = view.condition!;
    if (shards > 1 && isOutOfMemory) return participant(view, OUT_OF_MEMORY);
    const isBehind = state === "copying" || ofLeader?.lagging.includes(index);
    return participant(view, isBehind ? BEHIND : undefined);
  });
  const needed = majority(voters.length);
  return {
    text: `${name} has ${votersText(voters.length)}`,
    participants,
    needed,
    data: { holders: participants, acknowledged: needed },
  };
}

function metadataQuorums(members: readonly SeenMember[]): Quorum[] {
  const quorumOf = (what: string, voters: readonly SeenMember[]): Quorum => ({
    text: `${what} have ${votersText(voters.length)}`,
    participants: voters.map((view) =>
      participant(view, view.condition?.lacksVotes ? RETURNING : undefined),
    ),
    needed: majority(voters.length),
  });
  const owners = members.filter(({ member }) => member.tokens.length > 0);
  return [quorumOf("membership changes", owners), quorumOf("changes to ACL users", members)];
}

const votersText = (count: number): string =>
  ["no known voter", "only one voter"][count] ?? `${count} voters`;
