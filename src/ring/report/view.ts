/** What operators see of a ring: its members and how they are, as one node knows them, and what that node has counted. */
import type { HistogramCounts } from "../../base/histogram.ts";
import { formatHostPort } from "../../base/host-port.ts";
import type { DescribedGroup } from "../../group/described-group.ts";
import type { AgreedCapability } from "../../link/capability.ts";
import type { LinkCounters } from "../../link/counters.ts";
import type { Health } from "../../members/failure-detector.ts";
import type { MemberLifeState } from "../../members/member-record.ts";
import type { ServerTrouble } from "../../store/backend/server-health.ts";
import type { RingCounter } from "../../store/kernel/kernel-ring.ts";
import type { HintCounts, WaitingHints } from "../hints/hints-view.ts";
import type { ChangeUnderWay } from "../membership/keeper-parts.ts";
import type { MemberCounts, MemberKnowledge } from "../peers/member-links.ts";
import { type Placement, shareOfKeys, sharesOf } from "../placement/placement.ts";
import type { Member } from "../placement/topology.ts";
import type { ConsistencyLevel } from "../quorum/levels.ts";

/**
 * "up"; "fenced": it lacks its last store epoch, so it takes writes, answers no reads and copies its ranges; "catching-up": it copies
 * what it may have missed, and answers reads; "down".
 */
export const MEMBER_STATES = ["up", "catching-up", "fenced", "down"] as const;

export type MemberState = (typeof MEMBER_STATES)[number];

/** A member as the node that tells of it sees it. */
export interface MemberView extends MemberKnowledge {
  readonly member: Member;
  readonly state: MemberState;
  /** Since when it has been up or down, in ms since the epoch. */
  readonly since: number;
  /** Why it is down, or its server refuses commands, as far as the node knows. */
  readonly reason: string | undefined;
  /** What its server says while that refuses commands; undefined: it does not, or there is none. */
  readonly refuses?: string | undefined;
  /** Identity of what it holds. */
  readonly epoch: string | undefined;
  /** The writes that the node keeps for it; undefined of the node itself. */
  readonly hints: WaitingHints | undefined;
  /** What follows is of the session with it; undefined where there is none. */
  readonly link:
    | {
        readonly rttMs: number | undefined;
        /** How far its clock is ahead, in ms. */
        readonly clockOffsetMs: number;
        /** Requests that it has not answered. */
        readonly pendingRequests: number;
        /** Bytes that wait to leave. */
        readonly queuedBytes: number;
        readonly isEncrypted: boolean;
        /** What both sides have agreed on, sorted by name. */
        readonly capabilities: readonly AgreedCapability[];
      }
    | undefined;
}

/** How long requests of clients waited for other members. */
export interface LatencyView {
  readonly level: ConsistencyLevel;
  readonly operation: "read" | "write";
  readonly counts: HistogramCounts;
}

/** A range of tokens that the node is a replica of. */
export interface RangeView {
  /** Its replicas, of every datacenter. */
  readonly members: readonly Member[];
  /** Of the ring: 0 to 1. */
  readonly share: number;
  /** When all replicas were last proven equal, in ms since the epoch; undefined: not since the node began. */
  readonly equalAt: number | undefined;
}

/** What comparing and repairing replicas has come to since the node began. */
export interface RepairView {
  readonly rounds: number;
  readonly failedRounds: number;
  /** Entries that were looked at: none where replicas are equal. */
  readonly visitedEntries: number;
  /** Bytes of the requests that this node made, and of their answers. */
  readonly bytes: number;
  readonly repairedHere: number;
  readonly repairedThere: number;
  readonly collectedTombstones: number;
  readonly ranges: readonly RangeView[];
}

/** How the server behind a node is that refuses commands. */
export interface TroubledServer extends ServerTrouble {
  /** Whether another member reaches one that refuses nothing. */
  readonly isOutdone: boolean;
}

export interface RingView {
  readonly placement: Placement;
  /** Why the node coordinates no requests; undefined: it does. */
  readonly refusal: string | undefined;
  /** Why it takes no writes, though it coordinates: its disk is full; undefined: it does. */
  readonly writeRefusal: string | undefined;
  readonly isFenced: boolean;
  /** How the server behind the node is while that refuses commands; undefined: it does not, or there is none. */
  readonly trouble?: TroubledServer | undefined;
  /** Whether the node has just started, and waits for a quorum of the replicas of every range to be reached. */
  readonly isGathering: boolean;
  /** Whether it lacks other members only because they start after it, as the pods of a StatefulSet do. */
  readonly awaitsLater: boolean;
  /** Whether the node gossips, and has heard of no other member yet. */
  readonly isJoining: boolean;
  /** Whether the node reaches a quorum of the replicas of no range. */
  readonly isCutOff: boolean;
  /** Members that join or leave now; undefined, or left out: none do. */
  readonly change?: ChangeUnderWay | undefined;
  /** Every member, the node itself too, in the order of their indexes. */
  members(): readonly MemberView[];
  /** What the kernel has counted, by name; `plus`: position among several of that name. */
  counter(name: RingCounter, plus?: number): number;
  readonly linkCounters: LinkCounters;
  /** Records that the node has copied to catch up, and pages of records that it has served to others. */
  readonly copiedRecords: number;
  readonly servedPages: number;
  readonly memberCounts: MemberCounts;
  /** Writes that were kept for members. */
  readonly hintCounts: HintCounts;
  latencies(): readonly LatencyView[];
  /** A text: why replicas are not compared. */
  repairs(): RepairView | string;
}

/** The page /ring: a view as JSON, which `ringlet ring` and `ringlet status` read. */
export interface RingDescription {
  readonly cluster: string;
  readonly digest: string;
  readonly hash: string;
  /** The two characters; empty for none. */
  readonly hashTag: string;
  readonly distribution: string;
  readonly coordinating: boolean;
  /** Why it does not coordinate; empty where it does. */
  readonly refusal: string;
  /** Why it takes no writes, though it coordinates; empty where it does. */
  readonly writeRefusal: string;
  readonly fenced: boolean;
  /** The share of the keys, from 0 to 1, of whose replicas in its datacenter it reaches no quorum. */
  readonly withoutQuorum: number;
  /** Index of the node that tells this. */
  readonly self: number;
  readonly members: readonly MemberDescription[];
  /** The change of the members that is under way; left out where none is. */
  readonly change?: ChangeUnderWay | undefined;
  /** Why the replicas of ranges are not compared; empty: they are. */
  readonly repairOff: string;
  readonly ranges: readonly RangeDescription[];
  /** Strict databases; left out where there are none. */
  readonly strict?: DescribedGroup | undefined;
}

export interface RangeDescription {
  /** Indexes of its replicas. */
  readonly members: readonly number[];
  readonly share: number;
  readonly equalAt: number | null;
}

export interface MemberDescription {
  readonly index: number;
  readonly datacenter: string;
  readonly rack: string;
  readonly address: string;
  readonly tokens: readonly string[];
  /** Of the ring, in its rack: 0 to 1. */
  readonly share: number;
  readonly state: MemberState;
  readonly since: number;
  readonly reason: string | null;
  /** What its server says while that refuses commands; left out while it does not. */
  readonly refuses?: string | undefined;
  readonly epoch: string | null;
  /** What the member says of itself. */
  readonly life: MemberLifeState | null;
  /** Whether it answers anybody, since when in ms since the epoch, why that is thought, and how surprising its silence is. */
  readonly health: Health | null;
  readonly healthSince: number | null;
  readonly healthReason: string | null;
  readonly phi: number | null;
  readonly rttMs: number | null;
  readonly clockOffsetMs: number | null;
  readonly pendingRequests: number | null;
  readonly queuedBytes: number | null;
  readonly encrypted: boolean | null;
  /** What both sides of the link have agreed on, by name; left out by a node that tells no such thing. */
  readonly capabilities?: Readonly<Record<string, string>> | null;
  /** Writes that are kept for it, their bytes, and when the oldest was written, in ms since the epoch. */
  readonly hints: number | null;
  readonly hintBytes: number | null;
  readonly hintsSince: number | null;
  /** No more are kept, for lack of room. */
  readonly hintsFull: boolean | null;
}

export function describeRing(view: RingView): RingDescription {
  const { topology } = view.placement;
  const shares = sharesOf(view.placement);
  const repairs = view.repairs();
  const members = view.members();
  const isOff = typeof repairs === "string";
  const down = new Set(members.flatMap(({ member, state }) => (state === "down" ? [member] : [])));
  return {
    cluster: topology.cluster,
    digest: topology.digest,
    hash: topology.hash,
    hashTag: String.fromCharCode(...(topology.hashTag ?? [])),
    distribution: topology.distribution,
    coordinating: view.refusal === undefined,
    refusal: view.refusal ?? "",
    writeRefusal: view.writeRefusal ?? "",
    fenced: view.isFenced,
    withoutQuorum: shareOfKeys(view.placement, ({ local }) => {
      const reached = local.filter((member) => !down.has(member)).length;
      return reached * 2 <= local.length;
    }),
    self: topology.self.index,
    members: members.map(
      ({ member, state, since, reason, refuses, epoch, life, finding, hints, link }) => ({
        index: member.index,
        datacenter: member.datacenter,
        rack: member.rack,
        address: formatHostPort(member.address),
        tokens: member.tokenTexts,
        share: shares.get(member)!,
        state,
        since,
        reason: reason ?? null,
        refuses,
        epoch: epoch ?? null,
        life: life ?? null,
        health: finding?.health ?? null,
        healthSince: finding?.since ?? null,
        healthReason: finding?.reason ?? null,
        phi: finding?.phi ?? null,
        rttMs: link?.rttMs ?? null,
        clockOffsetMs: link?.clockOffsetMs ?? null,
        pendingRequests: link?.pendingRequests ?? null,
        queuedBytes: link?.queuedBytes ?? null,
        encrypted: link?.isEncrypted ?? null,
        capabilities: link === undefined ? null : textsOf(link.capabilities),
        hints: hints?.hints ?? null,
        hintBytes: hints?.bytes ?? null,
        hintsSince: hints?.since ?? null,
        hintsFull: hints?.isFull ?? null,
      }),
    ),
    ...(view.change && { change: view.change }),
    repairOff: isOff ? repairs : "",
    ranges: (isOff ? [] : repairs.ranges).map(({ members, share, equalAt }) => ({
      members: members.map(({ index }) => index),
      share,
      equalAt: equalAt ?? null,
    })),
  };
}

const textsOf = (agreed: readonly AgreedCapability[]): Readonly<Record<string, string>> =>
  Object.fromEntries(agreed.map(({ name, text }) => [name, text]));

/** The page /cluster_describe of Dynomite: a member's name and host are its host, `token` its first token as a number. */
export function describeCluster({ placement }: RingView): unknown {
  return {
    dcs: placement.topology.datacenters.map(({ name, racks }) => ({
      name,
      racks: racks.map((rack) => ({
        name: rack.name,
        servers: rack.members.map(({ address, tokenTexts }) => ({
          name: address.host,
          host: address.host,
          port: address.port,
          token: jsonToken(tokenTexts[0]!),
        })),
      })),
    })),
  };
}

/** A number where JSON can hold it exactly, else its digits. */
function jsonToken(text: string): number | string {
  const number = Number(text);
  return Number.isSafeInteger(number) ? number : text;
}
