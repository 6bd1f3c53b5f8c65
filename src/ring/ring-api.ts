/**
 * What the ring's driver offers to the code that runs requests of the host: the coordinator, the
 * executor, catch-up.
 */
import type { Key } from "../store/database.ts";
import type { Member, ReplicaSet, Topology } from "./placement/topology.ts";

/** How a quorum operation ended. */
export interface QuorumOutcome {
  /** Whether `need` replicas have acknowledged in time. */
  readonly ok: boolean;
  /** Acknowledgements of other replicas that came, and how many were needed. */
  readonly got: number;
  readonly need: number;
  /** Whether a replica refused because it holds something newer. */
  readonly stale: boolean;
  /**
   * Whether `need` replicas may hold it though they have not acknowledged it: their answers were
   * lost.
   */
  readonly mayBeHeld: boolean;
}

/** What a quorum operation may differ in. */
export interface QuorumOptions {
  /** These members, and no others, instead of the other replicas in this datacenter. */
  readonly among?: readonly Member[] | undefined;
  /**
   * When it fails at the latest, in ms of Runtime.monotonic(); `requestTimeoutMs` from now by
   * default.
   */
  readonly deadline?: number | undefined;
  /** The fields that it is about, where there is a hash; left out: all that is at the key. */
  readonly elements?: ReadonlySet<string> | undefined;
}

/** Kinds of host requests between nodes (REQUEST frames). */
export const REQUEST_KIND = {
  /** Runs a client's command at the receiver, its executor or a replica to read from. */
  execute: 1,
  /** A page of records for catch-up. */
  copy: 2,
  /** A part of what a command over all owners asks: SCAN, KEYS, DBSIZE, RANDOMKEY. */
  gather: 3,
  /** What a node says of itself: ring and status of operators. */
  describe: 4,
  /**
   * Tells the receiver from which stamp on it lacks records that could not be sent to it: a u64.
   * The answer is empty.
   */
  missed: 5,
  /** Data frames for a replica with a server behind it. */
  data: 6,
  /**
   * A command of a version 1 peer that the receiver runs by itself: a list of its arguments. The
   * answer is its reply.
   */
  peerCommand: 7,
  /** Entries or the digest of the cluster-wide map (members/map-messages.ts). */
  map: 8,
  /** Items of the memcached servers behind replicas. */
  items: 9,
  /** The newest stamp that the receiver has minted or seen: a u64. The request is empty. */
  newestStamp: 10,
  /**
   * Packets of groups (group/packets.ts), each behind the name of its group. They get no answer.
   */
  group: 11,
  /**
   * What was kept for the receiver while it could not be sent to it: WRITE and BATCH frames. The
   * answer, when all are applied, is empty.
   */
  hints: 12,
  /** Compares the ranges that both hold (anti-entropy/messages.ts). */
  compare: 13,
  /**
   * Commands that each member has its server run as they came (redis-servers/server-wide.ts):
   * PUBLISH, SCRIPT KILL … The answer is its reply.
   */
  everywhere: 14,
  /** The functions of these servers (redis-servers/server-functions.ts). */
  functions: 15,
  /**
   * Floors that a member's server is to let go of everything below (redis-servers/server-flush.ts).
   */
  flush: 16,
  /** What the server of a member holds of keys (redis-servers/server-holders.ts). */
  stamps: 17,
  /** What changes of keys that the asker does not hold (changes/messages.ts). */
  changes: 18,
  /**
   * Whether the receiver holds the same of a long hash, and what may differ
   * (quorum/long-hashes.ts).
   */
  hash: 19,
  /** Has the receiver copy a long hash that both hold (commands/long-moves.ts). */
  copyHash: 20,
  /** Messages of clients, and who listens to them (messages/records.ts). They get no answer. */
  messages: 21,
  /** Who the members are, and votes on it (membership/messages.ts). */
  topology: 22,
  /** Whether the receiver holds what a client has written (server/write-holders.ts). */
  holds: 23,
  /** Has the receiver forget its scripts (server/commands/script/ring-flush.ts). */
  flushScripts: 24,
  /** Queues and wakes blocked clients (blocking/messages.ts). One-way. */
  blocked: 52,
  /** The sender's notify-keyspace-events setting (messages/event-settings.ts). One-way. */
  eventSettings: 53,
  /** Exchanges function libraries. */
  libraries: 58,
  /** Stores a script that a client has loaded on another member. */
  loadScript: 59,
  /** Compares the versions of keys before the executor runs commands (commands/looks.ts). */
  look: 40,
  /** Negotiates which member is the executor of a replica set (commands/claims.ts). */
  claim: 41,
} as const;

/**
 * Answers a host request: body of the response. Throws RingletError: its code and message reach the
 * asker.
 */
export type RequestHandler = (request: {
  readonly link: number;
  readonly body: Uint8Array;
  /** When the asker stops waiting, in ms of Runtime.monotonic(). */
  readonly deadline: number;
}) => Uint8Array | Promise<Uint8Array>;

/** A member that prevents the switch to the newest ring format. */
export interface FormatBlocker {
  readonly member: Member;
  readonly reason: "dynomite" | "older" | "postponed" | "unseen";
}

/** The ring format and the state of the switch to the newest one (peers/format-switch.ts). */
export interface FormatView {
  /** The ring format in use. */
  readonly current: number;
  /** The members that prevent the switch. Empty after the switch. */
  readonly blockers: readonly FormatBlocker[];
  /** Explains why the cluster has not switched, and what to do. Undefined after the switch. */
  readonly pending: string | undefined;
}

/** The claims that let only one executor be acknowledged. See commands/claims.ts. */
export interface ExecutorClaims {
  /** True once executors use looks and claims. */
  readonly isOn: boolean;
  /** Returns true if the member, which may be this node, is shutting down. */
  hasResigned(member: Member): boolean;
  /** Returns true if this replica may acknowledge an executor's WRITE frames. */
  acknowledges(writes: Uint8Array, executor: number, ballot: number): boolean;
}

export interface RingPort {
  /** Absent if the data is stored in backends. */
  readonly claims?: ExecutorClaims | undefined;
  readonly topology: Topology;
  /**
   * Of the topology, once it has changed: another one means other replicas. Left out, or undefined:
   * it is as it was configured.
   */
  readonly version?: number | undefined;
  /** Every replica set; replicasOf() answers one of these. */
  readonly sets: readonly ReplicaSet[];
  /** Identity of what this node holds: another one when that was lost. */
  readonly epoch: string;
  /** Identity of its process. */
  readonly runId: string;
  /** Whether this node may coordinate now; else why not, as the text of an error. */
  readonly refusal: string | undefined;
  /** Whether it may not because it has only just started, and looks for the others. */
  readonly isStarting: boolean;
  /** Whether this node lacks its last store epoch: it takes writes and answers no read. */
  readonly isFenced: boolean;
  /**
   * The newest stamp that this node may have acknowledged before it lost its memory: it
   * acknowledges no write at or below. 0n: it has lost none; NOT_TOLD: what the others would tell
   * is not known yet, and its own share of a write counts for nothing.
   */
  readonly forgotten: bigint;
  /**
   * Whether a session with a member is open; of this node, whether the server behind it answers, if
   * it has one.
   */
  isUp(member: Member): boolean;
  /**
   * Whether a member answers reads, as far as this node knows: of another one it may hear a moment
   * later than that one answers, so it decides whom to ask first, and never that nobody can be
   * asked.
   */
  isReadable(member: Member): boolean;
  /**
   * Why the server behind a member refuses commands, its code word first, as far as this node
   * knows: that member is asked last, and counts as before. Left out where there are no servers.
   */
  troubleOf?(member: Member): string | undefined;
  /**
   * Whether a member does not answer, as the failure detector finds: it is asked last, and counts
   * as before.
   */
  isDoubted(member: Member): boolean;
  /** Identity of a member's process, as it says in its open session; this node's own. */
  runIdOf(member: Member): string | undefined;
  /**
   * Names what a member holds and the order in which it goes through it: another one after a loss
   * or a restart, "" where it has said nothing.
   */
  holdingOf(member: Member): string;
  /**
   * Whether a member has shown itself to be a Dynomite node, and whether it is connected;
   * undefined: it has not.
   */
  dnode(member: Member): "up" | "down" | undefined;
  /**
   * Whether such a member gives nothing that it is sent to other racks. Left out where there is
   * none of them.
   */
  spreadsNothing?(member: Member): boolean;
  /** Longest key that such members take, in bytes. */
  readonly dnodeKeyBytes: number;
  /**
   * Sends such a member a command, REQ or REQ_FORWARD; resolves to its reply in RESP 2. Rejects
   * with RingletError LINK_DOWN (it was not sent), LINK_LOST or DEADLINE (whether it ran is
   * unknown). `writes`, which it is by default: it has more time before the connection is given up.
   */
  sendDnode(
    member: Member,
    args: readonly Uint8Array[],
    isForwarded: boolean,
    deadlineMs: number,
    writes?: boolean,
  ): Promise<Uint8Array>;
  /**
   * Arguments with more bytes than these a Dynomite node loses when it is to spread them: where it
   * encrypts for its peers what has come encrypted.
   */
  readonly maxRelayedBytes: number;
  /**
   * Whether a member that this node is linked with is of a release without PART_READS; left out:
   * none is.
   */
  readonly hasOlderMembers?: boolean;
  /** The ring format and the state of the switch. Undefined if the data is stored in backends. */
  readonly format?: FormatView | undefined;
  /** The replicas of a key. */
  replicasOf(key: Uint8Array): ReplicaSet;
  /**
   * Sends a host request and resolves to the response's body. Rejects with RingletError: LINK_DOWN
   * (it was not sent), LINK_LOST (it was sent; whether it ran is unknown), DEADLINE (the same), or
   * the peer's own code.
   */
  request(member: Member, kind: number, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /** `isBrief`: the handler needs the body until it returns; left out: it may keep it. */
  onRequest(kind: number, handler: RequestHandler, isBrief?: boolean): void;
  /**
   * Sends the record of a key, or its tombstone, to the other replicas (and on to the other
   * datacenters); resolves when `need` of those in this datacenter hold it, or something newer, or
   * cannot any more.
   */
  replicate(
    database: number,
    key: Key,
    need: number,
    quorumOptions?: QuorumOptions,
  ): Promise<QuorumOutcome>;
  /**
   * Has `need` other replicas tell whether they hold something newer, which is merged into the
   * table before it resolves. All that are up are asked: one that is fenced refuses.
   */
  readAround(
    database: number,
    key: Key,
    need: number,
    quorumOptions?: QuorumOptions,
  ): Promise<QuorumOutcome>;
  /**
   * Sends one data request (a whole frame, see link/frame.ts) to each of `members`; resolves when
   * `need` have acknowledged it, which one that holds something newer does not, or cannot any more.
   */
  send(
    members: readonly Member[],
    frame: Uint8Array,
    need: number,
    quorumOptions?: Pick<QuorumOptions, "deadline">,
  ): Promise<QuorumOutcome>;
}
