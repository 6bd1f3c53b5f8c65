// A client as keyspaces see it. The implementations are in src/server/ and src/doors/.

import type { RespWriter } from "../codec/resp-writer.ts";
import type { IndexReader } from "../store/search/index-reader.ts";
import type { WaitRequest } from "../store/waits/wait-request.ts";
import type { FeedClient, FeedOutcome, KernelDriver, LaterReply } from "./kernel-driver.ts";
import type { Origin } from "./origin.ts";
import type { FastRules } from "./permissions/fast-rules.ts";
import type { Transaction, WatchedKeys } from "./transaction.ts";

/** The state of a client's connection that affects commands on keys. */
export interface Client extends IndexReader {
  readonly id: number;
  readonly database: number;
  readonly protocol: 2 | 3;
  /** True while a command starts whose reply must be in RESP2. Pushes stay in `protocol`. */
  readonly needsResp2?: boolean;
  /** The commands that the fast path of strict databases must leave to the dispatcher. */
  readonly dispatchedCommands?: ReadonlySet<string> | undefined;
  readonly noTouch: boolean;
  readonly reads: ReadsFrom;
  /** The encoded permissions for the commands that its scripts call. Undefined if they allow all. */
  readonly scriptPermissions: string | undefined;
  /** The rules of a restricted user for the fast paths. */
  readonly fastRules: FastRules | undefined;
  /** Whether its commands on strict databases are redirected to the leader with MOVED. */
  readonly isMoved: boolean;
  /** Whether it uses TLS, and must therefore be redirected to TLS ports. */
  readonly isEncrypted?: boolean;
  /** Whether its database is strict and its requests may go to the Raft log without dispatch. */
  readonly isPlainAndStrict: boolean;
  /** Returns true if a SELECT of this database would succeed, and keep `isPlainAndStrict` true. */
  maySelectInRun?(database: number): boolean;
  /** Has the effect of a SELECT that maySelectInRun() has allowed. */
  selectInRun?(database: number): void;
  /** Set if only CLIENT TRACKING makes `isPlainAndStrict` false, and its commands need no dispatch. */
  readonly strictTracker?: KeyTracker | undefined;
  /** Set while MONITOR or a command log must see the requests that skip the dispatcher. */
  readonly observer?: RequestObserver | undefined;
  readonly transaction: Transaction | undefined;
  readonly watched: WatchedKeys;
  /** Set by a write command in a strict database, for WAIT. */
  hasStrictWrite?: boolean;
  /** Its series of numbered writes, if the series is stored in the Raft log. */
  strictSeries: string | undefined;
  /** The number of the write that is about to run, if it has one. */
  numbered: NumberedWrite | undefined;
  /** Called when a blocking command has found no data, and starts to wait. */
  readonly onBlocked?: ((request: WaitRequest) => void) | undefined;
  /** Called when a command gets an error reply because its shard's slots changed before it ran. */
  readonly onSlotsMoved?: (() => void) | undefined;
  /** Set for a network client of a cluster member. */
  readonly origin?: Origin | undefined;
}

/** Returns the protocol of the reply to the command that is starting. */
export const replyProtocolOf = (client: Pick<Client, "protocol" | "needsResp2">): 2 | 3 =>
  client.needsResp2 ? 2 : client.protocol;

export interface RequestObserver {
  /** Call it before the requests run. Those that are not run must return to the client's input. */
  starting(requests: Uint8Array): void;
}

/** Tracks the keys of commands that skip the dispatcher, for client-side caching. */
export interface KeyTracker {
  /**
   * Call it before the reads run. Invalidations are held until the returned function is called,
   * which may append them to the replies.
   */
  beforeReads(keys: readonly string[]): (replies: RespWriter) => void;
  /** Returns true if a write of the key may send an invalidation to this client. */
  mayHaveCached(key: string): boolean;
  /** Appends the pending invalidations to the replies of writes. */
  afterWrites(replies: RespWriter): void;
}

/** Identifies a write that runs only once, however often it is sent. See RINGLET ONCE. */
export interface NumberedWrite {
  readonly series: string;
  readonly number: number;
}

/**
 * How strict databases serve a client's reads.
 * - "newest": linearizable, using the leader's lease.
 * - "here": from this member's state, which may be stale.
 * - "logged": linearizable without relying on clocks.
 */
export type ReadsFrom = "newest" | "here" | "logged";

/** A connection whose replies may arrive after its requests have been consumed. */
export interface SessionClient extends FeedClient {
  readonly session: Client;
  /** Counts commands that skip the dispatcher, for CLIENT LIST. `last` is the name of the last. */
  countCommands?(commands: number, last: string): void;
  /** Closes the connection, either after sending the pending replies or immediately. */
  kill?(afterReplies: boolean): void;
  /** Suspends the connection until answer() is called. */
  awaitAnswer(): void;
  /**
   * Sends the awaited replies and resumes the connection. The bytes are valid only during the call.
   */
  answer(replies: Uint8Array): void;
  /**
   * Sends a part of the awaited replies. Calls `next` for the remainder as soon as the output limits
   * allow it.
   */
  answerInPart(part: LaterReply, next?: () => void): void;
}

/** Consumes the requests of connections: a KernelDriver, or a fast path that wraps one. */
export interface RequestDriver
  extends Pick<KernelDriver, "scan" | "hostCommands" | "bytesAfterCommand"> {
  feed(client: SessionClient, parts: readonly Uint8Array[], total: number): FeedOutcome;
}

/** Ends the wait of a blocked client. Returns false if the client can no longer be unblocked. */
export type Release = (reason: "timeout" | "error") => boolean;

/** Records which clients are blocked, for CLIENT UNBLOCK, CLIENT LIST and INFO. */
export interface BlockedClients {
  /**
   * Marks a client as blocked, or clears the mark. `giveUp` is called if it disconnects.
   * `timeoutMs` is only for INFO, and is 0 if the client waits forever.
   */
  setWaiting(
    id: number,
    release: Release | undefined,
    giveUp?: () => void,
    timeoutMs?: number,
  ): void;
  /** Returns undefined for a client that has disconnected. */
  get(
    id: number,
  ):
    | { readonly isFinishing: boolean; readonly origin?: Pick<Origin, "untilChecked"> | undefined }
    | undefined;
}

/** The error reply after CLIENT UNBLOCK … ERROR. */
export const UNBLOCKED = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
