/**
 * The scripting engine behind EVAL, FCALL and SCRIPT. Scripts run one at a time, and no other
 * client's command runs in between. A slow script is suspended periodically, so that other clients
 * can get a BUSY error or kill the script.
 */
import { areEqualBytes } from "../base/compare-bytes.ts";
import { WAY } from "../base/layouts/scripts.ts";
import { ReplyTooLong } from "../codec/resp-writer.ts";
import { readInteger } from "../commands/parse.ts";
import type { ScriptRunner } from "../commands/scripting/script-runner.ts";
import type { Arguments } from "../store/arguments.ts";
import { type Call, CommandError } from "../store/command.ts";
import type { LongReply, LongWork, Steps } from "../store/slices/steps.ts";
import { Libraries } from "./libraries.ts";
import { LuaRunner, type LuaRunnerParts, STATUS } from "./lua-runner.ts";
import { notBusy } from "./not-busy.ts";
import type { RingLibraries } from "./ring-libraries.ts";
import {
  type CachedScripts,
  type CacheObserver,
  type KnownScript,
  ScriptCache,
} from "./script-cache.ts";
import { NO_FLAGS, readScriptHead, type ScriptFlags } from "./script-code.ts";

export interface ScriptsParts extends Omit<LuaRunnerParts, "register"> {
  /** Resolves in the next turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
  /** Replaces the usual cache. */
  readonly cache?: CachedScripts;
}

/** A slow script that is still running. */
export interface Running {
  /** The function name, or the digest of the script. */
  readonly name: string;
  readonly isFunction: boolean;
  /** The original command and its arguments. */
  readonly command: readonly Uint8Array[];
}

export type StoredScript = Pick<KnownScript, "digest" | "code" | "isLoaded">;

/** A script or function that is about to run. */
interface Job {
  readonly name: string;
  readonly reference: number;
  readonly way: number;
  readonly flags: ScriptFlags;
  readonly keys: number;
  readonly onlyReads: boolean;
}

export class Scripts implements ScriptRunner {
  readonly libraries: Libraries;
  readonly lua: LuaRunner;
  /** Replicates the libraries. Undefined unless these are the scripts of a ring member. */
  ringLibraries: RingLibraries | undefined;
  readonly #parts: ScriptsParts;
  readonly #cache: CachedScripts;
  readonly #onBusy: ((isBusy: boolean) => void)[] = [];
  #running: Running | undefined;
  /**
   * In strict databases, a separate cache for read-only scripts. These run on a single member,
   * whereas the main cache must depend only on the Raft log so that a digest means the same on
   * every member.
   */
  readonly #read: ScriptCache | undefined;
  /** The error of a suspended script that must not resume. */
  #abortText: string | undefined;
  /** Saves computing the digest of a script that is sent many times, as by the members of a ring. */
  #lastByText: Pick<KnownScript, "code" | "digest"> | undefined;

  constructor(parts: ScriptsParts) {
    this.#parts = parts;
    this.lua = new LuaRunner({
      ...parts,
      register: (name, reference, facts) => this.libraries.register(name, reference, facts),
    });
    const forget = (script: KnownScript) => this.forget(script);
    this.#cache = parts.cache ?? new ScriptCache(forget, parts.ofIsolate?.cache);
    this.#read = parts.ofLog && new ScriptCache(forget);
    this.libraries = new Libraries(this.lua, parts.ofIsolate?.libraryBytes);
  }

  // ---- The SCRIPT command ----

  /** The number and total size of cached scripts, the evictions, and the memory that Lua uses. */
  get counters(): Readonly<Record<"count" | "bytes" | "evicted" | "usedBytes", number>> {
    const { size: count, bytes, evicted } = this.#cache;
    return { count, bytes, evicted, usedBytes: this.lua.usedBytes };
  }

  /** The size of the source code of the cached scripts and the libraries. */
  get codeBytes(): number {
    return this.#cache.bytes + this.libraries.bytes;
  }

  /** Caches a script and returns its digest. Throws CommandError if it does not compile. */
  load(args: Arguments, index: number): string {
    return this.byText(args, index, true).digest;
  }

  /** Caches a script that another member has loaded. Throws CommandError if the cache is full. */
  pin(digest: string, code: Uint8Array): void {
    const known = this.#cache.get(digest);
    if (known !== undefined) {
      this.#cache.keep(known);
      return;
    }
    this.addUncompiled({ digest, code, isLoaded: true });
  }

  cacheForwarded(code: Uint8Array): void {
    if (this.#running !== undefined) return;
    try {
      const last = this.#lastByText;
      const isLast = last !== undefined && areEqualBytes(code, last.code);
      const digest = isLast ? last.digest : this.lua.digestOfCode(code);
      const known = this.#cache.get(digest);
      if (known !== undefined) this.#cache.refresh(known);
      this.#lastByText =
        known ?? this.#addCompiled(this.#cache, digest, new Uint8Array(code), false);
    } catch {
      // The command is on its way, so only its executor may report an error.
    }
  }

  has(digest: string): boolean {
    return this.#cache.get(digest) !== undefined;
  }

  hasDigestAt(bytes: Uint8Array, start: number): boolean {
    return this.#cache.find(bytes, start, DIGEST_BYTES) !== undefined;
  }

  /** Returns the source code of a script, or undefined if it is not cached. */
  show(digest: string): Uint8Array | undefined {
    return this.#cache.get(digest)?.code;
  }

  /** Restores stored scripts, oldest first, and reports later changes of the cache to `observer`. */
  persistCache(stored: readonly StoredScript[], observer: CacheObserver): void {
    // Storage can hold more than the cache if it has failed to delete a script.
    this.addAll(stored);
    this.#cache.observer = observer;
  }

  /** All cached scripts, oldest first, for addAll() on another node. */
  get cached(): StoredScript[] {
    return [...this.#cache].map(({ digest, code, isLoaded }) => ({ digest, code, isLoaded }));
  }

  /** Caches the scripts that fit. They are compiled on first use. */
  addAll(scripts: readonly StoredScript[]): void {
    for (const script of scripts) {
      try {
        if (script.isLoaded) this.pin(script.digest, script.code);
        else if (!this.has(script.digest)) this.addUncompiled(script);
      } catch (error) {
        if (!(error instanceof CommandError)) throw error;
      }
    }
  }

  protected addUncompiled({ digest, code, isLoaded }: StoredScript): KnownScript {
    const { flags } = readScriptHead(code);
    const copy = new Uint8Array(code);
    const script = { digest, code: copy, flags, reference: -1, instance: 0, isLoaded };
    this.#cache.add(script);
    return script;
  }

  flush(): void {
    this.#cache.clear();
    this.#read?.clear();
    if (this.libraries.size === 0) this.lua.close();
  }

  // ---- Slow scripts ----

  /** The BUSY error for other clients while a slow script is running. Otherwise undefined. */
  get busyText(): string | undefined {
    if (this.#running === undefined) return undefined;
    const kill = this.#running.isFunction ? "FUNCTION" : "SCRIPT";
    return `BUSY Redis is busy running a script. You can only call ${kill} KILL or SHUTDOWN NOSAVE.`;
  }

  /** True from the first write of a script to its end, before which the writes are not stored. */
  get isWriting(): boolean {
    return this.lua.timer.isInScript && this.lua.hasWritten;
  }

  /** The slow script that is running, if any, and its run time so far. */
  get busyWith(): (Running & { readonly runsForMs: number }) | undefined {
    return this.#running && { ...this.#running, runsForMs: this.lua.timer.runsForMs };
  }

  /** Calls `listener` when a script exceeds the busy threshold, and again when it finishes. */
  onBusy(listener: (isBusy: boolean) => void): void {
    this.#onBusy.push(listener);
  }

  /** Kills the slow script. Throws CommandError if there is none or it cannot be killed. */
  kill(isFunction: boolean): void {
    if (this.#running === undefined) {
      throw notBusy();
    }
    if (this.#running.isFunction !== isFunction) throw new CommandError(this.busyText);
    if (this.lua.hasWritten) {
      throw new CommandError(
        "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.",
      );
    }
    this.abort(killedText(isFunction));
  }

  /** Aborts the suspended script at its next step with an error, even if it has written. */
  abort(text: string): void {
    if (this.#running !== undefined) this.#abortText = text;
  }

  // ---- Running ----

  get published(): number {
    return this.lua.rights.published;
  }

  /** Loads Lua, so that the first script need not wait for it. */
  prepare(): void {
    this.lua.prepare();
  }

  /**
   * Loads Lua if necessary, and advances the clock so that the load time does not shorten any TTL
   * that the first script sets.
   */
  #loadFor({ store }: Call): void {
    const lateMs = this.lua.prepare();
    if (lateMs !== 0 && this.#parts.ofLog === undefined)
      store.setNow(store.now + Math.round(lateMs));
  }

  evaluate(call: Call, by: "text" | "digest", onlyReads: boolean): void {
    const { args } = call;
    this.#loadFor(call);
    const keys = keyCount(args);
    const cache = onlyReads ? this.#read : undefined;
    const script = by === "text" ? this.byText(args, 1, false, cache) : this.#byDigest(call, cache);
    const { digest, flags } = script;
    if (onlyReads && flags?.noWrites === false) throw new CommandError(MAY_WRITE);
    this.#run(call, {
      name: digest,
      reference: this.referenceOf(script),
      way: WAY.script,
      keys,
      flags: flags ?? NO_FLAGS,
      onlyReads: onlyReads || flags?.noWrites === true,
    });
  }

  callFunction(call: Call, onlyReads: boolean): void {
    const { args } = call;
    this.#loadFor(call);
    const found = this.libraries.find(args.text(1));
    const keys = keyCount(args, () => new CommandError("ERR Bad number of keys provided"));
    const { name, flags, reference } = found;
    if (onlyReads && !flags.noWrites) throw new CommandError(MAY_WRITE);
    const reads = onlyReads || flags.noWrites;
    this.#run(call, { name, reference, way: WAY.libraryFunction, keys, flags, onlyReads: reads });
  }

  #run(call: Call, job: Job): void {
    const { args, database, store } = call;
    const lua = this.lua;
    const { rights } = lua;
    if (job.flags.noCluster && store.replicated) throw new CommandError(NOT_IN_CLUSTER);
    if (job.flags !== NO_FLAGS) this.#requireFreeMemory(call, job);
    this.#parts.host.begin?.(args, job.keys);
    rights.client = call.client;
    rights.reads = call.scriptReads;
    rights.database = database.index;
    rights.protocol = 2;
    rights.onlyReads = job.onlyReads;
    rights.allowsOom = job.flags.allowsOom;
    rights.hasWritten = false;
    this.#abortText = undefined;
    lua.beginScript();
    // The end of a suspended script releases the changes, which would split a transaction.
    if (call.mayYield === false && this.#parts.ofLog === undefined) lua.timer.maySuspend = false;
    let status: number;
    try {
      status = store.waits.isEmpty
        ? lua.start(job.reference, job.way, args, job.keys)
        : store.waits.asOne(() => lua.start(job.reference, job.way, args, job.keys));
    } catch (error) {
      throw lua.broken(error, job.name);
    }
    if (status === STATUS.suspended) call.goOn(this.#suspended(call, job));
    else this.#finish(status, job, call.reply);
  }

  /**
   * Rejects a script with declared flags if memory is full, unless it is read-only or has
   * allow-oom.
   */
  #requireFreeMemory({ store }: Call, { flags, onlyReads }: Job): void {
    if (flags.allowsOom || onlyReads) return;
    const isFull = this.lua.rights.isFull || store.containerLimit?.isFull === true;
    if (!isFull && (store.maxMemoryBytes === 0 || store.makeRoom(0))) return;
    throw new CommandError(store.memoryError);
  }

  /** Writes a script's result, or throws its error. */
  #finish(status: number, job: Job, reply: Pick<LongReply, "protocol" | "raw">): void {
    const lua = this.lua;
    try {
      if (status !== STATUS.done) throw this.#failure(job);
      reply.raw(lua.result(reply.protocol));
    } catch (error) {
      if (!(error instanceof CommandError || error instanceof ReplyTooLong))
        throw lua.broken(error, job.name);
      lua.drop();
      throw error;
    } finally {
      // In an isolate, the memory that a failed script took is worth more than a library's state.
      const isWasted = status !== STATUS.done && this.#parts.ofIsolate !== undefined;
      lua.end(isWasted || this.libraries.size === 0);
    }
  }

  #failure({ name }: Job): CommandError {
    const { lua } = this;
    const where = lua.whereIn(name);
    return new CommandError((this.#abortText ?? lua.message) + where);
  }

  /**
   * Returns the remaining work of a suspended script. No other client's command runs until it
   * finishes.
   */
  #suspended({ args, store }: Call, job: Job): LongWork {
    const { nextTurn, ofLog } = this.#parts;
    const lua = this.lua;
    const command = args.copy();
    const { now } = store;
    const begin = () => {
      this.#running = { name: job.name, isFunction: job.way === WAY.libraryFunction, command };
      // A strict database holds changes and blocked clients itself, beyond the end of the script.
      if (ofLog === undefined) store.hold(true);
      for (const listener of this.#onBusy) listener(true);
    };
    const end = () => {
      this.#running = undefined;
      if (ofLog === undefined) store.hold(false);
      for (const listener of this.#onBusy) listener(false);
    };
    begin();
    const steps = function* (this: Scripts, reply: LongReply): Steps {
      let status: number = STATUS.suspended;
      try {
        while (status === STATUS.suspended && this.#abortText === undefined) {
          // A caller that needs the reply synchronously runs the script to completion.
          const finish = () => {
            lua.timer.maySuspend = false;
          };
          yield { finish, over: nextTurn() };
          if (this.#abortText !== undefined) break;
          store.setNow(now);
          lua.timer.beginSlice();
          try {
            status = lua.goOn();
          } catch (error) {
            throw lua.broken(error, job.name);
          }
        }
      } finally {
        end();
      }
      this.#finish(status, job, reply);
    };
    return { steps: steps.bind(this) };
  }

  // ---- The script cache ----

  #byDigest({ args, store }: Call, beside: ScriptCache | undefined): KnownScript {
    const { bytes } = store.memory;
    const [start, length] = [args.pointer(1), args.size(1)];
    const isRead = beside !== undefined;
    const script =
      this.findUsable(bytes, start, length, isRead) ?? beside?.find(bytes, start, length);
    if (script === undefined) {
      throw new CommandError("NOSCRIPT No matching script. Please use EVAL.");
    }
    return script;
  }

  /** Looks up the script of an EVALSHA. `_isRead` is true if only this member of a group runs it. */
  protected findUsable(
    bytes: Uint8Array,
    start: number,
    length: number,
    _isRead: boolean,
  ): KnownScript | undefined {
    return this.#cache.find(bytes, start, length);
  }

  protected digestOf(args: Arguments, index: number): string {
    const last = this.#lastByText;
    const isLast = last !== undefined && args.is(index, last.code);
    return isLast ? last.digest : this.lua.digestOf(args, index);
  }

  /** Caches or refreshes the script in an argument. A new script is compiled first if `compiles`. */
  protected byText(
    args: Arguments,
    index: number,
    isLoaded: boolean,
    cache = this.#cache,
    compiles = true,
  ): KnownScript {
    const digest = this.digestOf(args, index);
    const known = cache.get(digest);
    if (known !== undefined) {
      this.#lastByText = known;
      if (isLoaded) cache.keep(known);
      else cache.refresh(known);
      return known;
    }
    if (compiles) return this.#addCompiled(cache, digest, args.bytes(index), isLoaded);
    const added = this.addUncompiled({ digest, code: args.view(index), isLoaded });
    this.#lastByText = added;
    return added;
  }

  #addCompiled(
    cache: CachedScripts,
    digest: string,
    code: Uint8Array,
    isLoaded: boolean,
  ): KnownScript {
    const { flags } = readScriptHead(code);
    const script = { digest, code, flags, reference: -1, instance: 0, isLoaded };
    this.referenceOf(script);
    cache.add(script);
    return script;
  }

  /** Returns a script's reference in the current Lua instance, compiling it if necessary. */
  protected referenceOf(script: KnownScript): number {
    const { instance } = this.lua;
    if (script.instance === instance) return script.reference;
    const { codeAt } = readScriptHead(script.code);
    const compiled = this.lua.compile(script.code.subarray(codeAt), false);
    if (typeof compiled === "string") {
      throw new CommandError(`ERR Error compiling script (new function): ${compiled}`);
    }
    script.reference = compiled;
    script.instance = instance;
    return compiled;
  }

  protected forget(script: KnownScript): void {
    this.lua.forget(script);
    script.instance = 0;
  }
}

const ZERO = 48;
const DIGEST_BYTES = 40;
const notAnInteger = () => new CommandError("ERR value is not an integer or out of range");
const MAY_WRITE = "ERR Can not execute a script with write flag using *_ro command.";
const NOT_IN_CLUSTER = "ERR Can not run script on cluster, 'no-cluster' flag is set.";
const killedText = (isFunction: boolean): string =>
  `ERR Script killed by user with ${isFunction ? "FUNCTION" : "SCRIPT"} KILL...`;

/** Parses the numkeys argument. Throws CommandError. */
export function keyCount(args: Arguments, error = notAnInteger): number {
  // Fast path for a single digit.
  if (args.size(2) === 1) {
    const digit = args.firstByte(2) - ZERO;
    if (digit >= 0 && digit <= 9 && digit <= args.length - 3) return digit;
  }
  const count = readInteger(args, 2, error);
  if (count > BigInt(args.length - 3)) {
    throw new CommandError("ERR Number of keys can't be greater than number of args");
  }
  if (count < 0n) throw new CommandError("ERR Number of keys can't be negative");
  return Number(count);
}
