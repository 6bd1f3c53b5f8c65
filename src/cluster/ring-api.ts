/** The interface that the ring offers to the host's coordinator, executor and catch-up code. */

import type { RespondEarly } from "../link/requests.ts";
import type { Key } from "../store/database.ts";
import type { Member, ReplicaSet, Topology } from "./placement/topology.ts";

/** The result of a quorum operation. */
export interface QuorumOutcome {
  /** True if `need` replicas acknowledged in time. */
  readonly ok: boolean;
  /** The number of acknowledgements received from other replicas, and the number required. */
  readonly got: number;
  readonly need: number;
  /** True if a replica refused the write because it holds a newer version. */
  readonly stale: boolean;
  /** True if `need` replicas may hold the write, although their acknowledgements were lost. */
  readonly mayBeHeld: boolean;
}

/** Options of a quorum operation. */
export interface QuorumOptions {
  /** The members to ask, instead of the other replicas in this datacenter. */
  readonly among?: readonly Member[] | undefined;
  /** The deadline, in ms of Runtime.monotonic(). Defaults to `requestTimeoutMs` from now. */
  readonly deadline?: number | undefined;
  /** The hash fields that the operation concerns. Defaults to the whole key. */
  readonly elements?: ReadonlySet<string> | undefined;
}

/** A key in a database. */
interface DatabaseKey {
  readonly database: number;
  readonly key: Uint8Array;
}

/** The kinds of requests between the hosts of two members (REQUEST frames). */
export const REQUEST_KIND = {
  /** Runs a client's command on the receiver, which is its executor or a replica to read from. */
  execute: 1,
  /** Fetches a page of records for catch-up. */
  copy: 2,
  /** Runs one member's part of SCAN, KEYS, DBSIZE or RANDOMKEY. */
  gather: 3,
  /** Fetches a member's statistics for the console (doors/member-summaries.ts). */
  describe: 4,
  /**
   * Reports the oldest stamp (u64) of the writes that could not be sent to the receiver. The
   * response is empty.
   */
  missed: 5,
  /** Carries data frames to a replica that stores its data in a backend. */
  data: 6,
  /**
   * Runs a Dynomite peer's command on the receiver alone. The body lists the arguments, and the
   * response is the reply.
   */
  peerCommand: 7,
  /** Carries entries or the digest of the cluster-wide map (gossip/map-messages.ts). */
  map: 8,
  /** Reads and writes items in the memcached backends of replicas. */
  items: 9,
  /** Fetches the newest stamp (u64) that the receiver has issued or seen. The body is empty. */
  newestStamp: 10,
  /** Carries Raft packets (group/links/packets.ts), each after the name of its group. One-way. */
  group: 11,
  /** Carries a part of a long request of the kind `group` (peers/group-parts.ts). One-way. */
  groupPart: 25,
  /**
   * Delivers hints, as WRITE and BATCH frames. The response is empty, and is sent once all are
   * applied.
   */
  hints: 12,
  /** Compares the ranges that both members hold (anti-entropy/messages.ts). */
  compare: 13,
  /**
   * Runs a command such as PUBLISH or SCRIPT KILL unchanged on the receiver's backend
   * (backends/redis/server-wide.ts). The response is the reply.
   */
  everywhere: 14,
  /** Exchanges the function libraries of backends (backends/redis/server-functions.ts). */
  functions: 15,
  /**
   * Carries floors, below which the receiver's backend must delete everything
   * (backends/redis/server-flush.ts).
   */
  flush: 16,
  /** Fetches the stamps of keys in the receiver's backend (backends/redis/server-holders.ts). */
  stamps: 17,
  /** Follows changes to keys that the sender does not hold (changes/messages.ts). */
  changes: 18,
  // 19 and 20 are reserved.
  /** Carries Pub/Sub messages and subscriptions (messages/records.ts). One-way. */
  messages: 21,
  /** Carries Pub/Sub frames around a broken link (messages/relay-packets.ts). One-way. */
  relay: 26,
  /** Reports which commands the sender completes (doors/stepping-aside/reports.ts). One-way. */
  probes: 27,
  /** Exchanges the membership, and votes on changes to it (membership/messages.ts). */
  topology: 22,
  /** Checks whether the receiver holds a client's writes (server/write-holders.ts). */
  holds: 23,
  /** Clears the receiver's script cache (server/commands/script/ring-flush.ts). */
  flushScripts: 24,
  /** Fetches counts of cross-tag commands, and the memory limit (growth/growth-survey.ts). */
  growth: 72,
  /** Queues and wakes blocked clients (blocking/messages.ts). One-way. */
  blocked: 52,
  /** The sender's notify-keyspace-events setting (messages/event-settings.ts). One-way. */
  eventSettings: 53,
  /** Makes two replicas equal at one key (anti-entropy/key-messages.ts). */
  reconcile: 48,
  /** Makes two replicas equal at many small keys (anti-entropy/key-batches.ts). */
  reconcileKeys: 47,
  /** Carries a copy of a long removal, or reports its progress (commands/claims/held-removals.ts). */
  removal: 46,
  /** Confirms and reports the writes that have arrived in a cache (anti-entropy/deliveries.ts). */
  deliveries: 51,
  /** Asks the receiver to compare ranges within its datacenter (catch-up/remote-comparisons.ts). */
  compareLocally: 49,
  /** Fetches the records whose values a BATCH has omitted (catch-up/omitted-values.ts). */
  records: 50,
  /** Exchanges function libraries. */
  libraries: 58,
  /** Stores a script that a client has loaded on another member. */
  loadScript: 59,
  /** Compares the versions of keys before the executor runs commands (commands/looks.ts). */
  look: 40,
  /** Negotiates which member is the executor of a replica set (commands/claims.ts). */
  claim: 41,
  /** Exchanges index definitions (search/ring-catalog.ts). */
  searchCatalog: 60,
  /** Asks whether the receiver or other members have missed writes (search/survey.ts). */
  searchSurvey: 61,
  /** Runs one member's share of a search command (search/share-request.ts). */
  searchShare: 62,
  /** Asks whether a host runs a Redis Cluster client (server/clustering/client-hosts.ts). */
  clientHost: 79,
  /** Carries the values of cluster-wide settings (server/shared-settings.ts). */
  settings: 63,
  /** Runs a CLIENT command for `--one-server` (server/whole-server/cluster-links.ts). */
  clients: 80,
  /** Reads the ACL users, and votes on changes to them (replicated-metadata/voted-record.ts). */
  users: 64,
  /** Asks a member to do its part in making a database strict (server/conversion/). */
  conversion: 73,
  /** Syncs the receiver's disk for SAVE. The response is 1 on success (clustering/key-owners.ts). */
  save: 91,
  /** Lists the keys that the clients of a region have read (regions/read-reports.ts). */
  reads: 90,
  /** Confirms that a region has the writes of another one (regions/delivery.ts). */
  region: 92,
  /** Stores the records of a snapshot that the sender imports (imports/import-server.ts). */
  importRecords: 93,
  /** Counts the keys that the flushes of a snapshot would delete (imports/import-server.ts). */
  flushedKeys: 94,
  /** Lists the keys that move to the sender, with their digests (membership/copy-check.ts). */
  movingKeys: 110,
  /** Renews or ends the lease of a migration (server/commands/ringlet/migration.ts). */
  migrationLease: 116,
  /** Reads or counts memcached flags (server/commands/ringlet/memcached-flags.ts). */
  itemFlags: 117,
} as const;

/**
 * Handles a request and returns the body of the response. If it throws RingletError, the sender
 * receives the code and the message.
 */
export type RequestHandler = (request: {
  readonly link: number;
  readonly body: Uint8Array;
  /** The time at which the sender stops waiting, in ms of Runtime.monotonic(). */
  readonly deadline: number;
  readonly respondEarly?: RespondEarly;
}) => Uint8Array | Promise<Uint8Array>;

/** A member that prevents the switch to the newest ring format. */
export interface FormatBlocker {
  readonly member: Member;
  readonly reason: "dynomite" | "postponed" | "unseen";
}

/** The ring format and the state of the switch to the newest one (peers/format-switch.ts). */
export interface FormatView {
  /** The ring format in use. */
  readonly current: number;
  /** True if the cluster has left an older format since this node started. False in a new cluster. */
  readonly hasUpgraded: boolean;
  /** The members that prevent the switch. Empty after the switch. */
  readonly blockers: readonly FormatBlocker[];
  /** Explains why the cluster has not switched, and what to do. Undefined after the switch. */
  readonly pending: string | undefined;
  /** True if the switch is only waiting for members that this node has not seen yet. */
  readonly awaitsUnseen: boolean;
  /** True if members prevent the switch, unless the members of a new cluster are only connecting. */
  readonly isHeldBack: boolean;
}

/** The claims that let only one executor be acknowledged. See commands/claims.ts. */
export interface ExecutorClaims {
  /** The keys to which a change is being applied in slices. See commands/claims/key-locks.ts. */
  readonly locks: { readonly isEmpty: boolean };
  /** The long removals of other executors. See commands/claims/held-removals.ts. */
  readonly removals: {
    noteSlice(batch: Uint8Array): void;
    hasProgressedSince(member: Member, time: number): boolean;
    stop(): void;
  };
  /** The BATCH frames that this node has acknowledged. See commands/claims/receipts.ts. */
  readonly receipts: {
    note(batch: Uint8Array): void;
    confirm(response: Uint8Array): Promise<boolean>;
  };
  /** True once executors use looks and claims. */
  readonly isOn: boolean;
  /** Returns true if the member, which may be this node, is shutting down. */
  hasResigned(member: Member): boolean;
  /** Makes a shutdown of this node wait for the response to a write that a member has forwarded. */
  answerBeforeShutdown(response: Promise<unknown>): void;
  /** Returns true if this replica may acknowledge an executor's WRITE frames. */
  acknowledges(writes: Uint8Array, executor: number, ballot: number): boolean;
  /** Records that this node has applied writes that may have been undone since, such as hints. */
  noteLateWrites(): void;
}

/** Decides whether a member can be sent writes. See peers/responsiveness.ts. */
export interface MemberResponsiveness {
  /** The time without any data after which a member is silent, in ms. */
  readonly limitMs: number;
  /** Returns true if the link to the member is open, but nothing has arrived for `limitMs`. */
  isSilent(member: Member): boolean;
  /** Returns true if a member is silent, or is about to become silent while writes wait for it. */
  hasDelayed(member: Member): boolean;
  /** Returns true if the member has reported a running script after a Runtime.monotonic() time. */
  wasBusySince(member: Member, time: number): boolean;
  /**
   * Returns a promise if a write to the member must be held back. It resolves when data arrives,
   * when the member is silent or down, or at `deadline`, a Runtime.monotonic() time.
   */
  hold(member: Member, deadline: number): Promise<void> | undefined;
  /**
   * Registers a write in flight. `abandon` is called if the member becomes silent. Returns a
   * function that unregisters the write.
   */
  watch(member: Member, abandon: () => void): () => void;
}

/** The details behind RingPort.isSlow(). See peers/slow-members.ts. */
export interface SlowMembersView {
  /** How often executors have moved away from a slow member or back to it. */
  readonly handovers: number;
  /** The shortest round-trip time in this datacenter if all links are slow, and otherwise 0. In ms. */
  readonly commonRttMs: number;
  /** Returns true if another member is slow, and has not begun to answer in time again. */
  isLagging(member: Member): boolean;
  /** Calls `listener` when a member has become slow, or is no longer slow. */
  onChange(listener: () => void): void;
}

export interface RingPort {
  /** Called when this node changes state that every member holds. See commands/broadcast.ts. */
  readonly onBroadcast?: (() => void) | undefined;
  /**
   * Returns true if a majority of its datacenter finds a member slow, which may be this node. Such
   * a member comes last as an executor and for reads, but still counts towards quorums.
   */
  isSlow?(member: Member): boolean;
  /** The members that could not store some writes. See catch-up/incomplete-replicas.ts. */
  readonly incomplete?: {
    has(member: Member): boolean;
    avoids(member: Member, set: ReplicaSet): boolean;
    msSinceReliedOn(): number | undefined;
  };
  readonly slowMembers?: SlowMembersView | undefined;
  /** Adds this node's broken or slow links, if there are any, to the reason for a timeout. */
  withBadLinks?(reason: string): string;
  /** Absent if the port has no links that could become silent. */
  readonly responsiveness?: MemberResponsiveness | undefined;
  /**
   * Notifies the other members that this node is alive, although it may not answer for `busyMs`.
   * Call it every few milliseconds during work that blocks the event loop.
   */
  keepAlive?(busyMs: number): void;
  /**
   * Returns the time at which a client's request expires. That is later than its `deadline` if long
   * commands have delayed it. Both are in ms of Runtime.monotonic().
   */
  extended?(deadline: number): number;
  /**
   * Returns a promise if writes from other datacenters are waiting for their omitted values. It
   * resolves to true when those writes have been applied and passed on, and to false if a write
   * is left to catching up.
   */
  whenValuesFetched?(): Promise<boolean> | undefined;
  /** Absent if the data is stored in backends. */
  readonly claims?: ExecutorClaims | undefined;
  readonly topology: Topology;
  /**
   * The version of the topology, which changes whenever the replicas change. Undefined while the
   * topology is the configured one.
   */
  readonly version?: number | undefined;
  /** True from the start of a membership change until this node has deleted the keys that moved. */
  readonly mayHoldForeignKeys?: boolean;
  /** All replica sets. replicasOf() returns one of them. */
  readonly sets: readonly ReplicaSet[];
  /** Identifies this node's data. It changes when the data is lost. */
  readonly epoch: string;
  /** Identifies this node's process. */
  readonly runId: string;
  /** The reason why this node cannot coordinate requests, as an error text. Undefined if it can. */
  readonly refusal: string | undefined;
  /**
   * True if that reason is that the node has just started and is still looking for the other
   * members.
   */
  readonly isStarting: boolean;
  /**
   * True if this node has lost the data of its last epoch. It accepts writes but serves no reads.
   */
  readonly isFenced: boolean;
  /**
   * The newest stamp that this node may have acknowledged before it lost its data. It acknowledges
   * no write at or below this stamp. 0n means that it has lost nothing. NOT_TOLD means that the
   * other members have not reported the stamp yet, so this node does not count towards a write
   * quorum.
   */
  readonly forgotten: bigint;
  /**
   * Returns true if a session with the member is open. For this node, returns true unless its
   * backend is down.
   */
  isUp(member: Member): boolean;
  /**
   * Returns true if the member is known to serve reads. This knowledge can lag, so use it to choose
   * which member to ask first, never to conclude that no member can be asked.
   */
  isReadable(member: Member): boolean;
  /**
   * Returns the known reason why a member's backend refuses commands, starting with the error code.
   * Such a member is asked last, but still counts towards quorums. Absent without backends.
   */
  troubleOf?(member: Member): string | undefined;
  /** Returns true if the member is known to have no Lua. Such a member is the last executor. */
  lacksLua?(member: Member): boolean;
  /** True from ring format 4 on, in which the executors are spread over the racks. */
  readonly spreadsExecutors?: boolean;
  /**
   * Returns true if the member is silent or the failure detector suspects it. Such a member is asked
   * last, but still counts towards quorums.
   */
  isDoubted(member: Member): boolean;
  /**
   * Returns the process identity that a member has reported in its open session, or this node's
   * own.
   */
  runIdOf(member: Member): string | undefined;
  /** Returns how far the wall clock of a connected member is at least ahead of this node's, in ms. */
  clockOffsetOf?(member: Member): number | undefined;
  /** See GuardedClock.correctionMs. */
  readonly clock?: { readonly correctionMs: number };
  /** See BootClock.startedAt. */
  readonly boot?: { readonly startedAt: number };
  /**
   * Identifies a member's data and the order in which it scans that data. The result changes after
   * a data loss or a restart, and is "" if the member has not reported it.
   */
  holdingOf(member: Member): string;
  /**
   * Returns the connection state of a member that has turned out to be a Dynomite node, and
   * undefined for any other member.
   */
  dnode(member: Member): "up" | "down" | undefined;
  /**
   * Returns true if such a member does not forward writes to other racks. Absent if there are no
   * such members.
   */
  spreadsNothing?(member: Member): boolean;
  /** The longest key that Dynomite members accept, in bytes. */
  readonly dnodeKeyBytes: number;
  /**
   * Sends a command to a Dynomite member, as REQ or REQ_FORWARD, and resolves to its RESP2 reply.
   * Rejects with RingletError LINK_DOWN if it was not sent, and with LINK_LOST or DEADLINE if its
   * outcome is unknown. With `writes`, the default, the connection has more time before it is
   * closed.
   */
  sendDnode(
    member: Member,
    args: readonly Uint8Array[],
    isForwarded: boolean,
    deadlineMs: number,
    writes?: boolean,
  ): Promise<Uint8Array>;
  /**
   * The most argument bytes that a Dynomite node can forward. It loses longer requests when it has
   * to decrypt them and encrypt them again for its peers.
   */
  readonly maxRelayedBytes: number;
  /** The ring format and the state of the switch. Undefined if the data is stored in backends. */
  readonly format?: FormatView | undefined;
  /** Returns the replicas of a key. */
  replicasOf(key: Uint8Array): ReplicaSet;
  /**
   * Sends a request and resolves to the body of the response. Rejects with RingletError LINK_DOWN
   * if it was not sent, with LINK_LOST or DEADLINE if its outcome is unknown, or with the peer's
   * own code.
   */
  request(member: Member, kind: number, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /** Sends the queued data frames and Pub/Sub messages now. */
  flushOutput?(): void;
  /** Registers a handler. With `isBrief`, the body is valid only until the handler returns. */
  onRequest(kind: number, handler: RequestHandler, isBrief?: boolean): void;
  /**
   * Sends the record or tombstone of a key to the other replicas, including those in other
   * datacenters. Resolves when `need` replicas in this datacenter hold that version or a newer one,
   * or when that has become impossible.
   */
  replicate(
    database: number,
    key: Key,
    need: number,
    quorumOptions?: QuorumOptions,
  ): Promise<QuorumOutcome>;
  /**
   * Asks the other replicas for a newer version of a key, and resolves when `need` have answered
   * and their versions are merged into the table. Every connected replica is asked, and a fenced
   * one refuses.
   */
  readAround(
    database: number,
    key: Key,
    need: number,
    quorumOptions?: QuorumOptions,
  ): Promise<QuorumOutcome>;
  /**
   * Resolves when this node and another replica each hold all that the other held at a key. The
   * cost depends on the difference. `deadline` is in ms of Runtime.monotonic(). Rejects with
   * RingletError; after DEADLINE, the repair continues in the background.
   */
  reconcile(member: Member, database: number, key: Uint8Array, deadline: number): Promise<void>;
  /** Reconciles many keys in one request, and resolves to those that still need reconcile(). */
  reconcileSmall?(member: Member, keys: DatabaseKey[], deadline: number): Promise<DatabaseKey[]>;
  /**
   * Sends one data frame (link/frame.ts) to each of `members`. Resolves when `need` have
   * acknowledged it, or when that has become impossible. A member that holds a newer version does
   * not acknowledge it.
   */
  send(
    members: readonly Member[],
    frame: Uint8Array,
    need: number,
    quorumOptions?: Pick<QuorumOptions, "deadline">,
  ): Promise<QuorumOutcome>;
}

/** See RingPort.extended(). */
export const expiryOf = (port: Pick<RingPort, "extended">, deadline: number): number =>
  port.extended?.(deadline) ?? deadline;
