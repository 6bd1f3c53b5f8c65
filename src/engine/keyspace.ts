// The interface that standalone, ring and strict databases share. A command asks Keyspaces for the
// keyspace of its database, and never which mode the node is in.

import type { RespWriter } from "../codec/resp-writer.ts";
import type { Arguments } from "../store/arguments.ts";
import type { FollowedKeys } from "../store/changes/followers.ts";
import type { ChangeStreams } from "../store/changes/streams.ts";
import type { CommandWatch } from "../store/command-watch.ts";
import type { Database } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES, MAX_DATABASES } from "../store/kernel/kernel.ts";
import type { Client } from "./client.ts";
import type { CommandRow } from "./command-table.ts";
import { CrossDatabaseGuard } from "./cross-database-guard.ts";
import type { GroupView } from "./group-view.ts";
import type { LaterReply } from "./kernel-driver.ts";
import type { EndedTransaction, RunQueued } from "./transaction.ts";

/** A set of databases that are stored and replicated in the same way. */
export interface Keyspace<C extends Client = Client> {
  /** This node's table. Undefined while a strict member has no state yet. */
  readonly store: EmbeddedStore | undefined;
  /** The changes of that table. */
  readonly changes: ChangeStreams;
  /** Undefined if the data is only in memory. */
  readonly disk: KeyspaceDisk | undefined;
  /** The Raft group that replicates the keyspace, if there is one. */
  readonly group?: GroupView;
  /** The state machine that applies the group's log to the table. */
  readonly machine?: AppliedLog;
  /** Set if SCRIPT and FUNCTION must go through a Raft log instead of changing this node only. */
  readonly scriptLog?: ScriptLog;
  /**
   * Set if `changes` has only the changes that were asked for. `covered` resolves when none can be
   * missed any longer, to the number of the first change from which the log is complete.
   */
  fetchChanges?(followed: readonly FollowedKeys[]): {
    readonly covered: Promise<{ readonly since: number; release(): void }>;
    release(): void;
  };
  /** Set if the number of databases is not that of the node's own table. */
  readonly databaseCount?: number;
  covers(database: number): boolean;
  /** Throws CommandError or OutOfMemory if the command may neither run nor be queued now. */
  admit(client: C, row: CommandRow, args: Arguments): void;
  /** Runs a command on keys. Writes its reply, returns a promise of it, or throws. */
  run(
    client: C,
    row: CommandRow,
    args: Arguments,
    reply: RespWriter,
    inTransaction: boolean,
  ): LaterReply | undefined;
  /** Runs WATCH. */
  watch(client: C, args: Arguments, reply: RespWriter): LaterReply | undefined;
  /** Runs EXEC. `runQueued` runs a queued command on this node, through the dispatcher. */
  exec(
    client: C,
    transaction: EndedTransaction,
    runQueued: RunQueued,
    reply: RespWriter,
  ): LaterReply | undefined;
  /** Sets or clears the source of keyspace notifications. */
  notifyWith(watch: CommandWatch<EmbeddedStore> | undefined): void;
}

/** How far a table has applied its Raft log. */
export interface AppliedLog {
  /** The index of the last applied entry. */
  readonly index: number;
  /** False while the next entry is partly applied. */
  readonly isSettled: boolean;
  /** Resolves when `isSettled` should be checked again. */
  nextChance(): Promise<void>;
}

export interface KeyspaceDisk {
  /** Whether all writes are synced. Undefined if only sync() can establish that. */
  readonly isSaved: boolean | undefined;
  /** Syncs all writes so far. Resolves to false, or rejects, if that fails. */
  sync(): Promise<boolean>;
}

/** Manages the scripts and functions that all members of a Raft group share. */
export interface ScriptLog {
  /** Runs a subcommand of SCRIPT or FUNCTION, other than KILL. */
  manage(client: Client, args: Arguments): LaterReply;
  /** Runs SCRIPT KILL or FUNCTION KILL. Replies when the script has stopped on this member. */
  kill(isFunction: boolean): LaterReply;
}

/** The keyspaces of a node. */
export class Keyspaces<C extends Client = Client> {
  /** The keyspace of the node's own table comes first. */
  all!: readonly Keyspace<C>[];
  /** Refuses commands that would span two keyspaces. */
  guard!: CrossDatabaseGuard;
  readonly #own: Keyspace<C>;
  #byDatabase!: readonly Keyspace<C>[];

  constructor(own: Keyspace<C>) {
    this.#own = own;
    this.assign([]);
  }

  /** Gives `others` the databases that they cover now. The node's own keyspace has the rest. */
  assign(others: readonly Keyspace<C>[]): void {
    const databases = Array.from({ length: MAX_DATABASES }, (_, index) => index);
    const own = this.#own;
    this.all = [own, ...others];
    this.#byDatabase = databases.map((index) => others.find((one) => one.covers(index)) ?? own);
    this.guard = new CrossDatabaseGuard(
      new Set(databases.filter((index) => index < DATABASES && this.of(index) !== own)),
    );
  }

  /** The number of databases that clients can select. With strict databases, it can rise. */
  get count(): number {
    return this.of(0).databaseCount ?? this.#own.store!.databases.length;
  }

  /** Returns the databases that have ever had data on this node, and at least the first 16. */
  get used(): readonly Database[] {
    const { length } = this.storeOf(0).usedDatabases;
    return Array.from({ length }, (_, index) => this.storeOf(index).databases[index]!);
  }

  of(database: number): Keyspace<C> {
    return this.#byDatabase[database]!;
  }

  /**
   * Returns this node's table for a database, which is empty while a strict member has no state.
   */
  storeOf(database: number): EmbeddedStore {
    return this.of(database).store ?? this.#own.store!;
  }

  /**
   * Returns the keyspace that runs EXEC. Any other keyspace that the transaction selects or watches
   * takes precedence over the node's own, and refuses the transaction if it has keys of both.
   */
  ofTransaction({ database }: C, { queue, watched }: EndedTransaction): Keyspace<C> {
    if (this.all.length === 1) return this.#own;
    const databases = [database, ...queue.selected, ...watched.map((key) => key.database)];
    return databases.map((index) => this.of(index)).find((one) => one !== this.#own) ?? this.#own;
  }
}
