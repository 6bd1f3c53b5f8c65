/**
 * What the executor works with: this node's own copy of the keys, and how it is kept equal to those
 * of the other replicas.
 */

import type { QueuedCommand, WatchedKey } from "../../engine/transaction.ts";
import type { Effect } from "../../store/replication/effect.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import type { QuorumOptions, QuorumOutcome } from "../ring-api.ts";
import type { RequestOptions } from "./execute-request.ts";
import type { KeyspaceCommand } from "./local-commands.ts";

/** A command for keys of one replica set, of which this node is a member. */
export interface ReplicaCommand {
  readonly found: KeyspaceCommand;
  readonly args: readonly Uint8Array[];
  readonly keys: readonly Uint8Array[];
  readonly set: ReplicaSet;
  readonly options: RequestOptions;
  /** When it must have an answer, in ms of Runtime.monotonic(). */
  readonly deadline: number;
}

/** A key of a database, or a part of what is there. */
export interface PlacedKey {
  readonly database: number;
  readonly key: Uint8Array;
  /** The fields that are meant, where there is a hash; left out: all that is there. */
  readonly elements?: ReadonlySet<string> | undefined;
}

/** A command of a transaction. */
export interface TransactionCommand extends QueuedCommand {
  readonly found: KeyspaceCommand;
  readonly keys: readonly Uint8Array[];
}

/** Commands that run with nothing of another client in between, if no watched key has changed. */
export interface ReplicaTransaction {
  readonly commands: readonly TransactionCommand[];
  readonly watched: readonly WatchedKey[];
  readonly options: RequestOptions;
  /** The replicas of all of its keys. */
  readonly set: ReplicaSet;
}

/**
 * The replies to the commands of a transaction, each in RESP; undefined: a watched key has changed,
 * and nothing was run.
 */
export type TransactionReplies = readonly Uint8Array[] | undefined;

/** What running something here has given: its result, and what it changed. */
export interface Run<T> {
  readonly result: T;
  readonly effects: readonly Effect[];
}

/** A store in this process answers at once, a server behind the node with promises. */
export interface OwnCopy {
  /** Runs a command that only reads. */
  read(command: ReplicaCommand): Uint8Array | Promise<Uint8Array>;
  /** Runs a command, nothing of another client in between: all that it changes has one stamp. */
  write(command: ReplicaCommand): Run<Uint8Array> | Promise<Run<Uint8Array>>;
  /** All that a transaction changes has one stamp. */
  transaction(
    transaction: ReplicaTransaction,
  ): Run<TransactionReplies> | Promise<Run<TransactionReplies>>;
  /** What WATCH remembers of keys (src/store/replication/versions.ts). */
  versions(keys: readonly PlacedKey[]): readonly string[] | Promise<readonly string[]>;
  /** As RingPort.readAround(): what is newer elsewhere is in this copy before it resolves. */
  readAround(key: PlacedKey, need: number, quorumOptions: QuorumOptions): Promise<QuorumOutcome>;
  /** As RingPort.replicate(): sends what this copy holds. */
  replicate(key: PlacedKey, need: number, quorumOptions: QuorumOptions): Promise<QuorumOutcome>;
  /** As RingPort.send(). */
  send(
    members: readonly Member[],
    frame: Uint8Array,
    need: number,
    quorumOptions: Pick<QuorumOptions, "deadline">,
  ): Promise<QuorumOutcome>;
  /**
   * Resolves when a member has answered to what it was told of some keys, or of all if none are
   * named; undefined: it has. Left out: a request to the member never overtakes that.
   */
  answered?(member: Member, keys?: readonly Uint8Array[]): Promise<unknown> | undefined;
}
