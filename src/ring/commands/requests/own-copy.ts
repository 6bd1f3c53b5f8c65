/**
 * The interface through which the executor accesses this node's copy of the keys, and synchronizes
 * that copy with the other replicas.
 */

import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import type { QuorumOptions, QuorumOutcome } from "../../../cluster/ring-api.ts";
import type { Origin } from "../../../engine/origin.ts";
import type { QueuedCommand, WatchedKey } from "../../../engine/transaction.ts";
import type { Effect } from "../../../store/replication/effect.ts";
import type { EntryQueue } from "../batches/entry-queue.ts";
import type { KeyspaceCommand } from "../local-commands.ts";
import type { RequestOptions } from "./execute-request.ts";

/** A command whose keys belong to one replica set that includes this node. */
export interface ReplicaCommand {
  readonly found: KeyspaceCommand;
  readonly args: readonly Uint8Array[];
  readonly keys: readonly Uint8Array[];
  readonly set: ReplicaSet;
  readonly options: RequestOptions;
  /** The Runtime.monotonic() time by which the command must be answered. */
  readonly deadline: number;
  /** The queue of the client's pipeline, if the command is part of one. */
  readonly queue?: EntryQueue | undefined;
  /** Set if this is a client's whole command, which may be dropped when the client is gone. */
  readonly origin?: Origin | undefined;
}

/** A key in a database, or a part of its value. */
export interface PlacedKey {
  readonly database: number;
  readonly key: Uint8Array;
  /**
   * The fields that are accessed, if the key holds a hash. If omitted, the whole value is accessed.
   */
  readonly elements?: ReadonlySet<string> | undefined;
}

export interface TransactionCommand extends QueuedCommand {
  readonly found: KeyspaceCommand;
  readonly keys: readonly Uint8Array[];
}

/** Commands that run atomically, unless a watched key has changed. */
export interface ReplicaTransaction {
  readonly commands: readonly TransactionCommand[];
  readonly watched: readonly WatchedKey[];
  readonly options: RequestOptions;
  /** The replicas of all keys of the transaction. */
  readonly set: ReplicaSet;
}

/**
 * The RESP replies to the commands of a transaction. Undefined if a watched key has changed and
 * nothing was run.
 */
export type TransactionReplies = readonly Uint8Array[] | undefined;

/** The result of work that ran on this node, and the changes that it made. */
export interface Run<T> {
  readonly result: T;
  readonly effects: readonly Effect[];
}

/** The embedded store returns its results synchronously, and a backend returns promises. */
export interface OwnCopy {
  /** Runs a command that only reads. */
  read(command: ReplicaCommand): Uint8Array | Promise<Uint8Array>;
  /** Runs a command atomically. All its changes get the same stamp. */
  write(command: ReplicaCommand): Run<Uint8Array> | Promise<Run<Uint8Array>>;
  /** Runs a transaction. All its changes get the same stamp. */
  transaction(
    transaction: ReplicaTransaction,
  ): Run<TransactionReplies> | Promise<Run<TransactionReplies>>;
  /** Returns the versions that WATCH records (src/store/replication/versions.ts). */
  versions(keys: readonly PlacedKey[]): readonly string[] | Promise<readonly string[]>;
  /**
   * Like RingPort.readAround(). Newer data is merged into this copy before the promise resolves.
   */
  readAround(key: PlacedKey, need: number, quorumOptions: QuorumOptions): Promise<QuorumOutcome>;
  /** Like RingPort.replicate(). Sends the data in this copy. */
  replicate(key: PlacedKey, need: number, quorumOptions: QuorumOptions): Promise<QuorumOutcome>;
  /** Like RingPort.send(). */
  send(
    members: readonly Member[],
    frame: Uint8Array,
    need: number,
    quorumOptions: Pick<QuorumOptions, "deadline">,
  ): Promise<QuorumOutcome>;
  /**
   * Resolves when a member has answered the writes that it was sent for some keys, or for all keys
   * if none are given. Returns undefined if it already has. Omit this method if a request never
   * overtakes those writes.
   */
  answered?(member: Member, keys?: readonly Uint8Array[]): Promise<unknown> | undefined;
}
