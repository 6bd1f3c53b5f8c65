// Types and helpers for session commands, which act on the connection or the node rather than on
// keys. Each has a file in commands/ and an entry in session-commands.ts. A subcommand is an entry
// in its parent's list.

import type { Backend } from "../backend/backend.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { usageOf } from "../commands/syntax.ts";
import type { CommandRow, CommandTable } from "../engine/command-table.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { Keyspaces } from "../engine/keyspace.ts";
import type { EncodedCommand, Transaction } from "../engine/transaction.ts";
import type { GroupsOfNode } from "../group/groups.ts";
import type { EntropyChannel } from "../native-snapshot/channel.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import type { CommandFacts, CommandFlag } from "../store/command.ts";
import { NO_KEYS, unknownSubcommand } from "../store/command.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { Access } from "./access.ts";
import type { ClientLimit } from "./client-limit.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientRegistry } from "./clients.ts";
import type { Clustering } from "./clustering/clustering.ts";
import type { KeyOwners } from "./clustering/key-owners.ts";
import type { DiskTotals } from "./disk-totals.ts";
import type { CommandTimings } from "./latency/command-timings.ts";
import type { Channels } from "./messages/channels.ts";
import type { Migrate } from "./migration.ts";
import type { Monitors } from "./monitors.ts";
import type { EventLoopTotals } from "./node-activity.ts";
import type { FeedSources } from "./offline/feed-sources.ts";
import type { Pause } from "./pause.ts";
import type { ChangePushes } from "./pushes/change-pushes.ts";
import type { ClusterMembers, MembersNews } from "./pushes/members-news.ts";
import type { RingKeyspace } from "./ring-keyspace.ts";
import type { ServingState } from "./serving-state.ts";
import type { ShardForwarding } from "./shards/shard-forwarding.ts";
import type { Statistics } from "./statistics.ts";
import type { RemoteTarget } from "./tracking/invalidations.ts";
import type { Tracking } from "./tracking/tracking.ts";
import type { DeferredReplies } from "./whole-server/deferred-replies.ts";
import type { WriteSeriesTable } from "./write-series.ts";

/** Information about the process, mostly for INFO. The runtime provides it. */
export interface NodeFacts {
  /** The version of this package. */
  readonly version: string;
  /** The host name, if known. */
  readonly host?: string;
  /** The operating system and architecture, such as "Linux 6.1 x86_64". Empty if unknown. */
  readonly platform: string;
  /** The process ID, or 0 if the runtime has none. */
  readonly processId: number;
  /** Returns the client port, or 0 if there is none. */
  port(): number;
  /** Returns the resident memory of the process in bytes, or 0 if unknown. */
  residentBytes(): number;
  /** Returns the CPU time of the process in seconds. */
  cpuSeconds(): { readonly user: number; readonly system: number };
  /** Returns the CPU time of the node's thread, if the runtime reports it. */
  threadCpuSeconds?(): { readonly user: number; readonly system: number } | undefined;
  /** Undefined if the runtime does not report on its event loop. */
  eventLoop?(): EventLoopTotals;
  /** Returns how often the process has waited for a page of memory from the disk. */
  majorPageFaults?(): number;
  /** Resolves to false if no handshake of an incoming TCP connection is incomplete. */
  readonly hasHalfOpenConnections?: () => Promise<boolean>;
  /** The path of the program that runs the node. */
  readonly executable?: string;
  /** The operating system's interface for waiting on sockets, such as "epoll". */
  readonly pollApi?: string;
  /** The memory of the machine, in bytes. */
  readonly systemBytes?: number;
}

/** The parts of the node that session commands can use. */
export interface CommandHost {
  /** True if the node has the search engine, or loads it on first use. */
  readonly hasSearch: boolean;
  readonly store: EmbeddedStore;
  readonly clientLimit: ClientLimit;
  /** Undefined without a disk. */
  readonly diskTotals: DiskTotals | undefined;
  readonly settings: Settings;
  readonly clients: ClientRegistry;
  /** Authenticates clients. */
  readonly access: Access;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly facts: NodeFacts;
  readonly table: CommandTable<SessionCommand>;
  readonly statistics: Statistics;
  /** The command logs and the latency statistics. */
  readonly timings: CommandTimings;
  readonly pause: Pause;
  /** Schedules long commands in time slices. */
  readonly slicer: Slicer;
  /** The changes and scans that offline pages and replicas share. Created on first use. */
  feedSources: FeedSources | undefined;
  /** Restricts client commands during maintenance. */
  readonly state: ServingState;
  /** Maps each database to its keyspace. */
  readonly keyspaces: Keyspaces<ClientState>;
  /** For commands about the ring itself. Undefined on a standalone node. */
  readonly ring: RingKeyspace | undefined;
  /** Undefined on a standalone node. */
  readonly members: ClusterMembers | undefined;
  /** The backend that stores the data. Undefined unless the node is in proxy mode. */
  readonly backend: Backend | undefined;
  /** Receives and sends snapshots. Undefined if the node does neither. */
  readonly entropy: EntropyChannel | undefined;
  /** The node's Raft groups. Undefined if clients cannot use them. */
  readonly groups: GroupsOfNode | undefined;
  /** For commands about the Raft group itself. Undefined without strict databases. */
  readonly strict: StrictKeyspace | undefined;
  /** Routes the commands of plain clients. Undefined unless the strict databases have shards. */
  readonly forwarding: ShardForwarding | undefined;
  /** Undefined without `--members` and `--one-server`. */
  readonly wholeServer: { readonly deferred: DeferredReplies } | undefined;
  /** Makes ring databases strict. Undefined unless the node is a ring member that can have any. */
  readonly conversions: StrictConverter | undefined;
  /** Support for Cluster and Sentinel clients. */
  readonly clustering: Clustering;
  /** Knows which members store which slots. Undefined on a standalone node. */
  readonly keyOwners: KeyOwners | undefined;
  /** Persists the data to disk. Undefined without persistence. */
  readonly persisted: PersistedTable | undefined;
  /** Lua scripts and functions. Undefined if the runtime does not support them. */
  readonly scripts: Scripts | undefined;
  /** Implements MIGRATE. Undefined if the runtime does not support it. */
  readonly migrate: Migrate | undefined;
  /** Notifies clients of membership changes. */
  readonly membersNews: MembersNews;
  /** Deduplicates numbered writes that clients resend. */
  readonly writeSeries: WriteSeriesTable;
  /** Pushes data changes to clients. */
  readonly changes: ChangePushes;
  /** The keys that clients have cached. */
  readonly tracking: Tracking;
  /** Pub/Sub subscriptions. */
  readonly channels: Channels;
  /** Clients that run MONITOR. */
  readonly monitors: Monitors;
  /** A random ID of 40 hexadecimal digits that changes on every start. */
  readonly runId: string;
  /** The start time of the node, for uptimeMs(). */
  readonly startedAt: number;
  /** Starts closing the node. Undefined if clients may not shut it down. */
  readonly shutdown: (() => void) | undefined;
  newTransaction(): Transaction;
  /** Runs one command of a transaction on this node. */
  runQueued(session: ClientState, command: EncodedCommand, reply: RespWriter): void;
  /** Runs a command that is wrapped in another command, and resolves to its reply. */
  runWithin(session: ClientState, command: readonly Uint8Array[]): Promise<Uint8Array>;
}

/** See conversion/conversions.ts. */
export interface StrictConverter {
  makeStrict(database: number): Promise<string>;
  tick(): void;
}

export interface SessionCall {
  readonly host: CommandHost;
  readonly session: ClientState;
  readonly args: Arguments;
  readonly reply: RespWriter;
  /** True if EXEC is running the command, in which case it must not block. */
  readonly inTransaction: boolean;
  /** For CLIENT TRACKING: the target of REDIRECT, if another member of the machine has it. */
  readonly remoteTarget?: RemoteTarget | undefined;
}

/**
 * A command that acts on the connection or the node. `run` writes one reply, returns a promise of
 * the reply, or throws CommandError.
 */
export interface SessionCommand<_Reply extends string = string> extends CommandFacts {
  /** The subcommands, which are selected by the first argument. */
  readonly subcommands?: readonly SessionCommand[];
  /** Finds keys that `keys` cannot describe, for COMMAND GETKEYS and the codec. Routing ignores it. */
  readonly findKeys?: (args: readonly string[]) => number[];
  /**
   * Returns true if the call reports on all commands, so that lazily loaded commands must be loaded
   * first. Not needed for a command that is itself loaded lazily.
   */
  needsAllCommands?(args: Arguments): boolean;
  run(call: SessionCall): LaterReply | undefined;
}

/** An entry in the server's command table. */
export type ServerRow = CommandRow<SessionCommand>;

type Run = SessionCommand["run"];
type SubcommandFacts = Pick<SessionCommand, "name" | "arity" | "summary" | "since"> &
  Partial<SessionCommand>;

/**
 * Defines a subcommand. The group and flags default to those of its family, and the complexity to
 * O(1).
 */
export function subcommand(
  family: Pick<SessionCommand, "group" | "flags">,
  facts: SubcommandFacts,
  run: Run,
): SessionCommand {
  return { keys: NO_KEYS, complexity: "O(1)", ...family, ...facts, run };
}

/** Defines a command that consists only of subcommands, and adds HELP to them. */
export function container(
  facts: Pick<
    SessionCommand,
    "name" | "summary" | "since" | "group" | "ofConnection" | "redisServer"
  >,
  subcommands: readonly SessionCommand[],
): SessionCommand {
  return {
    complexity: "Depends on subcommand.",
    arity: -2,
    flags: [],
    keys: NO_KEYS,
    ...facts,
    subcommands: [...subcommands, helpOf(facts.name, facts.group, subcommands)],
    run: ({ args }) => {
      throw unknownSubcommand(facts.name, args.text(1));
    },
  };
}

const HELP_FLAGS: readonly CommandFlag[] = ["loading", "stale"];

/** Creates a HELP subcommand that lists the usage and summary of each subcommand. */
export function helpOf(
  parent: string,
  group: SessionCommand["group"],
  subcommands: readonly SessionCommand[],
): SessionCommand {
  const help = "Prints this help.";
  const facts = { name: "help", arity: 2, since: "5.0.0", summary: help };
  return subcommand({ group, flags: HELP_FLAGS }, facts, ({ reply }) => {
    const rows = [...subcommands, { name: "help", summary: help }];
    reply.array(1 + rows.length * 2);
    reply.simple(
      `${parent.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`,
    );
    for (const row of rows) {
      reply.simple(usageOf(row));
      reply.simple(`    ${row.summary}`);
    }
  });
}
