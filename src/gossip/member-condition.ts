/**
 * What only a member itself knows about its ability to store and vote. Members publish it in their
 * records, so that each can compute how many failures the cluster tolerates.
 */
import type { WriteFindings } from "../base/bottlenecks.ts";

export interface MemberCondition extends WriteFindings {
  /** The default read and write consistency levels. Empty if all databases are strict. */
  readonly levels: readonly string[];
  readonly hasDiskFailure: boolean;
  /** True if the member's disk has stopped completing syncs. */
  readonly hasHungDisk?: boolean | undefined;
  /** The member's links that stay broken or slow. Omitted if none is. */
  readonly badLinks?: readonly BadLink[] | undefined;
  /** The reason why the member cannot reach its backend. */
  readonly backendOutage?: string | undefined;
  /** The error with which the backend of a ring's only member refuses commands. */
  readonly backendRefusal?: string | undefined;
  /** True if the member runs no commands because of its clock. */
  readonly hasWrongClock?: boolean | undefined;
  /** True if the member has recently refused a connection because it had reached `maxclients`. */
  readonly isAtMaxClients?: boolean | undefined;
  /** The codes of the health rules that the status must report. Omitted up to release 0.9.0. */
  readonly findings?: readonly string[] | undefined;
  /**
   * True while clients should avoid the member, because it stays unready. Release 0.9.0 sets it only
   * for a member that has stepped aside, and reports it as that.
   */
  readonly hasSteppedAside?: boolean | undefined;
  /** True if the last attempt to write the RDB file failed. */
  readonly hasSaveFailure?: boolean | undefined;
  /** Set if a TLS certificate is not valid: a clause that continues "The member …". */
  readonly certificateProblem?: string | undefined;
  /** Set if the member is near its memory capacity: a clause that continues "The member …". */
  readonly memoryWarning?: string | undefined;
  /** Set if the member is low on disk space: a clause that continues "The member …". */
  readonly diskWarning?: string | undefined;
  /** Set if a configured value is not in effect: a clause that continues "The member …". */
  readonly configurationWarning?: string | undefined;
  /** True if the snapshots or rewrites of the member's data files keep failing. */
  readonly hasRewriteFailure?: boolean | undefined;
  /** True if the member refuses writes because a majority of its strict group lacks disk space. */
  readonly isOutOfDiskSpace?: boolean | undefined;
  /** True if the member refuses writes for lack of memory, in any database. */
  readonly isOutOfMemory?: boolean | undefined;
  /** True if the limit is that of the member's container. Omitted up to release 0.9.0. */
  readonly isContainerFull?: boolean | undefined;
  /** True if that concerns the ring databases. A full member still applies a Raft log. */
  readonly isRingFull?: boolean | undefined;
  /** True with `isRingFull` if the member has more tombstones than keys. */
  readonly isFullOfTombstones?: boolean | undefined;
  /** Also true with `isRingFull`, because a full member misses writes. */
  readonly isCatchingUp: boolean;
  /** True after a restart, until the member may vote on the topology and knows the ACL users. */
  readonly lacksVotes: boolean;
  /**
   * The values of the settings that should be equal in a strict cluster, by their names in CONFIG GET.
   * Omitted without strict databases.
   */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /**
   * The compared settings that the member has by a default which release 0.9.0 does not have. They
   * are not in `settings`, where that release would report them as differences. Omitted without
   * strict databases, and up to release 0.9.0.
   */
  readonly impliedSettings?: Readonly<Record<string, string>> | undefined;
  /** The bytes of data that the container of a strict member holds. Omitted up to release 0.9.0. */
  readonly containerDataBytes?: number | undefined;
  /** The number of strict shards, or 0 without shards. */
  readonly shards: number;
  readonly groups: readonly GroupCondition[];
}

/** A link to a member that is running. `to` is that member's index in the ring. */
export interface BadLink {
  readonly to: number;
  readonly state: "broken" | "slow";
}

/** A Raft group as one of its members sees it. Members are given by their index in the ring. */
export interface GroupCondition {
  /** The name for messages, such as "shard 2". */
  readonly name: string;
  /** A voter that is no longer a member of the ring is -1. */
  readonly voters: readonly number[];
  /**
   * A member that is "copying" votes, but lacks the state. A "returning" member has no log or no
   * vote yet, and a member is "out" after an error.
   */
  readonly state: (typeof GROUP_STATES)[number];
  /** The members that are behind. Only the leader knows them. */
  readonly lagging: readonly number[];
}

const GROUP_STATES = ["leader", "follower", "copying", "returning", "out"] as const;

export const shardName = (number: number): string => `shard ${number}`;

export function isCondition(json: unknown): json is MemberCondition {
  const {
    levels,
    shards,
    groups,
    badLinks = [],
    findings = [],
    settings,
    impliedSettings,
  } = (json ?? {}) as Record<string, unknown>;
  return (
    [levels, findings].every((list) => isListOf(list, (one) => typeof one === "string")) &&
    Number.isInteger(shards) &&
    isListOf(groups, isGroup) &&
    isListOf(badLinks, isBadLink) &&
    hasOnlyTexts(settings) &&
    hasOnlyTexts(impliedSettings)
  );
}

const hasOnlyTexts = (json: unknown): boolean =>
  Object.values(json ?? {}).every((value) => typeof value === "string");

function isBadLink(json: unknown): boolean {
  const { to, state } = (json ?? {}) as Record<string, unknown>;
  return Number.isInteger(to) && typeof state === "string";
}

function isGroup(json: unknown): boolean {
  const { name, voters, state, lagging } = (json ?? {}) as Record<string, unknown>;
  return (
    typeof name === "string" &&
    GROUP_STATES.some((known) => known === state) &&
    isListOf(voters, Number.isInteger) &&
    isListOf(lagging, Number.isInteger)
  );
}

const isListOf = (json: unknown, isElement: (element: unknown) => boolean): boolean =>
  Array.isArray(json) && json.every(isElement);
