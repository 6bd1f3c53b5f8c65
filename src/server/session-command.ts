// What a command of the session is, and what it gets to work with. One is a small file in commands/ and a row in
// session-commands.ts; a subcommand is a row in its parent's list.

import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { CommandRow, CommandTable } from "../engine/command-table.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { Keyspaces } from "../engine/keyspace.ts";
import type { EntropyChannel } from "../entropy/channel.ts";
import type { GroupsOfNode } from "../group/groups.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Backend } from "../store/backend/backend.ts";
import type { CommandFacts, CommandFlag } from "../store/commands/command.ts";
import { NO_KEYS, unknownSubcommand } from "../store/commands/command.ts";
import { usageOf } from "../store/commands/syntax.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { Access } from "./access.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientRegistry } from "./clients.ts";
import type { Clustering } from "./clustering/clustering.ts";
import type { Channels } from "./messages/channels.ts";
import type { Migrate } from "./migration.ts";
import type { Monitors } from "./monitors.ts";
import type { Pause } from "./pause.ts";
import type { ChangePushes } from "./pushes/change-pushes.ts";
import type { MembersNews } from "./pushes/members-news.ts";
import type { RingKeyspace } from "./ring-keyspace.ts";
import type { Statistics } from "./statistics.ts";
import type { Grant } from "./tickets/grant.ts";
import type { WriteSeriesTable } from "./write-series.ts";

/** What INFO tells of the process; the runtime knows it. */
export interface NodeFacts {
  /** The version of this package. */
  readonly version: string;
  /** The name of the machine; left out where nobody knows. */
  readonly host?: string;
  /** Operating system and machine, for example "Linux 6.1 x86_64"; "" where nobody knows. */
  readonly platform: string;
  /** 0 where there is no such thing. */
  readonly processId: number;
  /** The port that clients connect to, 0 for none. */
  port(): number;
  /** Resident memory of the process in bytes, 0 where nobody knows. */
  residentBytes(): number;
  /** Processor time of the process in seconds. */
  cpuSeconds(): { readonly user: number; readonly system: number };
}

/** What the commands of a session know of the node. */
export interface CommandHost {
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly clients: ClientRegistry;
  /** Who may use the node. */
  readonly access: Access;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly facts: NodeFacts;
  readonly table: CommandTable<SessionCommand>;
  readonly statistics: Statistics;
  readonly pause: Pause;
  /** Where commands find their data. */
  readonly keyspaces: Keyspaces<ClientState>;
  /** For commands about the ring itself. Undefined on a standalone node. */
  readonly ring: RingKeyspace | undefined;
  /** The server that keeps the data; undefined where the node does. */
  readonly backend: Backend | undefined;
  /** Takes and sends snapshots; undefined where the node does neither. */
  readonly entropy: EntropyChannel | undefined;
  /** What is agreed on by consensus; undefined where clients have nothing to do with it. */
  readonly groups: GroupsOfNode | undefined;
  /** For commands about the Raft group itself. Undefined without strict databases. */
  readonly strict: StrictKeyspace | undefined;
  /** For clients that know several members. */
  readonly clustering: Clustering;
  /** What keeps the data on a disk; undefined where nothing does. */
  readonly persisted: PersistedTable | undefined;
  /** Scripts and functions in Lua; undefined where the runtime has none. */
  readonly scripts: Scripts | undefined;
  /** Moves keys to other servers; undefined where the runtime does without. */
  readonly migrate: Migrate | undefined;
  /** What clients are told of the members of the cluster. */
  readonly membersNews: MembersNews;
  /** Writes that clients have numbered. */
  readonly writeSeries: WriteSeriesTable;
  /** Tells clients what changes. */
  readonly changes: ChangePushes;
  /** Who has subscribed to what. */
  readonly channels: Channels;
  /** Who sees which commands come. */
  readonly monitors: Monitors;
  /** 40 hexadecimal digits that name this run of the node. */
  readonly runId: string;
  /** When the node began, on the monotonic clock, in ms. */
  readonly startedAt: number;
  /** Begins to close the node; undefined where a client may not. */
  readonly shutdown: (() => void) | undefined;
  /** Runs one command of a transaction on this node. */
  runQueued(session: ClientState, command: readonly Uint8Array[], reply: RespWriter): void;
  /** Runs a command that stands within another one; resolves to its reply. */
  runWithin(session: ClientState, command: readonly Uint8Array[]): Promise<Uint8Array>;
}

export interface SessionCall {
  readonly host: CommandHost;
  readonly session: ClientState;
  readonly args: Arguments;
  readonly reply: RespWriter;
  /** Whether EXEC runs it: it must not wait. */
  readonly inTransaction: boolean;
}

/** A command that works on the session or the node. It writes one reply, or returns a promise of it, or throws CommandError. */
export interface SessionCommand extends CommandFacts {
  /** A name that is one of these, with the second argument, is that command. */
  readonly subcommands?: readonly SessionCommand[];
  /** Whether a ticket allows it with these arguments. Left out: tickets allow it only for operators. */
  isAllowed?(grant: Grant, args: Arguments): boolean;
  /** Whether it looks at all other commands, so that these must be there. Left out: it does not, or it comes with them. */
  tellsOfAll?(args: Arguments): boolean;
  run(call: SessionCall): LaterReply | undefined;
}

/** A row of the command table of a server. */
export type ServerRow = CommandRow<SessionCommand>;

type Run = SessionCommand["run"];
type SubcommandFacts = Pick<SessionCommand, "name" | "arity" | "summary" | "since"> &
  Partial<SessionCommand>;

/** A subcommand: group, flags and cost come from what all of its family share. */
export function subcommand(
  family: Pick<SessionCommand, "group" | "flags">,
  facts: SubcommandFacts,
  run: Run,
): SessionCommand {
  return { keys: NO_KEYS, complexity: "O(1)", ...family, ...facts, run };
}

/** A command that only has subcommands, HELP among them. */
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

/** The HELP of a command: what its subcommands do. */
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
