// The interfaces through which the scripting engine looks up, authorizes and runs commands.

import type { RespWriter } from "../codec/resp-writer.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Command, CommandFacts, RingRefusal } from "../store/command.ts";
import type { ScriptUndo } from "./script-undo.ts";

/** A command that a script can call. */
export interface ScriptCommand {
  readonly facts: CommandFacts;
  /** The lower-case name, or "parent|subcommand" for a subcommand. */
  readonly fullName: string;
  /** The implementation of a command on keys. Undefined if ScriptHost runs the command. */
  readonly keyspace: Command | undefined;
  /** The subcommands, selected by the first argument. Undefined if there are none. */
  readonly subcommands: unknown;
  readonly write: boolean;
  readonly reads: boolean;
  readonly denyOom: boolean;
  readonly counters: Readonly<Record<"calls" | "rejected" | "failed", { total: number }>>;
}

/** The connection state of a script, which has no real connection. */
export interface ScriptConnection {
  database: number;
  protocol: 2 | 3;
}

/** Reports the commands of scripts to MONITOR clients. */
export interface ScriptMonitors {
  readonly isActive: boolean;
  reportScriptCommand(database: number, command: ScriptCommand, args: Arguments): void;
}

/** Adds the commands of scripts to the command logs. */
export interface ScriptLogs {
  /** True while every command is logged. Otherwise a script is logged only as a whole. */
  readonly logsAll: boolean;
  /** Measures `run`, which runs one command of a script, and returns its result. */
  timeScriptCommand<T>(client: unknown, name: string, args: Arguments, run: () => T): T;
}

/** Provides the commands that scripts may call. */
export interface ScriptHost {
  /** Replaces the kernel exports that scripts call directly. */
  readonly kernel?: object | undefined;
  /** Undoes the scripts that are aborted or refused. Undefined in log version 1. */
  readonly undo?: ScriptUndo | undefined;
  /** Called before a script runs, with its command and its number of keys. May throw CommandError. */
  begin?(args: Arguments, keys: number): void;
  /** Looks up the command that the arguments name. Returns undefined if it is unknown. */
  find(args: Arguments): ScriptCommand | undefined;
  /** Returns the error reply if the client may not run the command in this database. */
  refusal(
    client: unknown,
    command: ScriptCommand,
    args: Arguments,
    database: number,
  ): string | RingRefusal | undefined;
  /**
   * Returns true if refusal() allows this client every command for which isAlwaysFree() is true.
   */
  isFree(client: unknown): boolean;
  /** Returns true if permission to run the command does not depend on its arguments. */
  isAlwaysFree(command: ScriptCommand): boolean;
  /** Runs a command that concerns the connection or the node. Writes its reply or throws. */
  run(
    client: unknown,
    command: ScriptCommand,
    args: Arguments,
    reply: RespWriter,
    connection: ScriptConnection,
  ): void;
}
