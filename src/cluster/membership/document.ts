/**
 * The topology document, which records the membership that the members have agreed on. Its versions
 * form a sequence, and at most one change is in progress at a time. A cluster that is configured
 * with static member lists has no document until its first membership change.
 *
 * A change proceeds in steps. Each step is a new version, and members can work together if they are
 * at most one version apart.
 *
 *   waiting    All members learn of the joining members, whose processes start. A change
 *              without a joining member skips this step.
 *   writing    Writes go to both the current and the new owners.
 *   copying    The new owners copy the earlier writes. Members that do not yet write to both
 *              are disconnected.
 *   reading    Reads go to the new owners. Writes still go to both.
 *   settling   Members that still read from the former owners are disconnected. Leaving members
 *              drain their clients.
 *   (done)     Only the new owners remain.
 */
import type { HostPort } from "../../base/host-port.ts";

export const STEPS = ["waiting", "writing", "copying", "reading", "settling"] as const;
export type Step = (typeof STEPS)[number];

export interface DocumentMember {
  /** The member's number in stamps, and the number of its link. See indexes.ts. */
  readonly index: number;
  readonly id: string;
  /**
   * The member's name for hints, groups and operators. It stays the same if the address changes.
   */
  readonly place: string;
  readonly address: HostPort;
  /** See JoinOptions.instance. */
  readonly instance?: string | undefined;
  readonly datacenter: string;
  readonly rack: string;
  /** The ends of the ranges that the member serves reads for, as ascending decimal positions. */
  readonly tokens: readonly string[];
}

export interface TopologyChange {
  /** A unique identifier of the change. */
  readonly id: string;
  /** When the change started, in ms since the Unix epoch. */
  readonly since: number;
  /** A human-readable description of the change. */
  readonly what: string;
  readonly step: Step;
  /** The indexes of the joining members (`comes`) and of the leaving members (`goes`). */
  readonly comes: readonly number[];
  readonly goes: readonly number[];
  /** The groups whose loss the operator has accepted. Omitted if there are none. */
  readonly lost?: readonly string[] | undefined;
  /**
   * The indexes of permanently failed members that quorums no longer wait for. Writes that only
   * these members acknowledged are lost. Omitted if there are none.
   */
  readonly givenUp?: readonly number[] | undefined;
  /**
   * The indexes of the leaving members that must report their writes as delivered, because they were
   * up when the change started (last-writes.ts). Missing in a change that a release up to 0.5.0 has
   * stored.
   */
  readonly awaited?: readonly number[] | undefined;
  /**
   * How long joining members may take to start, in ms. If omitted, the default for a process that
   * asked to join applies. The name `patienceMs` is part of the topology document's wire and disk
   * format and must not change.
   */
  readonly patienceMs?: number | undefined;
  /**
   * The tokens that members will have after the change, by index. From the "reading" step onwards,
   * it holds their former tokens instead. Members whose tokens do not change are omitted.
   */
  readonly beside: Readonly<Record<string, readonly string[]>>;
  /**
   * True if Raft votes move in the "reading" step, when the change can no longer be cancelled.
   * Otherwise they move together with the data.
   */
  readonly movesVotesLate?: boolean | undefined;
  /** The racks to which the tokens in `beside` belong, for members that move to another rack. */
  readonly racks?: Readonly<Record<string, string>> | undefined;
}

/** The index of a former member, and the version in which that member left. */
export interface FreeIndex {
  readonly index: number;
  readonly datacenter: string;
  readonly version: number;
}

/** A member that has left. */
export interface GoneMember {
  readonly id: string;
  readonly place: string;
  readonly version: number;
}

/** The strict databases after RINGLET MAKE-STRICT, in the form of strictNameOf(). */
export interface StoredStrict {
  /** All strict databases. The list outranks --strict. */
  readonly databases: string;
  /** The databases that --strict had made strict before. */
  readonly initial: string;
}

/** A shard of the strict databases. Places that are no longer members of the cluster are ignored. */
export interface StoredShard {
  /** The places of the shard's members. */
  readonly members: readonly string[];
  /** The places of spare members that receive the shard's log without voting or serving clients. */
  readonly joining?: readonly string[] | undefined;
  /** The first and the last hash slot of each range, in ascending order. */
  readonly slots: readonly (readonly [from: number, to: number])[];
  /** The version of these slots in the shard's log. */
  readonly version: number;
  /** Set if a split has created the shard. */
  readonly origin?: ShardOrigin | undefined;
}

/** The point at which the Raft log of a new shard branches off the log of the shard that was split. */
export interface ShardOrigin {
  /** See ShardSplit. */
  readonly id: number;
  /** The position of the last entry that both logs share. */
  readonly index: number;
  readonly term: number;
  /** The Raft ids of the new shard's first members, all of which had that entry. */
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** The slots with which the new shard began. */
  readonly slots: StoredShard["slots"];
}

/** A shard that is being split. Its `joining` members form the new shard. See strict/split/. */
export interface ShardSplit {
  /** Higher than the id of every earlier split. It becomes the version of both shards' slots. */
  readonly id: number;
  readonly shard: number;
  /** When the split started, in ms since the Unix epoch. */
  readonly since: number;
  /** True if an operator has asked to cancel the split. The shard's log decides. */
  readonly isCancelled?: boolean | undefined;
}

/** A ring database that is being made strict. See server/conversion/conversions.ts. */
export interface Conversion {
  readonly id: string;
  readonly database: number;
  readonly step: "fencing" | "opening";
  /** The index and the run id of the member that coordinates the "fencing" step. */
  readonly by: number;
  readonly run: string;
}

/** A confirmed plan of `ringlet recover`. See recovery/recovery.ts. */
export interface StoredRecovery {
  /** The digest of the plan. */
  readonly id: string;
  /** The ids of the lost members. */
  readonly lost: readonly string[];
  /** Omitted if the recovery is an ordinary membership change. */
  readonly forced?: ForcedSteps | undefined;
}

export interface ForcedSteps {
  /** The Raft groups that had no majority, with the highest term that a survivor had seen. */
  readonly groups: readonly { readonly name: string; readonly term: number }[];
  /** The indexes of the survivors that may inherit ranges from a lost member of their rack. */
  readonly heirs: readonly number[];
}

export interface TopologyDocument {
  readonly version: number;
  readonly cluster: string;
  readonly hash: string;
  /** The hash function that the cluster was configured with, if it has since switched to "slot". */
  readonly formerHash?: string | undefined;
  readonly hashTag: string;
  /**
   * The digest of the cluster's initial member lists. It identifies the cluster's ranges on disk.
   */
  readonly origin: string;
  /** The members, sorted by index. */
  readonly members: readonly DocumentMember[];
  /** The lowest index that has never been assigned. */
  readonly next: number;
  /** The indexes that can be assigned again, oldest first. */
  readonly free?: readonly FreeIndex[] | undefined;
  /** The founders' --replicas. Joining members add racks until their datacenter has that many. */
  readonly replicas?: number | undefined;
  /** The version in which the current or most recent change started. */
  readonly began: number;
  readonly change?: TopologyChange | undefined;
  /** The members that have left, most recent first. */
  readonly gone: readonly GoneMember[];
  /** Omitted if the members take the strict databases from their settings. */
  readonly strict?: StoredStrict | undefined;
  readonly conversion?: Conversion | undefined;
  /** The strict shards, by number. Omitted if the cluster has none. They outrank --strict-shards. */
  readonly shards?: readonly StoredShard[] | undefined;
  readonly split?: ShardSplit | undefined;
  /** The number of forced recoveries. Omitted if there was none. Requires ring format 5. */
  readonly epoch?: number | undefined;
  /** The most recent recovery. */
  readonly recovery?: StoredRecovery | undefined;
}

/** Returns true if the members are owners that the autopilot adds and replaces. */
export const isPiloted = ({ members }: Pick<TopologyDocument, "members">): boolean =>
  members.some(({ instance }) => instance !== undefined);

/** Returns what messages for operators call a member of the cluster. */
export const memberNoun = (document: TopologyDocument): "owner" | "member" =>
  isPiloted(document) ? "owner" : "member";

/** Returns the step that a change completes only when no leaving member has a Raft vote. */
export const votingStepOf = (change: TopologyChange | undefined): Step =>
  change?.movesVotesLate === true ? "reading" : "copying";

/** Returns true if Raft groups must not begin to replace their voters yet. */
export function holdsVotes({ step, movesVotesLate }: TopologyChange): boolean {
  return STEPS.indexOf(step) < STEPS.indexOf(movesVotesLate === true ? "reading" : "writing");
}

/** The maximum number of former members that a document records. */
export const MAX_GONE = 64;

/** Validates a document from another member or from disk. Returns undefined if it is invalid. */
export function readDocument(json: unknown): TopologyDocument | undefined {
  if (!isObject(json)) return undefined;
  const { version, cluster, hash, hashTag, origin, members, next, began, change, gone } = json;
  const isWhole =
    isCount(version) &&
    isCount(next) &&
    isCount(began) &&
    [cluster, hash, hashTag, origin].every(isText) &&
    Array.isArray(members) &&
    members.length > 0 &&
    members.every(isMember) &&
    Array.isArray(gone) &&
    gone.every((one) => isObject(one) && isText(one.id) && isText(one.place)) &&
    (change === undefined || isChange(change)) &&
    (json.replicas === undefined || isCount(json.replicas)) &&
    (json.free === undefined || (Array.isArray(json.free) && json.free.every(isFreeIndex))) &&
    (json.recovery === undefined || isRecovery(json.recovery)) &&
    (json.split === undefined || isSplit(json.split)) &&
    (json.strict === undefined || isStoredStrict(json.strict)) &&
    (json.shards === undefined || (Array.isArray(json.shards) && json.shards.every(isShard))) &&
    (json.conversion === undefined || isConversion(json.conversion));
  return isWhole ? (json as unknown as TopologyDocument) : undefined;
}

function isMember(json: unknown): boolean {
  if (!isObject(json) || !isObject(json.address)) return false;
  const { index, id, place, address, datacenter, rack, tokens } = json;
  return (
    isCount(index) &&
    [id, place, datacenter, rack, address.host].every(isText) &&
    isCount(address.port) &&
    areTokens(tokens)
  );
}

function isChange(json: unknown): boolean {
  if (!isObject(json) || !isObject(json.beside)) return false;
  const { id, since, what, step, comes, goes, beside } = json;
  return (
    isText(id) &&
    isText(what) &&
    typeof since === "number" &&
    STEPS.some((known) => known === step) &&
    [comes, goes].every((list) => Array.isArray(list) && list.every(isCount)) &&
    Object.values(beside).every(areTokens)
  );
}

const isFreeIndex = (json: unknown): boolean =>
  isObject(json) && [json.index, json.version].every(isCount) && isText(json.datacenter);

const isRecovery = (json: unknown): boolean =>
  isObject(json) && isText(json.id) && Array.isArray(json.lost);

const isSplit = (json: unknown): boolean =>
  isObject(json) && [json.id, json.shard].every(isCount) && typeof json.since === "number";

const isStoredStrict = (json: unknown): boolean =>
  isObject(json) && isText(json.databases) && isText(json.initial);

const isShard = (json: unknown): boolean =>
  isObject(json) &&
  [json.members, json.joining ?? [], json.slots].every(Array.isArray) &&
  isCount(json.version);

const isConversion = (json: unknown): boolean =>
  isObject(json) &&
  [json.id, json.step, json.run].every(isText) &&
  [json.database, json.by].every(isCount);

const areTokens = (json: unknown): boolean =>
  Array.isArray(json) && json.every((token) => isText(token) && /^\d{1,39}$/.test(token));

const isObject = (json: unknown): json is Record<string, unknown> =>
  typeof json === "object" && json !== null && !Array.isArray(json);
const isText = (json: unknown): json is string => typeof json === "string";
const isCount = (json: unknown): json is number => Number.isSafeInteger(json) && Number(json) >= 0;
