/**
 * Lua for the table of strict databases. From log version 2 on, one member runs a script and records
 * its effects for the others (script-run.ts). In version 1 every member runs it, and a number of
 * instructions ends it. The time is that of the log in both, and random numbers follow from it.
 */
import { fromLatin1 } from "../base/latin1.ts";
import { LOG_VERSION } from "../base/log-version.ts";
import type { Logger } from "../base/logger.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import { type CommandRow, CommandTable } from "../engine/command-table.ts";
import {
  ECHO,
  PING,
  PUBLISH,
  SELECT,
  SPUBLISH,
  selectedBy,
  TIME,
} from "../engine/connection-commands.ts";
import type { CrossDatabaseGuard } from "../engine/cross-database-guard.ts";
import { encodeRequest } from "../engine/kernel-driver.ts";
import { REDIS_VERSION } from "../engine/versions.ts";
import {
  FUNCTION_ACTIONS,
  FUNCTION_READS,
  type FunctionAction,
} from "../scripts/function-actions.ts";
import type { LuaModules } from "../scripts/lua-instance.ts";
import { SCRIPT_ACTIONS, type ScriptAction } from "../scripts/script-actions.ts";
import type { ScriptConnection, ScriptHost } from "../scripts/script-host.ts";
import type { LogSupervisor } from "../scripts/script-timer.ts";
import { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import { type Command, CommandError, NO_KEYS } from "../store/commands/command.ts";
import { commands } from "../store/commands/commands.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { requireLogVersion } from "./command-version.ts";
import { isRepeatable, LISTS_HASH } from "./lua-commands.ts";

/** Instructions of a script in log version 1: about a second. The same on all members. */
const MAX_INSTRUCTIONS = 50_000_000;
/** Bytes that scripts may use together, the same on all members. */
const MAX_BYTES = 256 * 1024 * 1024;

/** The one command whose writes depend on random numbers. */
const DRAWING_WRITE = "spop";
/** In the first byte of a collection that is a tree: see assembly/kernel/collections/shape.ts. */
const LARGE = 0x80;

/** Has the clients of this member hear a message that a script publishes: every member tells its own. */
export type TellMessage = (
  kind: "channel" | "shard",
  channel: Uint8Array,
  text: Uint8Array,
) => void;

export type Verdict = ReturnType<NonNullable<LogSupervisor["check"]>>;

/** Decides how long a script may run. */
export interface ScriptControl {
  /** In ms of Runtime.monotonic(). */
  now(): number;
  check(canSuspend: boolean): Verdict;
}

/** Records the effects of a script for the other members. */
export interface ScriptRecorder extends ScriptControl {
  /** Takes write commands in RESP. */
  wrote(commands: Uint8Array): void;
  /** Takes an effect that is no write to keys, as a command that LogScripts.applyEffect() knows. */
  note(command: Uint8Array): void;
  /** The script has observed something that another member might see differently. */
  unrepeatable(): void;
}

/** Passes Lua's questions and reports on to whoever controls the running script. */
class Supervisor implements LogSupervisor {
  readonly #store: EmbeddedStore;
  /** For scripts that are not recorded. */
  limit: ScriptControl | undefined;
  recorder: ScriptRecorder | undefined;
  /** Has Lua hand over the writes that it has gathered. */
  flushWrites = (): void => {};

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  get instructions(): number | undefined {
    return this.#store.logVersion === LOG_VERSION.initial ? MAX_INSTRUCTIONS : undefined;
  }

  check(canSuspend: boolean): Verdict {
    return (this.recorder ?? this.limit)?.check(canSuspend) ?? "goOn";
  }

  wrote(commands: Uint8Array): void {
    this.recorder?.wrote(commands);
  }

  unrepeatable(): void {
    this.recorder?.unrepeatable();
  }

  /** Records an effect after the writes so far. */
  note(name: string, ...args: readonly Uint8Array[]): void {
    if (this.recorder === undefined) return;
    this.flushWrites();
    this.recorder.note(encodeRequest([fromLatin1(name), ...args]));
  }
}

export class LogScripts extends Scripts {
  readonly supervisor: Supervisor;
  readonly #store: EmbeddedStore;
  readonly #tell: TellMessage;

  constructor(
    store: EmbeddedStore,
    log: Logger,
    guard: CrossDatabaseGuard,
    modules: () => LuaModules,
    tell: TellMessage,
  ) {
    const supervisor = new Supervisor(store);
    super({
      store,
      log,
      modules,
      redisVersion: REDIS_VERSION,
      host: new LogCommands(store, guard, tell, supervisor),
      maxBytes: MAX_BYTES,
      ofLog: supervisor,
      monotonic: () => supervisor.limit?.now() ?? store.now,
      busyAfterMs: () => 0,
      // ScriptRun decides when a suspended script goes on.
      nextTurn: () => Promise.resolve(),
    });
    supervisor.flushWrites = () => this.lua.flushWrites();
    this.supervisor = supervisor;
    this.#store = store;
    this.#tell = tell;
  }

  beginRecording(recorder: ScriptRecorder): void {
    this.supervisor.recorder = recorder;
    this.lua.streamsWrites = true;
  }

  endRecording(): void {
    this.lua.flushWrites();
    this.lua.streamsWrites = false;
    this.supervisor.recorder = undefined;
  }

  /** Applies a recorded effect that is no write to keys. Returns false for any other command. */
  applyEffect(args: Arguments, connection: Pick<ScriptConnection, "database">): boolean {
    const name = args.word(0);
    if (name === "select") connection.database = selectedBy(args);
    else if (name === "seed") this.#store.types!.randomSeed(BigInt(args.text(1)));
    else if (name === "publish" || name === "spublish") tellOf(this.#tell, name, args);
    else if (name === "libraries") {
      this.libraries.flush();
      this.libraries.remember(
        Array.from({ length: args.length - 1 }, (_, at) => args.view(at + 1)),
      );
    } else return false;
    return true;
  }
}

/** Has a table run scripts that come in a log. */
export function addLogScripts(
  store: EmbeddedStore,
  log: Logger,
  guard: CrossDatabaseGuard,
  modules: () => LuaModules,
  tell: TellMessage = () => {},
): LogScripts {
  const scripts = new LogScripts(store, log, guard, modules, tell);
  store.scripts = scripts;
  return scripts;
}

const tellOf = (tell: TellMessage, name: "publish" | "spublish", args: Arguments): void =>
  tell(name === "publish" ? "channel" : "shard", args.view(1), args.view(2));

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
    const scripts = store.scripts as LogScripts;
    const changes = !FUNCTION_READS.has(args.word(1));
    scripts.supervisor.unrepeatable();
    action({ scripts, store, args: args as Arguments, reply });
    if (changes) scripts.supervisor.note("libraries", ...scripts.libraries.codes);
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
  readonly #table = new CommandTable(commands, [ECHO, PING, PUBLISH, SELECT, SPUBLISH, TIME]);
  readonly #guard: CrossDatabaseGuard;
  readonly #tell: TellMessage;
  readonly #store: EmbeddedStore;
  readonly #supervisor: Supervisor;

  constructor(
    store: EmbeddedStore,
    guard: CrossDatabaseGuard,
    tell: TellMessage,
    supervisor: Supervisor,
  ) {
    this.#store = store;
    this.#supervisor = supervisor;
    this.#guard = guard;
    this.#tell = tell;
  }

  find(args: Arguments): CommandRow | undefined {
    return this.#table.findFrom(args, 0);
  }

  /** Who may not use all keys may send no scripts: StrictKeyspace.check(). */
  refusal(
    _client: unknown,
    { fullName, facts }: CommandRow,
    args: Arguments,
    database: number,
  ): string | undefined {
    const supervisor = this.#supervisor;
    const isSmallHash = LISTS_HASH.has(fullName) && !this.#isLarge(database, args);
    if (!isSmallHash && !isRepeatable(fullName, facts)) supervisor.unrepeatable();
    // The other members draw the same elements, whatever the script has drawn before.
    if (fullName === DRAWING_WRITE) {
      supervisor.note("seed", fromLatin1(String(this.#store.types!.randomState())));
    }
    try {
      requireLogVersion({ fullName, facts }, this.#store.logVersion);
      this.#guard.checkOfScript(database, fullName, args);
      return undefined;
    } catch (error) {
      if (error instanceof CommandError) return error.message;
      throw error;
    }
  }

  #isLarge(database: number, args: Arguments): boolean {
    if (args.length < 2) return false;
    const table = this.#store.databases[database]!;
    const entry = table.peek({ pointer: args.pointer(1), length: args.size(1) });
    return entry !== 0 && table.type(entry) === "hash" && (table.value(entry)[0]! & LARGE) !== 0;
  }

  isFree(): boolean {
    return true;
  }

  /** All other commands pass through refusal() at each call. */
  isAlwaysFree({ fullName, facts }: CommandRow): boolean {
    if (facts.logVersion !== undefined || this.#guard.concerns(fullName)) return false;
    return isRepeatable(fullName, facts);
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
      this.#supervisor.note(fullName, args.view(1));
      reply.ok();
    } else if (fullName === "publish" || fullName === "spublish") {
      tellOf(this.#tell, fullName, args);
      this.#supervisor.note(fullName, args.view(1), args.view(2));
      // How many listen is not the same everywhere.
      reply.integer(0);
    } else if (fullName === "ping" && args.length === 1) reply.simple("PONG");
    else reply.bulk(args.view(1));
  }
}
