/**
 * Lua scripting for the table of the strict databases. From log version 2 on, one member runs a
 * script and records its effects for the others (script-run.ts). In version 1 every member runs the
 * script, under an instruction limit. In both versions the time and the random numbers derive from
 * the log.
 */

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { COLLECTION } from "../../base/layouts/collections.ts";
import { tooLongForLink } from "../../base/link-size-texts.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import type { Logger } from "../../base/logger.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import { commands } from "../../commands/commands.ts";
import { type CommandRow, CommandTable } from "../../engine/command-table.ts";
import {
  ECHO,
  PING,
  PUBLISH,
  readWait,
  readWaitaof,
  SELECT,
  SPUBLISH,
  selectedBy,
  TIME,
  WAIT,
  WAITAOF,
} from "../../engine/connection-commands.ts";
import type { CrossDatabaseGuard } from "../../engine/cross-database-guard.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";
import { withEarlierCategories } from "../../engine/permissions/categories.ts";
import { ScriptPermissions } from "../../engine/permissions/script-permissions.ts";
import { isBoundText } from "../../engine/permissions/script-text.ts";
import { REDIS_VERSION } from "../../engine/versions.ts";
import {
  FUNCTION_ACTIONS,
  FUNCTION_READS,
  type FunctionAction,
} from "../../scripts/function-actions.ts";
import type { LuaModules } from "../../scripts/lua-instance.ts";
import { SCRIPT_ACTIONS, type ScriptAction } from "../../scripts/script-actions.ts";
import type { KnownScript } from "../../scripts/script-cache.ts";
import type { ScriptConnection, ScriptHost } from "../../scripts/script-host.ts";
import type { LogSupervisor } from "../../scripts/script-timer.ts";
import { ScriptUndo } from "../../scripts/script-undo.ts";
import { keyCount, Scripts } from "../../scripts/scripts.ts";
import type { Arguments } from "../../store/arguments.ts";
import { type Command, CommandError, NO_KEYS, RingRefusal } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { requireLogVersion } from "../log/command-version.ts";
import type { ScriptSlot } from "../shards/script-slot.ts";
import { LogScriptCache } from "./log-script-cache.ts";
import { isRepeatable, LISTS_HASH } from "./lua-commands.ts";

/** The instruction limit of a script in log version 1, about a second. The same on all members. */
const MAX_INSTRUCTIONS = 50_000_000;
/** The memory limit of all scripts together, in bytes. The same on all members. */
const MAX_BYTES = 256 * 1024 * 1024;

/** The most bytes that RESP adds to an argument. */
const ARGUMENT_BYTES = 16;

/** The only command whose writes depend on random numbers. */
const DRAWING_WRITE = "spop";

/**
 * Delivers a message that a script has published. Each member delivers it to its own subscribers.
 */
export type PublishMessage = (
  kind: "channel" | "shard",
  channel: Uint8Array,
  text: Uint8Array,
) => void;

export type Verdict = ReturnType<NonNullable<LogSupervisor["check"]>>;

/** Decides how long a script may run. */
export interface ScriptControl {
  /** Returns the time in ms of Runtime.monotonic(). */
  now(): number;
  check(canSuspend: boolean): Verdict;
}

/** Records the effects of a script for the other members. */
export interface ScriptRecorder extends ScriptControl {
  /** The maximum size of one of the script's write commands in the Raft log, in bytes. */
  readonly maxCommandBytes: number;
  /** Records write commands in RESP. */
  wrote(commands: Uint8Array): void;
  /** Records an effect other than a write to keys, as a command for LogScripts.applyEffect(). */
  note(command: Uint8Array): void;
  /** Reports that the script has observed something that another member might see differently. */
  unrepeatable(): void;
  /** Reports that the running script has been undone, so that its recorded writes must not count. */
  undone(): void;
}

/** Forwards Lua's callbacks to the recorder or the time limit of the running script. */
class Supervisor implements LogSupervisor {
  readonly #store: EmbeddedStore;
  /** The time limit for scripts that are not being recorded. */
  limit: ScriptControl | undefined;
  recorder: ScriptRecorder | undefined;
  /** Makes Lua pass on the writes that it has buffered. */
  flushWrites = (): void => {};
  /** Returns true if every member is known to support permissions that are bound to databases. */
  allBindDatabases = (): boolean => false;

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
  readonly cache: LogScriptCache;
  readonly #store: EmbeddedStore;
  readonly #publish: PublishMessage;

  constructor(
    store: EmbeddedStore,
    log: Logger,
    guard: CrossDatabaseGuard,
    modules: () => LuaModules,
    publish: PublishMessage,
    slot?: ScriptSlot,
  ) {
    const supervisor = new Supervisor(store);
    const cache = new LogScriptCache((script) => this.forget(script));
    super({
      cache,
      store,
      log,
      modules,
      redisVersion: REDIS_VERSION,
      host: new LogCommands(store, guard, publish, supervisor, slot),
      maxBytes: MAX_BYTES,
      ofLog: supervisor,
      monotonic: () => supervisor.limit?.now() ?? store.now,
      busyAfterMs: () => 0,
      // ScriptRun decides when a suspended script resumes.
      nextTurn: () => Promise.resolve(),
    });
    supervisor.flushWrites = () => this.lua.flushWrites();
    this.supervisor = supervisor;
    this.cache = cache;
    this.#store = store;
    this.#publish = publish;
  }

  // ---- The script cache ----

  /**
   * Updates the cache for a command in the log that runs Lua. Every member calls it, whether or not
   * it runs the script.
   */
  noteUse(command: string, args: Arguments): void {
    const { cache } = this;
    if (cache.isDivided && command.startsWith("evalsha")) {
      const script = cache.find(this.#store.memory.bytes, args.pointer(1), args.size(1));
      if (script !== undefined) cache.refresh(script);
    }
    if (command !== "eval") return;
    try {
      if (cache.isDivided) keyCount(args);
      this.#cacheText(args, 1, false);
    } catch (error) {
      // The runner will hit the same error and reply with it.
      if (!(error instanceof CommandError)) throw error;
    }
  }

  override load(args: Arguments, index: number): string {
    const script = this.#cacheText(args, index, this.cache.isDivided);
    if (this.cache.isDivided) this.referenceOf(script);
    return script.digest;
  }

  /**
   * From log version 9 on, a script is cached even if it does not compile, because compiling can run
   * out of time or memory on one member only. Lookups ignore such a script.
   */
  #cacheText(args: Arguments, index: number, isLoaded: boolean): KnownScript {
    return this.byText(args, index, isLoaded, this.cache, !this.cache.isDivided);
  }

  protected override digestOf(args: Arguments, index: number): string {
    try {
      return super.digestOf(args, index);
    } catch (error) {
      if (!(error instanceof CommandError) || !this.cache.isDivided) throw error;
      // This member's Lua was out of memory, and has been replaced.
      return super.digestOf(args, index);
    }
  }

  override has(digest: string): boolean {
    return this.show(digest) !== undefined;
  }

  override show(digest: string): Uint8Array | undefined {
    return this.#ifCompiles(this.cache.get(digest))?.code;
  }

  protected override findUsable(
    bytes: Uint8Array,
    start: number,
    length: number,
    isRead: boolean,
  ): KnownScript | undefined {
    const script = this.#ifCompiles(this.cache.find(bytes, start, length));
    if (isRead && script !== undefined) this.cache.noteRead(script);
    return script;
  }

  #ifCompiles(script: KnownScript | undefined): KnownScript | undefined {
    // Lua cannot compile while a script is suspended.
    if (script === undefined || !this.cache.isDivided || this.busyText !== undefined) return script;
    try {
      this.referenceOf(script);
      return script;
    } catch (error) {
      if (error instanceof CommandError) return undefined;
      throw error;
    }
  }

  /** All cached scripts as alternating digests and code, for remember() on another member. */
  get remembered(): readonly Uint8Array[] {
    return [...this.cache].flatMap(({ digest, code }) => [fromLatin1(digest), code]);
  }

  /**
   * Restores cached scripts, which are compiled on first use. `loaded` is the cache's `loadedSize`,
   * or undefined before log version 9.
   */
  remember(all: readonly Uint8Array[], loaded: number | undefined): void {
    this.cache.isDivided = loaded !== undefined;
    for (let at = 0; at + 1 < all.length; at += 2) {
      const isLoaded = at < 2 * (loaded ?? 0);
      this.addUncompiled({ digest: latin1(all[at]!), code: all[at + 1]!, isLoaded });
    }
  }

  // ---- Effects ----

  beginRecording(recorder: ScriptRecorder): void {
    this.supervisor.recorder = recorder;
    this.lua.streamsWrites = true;
  }

  endRecording(): void {
    this.lua.flushWrites();
    this.lua.streamsWrites = false;
    this.supervisor.recorder = undefined;
  }

  /** Applies a recorded effect other than a write to keys. Returns false for any other command. */
  applyEffect(args: Arguments, connection: Pick<ScriptConnection, "database">): boolean {
    const name = args.word(0);
    if (name === "select") connection.database = selectedBy(args, this.#store.databases.length);
    else if (name === "seed") this.#store.types.randomSeed(BigInt(args.text(1)));
    else if (name === "publish" || name === "spublish") publishWith(this.#publish, name, args);
    else if (name === "libraries") {
      this.libraries.flush();
      this.libraries.remember(
        Array.from({ length: args.length - 1 }, (_, at) => args.view(at + 1)),
      );
    } else return false;
    return true;
  }
}

/** Enables a table to run the scripts in log entries. `slot` is required in a shard. */
export function addLogScripts(
  store: EmbeddedStore,
  log: Logger,
  guard: CrossDatabaseGuard,
  modules: () => LuaModules,
  publish: PublishMessage = () => {},
  slot?: ScriptSlot,
): LogScripts {
  const scripts = new LogScripts(store, log, guard, modules, publish, slot);
  store.scripts = scripts;
  return scripts;
}

const publishWith = (
  publish: PublishMessage,
  name: "publish" | "spublish",
  args: Arguments,
): void => publish(name === "publish" ? "channel" : "shard", args.view(1), args.view(2));

/** The subcommand of SCRIPT with which ReadScripts reports digests. Clients cannot send it. */
export const REFRESH_ACTION = "refresh";

const refreshAll: ScriptAction = (scripts, args, reply) => {
  const { cache } = scripts as LogScripts;
  for (let at = 2; cache.isDivided && at < args.length; at++) {
    const script = cache.get(args.text(at));
    if (script !== undefined) cache.refresh(script);
  }
  reply.ok();
};

const ACTIONS_IN_LOG: Readonly<Record<string, ScriptAction>> = {
  ...SCRIPT_ACTIONS,
  [REFRESH_ACTION]: refreshAll,
};

/**
 * SCRIPT as it runs from the log, so that every member knows the scripts loaded on any member. The
 * arguments have already been validated.
 */
export const scriptInLog: Command = {
  name: "script",
  arity: -2,
  flags: ["noscript"],
  keys: NO_KEYS,
  group: "scripting",
  since: "2.6.0",
  complexity: "Depends on subcommand.",
  summary: "Manages the script cache that all members share.",
  run({ store, args, reply }) {
    ACTIONS_IN_LOG[args.word(1)]!(store.scripts as Scripts, args as Arguments, reply);
  },
};

/** FUNCTION as it runs from the log. See scriptInLog. */
export const functionInLog: Command = {
  ...scriptInLog,
  name: "function",
  since: "7.0.0",
  summary: "Manages the function libraries that all members share.",
  run({ store, args, reply }) {
    const action = (FUNCTION_ACTIONS as Readonly<Record<string, FunctionAction>>)[args.word(1)]!;
    const scripts = store.scripts as LogScripts;
    const changes = !FUNCTION_READS.has(args.word(1));
    scripts.supervisor.unrepeatable();
    action({ scripts, store, args: args as Arguments, reply });
    if (changes) scripts.supervisor.note("libraries", ...scripts.libraries.codes);
  },
};

/** The full names of the SCRIPT and FUNCTION subcommands that go through the log. */
export const SCRIPTS_IN_LOG: ReadonlySet<string> = new Set([
  ...Object.keys(SCRIPT_ACTIONS).map((name) => `script|${name}`),
  ...Object.keys(FUNCTION_ACTIONS).map((name) => `function|${name}`),
]);

/** The read-only subcommands of SCRIPT and FUNCTION. */
export const SCRIPT_READS: ReadonlySet<string> = new Set(["exists", "show", ...FUNCTION_READS]);

/** Returns the permissions that the running transaction carries (see ProposalRunner). */
const permissionsOf = (client: unknown): string | undefined =>
  (client as { readonly permissions?: string | undefined } | undefined)?.permissions;

class LogCommands implements ScriptHost {
  readonly #permissions = new ScriptPermissions();
  readonly #table = new CommandTable(commands, [
    ECHO,
    PING,
    PUBLISH,
    SELECT,
    SPUBLISH,
    TIME,
    WAIT,
    WAITAOF,
  ]);
  readonly #guard: CrossDatabaseGuard;
  readonly #publish: PublishMessage;
  readonly #store: EmbeddedStore;
  readonly #supervisor: Supervisor;
  readonly #slot: ScriptSlot | undefined;
  readonly #undo: ScriptUndo;

  constructor(
    store: EmbeddedStore,
    guard: CrossDatabaseGuard,
    publish: PublishMessage,
    supervisor: Supervisor,
    slot: ScriptSlot | undefined,
  ) {
    this.#slot = slot;
    this.#store = store;
    this.#supervisor = supervisor;
    this.#guard = guard;
    this.#publish = publish;
    this.#undo = new ScriptUndo(store, { undone: () => supervisor.recorder?.undone() });
  }

  /** In log version 1, every member runs the script, and earlier releases keep its writes. */
  get undo(): ScriptUndo | undefined {
    return this.#store.logVersion < LOG_VERSION.deterministicScripts ? undefined : this.#undo;
  }

  get kernel(): object | undefined {
    return this.#slot?.kernel;
  }

  begin(args: Arguments, keys: number): void {
    this.#slot?.begin(args, keys);
  }

  find(args: Arguments): CommandRow | undefined {
    const row = this.#table.findFrom(args, 0);
    return row !== undefined && this.#store.logVersion >= knownSince(row) ? row : undefined;
  }

  refusal(client: unknown, row: CommandRow, args: Arguments, database: number) {
    const { fullName, facts } = row;
    const supervisor = this.#supervisor;
    const isSmallHash = LISTS_HASH.has(fullName) && !this.#isLarge(database, args);
    if (!isSmallHash && !isRepeatable(fullName, facts)) supervisor.unrepeatable();
    const tooLong = row.write || facts.group === "pubsub" ? this.#refusalOfSize(args) : undefined;
    if (tooLong !== undefined) return new RingRefusal(tooLong);
    // Record the random state, so that the other members pop the same elements as the script.
    if (fullName === DRAWING_WRITE) {
      supervisor.note("seed", fromLatin1(String(this.#store.types.randomState())));
    }
    try {
      const { logVersion } = this.#store;
      const checked = logVersion < LOG_VERSION.bloomCategories ? withEarlierCategories(row) : row;
      const permissions = permissionsOf(client);
      // The outcome must come from the log if a member of 0.9.0, which would refuse the command,
      // could run the script again.
      if (isBoundText(permissions) && !supervisor.allBindDatabases()) supervisor.unrepeatable();
      this.#permissions.require(permissions, checked, args, database);
      // The search engine refuses its newer commands itself, with the error of earlier releases.
      if (facts.group !== "search" || logVersion < LOG_VERSION.jsonAndSearch) {
        requireLogVersion({ fullName, facts }, logVersion);
      }
      this.#guard.checkOfScript(database, fullName, args);
      if (row.keyspace !== undefined) this.#slot?.require(row, args);
      return undefined;
    } catch (error) {
      if (error instanceof CommandError) return error.message;
      throw error;
    }
  }

  /** Returns the error reply if a command is too long to be sent to the other members. */
  #refusalOfSize(args: Arguments): string | undefined {
    const limitBytes = this.#supervisor.recorder?.maxCommandBytes ?? Number.POSITIVE_INFINITY;
    const bytes = args.totalBytes + args.length * ARGUMENT_BYTES;
    if (bytes <= limitBytes) return undefined;
    // The outcome must come from the log, because older releases do not refuse the command.
    this.#supervisor.unrepeatable();
    return `ERR ${tooLongForLink(bytes, limitBytes)}`;
  }

  #isLarge(database: number, args: Arguments): boolean {
    if (args.length < 2) return false;
    const table = this.#store.databases[database]!;
    const entry = table.peek({ pointer: args.pointer(1), length: args.size(1) });
    return (
      entry !== 0 &&
      table.type(entry) === "hash" &&
      (table.value(entry)[0]! & COLLECTION.large) !== 0
    );
  }

  isFree(client: unknown): boolean {
    return permissionsOf(client) === undefined;
  }

  /** All other commands pass through refusal() at each call. */
  isAlwaysFree(row: CommandRow): boolean {
    const { fullName, facts } = row;
    if (this.#slot?.isCheckedInKernel(row) === false) return false;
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
      connection.database = selectedBy(args, this.#store.databases.length);
      this.#supervisor.note(fullName, args.view(1));
      reply.ok();
    } else if (fullName === "publish" || fullName === "spublish") {
      this.#publishUnlessUndone(fullName, args);
      this.#supervisor.note(fullName, args.view(1), args.view(2));
      // The number of subscribers differs between members, so the reply is always 0.
      reply.integer(0);
    } else if (fullName === "wait") {
      readWait(args);
      // The script's writes reach the other members and the disks only when it has ended.
      reply.integer(0);
    } else if (fullName === "waitaof") {
      readWaitaof(args);
      reply.array(2);
      reply.integer(0);
      reply.integer(0);
    } else if (fullName === "ping" && args.length === 1) reply.simple("PONG");
    else reply.bulk(args.view(1));
  }

  #publishUnlessUndone(name: "publish" | "spublish", args: Arguments): void {
    if (!this.#undo.defers) {
      publishWith(this.#publish, name, args);
      return;
    }
    const [channel, text] = [args.bytes(1), args.bytes(2)];
    const send = () => this.#publish(name === "publish" ? "channel" : "shard", channel, text);
    this.#undo.defer(send, channel.length + text.length);
  }
}

/**
 * Returns the first log version in which scripts know a command. Until then, a script must get the
 * same error as on a member of an older release, because it can store the text. The commands of
 * versions before 8 keep the error of requireLogVersion(), which released members return.
 */
function knownSince({ fullName, facts }: CommandRow): number {
  if (fullName === WAIT.name || fullName === WAITAOF.name) return LOG_VERSION.waitInScripts;
  const { logVersion = LOG_VERSION.initial } = facts;
  return logVersion >= LOG_VERSION.bloomFilters ? logVersion : LOG_VERSION.initial;
}
