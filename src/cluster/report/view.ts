/**
 * Monitoring types for a ring: the members and their state as one node sees them, and that node's
 * counters.
 */

import type { HistogramCounts } from "../../base/histogram.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { LATEST_RING_FORMAT } from "../../base/ring-format.ts";
import type { Health } from "../../gossip/failure-detector.ts";
import type { MemberCondition } from "../../gossip/member-condition.ts";
import type { MemberLifeState } from "../../gossip/member-record.ts";
import type { DescribedGroup } from "../../group/status/described-group.ts";
import type { DescribedShards } from "../../group/status/described-shards.ts";
import type { AgreedCapability } from "../../link/capability.ts";
import type { LinkCounters } from "../../link/counters.ts";
import type { RingCounter } from "../../store/kernel/kernel-ring.ts";
import type { ChangeUnderWay } from "../membership/keeper-parts.ts";
import type { DatacenterLag } from "../peers/lag-report.ts";
import type { MemberCounts, MemberKnowledge } from "../peers/member-links.ts";
import { type Placement, shareOfKeys, sharesOf } from "../placement/placement.ts";
import type { Member } from "../placement/topology.ts";
import type { ConsistencyLevel } from "../quorum/levels.ts";
import type { FormatBlocker, FormatView } from "../ring-api.ts";
import { type BadLinkDescription, badLinksAmong } from "./bad-links.ts";
import { type DifferingSetting, differingSettings } from "./differing-settings.ts";
import type { HintCounts, WaitingHints } from "./hints-view.ts";
import { publishedAddresses } from "./published-addresses.ts";
import type { Handover } from "./quorums.ts";
import { RequestQuorums } from "./request-quorums.ts";
import { type ToleranceReport, tolerancesOf, unknownTolerance } from "./tolerance.ts";

/** The tombstones of this node. */
export interface TombstoneReport {
  readonly keys: number;
  readonly elements: number;
  /** How long freeing has been overdue in the slowest range, in ms. 0 if it is on schedule. */
  readonly overdueMs: number;
  /** The replicas that are down or fenced, and therefore prevent freeing. */
  readonly waitingFor: readonly Member[];
  /** The estimated time until the memory limit is reached, in ms, if tombstones pile up for them. */
  readonly fullInMs?: number | undefined;
}

/** The autopilot's status report on the application instances. */
export interface AutopilotDescription {
  /** The peer addresses of the instances that can replace a member. */
  readonly standbys: readonly string[];
  /** Describes another cluster that discovery has found. */
  readonly conflict?: string | undefined;
  /** The machine of each member whose instance has reported, by index. Older releases omit it. */
  readonly machines?: Readonly<Record<number, string | undefined>>;
  /** True if the instance has the option `machine`, so that the verdict counts machines. */
  readonly namesMachines?: boolean;
}

/** The state of a ring whose members are the regions of regionalObject(). */
export interface RegionsDescription {
  readonly primary: string;
  /** The regions that have not confirmed the writes of the reporting region. */
  readonly behind: readonly string[];
  /** The listed regions that are not members yet, and the retired regions that still are. */
  readonly joining: readonly string[];
  readonly retiring: readonly string[];
  /** The reason why the last attempt to add or remove a region has failed. */
  readonly problem?: string | undefined;
}

/**
 * The states of a member:
 * - "up": connected and current.
 * - "catching-up": serves reads while it copies writes that it may have missed.
 * - "fenced": has lost its last store epoch. It accepts writes, but serves no reads while it copies
 *   its ranges.
 * - "down": not connected.
 */
export const MEMBER_STATES = ["up", "catching-up", "fenced", "down"] as const;

export type MemberState = (typeof MEMBER_STATES)[number];

/** A member as the reporting node sees it. */
export interface MemberView extends MemberKnowledge {
  readonly member: Member;
  readonly state: MemberState;
  /** True if a majority of its datacenter finds the member slow. */
  readonly isSlow?: boolean | undefined;
  /** See MemberDescription.handover. */
  readonly handover?: Handover | undefined;
  /** When the member came up or went down, in ms since the Unix epoch. */
  readonly since: number;
  /** The reason why the member is down or its backend rejects commands, if known. */
  readonly reason: string | undefined;
  /**
   * The error with which the member's backend rejects commands. Undefined if the backend accepts
   * commands or there is no backend.
   */
  readonly refuses?: string | undefined;
  /** True if the backend answers no reads either. */
  readonly refusesReads?: boolean | undefined;
  /** The store epoch, which identifies the member's copy of the data. */
  readonly epoch: string | undefined;
  /** The hints that this node has queued for the member. Undefined for this node. */
  readonly hints: WaitingHints | undefined;
  /** Details of the session with the member. Undefined if there is no session. */
  readonly link:
    | {
        readonly rttMs: number | undefined;
        /** How far the member's clock is ahead of this node's clock, in ms. */
        readonly clockOffsetMs: number;
        /** The number of requests that the member has not answered yet. */
        readonly pendingRequests: number;
        /** The number of bytes waiting to be sent. */
        readonly queuedBytes: number;
        readonly isEncrypted: boolean;
        /** The negotiated capabilities, sorted by name. */
        readonly capabilities: readonly AgreedCapability[];
      }
    | undefined;
}

/** A histogram of the time that client requests waited for other members. */
export interface LatencyView {
  readonly level: ConsistencyLevel;
  readonly operation: "read" | "write";
  readonly counts: HistogramCounts;
}

/** A token range that this node replicates. */
export interface RangeView {
  /** The replicas of the range in all datacenters. */
  readonly members: readonly Member[];
  /** The range's share of the ring, from 0 to 1. */
  readonly share: number;
  /**
   * When all replicas were last verified to be equal, in ms since the Unix epoch. Undefined if that
   * has not happened since the node started.
   */
  readonly equalAt: number | undefined;
}

/** Anti-entropy repair statistics since the node started. */
export interface RepairView {
  readonly rounds: number;
  readonly failedRounds: number;
  /** The number of entries examined. No entries are examined while the replicas are equal. */
  readonly visitedEntries: number;
  /** The total size in bytes of this node's repair requests and their responses. */
  readonly bytes: number;
  readonly repairedHere: number;
  readonly repairedThere: number;
  readonly collectedTombstones: number;
  readonly ranges: readonly RangeView[];
}

export interface RingView {
  /** Set by the autopilot, if it runs this member. */
  autopilot?: AutopilotDescription | undefined;
  readonly placement: Placement;
  /** The reason why the node does not coordinate requests. Undefined if it does. */
  readonly refusal: string | undefined;
  /**
   * The reason why the node rejects writes while still coordinating (its disk is full). Undefined
   * if it accepts writes.
   */
  readonly writeRefusal: string | undefined;
  readonly isFenced: boolean;
  /** True while the node waits for the other nodes of `--peers` to form a cluster. */
  readonly isFounding?: boolean;
  /** True if the node uses gossip and has not discovered another member yet. */
  readonly isJoining: boolean;
  /** The membership change in progress, if any. */
  readonly change?: ChangeUnderWay | undefined;
  /** The ring format. Undefined if the data is stored in backends. */
  readonly format?: FormatView | undefined;
  /** Returns all members, including this node, ordered by index. */
  members(): readonly MemberView[];
  /**
   * Returns a kernel counter. `plus` is the offset within a group of counters that share the name.
   */
  counter(name: RingCounter, plus?: number): number;
  readonly linkCounters: LinkCounters;
  /**
   * The number of records that this node has copied to catch up. `servedPages` counts the pages of
   * records that it has sent to other members.
   */
  readonly copiedRecords: number;
  readonly servedPages: number;
  /** How often executors have moved away from a slow member or back to it. */
  readonly handovers?: number | undefined;
  readonly memberCounts: MemberCounts;
  /** Hinted handoff counters. */
  readonly hintCounts: HintCounts;
  /** The replication lag to each other datacenter. */
  readonly datacenterLags?: readonly DatacenterLag[];
  latencies(): readonly LatencyView[];
  /** Returns the repair statistics, or a string that explains why repair is disabled. */
  repairs(): RepairView | string;
  readonly tombstones?: TombstoneReport | undefined;
}

/**
 * The JSON of the /ring endpoint and of RINGLET DESCRIBE, which `ringlet ring` and `ringlet status`
 * read.
 */
export interface RingDescription {
  readonly cluster: string;
  readonly digest: string;
  readonly hash: string;
  /** The two hash tag delimiters. Empty if there is no hash tag. */
  readonly hashTag: string;
  readonly distribution: string;
  readonly coordinating: boolean;
  /** The reason why the node does not coordinate requests. Empty if it does. */
  readonly refusal: string;
  /** Present if a running member cannot connect to this starting node, because the clocks differ. */
  readonly clocksDiffer?: true;
  /** Present while the node waits for the other nodes of `--peers` to form a cluster. */
  readonly founding?: true;
  /** Present if the node has founded its own ring, although its options name other members. */
  readonly separate?: true;
  /**
   * The reason why the node rejects writes while still coordinating. Empty if it accepts writes.
   */
  readonly writeRefusal: string;
  readonly fenced: boolean;
  /**
   * The fraction of keys, from 0 to 1, of which too few replicas answer for the node's default
   * consistency levels, or most replicas in its datacenter are down.
   */
  readonly withoutQuorum: number;
  /** The fraction of further keys of which too few replicas can store a write. Omitted if 0. */
  readonly withoutStorage?: number;
  /** Omitted unless the autopilot runs the member. */
  readonly autopilot?: AutopilotDescription | undefined;
  /** Omitted unless the members are regions. */
  readonly regions?: RegionsDescription | undefined;
  /** The failures that the cluster survives. Omitted by older releases. */
  readonly tolerance?: ToleranceReport | undefined;
  /** The index of the reporting node. */
  readonly self: number;
  readonly members: readonly MemberDescription[];
  /** The links between running members that stay broken or slow. Omitted if there are none. */
  readonly badLinks?: readonly BadLinkDescription[] | undefined;
  /** The settings that should be equal on all members, but are not. Omitted if there are none. */
  readonly differingSettings?: readonly DifferingSetting[] | undefined;
  /** The replication lag to each other datacenter. Omitted if there is none. */
  readonly datacenters?: readonly DatacenterLag[] | undefined;
  /** The membership change in progress. Omitted if there is none. */
  readonly change?: ChangeUnderWay | undefined;
  /** The reason why anti-entropy repair is disabled. Empty if repair is enabled. */
  readonly repairOff: string;
  readonly ranges: readonly RangeDescription[];
  /** This node's tombstones. Omitted if it has only those of keys, and nothing delays freeing them. */
  readonly tombstones?: TombstoneDescription | undefined;
  /** The ring format. Omitted by older releases, and if the data is stored in backends. */
  readonly format?: FormatDescription | undefined;
  /** The Raft group of the strict databases. Omitted if there are no strict databases. */
  readonly strict?: DescribedGroup | undefined;
  /**
   * The reason why the Raft group of the strict databases has not started. Omitted if it has, or if
   * there are no strict databases.
   */
  readonly strictPending?: string | undefined;
  /** Present if only --accept-data-loss can start that group. */
  readonly awaitsAcceptance?: true;
  /** Omitted without strict shards. With them, `strict` describes the shard of this member. */
  readonly shards?: DescribedShards | undefined;
  /** The state that an operator has set at /state. Omitted if it is "normal". */
  readonly servingState?: string | undefined;
}

export interface FormatDescription {
  /** The format in use. */
  readonly current: number;
  /** The newest format that the reporting node supports. */
  readonly latest: number;
  /** The members that prevent the switch to the newest format, by index. */
  readonly blockers: readonly {
    readonly member: number;
    readonly reason: FormatBlocker["reason"];
  }[];
  /** The steps that an operator must take for the cluster to switch. Empty after the switch. */
  readonly pending: string;
  /** Present if the cluster has left an older format since the reporting node started. */
  readonly upgraded?: true;
}

export interface RangeDescription {
  /** The member indexes of the range's replicas. */
  readonly members: readonly number[];
  readonly share: number;
  readonly equalAt: number | null;
}

/** The fields of a member's description that repeat a field of its condition, unless that is unset. */
const CONDITION_FIELDS = {
  findings: "findings",
  slowWrites: "slowWrites",
  bottlenecks: "bottlenecks",
  blockedBy: "blockedBy",
  atMaxClients: "isAtMaxClients",
  steppedAside: "hasSteppedAside",
  saveFailed: "hasSaveFailure",
  certificateProblem: "certificateProblem",
  memoryWarning: "memoryWarning",
  diskWarning: "diskWarning",
  configurationWarning: "configurationWarning",
  rewriteFailed: "hasRewriteFailure",
  outOfDiskSpace: "isOutOfDiskSpace",
  outOfMemory: "isOutOfMemory",
  containerFull: "isContainerFull",
  fullOfTombstones: "isFullOfTombstones",
  diskFailed: "hasDiskFailure",
  wrongClock: "hasWrongClock",
} as const;

type ConditionFields = {
  readonly [Field in keyof typeof CONDITION_FIELDS]?: MemberCondition[(typeof CONDITION_FIELDS)[Field]];
};

export interface MemberDescription extends ConditionFields {
  readonly index: number;
  readonly datacenter: string;
  readonly rack: string;
  /** The address for other members. */
  readonly address: string;
  /** The last known address for Redis clients. Omitted if the member has published none. */
  readonly clientAddress?: string | undefined;
  /** The http(s) URL of the member's console. Omitted if the member has published none. */
  readonly consoleUrl?: string | undefined;
  readonly tokens: readonly string[];
  /** The member's share of the ring within its rack, from 0 to 1. */
  readonly share: number;
  readonly state: MemberState;
  readonly since: number;
  readonly reason: string | null;
  /** The error with which the member's backend rejects commands. Omitted if there is no error. */
  readonly refuses?: string | undefined;
  /** True if a majority of its datacenter finds the member slow. Omitted otherwise. */
  readonly slow?: boolean;
  /** Omitted unless the autopilot is promoting the member, or has taken its data away. */
  readonly handover?: Handover | undefined;
  readonly epoch: string | null;
  /** The lifecycle state that the member reports. */
  readonly life: MemberLifeState | null;
  /**
   * The failure detector's result. The next three fields give the time of the last change (in ms
   * since the Unix epoch), the reason, and the suspicion level (phi).
   */
  readonly health: Health | null;
  readonly healthSince: number | null;
  readonly healthReason: string | null;
  readonly phi: number | null;
  readonly rttMs: number | null;
  readonly clockOffsetMs: number | null;
  readonly pendingRequests: number | null;
  readonly queuedBytes: number | null;
  readonly encrypted: boolean | null;
  /**
   * The capabilities negotiated on the link, by name. Omitted by nodes that do not report
   * capabilities.
   */
  readonly capabilities?: Readonly<Record<string, string>> | null;
  /**
   * The number of hints queued for the member. The next two fields give their size in bytes and the
   * time of the oldest hint, in ms since the Unix epoch.
   */
  readonly hints: number | null;
  readonly hintBytes: number | null;
  readonly hintsSince: number | null;
  /** True if there is no space for more hints. */
  readonly hintsFull: boolean | null;
}

export interface TombstoneDescription extends Omit<TombstoneReport, "waitingFor"> {
  /** The indexes of the replicas that prevent freeing, because they are down or fenced. */
  readonly waitingFor: readonly number[];
}

export function describeRing(view: RingView): RingDescription {
  const { topology } = view.placement;
  const shares = sharesOf(view.placement);
  const repairs = view.repairs();
  const { tombstones, datacenterLags = [] } = view;
  // An owner that has handed over keeps its link for a moment, and must not count as down afterwards.
  const members = view
    .members()
    .filter(({ member }) => !member.isPiloted || topology.members.includes(member));
  const isOff = typeof repairs === "string";
  const badLinks = badLinksAmong(members);
  const differing = differingSettings(members);
  const quorums = new RequestQuorums(view.placement, members);
  const withoutStorage = shareOfKeys(view.placement, (set) => quorums.lacksStorage(set));
  return {
    cluster: topology.cluster,
    digest: topology.digest,
    hash: topology.hash,
    hashTag: String.fromCharCode(...(topology.hashTag ?? [])),
    distribution: topology.distribution,
    coordinating: view.refusal === undefined,
    refusal: view.refusal ?? "",
    ...(view.isFounding && { founding: true }),
    writeRefusal: view.writeRefusal ?? "",
    fenced: view.isFenced,
    withoutQuorum: shareOfKeys(view.placement, (set) => quorums.lacksQuorum(set)),
    ...(withoutStorage > 0 && { withoutStorage }),
    tolerance: view.isFounding
      ? unknownTolerance("the cluster has not formed yet")
      : tolerancesOf(view, members),
    ...(view.autopilot && { autopilot: view.autopilot }),
    self: topology.self.index,
    members: members.map(
      ({
        member,
        state,
        since,
        reason,
        isSlow,
        handover,
        condition,
        refuses,
        epoch,
        life,
        finding,
        hints,
        link,
        ...published
      }) => ({
        index: member.index,
        datacenter: member.datacenter,
        rack: member.rack,
        address: formatHostPort(member.address),
        ...publishedAddresses(member.address.host, published),
        tokens: member.tokenTexts,
        share: shares.get(member)!,
        state,
        since,
        reason: reason ?? null,
        refuses,
        ...(isSlow && { slow: true }),
        ...(handover && { handover }),
        ...describeCondition(condition),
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
    ...(badLinks.length > 0 && { badLinks }),
    ...(differing.length > 0 && { differingSettings: differing }),
    ...(datacenterLags.length > 0 && { datacenters: datacenterLags }),
    ...(view.change && { change: view.change }),
    ...(view.format && { format: describeFormat(view.format) }),
    ...(tombstones !== undefined &&
      (tombstones.elements > 0 ||
        (tombstones.keys > 0 &&
          (tombstones.waitingFor.length > 0 || tombstones.overdueMs > 0))) && {
        tombstones: { ...tombstones, waitingFor: tombstones.waitingFor.map(({ index }) => index) },
      }),
    repairOff: isOff ? repairs : "",
    ranges: (isOff ? [] : repairs.ranges).map(({ members, share, equalAt }) => ({
      members: members.map(({ index }) => index),
      share,
      equalAt: equalAt ?? null,
    })),
  };
}

function describeCondition(condition: MemberCondition | undefined): ConditionFields {
  const fields = Object.entries(CONDITION_FIELDS).map(([field, name]) => [
    field,
    condition?.[name],
  ]);
  return Object.fromEntries(fields.filter(([, value]) => value));
}

function describeFormat({
  current,
  blockers,
  hasUpgraded,
  pending = "",
}: FormatView): FormatDescription {
  return {
    current,
    latest: LATEST_RING_FORMAT,
    blockers: blockers.map(({ member, reason }) => ({ member: member.index, reason })),
    pending,
    ...(hasUpgraded && { upgraded: true }),
  };
}

const textsOf = (agreed: readonly AgreedCapability[]): Readonly<Record<string, string>> =>
  Object.fromEntries(agreed.map(({ name, text }) => [name, text]));

/**
 * Returns the response of Dynomite's /cluster_describe endpoint. `name` and `host` are both the
 * member's host, and `token` is its first token as a number.
 */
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

/** Returns the token as a number if JSON can represent it exactly, and otherwise as a string. */
function jsonToken(text: string): number | string {
  const number = Number(text);
  return Number.isSafeInteger(number) ? number : text;
}
