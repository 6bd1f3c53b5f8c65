import type { RespWriter } from "../codec/resp-writer.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Command, CommandFacts } from "../store/commands/command.ts";

/** A command as scripts call it. */
export interface ScriptCommand {
  readonly facts: CommandFacts;
  /** In lower case; of a subcommand behind its parent's. */
  readonly fullName: string;
  /** What runs it, where it is about keys; undefined: ScriptHost does. */
  readonly keyspace: Command | undefined;
  /** Its second argument names one of these; undefined: it has none. */
  readonly subcommands: unknown;
  readonly write: boolean;
  readonly reads: boolean;
  readonly denyOom: boolean;
  readonly counters: { readonly calls: { total: number }; readonly failed: { total: number } };
}

/** What a script has chosen on the connection that it does not have. */
export interface ScriptConnection {
  database: number;
  protocol: 2 | 3;
}

/** Shows the commands of scripts to the clients of MONITOR. */
export interface ScriptMonitors {
  readonly areThere: boolean;
  tellOfScript(database: number, command: ScriptCommand, args: Arguments): void;
}

/** What knows the commands that scripts may call. */
export interface ScriptHost {
  /** The command that arguments name; undefined: there is none. */
  find(args: Arguments): ScriptCommand | undefined;
  /** Why a client may not run a command in a database, as an error reply; undefined: it may. */
  refusal(
    client: unknown,
    command: ScriptCommand,
    args: Arguments,
    database: number,
  ): string | undefined;
  /** Whether refusal() refuses a client no command that isAlwaysFree() names. */
  isFree(client: unknown): boolean;
  /** Whether what a command may do does not depend on its arguments. */
  isAlwaysFree(command: ScriptCommand): boolean;
  /** Runs a command about the session or the node, which writes its reply or throws. */
  run(
    client: unknown,
    command: ScriptCommand,
    args: Arguments,
    reply: RespWriter,
    connection: ScriptConnection,
  ): void;
}
