/**
 * Scripts in strict databases. Every member runs them when they come in the log, so nothing that they see may differ: the time is that of the
 * log, random numbers follow from it, and a number of instructions ends them. Which scripts the members remember follows from the
 * log, too, so digests in it mean the same to all.
 */
import type { Logger } from "../base/logger.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { type CommandRow, CommandTable } from "../doors/resp/command-table.ts";
import { echo } from "../doors/resp/commands/echo.ts";
import {
  FUNCTION_ACTIONS,
  FUNCTION_READS,
  type FunctionAction,
} from "../doors/resp/commands/function/actions.ts";
import { publish, spublish } from "../doors/resp/commands/messages/publish.ts";
import { ping } from "../doors/resp/commands/ping.ts";
import { SCRIPT_ACTIONS, type ScriptAction } from "../doors/resp/commands/script/actions.ts";
import { select, selectedBy } from "../doors/resp/commands/select.ts";
import { time } from "../doors/resp/commands/time.ts";
import { REDIS_VERSION } from "../doors/resp/versions.ts";
import type { LuaModules } from "../scripts/lua-instance.ts";
import { DRAWING } from "../scripts/nested-commands.ts";
import type { ScriptConnection, ScriptHost } from "../scripts/script-host.ts";
import { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import { type Command, CommandError, NO_KEYS } from "../store/commands/command.ts";
import { commands } from "../store/commands/commands.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { Border } from "./border.ts";

/** Instructions of a script: about a second. The same on all members. */
const MAX_INSTRUCTIONS = 50_000_000;
/** Bytes that scripts may use together, the same on all members. */
const MAX_BYTES = 256 * 1024 * 1024;

/** Has the clients of this member hear a message that a script publishes: every member runs the script, and so tells its own. */
export type TellMessage = (
  kind: "channel" | "shard",
  channel: Uint8Array,
  text: Uint8Array,
) => void;

/** Has a table run scripts that come in a log. */
export function addLogScripts(
  store: EmbeddedStore,
  log: Logger,
  border: Border,
  modules: () => LuaModules,
  tell: TellMessage = () => {},
): Scripts {
  const scripts = new Scripts({
    ...{ store, log, modules, host: new LogCommands(border, tell), redisVersion: REDIS_VERSION },
    ...{ maxBytes: MAX_BYTES, ofLog: { instructions: MAX_INSTRUCTIONS } },
    monotonic: () => store.now,
    busyAfterMs: () => 0,
    // Nothing is suspended.
    nextTurn: () => Promise.resolve(),
  });
  store.scripts = scripts;
  return scripts;
}

/** SCRIPT as every member runs it, so that each of them knows what any has loaded. Its arguments were looked at before. */
export const scriptInLog: Command = {
  name: "script",
  arity: -2,
  flags: ["noscript"],
  keys: NO_KEYS,
  group: "scripting",
  since: "2.6.0",
  complexity: "Depends on subcommand.",
  summary: "Manages the scripts that all members remember.",
  run({ store, args, reply }) {
    const action = (SCRIPT_ACTIONS as Readonly<Record<string, ScriptAction>>)[args.word(1)]!;
    action(store.scripts as Scripts, args as Arguments, reply);
  },
};

/** The same of FUNCTION. */
export const functionInLog: Command = {
  ...scriptInLog,
  name: "function",
  since: "7.0.0",
  summary: "Manages the functions that all members have.",
  run({ store, args, reply }) {
    const action = (FUNCTION_ACTIONS as Readonly<Record<string, FunctionAction>>)[args.word(1)]!;
    action({ scripts: store.scripts as Scripts, store, args: args as Arguments, reply });
  },
};

/** Their subcommands that the log has, by their full names. */
export const SCRIPTS_IN_LOG: ReadonlySet<string> = new Set([
  ...Object.keys(SCRIPT_ACTIONS).map((name) => `script|${name}`),
  ...Object.keys(FUNCTION_ACTIONS).map((name) => `function|${name}`),
]);

/** Subcommands of either that change nothing. */
export const SCRIPT_READS: ReadonlySet<string> = new Set(["exists", "show", ...FUNCTION_READS]);

class LogCommands implements ScriptHost {
  readonly #table = new CommandTable(commands, [echo, ping, publish, select, spublish, time]);
  readonly #border: Border;
  readonly #tell: TellMessage;

  constructor(border: Border, tell: TellMessage) {
    this.#border = border;
    this.#tell = tell;
  }

  find(args: Arguments): CommandRow | undefined {
    return this.#table.findFrom(args, 0);
  }

  /** Who may not use all keys may send no scripts: StrictDatabases.check(). */
  refusal(
    _client: unknown,
    { fullName }: CommandRow,
    args: Arguments,
    database: number,
  ): string | undefined {
    try {
      this.#border.checkOfScript(database, fullName, args);
      return undefined;
    } catch (error) {
      if (error instanceof CommandError) return error.message;
      throw error;
    }
  }

  isFree(): boolean {
    return true;
  }

  /** What draws numbers is looked at each time: see ScriptWrites. */
  isAlwaysFree({ fullName }: CommandRow): boolean {
    return !this.#border.concerns(fullName) && !DRAWING.has(fullName);
  }

  run(
    _client: unknown,
    { fullName }: CommandRow,
    args: Arguments,
    reply: RespWriter,
    connection: ScriptConnection,
  ): void {
    if (fullName === "select") {
      connection.database = selectedBy(args);
      reply.ok();
    } else if (fullName === "publish" || fullName === "spublish") {
      this.#tell(fullName === "publish" ? "channel" : "shard", args.view(1), args.view(2));
      // How many listen is not the same everywhere.
      reply.integer(0);
    } else if (fullName === "ping" && args.length === 1) reply.simple("PONG");
    else reply.bulk(args.view(1));
  }
}
