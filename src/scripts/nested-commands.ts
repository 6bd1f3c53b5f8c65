/**
 * Checks and runs the commands that scripts call with redis.call(). Commands that scripts.wasm
 * passes directly to the kernel (assembly/scripts/kernel-call.ts) bypass this file.
 */
import { fromLatin1 } from "../base/latin1.ts";
import { RAN } from "../base/layouts/calls.ts";
import { CALL_FLAG } from "../base/layouts/scripts.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import { replyTime } from "../engine/connection-commands.ts";
import { errorText } from "../engine/error-text.ts";
import { runCommand } from "../engine/run-command.ts";
import { Arguments } from "../store/arguments.ts";
import { RingRefusal, type ScriptReads } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { CONNECTION, POLICIES } from "../store/kernel/kernel.ts";
import type { TypesKernelExports } from "../store/kernel/kernel-types.ts";
import { COMMAND_WORK, mayBeSlow, workOf } from "./command-work.ts";
import { copyWords } from "./copying.ts";
import type { LuaInstance } from "./lua-instance.ts";
import { errorInScript } from "./outcome-in-script.ts";
import type {
  ScriptCommand,
  ScriptConnection,
  ScriptHost,
  ScriptLogs,
  ScriptMonitors,
} from "./script-host.ts";

/** The permissions and state of the running script. */
export interface ScriptRights extends ScriptConnection {
  /** The client that sent the script. */
  client: unknown;
  onlyReads: boolean;
  allowsOom: boolean;
  /**
   * True if memory was full when the script arrived. Used in strict databases, whose table has no
   * memory limit of its own.
   */
  isFull: boolean;
  hasWritten: boolean;
  /** The number of messages that all scripts so far have published. */
  published: number;
  monitors: ScriptMonitors | undefined;
  logs: ScriptLogs | undefined;
  reads: ScriptReads | undefined;
}

/** A command, with the properties that are checked on every call. */
interface KnownCommand {
  readonly command: ScriptCommand;
  /** The command name as bytes, for comparison with the name that the script passed. */
  readonly letters: Uint8Array;
  readonly arity: number;
  readonly isRefused: boolean;
  readonly isInKernel: boolean;
  /**
   * True for commands that write no keys but that read-only scripts may not call: PUBLISH, and
   * PFCOUNT, which caches its result in the value.
   */
  readonly reachesOthers: boolean;
}

const PAGE_BYTES = 65536;
/**
 * The pages reserved for a kernel reply. This is more than the output buffer of a kernel context.
 */
const REPLY_PAGES = 5;
/** The number of parts of deleted values that one call of maintain() frees. */
const FREED_PARTS = 4;
/** The maximum number of commands in the lookup cache. */
const MAX_KNOWN = 512;

export class NestedCommands {
  readonly #store: EmbeddedStore;
  readonly #types: TypesKernelExports;
  readonly #host: ScriptHost;
  readonly #lua: LuaInstance;
  readonly #args: Arguments;
  readonly #reply = new RespWriter();
  readonly #known = new Map<number, KnownCommand>();
  /** The script-memory setting. */
  readonly #scriptBytes: number;
  /** The addresses in kernel memory for requests of up to one page, and for replies. */
  readonly #target: number;
  readonly #area: number;
  /** The address of the buffer for longer requests. */
  #long = 0;
  #longPages = 0;
  /** True if maxmemory has been raised for the rest of the script. */
  #isOverLimit = false;
  rights: ScriptRights;

  constructor(
    store: EmbeddedStore,
    host: ScriptHost,
    lua: LuaInstance,
    rights: ScriptRights,
    scriptBytes: number,
  ) {
    this.#scriptBytes = scriptBytes;
    this.#store = store;
    this.#types = store.types;
    this.#host = host;
    this.#lua = lua;
    this.rights = rights;
    this.#args = new Arguments(store.memory);
    this.#target = store.kernel.takePages(1 + REPLY_PAGES, 1) >>> 0;
    if (this.#target === 0) throw store.outOfMemory();
    this.#area = this.#target + PAGE_BYTES;
    lua.scripts.setTarget(this.#target, PAGE_BYTES);
    lua.scripts.setArea(this.#area, REPLY_PAGES * PAGE_BYTES);
  }

  /**
   * Starts a script. Returns bit flags for scripts.wasm: which commands it may pass directly to the
   * kernel, and the script's protocol and database.
   */
  begin(): number {
    const store = this.#store;
    const { client, onlyReads, monitors, logs, reads } = this.rights;
    const isObserved =
      store.watch !== undefined ||
      monitors?.isActive === true ||
      logs?.logsAll === true ||
      reads !== undefined;
    let may = 0;
    if (this.#usesKernel && !isObserved && this.#host.isFree(client)) {
      may = CALL_FLAG.plain;
      if (!onlyReads && store.refusal === undefined) may |= CALL_FLAG.writes;
      const isFree = store.maxMemoryBytes === 0 || store.containerLimit?.isFarFromLimit(store);
      if (isFree && !this.#isFull) may |= CALL_FLAG.grows;
    }
    return may | this.#connection();
  }

  /** Updates scripts.wasm after the script has changed its protocol or database. */
  change(): void {
    this.#lua.scripts.changeCalls(this.#connection());
  }

  /** Only the host refuses the types that a ring does not have yet, and knows declared counters. */
  get #usesKernel(): boolean {
    return this.#store.hasAllTypes && this.#store.counters === undefined;
  }

  #connection(): number {
    return (this.#flags() << 8) | (this.rights.database << 16);
  }

  #flags(): number {
    return (
      (this.rights.protocol === 3 ? CONNECTION.resp3 : 0) |
      (this.#store.countsAccesses ? 0 : CONNECTION.noTouch)
    );
  }

  /**
   * Returns the arity and FACTS bits that scripts.wasm needs to pass a command directly to the
   * kernel.
   */
  factsOf(count: number, request: number, bytes: number): number {
    const known = this.#find(this.#takeIn(count, request, bytes));
    const isPlain =
      known?.isInKernel === true &&
      !known.isRefused &&
      !known.reachesOthers &&
      !known.command.fullName.includes("|") &&
      this.#host.isAlwaysFree(known.command);
    if (!isPlain) return CALL_FLAG.ofHost;
    const { command, arity } = known;
    const writes = command.write ? CALL_FLAG.writes : 0;
    const slow = mayBeSlow(command.facts) ? CALL_FLAG.slow : 0;
    return (arity << 8) | CALL_FLAG.plain | writes | slow | (command.denyOom ? CALL_FLAG.grows : 0);
  }

  /**
   * Estimates the work of a command. A precise estimate is needed only if the clock stands still.
   */
  workOf(count: number, request: number, bytes: number, isClockStill: boolean): number {
    if (!isClockStill) return COMMAND_WORK;
    const args = this.#takeIn(count, request, bytes);
    const known = this.#find(args);
    if (known === undefined) return COMMAND_WORK;
    return workOf(known.command, args, this.#store, this.rights.database);
  }

  /** Frees the kernel memory that this object holds. */
  close(): void {
    this.end();
    this.#store.kernel.freePages(this.#target, 1 + REPLY_PAGES);
  }

  /**
   * Frees some of the values that the script has deleted. Normally that happens between commands.
   */
  maintain(): void {
    if (!this.hasWritten) return;
    const { kernel } = this.#store;
    for (let part = 0; part < FREED_PARTS && kernel.hostFree() !== 0; part++);
    kernel.hostMaintain();
  }

  /** Cleans up after a script and restores maxmemory. */
  end(): void {
    this.#freeLong();
    if (!this.#isOverLimit) return;
    this.#isOverLimit = false;
    this.#store.setMaxMemory(this.#store.maxMemoryBytes, this.#store.maxMemoryPolicy);
  }

  /** Returns the address for a request longer than one page, or 0 if there is not enough memory. */
  place(bytes: number): number {
    const pages = Math.ceil((bytes + 8) / PAGE_BYTES);
    if (pages > this.#longPages) {
      this.#freeLong();
      this.#long = this.#store.kernel.takePages(pages, 1) >>> 0;
      this.#longPages = this.#long === 0 ? 0 : pages;
    }
    return this.#long;
  }

  #freeLong(): void {
    if (this.#longPages !== 0) this.#store.kernel.freePages(this.#long, this.#longPages);
    this.#long = 0;
    this.#longPages = 0;
  }

  /** Runs a command and returns the address of its reply in Lua's memory. */
  run(count: number, request: number, bytes: number): number {
    const args = this.#takeIn(count, request, bytes);
    const known = this.#find(args);
    if (known === undefined) return this.#refuse(UNKNOWN);
    const { command } = known;
    const refusal = this.#refusalOf(known, args);
    if (refusal !== undefined) {
      command.counters.rejected.total++;
      return this.#refuse(refusal);
    }
    const { rights } = this;
    const changes = command.write || command.facts.changesValue === true;
    if (changes) this.#lua.scripts.noteWrite(count, request);
    if (command.write) rights.hasWritten = true;
    if (rights.monitors?.isActive)
      rights.monitors.reportScriptCommand(rights.database, command, args);
    const { fullName } = command;
    if (!command.write) rights.reads?.beforeScriptRead(fullName, args);
    if (fullName === "publish" || fullName === "spublish") rights.published++;
    command.counters.calls.total++;
    const { undo } = this.#host;
    if (!changes || undo === undefined || command.keyspace === undefined)
      return this.#runWatched(known, args);
    undo.beforeWrite(command.keyspace, args, rights.database);
    try {
      return this.#runWatched(known, args);
    } finally {
      undo.afterWrite();
    }
  }

  /** Runs a command with keyspace notifications, if they are enabled. */
  #runWatched(known: KnownCommand, args: Arguments): number {
    const store = this.#store;
    const { watch } = store;
    const { keyspace } = known.command;
    if (watch === undefined || keyspace === undefined) return this.#runOne(known, args);
    const watched = { store, command: keyspace, args, database: this.rights.database };
    return watch.around(watched, () => this.#runOne(known, args));
  }

  /** Returns the reason why the script may not run a command, or undefined if it may. */
  #refusalOf(known: KnownCommand, args: Arguments): string | RingRefusal | undefined {
    const { arity, command } = known;
    if (arity < 0 ? args.length < -arity : args.length !== arity) return WRONG_ARITY;
    if (known.isRefused) return NOT_ALLOWED;
    const { rights } = this;
    if (rights.onlyReads && (command.write || known.reachesOthers)) return ONLY_READS;
    if (command.write && this.#store.refusal !== undefined) return this.#store.refusal;
    if (command.denyOom && !this.#mayGrow()) return this.#store.memoryError;
    return this.#host.refusal(rights.client, command, args, rights.database);
  }

  #runOne(known: KnownCommand, args: Arguments): number {
    const { client, logs } = this.rights;
    if (logs?.logsAll !== true) return this.#perform(known, args);
    const { fullName } = known.command;
    return logs.timeScriptCommand(client, fullName, args, () => this.#perform(known, args));
  }

  #perform({ command, isInKernel }: KnownCommand, args: Arguments): number {
    const reply = isInKernel && this.#usesKernel ? this.#runInKernel(args) : 0;
    return reply === 0 ? this.#runOnHost(command, args) : reply;
  }

  /**
   * Returns 1 if the client may run the command, 0 if it may not, and -1 if the command is unknown.
   */
  mayRun(count: number, request: number, bytes: number): number {
    const args = this.#takeIn(count, request, bytes);
    const known = this.#find(args);
    if (known === undefined) return -1;
    const { client, database } = this.rights;
    return this.#host.refusal(client, known.command, args, database) === undefined ? 1 : 0;
  }

  #takeIn(count: number, request: number, bytes: number): Arguments {
    const to = bytes <= PAGE_BYTES ? this.#target : this.#long;
    copyWords(this.#lua.memory, request, this.#store.memory, to, bytes);
    return this.#args.point(to, count);
  }

  #runInKernel(args: Arguments): number {
    const { database } = this.rights;
    const types = this.#types;
    const area = this.#area;
    const room = REPLY_PAGES * PAGE_BYTES;
    const ran = types.runFor(database, this.#flags(), args.address, args.length, area, room);
    if (ran === RAN.done) return this.#giveBack(area, types.ranLength());
    return ran === RAN.large ? this.takeLarge() : 0;
  }

  /** Copies a reply with a large value from the kernel into Lua's memory. */
  takeLarge(): number {
    const types = this.#types;
    const area = this.#area;
    const { bytes } = this.#store.memory;
    const value = types.ranLarge() >>> 0;
    this.#reply.raw(bytes.subarray(area, area + types.ranLength()));
    this.#reply.bulk(bytes.subarray(value, value + types.ranLargeLength()));
    return this.#giveBackReply();
  }

  /** Copies a reply that the kernel has written into Lua's memory. */
  #giveBack(area: number, length: number): number {
    const to = this.#lua.scripts.replyRoom(length + 8) >>> 0;
    copyWords(this.#store.memory, area, this.#lua.memory, to, length);
    return to;
  }

  #giveBackReply(): number {
    const written = this.#reply.view();
    let to: number;
    try {
      to = this.#lua.scripts.replyRoom(written.length + 8) >>> 0;
      this.#lua.memory.bytes.set(written, to);
    } finally {
      this.#reply.clear();
    }
    return to;
  }

  #runOnHost(command: ScriptCommand, args: Arguments): number {
    const store = this.#store;
    const reply = this.#reply;
    const { rights } = this;
    reply.protocol = rights.protocol;
    reply.limitBytes = this.#lua.isOriginal ? ORIGINAL_REPLY_BYTES : this.#scriptBytes;
    try {
      // The clock stands still while a script runs.
      if (command.fullName === "time") replyTime(reply, store.now);
      else if (command.keyspace === undefined) {
        this.#host.run(rights.client, command, args, reply, rights);
        this.change();
      } else {
        const { database, client } = rights;
        // run() has already handled keyspace notifications, for kernel commands as well.
        runCommand(store, command, args, reply, { database, client, isOfScript: true });
      }
    } catch (error) {
      const isRefusal = error instanceof RingRefusal;
      const cause = isRefusal ? error : errorText(error, { command: command.fullName, tooLong });
      reply.errorInstead(0, this.#errorFor(cause));
    } finally {
      store.afterCommand();
    }
    if (reply.view()[0] === MINUS) command.counters.failed.total++;
    return this.#giveBackReply();
  }

  get #isFull(): boolean {
    return this.rights.isFull || this.#store.containerLimit?.isFull === true;
  }

  /**
   * Returns true if the script may add data. Once it has started writing it may exceed maxmemory,
   * but only by a bounded amount, so that a runaway script cannot take all memory.
   */
  #mayGrow(): boolean {
    const store = this.#store;
    if (this.#isOverLimit) return true;
    const mayGoOn = this.rights.allowsOom || this.hasWritten;
    if (this.#isFull && !mayGoOn) return false;
    if (store.maxMemoryBytes === 0) return true;
    if (!store.makeRoom(0) && !mayGoOn) return false;
    this.#isOverLimit = true;
    const excess = Math.max(store.maxMemoryBytes, this.#scriptBytes);
    const from = Math.max(store.maxMemoryBytes, store.counter("usedBytes"));
    const most = Math.min(from + excess, store.containerLimit?.scriptLimitFrom(from) ?? Infinity);
    store.kernel.setMaxMemory(most, POLICIES.noeviction);
    return true;
  }

  /**
   * True if the running script has written anything, through the host or directly in the kernel.
   */
  get hasWritten(): boolean {
    return this.rights.hasWritten || this.#lua.scripts.wroteItself() === 1;
  }

  /** Returns the error that the script receives for a command. */
  #errorFor(cause: string | RingRefusal): string {
    const { logVersion } = this.#store;
    if (typeof cause === "string") return errorInScript(cause, logVersion);
    const text = errorInScript(cause.message, logVersion);
    this.#host.undo?.noteRefusal(text);
    return text;
  }

  #refuse(cause: string | RingRefusal): number {
    this.#reply.error(this.#errorFor(cause));
    return this.#giveBackReply();
  }

  #find(args: Arguments): KnownCommand | undefined {
    const { bytes } = this.#store.memory;
    const name = args.pointer(0);
    const length = args.size(0);
    let hash = length;
    for (let i = 0; i < length && i < MAX_HASHED; i++) {
      hash = (Math.imul(hash, 31) + (bytes[name + i]! | LOWER_CASE)) | 0;
    }
    const known = this.#known.get(hash);
    return known !== undefined && isSameName(known.letters, bytes, name, length)
      ? known
      : this.#learn(args, hash);
  }

  #learn(args: Arguments, hash: number): KnownCommand | undefined {
    const command = this.#host.find(args);
    if (command === undefined) return undefined;
    const { facts, fullName } = command;
    const known = {
      command,
      letters: fromLatin1(fullName),
      arity: facts.arity,
      // Blocking commands are allowed, and return immediately as they do in a transaction.
      isRefused: facts.flags.includes("noscript") && !facts.flags.includes("blocking"),
      isInKernel: facts.kernel !== undefined,
      reachesOthers: facts.group === "pubsub" || facts.changesValue === true,
    };
    const isWhole = command.subcommands === undefined && !fullName.includes("|");
    if (isWhole && this.#known.size < MAX_KNOWN) this.#known.set(hash, known);
    return known;
  }
}

const MINUS = 45;
const LOWER_CASE = 0x20;
const MAX_HASHED = 24;
/** The reply size limit in log version 1, although no script has that much memory. */
const ORIGINAL_REPLY_BYTES = 1024 * 1024 * 1024;

const UNKNOWN = "ERR Unknown Redis command called from script";
const WRONG_ARITY = "ERR Wrong number of args calling Redis command from script";
const NOT_ALLOWED = "ERR This Redis command is not allowed from script";
const ONLY_READS = "ERR Write commands are not allowed from read-only scripts.";

function isSameName(
  letters: Uint8Array,
  bytes: Uint8Array,
  start: number,
  length: number,
): boolean {
  if (letters.length !== length) return false;
  for (let i = 0; i < length; i++) {
    const byte = bytes[start + i]!;
    const letter = letters[i]!;
    // Compare letters case-insensitively.
    if (byte !== letter && !(byte === letter - LOWER_CASE && letter >= 97)) return false;
  }
  return true;
}

const tooLong = () => "ERR the reply is longer than scripts can take";
