/** Runs code in an instance of Lua that is made when it is needed, and made anew when it has become too large or cannot go on. */
import { Copies } from "../base/copies.ts";
import { latin1 } from "../base/latin1.ts";
import type { Logger } from "../base/logger.ts";
import { Views } from "../base/views.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/commands/command.ts";
import { readDouble } from "../store/commands/strtod.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { copyBytes, copyWords } from "./copying.ts";
import { INTERVAL, LuaEnded, type LuaHost, LuaInstance, type LuaModules } from "./lua-instance.ts";
import { NestedCommands, type ScriptRights } from "./nested-commands.ts";
import { preciseText, shortestText } from "./number-text.ts";
import type { ScriptHost } from "./script-host.ts";
import { ScriptTimer, type ScriptTimerParts } from "./script-timer.ts";

export interface LuaRunnerParts extends ScriptTimerParts {
  readonly store: EmbeddedStore;
  readonly host: ScriptHost;
  readonly log: Logger;
  /** Loads the modules. */
  readonly modules: () => LuaModules;
  readonly redisVersion: string;
  /** Bytes that scripts may use together. */
  readonly maxBytes: number;
  /** Takes a function of the library that is being loaded: 0, or one of REFUSED. */
  readonly register: (name: string, reference: number, facts: string) => number;
}

/** Why a function is not taken (assembly/scripts/redis.ts). */
export const REFUSED = { known: 1, badName: 2 } as const;

/** What start() runs (assembly/scripts/run.ts). */
export const WAY = { script: 0, function: 1, library: 2 } as const;

/** How a run has ended, or that it was suspended. */
export const STATUS = { done: 0, suspended: 1, noMemory: 4 } as const;

/** Beyond what scripts may use, for what comes behind them. */
const RESERVE_BYTES = 1024 * 1024;
/** An instance that has grown beyond this is given up when nothing runs in it, and another is made. */
const KEPT_LINEAR_BYTES = 64 * 1024 * 1024;
const LOG_METHODS = ["debug", "debug", "info", "warn"] as const;

export class LuaRunner {
  readonly timer: ScriptTimer;
  readonly rights: ScriptRights = {
    client: undefined,
    database: 0,
    protocol: 2,
    onlyReads: false,
    allowsOom: false,
    isFull: false,
    hasWritten: false,
  };
  /** Of a log: whether it is noted what scripts write, for members that need not run them. */
  notesWrites = false;
  #hasRun = false;
  /** Of the place where the last result was. */
  #results: { bytes: Uint8Array; at: number; views: Views<Uint8Array> } | undefined;
  readonly #writes = new Copies();
  readonly #parts: LuaRunnerParts;
  #lua: LuaInstance | undefined;
  #commands: NestedCommands | undefined;
  #instance = 0;
  #modules: LuaModules | undefined;

  constructor(parts: LuaRunnerParts) {
    this.#parts = parts;
    this.timer = new ScriptTimer(parts);
  }

  /** Numbers the instance: what another one has compiled is unknown to it. */
  get instance(): number {
    this.#open();
    return this.#instance;
  }

  /** Whether the script that runs has written anything. */
  get hasWritten(): boolean {
    return this.#commands?.hasWritten === true;
  }

  /** Bytes that scripts use now. */
  get usedBytes(): number {
    return this.#lua === undefined ? 0 : this.#lua.scripts.usedMemory() >>> 0;
  }

  #open(): LuaInstance {
    if (this.#lua !== undefined) return this.#lua;
    const { store, host, modules, redisVersion, maxBytes } = this.#parts;
    this.#modules ??= modules();
    const kernel = store.types;
    const options = { maxBytes, redisVersion, kernel };
    const lua = new LuaInstance(this.#modules, this.#luaHost(), options);
    this.#commands = new NestedCommands(store, host, lua, this.rights);
    this.#instance++;
    this.#lua = lua;
    return lua;
  }

  /** Makes an instance where there is none, which takes a while; how many ms. */
  prepare(): number {
    if (this.#lua !== undefined) return 0;
    const { monotonic } = this.#parts;
    const start = monotonic();
    this.#open();
    return monotonic() - start;
  }

  /** Gives up the instance. */
  close(): void {
    this.#commands?.close();
    this.#commands = undefined;
    this.#lua = undefined;
    this.#results = undefined;
  }

  /** The digest of an argument that is code. */
  digestOf(args: Arguments, index: number): string {
    const lua = this.#open();
    const at = this.#place(args, index);
    return latin1(
      lua.memory.bytes,
      lua.scripts.sha1(at, args.size(index)) >>> 0,
      DIGEST_CHARACTERS,
    );
  }

  #place(args: Arguments, index: number): number {
    const lua = this.#open();
    const length = args.size(index);
    const at = lua.scripts.requestRoom(length + 8) >>> 0;
    copyBytes(this.#parts.store.memory, args.pointer(index), lua.memory, at, length);
    return at;
  }

  /** Compiles code; its reference, or the reason why not. */
  compile(code: Uint8Array, isLibrary: boolean): number | string {
    const lua = this.#open();
    const at = lua.scripts.requestRoom(code.length + 8) >>> 0;
    lua.memory.bytes.set(code, at);
    const reference = lua.scripts.compile(at, code.length, isLibrary ? 1 : 0);
    return reference < 0 ? this.#text() : reference;
  }

  forget(reference: number): void {
    this.#lua?.scripts.forget(reference);
  }

  /** What the last call has left as text. */
  #text(): string {
    const { memory, scripts } = this.#lua!;
    return latin1(memory.bytes, scripts.textAt() >>> 0, scripts.textLength());
  }

  /**
   * Runs something with the arguments from `first` on, of which the first `keys` are keys: one of STATUS, or another number where it has failed.
   */
  start(reference: number, way: number, args: Arguments | undefined, keys: number): number {
    const lua = this.#open();
    const { scripts, memory } = lua;
    const rights = this.#commands!.begin();
    const count = args === undefined ? 0 : args.length - FIRST_ARGUMENT;
    if (count === 0) return scripts.start(reference, 0, 0, 0, keys, way, rights);
    const from = this.#parts.store.memory;
    // The arguments of a request lie one behind the other.
    const last = args!.length - 1;
    const first = args!.pointer(FIRST_ARGUMENT) & ~3;
    const bytes = args!.pointer(last) + args!.size(last) - first;
    const pairs = scripts.requestRoom(count * 8 + bytes + 8) >>> 0;
    const texts = pairs + count * 8;
    copyWords(from, args!.address + FIRST_ARGUMENT * 8, memory, pairs, count * 8);
    copyWords(from, first, memory, texts, bytes);
    return scripts.start(reference, pairs, count, texts - first, keys, way, rights);
  }

  goOn(): number {
    return this.#open().scripts.goOn(0);
  }

  /** What the script has returned, in RESP; it is there until the next call. */
  result(protocol: 2 | 3): Uint8Array {
    const { memory, scripts } = this.#open();
    scripts.putResult(protocol === 3 ? 1 : 0, this.rights.protocol === 3 ? 1 : 0);
    const at = scripts.textAt() >>> 0;
    const { bytes } = memory;
    if (this.#results?.bytes !== bytes || this.#results.at !== at) {
      this.#results = { bytes, at, views: new Views(bytes.subarray(at)) };
    }
    return this.#results.views.first(scripts.textLength());
  }

  /** The error that has ended a script. */
  get message(): string {
    this.#open().scripts.putFailure();
    return this.#text();
  }

  /** Where a script has ended, as source:line; "" where that is not known. */
  get place(): string {
    this.#open().scripts.putPlace();
    return this.#text();
  }

  /** Lets go of a script that has failed, or will not go on. */
  drop(): void {
    const lua = this.#lua;
    if (lua === undefined) return;
    const { scripts } = lua;
    const { maxBytes } = this.#parts;
    // What it takes to let go of a script must not fail because of the script.
    scripts.limitMemory(maxBytes + RESERVE_BYTES);
    scripts.drop();
    if (scripts.usedMemory() >>> 0 > maxBytes / 2) lua.collect();
    scripts.limitMemory(maxBytes);
  }

  /** Nothing runs any more; `mayForget`: the instance may be given up. */
  end(mayForget: boolean): void {
    this.#commands?.end();
    const lua = this.#lua;
    if (lua === undefined) return;
    lua.scripts.end();
    if (mayForget && lua.linearBytes > KEPT_LINEAR_BYTES) this.close();
  }

  /** A script begins. */
  beginScript(): void {
    this.seed(this.drawSeed());
    this.#open().scripts.beginWrites(this.notesWrites ? 1 : 0);
    this.#hasRun = true;
  }

  seed(seed: number): void {
    const { scripts } = this.#open();
    scripts.seedRandom(seed);
    scripts.resetJson();
  }

  /** Who does the writes of a script without running it draws this number, too: others may follow. */
  drawSeed(): number {
    return this.#parts.store.randomBelow(MAX_SEED);
  }

  /** The next script may come to nothing before it begins. */
  forgetWrites(): void {
    this.#hasRun = false;
  }

  /** What the script has written that has begun since forgetWrites(), as commands in RESP; undefined: who needs to know has to run it. */
  takeWrites(): Uint8Array | undefined {
    const lua = this.#hasRun ? this.#lua : undefined;
    this.#hasRun = false;
    const length = lua?.scripts.writesLength() ?? -1;
    if (length < 0) return undefined;
    const at = lua!.scripts.writesAt() >>> 0;
    return this.#writes.of(lua!.memory.bytes.subarray(at, at + length));
  }

  /** Has Lua ask for the first time after INTERVAL instructions, whatever ran before. */
  countAnew(): void {
    this.#open().scripts.countAnew(INTERVAL);
  }

  /** Something else than an error of a script has ended Lua. Returns the error of the client. */
  broken(error: unknown): CommandError {
    this.close();
    const { log, maxBytes } = this.#parts;
    if (error instanceof LuaEnded || error instanceof RangeError) {
      return new CommandError(noMemory(maxBytes));
    }
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    log.error(`a script ended because of an internal error: ${detail}`);
    return new CommandError(
      "ERR the script ended because of an internal error, which the log of the node tells; what it had written stays",
    );
  }

  #luaHost(): LuaHost {
    const { log, monotonic, register } = this.#parts;
    const textAt = (at: number, length: number) =>
      latin1(this.#lua!.memory.bytes, at >>> 0, length);
    return {
      runCommand: (count, request, bytes) => this.#commands!.run(count, request >>> 0, bytes >>> 0),
      placeRequest: (bytes) => this.#commands!.place(bytes >>> 0),
      mayRun: (count, request, bytes) => this.#commands!.mayRun(count, request >>> 0, bytes >>> 0),
      factsOf: (count, request, bytes) =>
        this.#commands!.factsOf(count, request >>> 0, bytes >>> 0),
      takeLarge: () => this.#commands!.takeLarge(),
      mayGoOn: (canBeSuspended) => this.timer.mayGoOn(canBeSuspended !== 0),
      writeNumber: (value, digits, to) => {
        const text = digits === 0 ? shortestText(value) : preciseText(value, digits);
        const { bytes } = this.#lua!.memory;
        for (let i = 0; i < text.length; i++) bytes[(to >>> 0) + i] = text.charCodeAt(i);
        return text.length;
      },
      readNumber: (at, length) => readNumber(textAt(at, length)),
      log: (level, at, length) => log[LOG_METHODS[level]!](`Script: ${textAt(at, length)}`),
      chooseProtocol: (version) => {
        this.rights.protocol = version === 3 ? 3 : 2;
        this.#commands!.change();
      },
      clock: () => monotonic() / 1000,
      register: (name, length, reference, facts, factsLength) =>
        register(textAt(name, length), reference, textAt(facts, factsLength)),
    };
  }
}

const MAX_SEED = 2 ** 31;
/** Behind the name of the command, what it runs, and the number of keys. */
const FIRST_ARGUMENT = 3;
const DIGEST_CHARACTERS = 40;

export const noMemory = (maxBytes: number): string =>
  `ERR the script needed more than the ${maxBytes} bytes that scripts may use together (script-memory); what it had written stays`;

/** As strtod() of C reads it, which knows NaN, too. */
function readNumber(text: string): number {
  if (/^[+-]?nan$/i.test(text)) return Number.NaN;
  return readDouble(text, true);
}
