// Runs commands on this member's own table, for clients of any member. Takes the arguments as byte
// arrays, and returns the reply in RESP.

import { troubleIn } from "../../backend/server-trouble.ts";
import { RingletError } from "../../base/errors.ts";
import { keywordOf } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import { ReplyTooLong, RespWriter } from "../../codec/resp-writer.ts";
import { commands } from "../../commands/commands.ts";
import { memcachedCommands } from "../../commands/memcached/index.ts";
import type { ScriptRunner } from "../../commands/scripting/script-runner.ts";
import { fitsArity } from "../../engine/command-table.ts";
import { errorText } from "../../engine/error-text.ts";
import type { RunnableRow } from "../../engine/run-command.ts";
import { runCommand } from "../../engine/run-command.ts";
import { Arguments } from "../../store/arguments.ts";
import { type Command, runsScripts } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { replyTooLong } from "../../store/reply.ts";
import type { Slicer } from "../../store/slices/slicer.ts";
import type { LongWork, Steps, Unfinished } from "../../store/slices/steps.ts";
import { makeRoomForWrites } from "../../store/write-memory.ts";
import type { WaitingCaller } from "./client-command.ts";
import { inputsCommand } from "./multi-key/gathered-inputs.ts";
import { notHere, ringErrorText } from "./ring-error.ts";
import type { ScriptReach } from "./script-reach.ts";

/** A command on keys, with the metadata that routing needs. */
export interface KeyspaceCommand {
  readonly command: Pick<
    Command,
    | "arity"
    | "keys"
    | "findKeys"
    | "patterns"
    | "elements"
    | "cursor"
    | "ring"
    | "withoutStore"
    | "redisServer"
    | "dynomite"
  >;
  /** The lower-case name, or "parent|subcommand" as in "object|encoding". */
  readonly name: string;
  readonly writes: boolean;
  readonly reads: boolean;
  /** True if the command runs a script or function. */
  readonly isScript?: boolean;
  /** True for the FT.* commands. */
  readonly isSearch?: boolean;
}

/** Looks up commands on keys. */
export interface CommandTable {
  /** Returns the command that the arguments name, or undefined if it is not a command on keys. */
  find(args: readonly Uint8Array[]): KeyspaceCommand | undefined;
  /** Returns a command by its lower-case name, or a subcommand by "parent|subcommand". */
  get(name: string): KeyspaceCommand | undefined;
}

/** A command that runs on this member's own table. */
export interface LocalCommand extends KeyspaceCommand {
  readonly command: Command;
  readonly row: RunnableRow;
  /** True if the command needs free memory. */
  readonly needsRoom: boolean;
}

/** The client state that affects a command. */
export interface RunOptions {
  readonly database: number;
  readonly protocol: 2 | 3;
  /** CLIENT NO-TOUCH: look-ups do not update the access time of keys. */
  readonly noTouch: boolean;
  /** In a transaction, the number of bytes left for the reply of a read-only command. */
  readonly readLimitBytes?: number | undefined;
  /** True if the command has already run once, so that it produces no keyspace notifications. */
  readonly isRepeat?: boolean;
}

/** A read after its first slice. */
interface LongRead {
  readonly steps: Steps;
  readonly reply: RespWriter;
  readonly awaited: Unfinished | false;
}

const PAGE_BYTES = 65536;
/**
 * The margin by which a reply may always exceed the longest value. The same margin is left free
 * around a reply in a frame.
 */
const AROUND_VALUE_BYTES = 1024 * 1024;

/** The start of the errors with which a write is refused for lack of memory. */
const NO_MEMORY = "OOM command not allowed when ";

export class LocalCommands implements CommandTable {
  readonly #store: EmbeddedStore;
  readonly #log: Logger;
  readonly #slicer: Slicer;
  readonly #byName = new Map<string, LocalCommand>();
  readonly #args: Arguments;
  readonly #reply: RespWriter;
  readonly #maxFrameBytes: () => number;
  /** The address of the page that holds the arguments of short commands. */
  readonly #page: number;
  /** The value of #published when the last script started. */
  #publishedBefore = 0;

  /** `maxFrameBytes` limits replies, because a reply may have to be sent to another member. */
  constructor(store: EmbeddedStore, log: Logger, maxFrameBytes: () => number, slicer: Slicer) {
    this.#store = store;
    this.#slicer = slicer;
    this.#reply = new RespWriter(store.buffers);
    this.#log = log;
    this.#maxFrameBytes = maxFrameBytes;
    this.#args = new Arguments(store.memory);
    this.#page = store.kernel.takePages(1, 1) >>> 0;
    if (this.#page === 0) throw store.outOfMemory();
    for (const command of [...commands, ...memcachedCommands, inputsCommand])
      this.#add(command, command.name);
  }

  #add(command: Command, name: string): void {
    const has = (flag: Command["flags"][number]) => command.flags.includes(flag);
    this.#byName.set(name, {
      command,
      name,
      row: { keyspace: command, fullName: name, reads: has("readonly") },
      writes: has("write"),
      reads: has("readonly"),
      needsRoom: has("denyoom"),
      isScript: runsScripts(command),
      isSearch: command.group === "search",
    });
    for (const sub of command.subcommands ?? []) this.#add(sub, `${name}|${sub.name}`);
  }

  find(args: readonly Uint8Array[]): LocalCommand | undefined {
    const found = this.#byName.get(keywordOf(args[0]));
    if (found?.command.subcommands === undefined) return found;
    return this.#byName.get(`${found.name}|${keywordOf(args[1])}`);
  }

  get(name: string): LocalCommand | undefined {
    return this.#byName.get(name);
  }

  /** Frees the memory that commands need in order to start. Returns false if that is impossible. */
  makeRoomFor(all: readonly { found: KeyspaceCommand; args: readonly Uint8Array[] }[]): boolean {
    const writes = all.filter(({ found }) => this.#byName.get(found.name)!.needsRoom);
    const bytes = writes.reduce((sum, { args }) => sum + bytesOf(args), 0);
    return writes.length === 0 || makeRoomForWrites(this.#store, bytes, writes.length);
  }

  /**
   * Runs a command whose arity has been checked. A failure becomes an error reply. The caller must
   * have set the store's clock. `reach` restricts the keys that a script may use.
   */
  run(
    found: Pick<KeyspaceCommand, "name">,
    args: readonly Uint8Array[],
    options: RunOptions,
    reach?: ScriptReach,
  ): Uint8Array {
    return this.#run(this.#byName.get(found.name)!, args, options, reach).slice();
  }

  /** Like run(), but also takes arguments in linear memory. The next command overwrites the reply. */
  runInPlace(
    found: LocalCommand,
    args: readonly Uint8Array[] | Arguments,
    options: RunOptions,
    reach?: ScriptReach,
  ): Uint8Array {
    return this.#run(found, args, options, reach);
  }

  /**
   * Returns the error text if this node has refused the command that it ran last, so that another
   * replica may run it. The caller must have checked that the command wrote nothing.
   */
  refusalIn(reply: Uint8Array, { isScript }: KeyspaceCommand): string | undefined {
    const text = troubleIn(reply);
    if (text === undefined || !isScript) return text;
    // A script can return any error code, and a second run would repeat its messages.
    const isOfDisk = this.#store.refusal !== undefined && text.startsWith("MISCONF ");
    const isOfNode = isOfDisk || text.startsWith(NO_MEMORY);
    return isOfNode && this.#published === this.#publishedBefore ? text : undefined;
  }

  get #published(): number {
    return (this.#store.scripts as ScriptRunner | undefined)?.published ?? 0;
  }

  /**
   * Like run(), for a command that writes no keys.
   * A long command yields to other clients, but its reply still reflects the data at the time of
   * this call.
   */
  read(
    found: Pick<KeyspaceCommand, "name">,
    args: readonly Uint8Array[],
    options: RunOptions,
    caller?: ScriptReach | WaitingCaller,
  ): Uint8Array | Promise<Uint8Array> {
    const reply = this.readInPlace(found, args, options, caller);
    return reply instanceof Uint8Array ? reply.slice() : reply;
  }

  /** Like read(), but the next command overwrites a reply that is returned at once. */
  readInPlace(
    found: Pick<KeyspaceCommand, "name">,
    args: readonly Uint8Array[],
    options: RunOptions,
    caller?: ScriptReach | WaitingCaller,
  ): Uint8Array | Promise<Uint8Array> {
    const begun = this.#beginRead(this.#byName.get(found.name)!, args, options, caller);
    return begun instanceof Uint8Array ? begun : this.#finishRead(begun, found.name);
  }

  /** Like runInPlace(), but abandons a read that needs several slices, and then returns undefined. */
  readAtOnce(found: LocalCommand, args: Arguments, options: RunOptions): Uint8Array | undefined {
    const begun = this.#beginRead(found, args, options, undefined);
    if (begun instanceof Uint8Array) return begun;
    begun.steps.return();
    return undefined;
  }

  /** Runs a read up to the end of its first slice. Returns a view of the reply if that completes it. */
  #beginRead(
    found: LocalCommand,
    args: readonly Uint8Array[] | Arguments,
    options: RunOptions,
    caller: ScriptReach | WaitingCaller | undefined,
  ): Uint8Array | LongRead {
    let work: LongWork | undefined;
    const whole = this.#run(found, args, options, caller, (left) => {
      work = left;
      return undefined;
    });
    if (work === undefined) return whole;
    const reply = this.#store.writers.take(options.protocol, this.#maxReplyBytes);
    reply.keepsAll = true;
    try {
      const steps = work.steps(reply);
      const awaited = this.#slicer.run(steps, () => false);
      if (awaited !== true) return { steps, reply, awaited };
    } catch (error) {
      this.#failRead(reply, error, found.name);
    } finally {
      this.#store.afterCommand();
    }
    const written = reply.view();
    this.#store.writers.give(reply);
    return written;
  }

  async #finishRead({ steps, reply, awaited }: LongRead, name: string): Promise<Uint8Array> {
    try {
      if (awaited !== false) await awaited.over;
      await this.inSlices(steps);
    } catch (error) {
      this.#failRead(reply, error, name);
    }
    return reply.view();
  }

  #failRead(reply: RespWriter, error: unknown, name: string): void {
    const isOfRing = error instanceof RingletError;
    reply.errorInstead(0, isOfRing ? ringErrorText(error) : this.#errorTextOf(error, name));
  }

  /** Runs steps in time slices, starting in a later turn. */
  async inSlices(steps: Steps): Promise<void> {
    while (!(await this.#slicer.next(steps, () => false)));
  }

  /** Sends the keyspace notifications of a command for the changes that `work` makes. */
  notifyAround(
    { command }: LocalCommand,
    words: readonly Uint8Array[],
    database: number,
    work: () => void,
  ): void {
    const store = this.#store;
    const { watch } = store;
    if (watch === undefined) work();
    else
      this.#withArguments(words, bytesOf(words), (args) =>
        watch.around({ store, command, args, database }, work),
      );
  }

  /** Returns a view of the reply. */
  #run(
    { name, row, reads, needsRoom, isScript }: LocalCommand,
    args: readonly Uint8Array[] | Arguments,
    options: RunOptions,
    client: ScriptReach | WaitingCaller | undefined,
    onWork?: (work: LongWork) => undefined,
  ): Uint8Array {
    const store = this.#store;
    const reply = this.#reply;
    if (isScript) this.#publishedBefore = this.#published;
    reply.protocol = options.protocol;
    const left = reads ? options.readLimitBytes : undefined;
    reply.limitBytes = Math.min(this.#maxReplyBytes, left ?? Number.POSITIVE_INFINITY);
    try {
      const bytes = args instanceof Arguments ? args.totalBytes : bytesOf(args);
      if (needsRoom && !makeRoomForWrites(store, bytes)) throw store.outOfMemory();
      const { database, noTouch } = options;
      const notifies = options.isRepeat !== true;
      const run = (placed: Arguments) =>
        runCommand(store, row, placed, reply, { database, noTouch, client, onWork, notifies });
      if (args instanceof Arguments) run(args);
      else this.#withArguments(args, bytes, run);
    } catch (error) {
      const isOverOutputLimit = error instanceof ReplyTooLong && reply.limitBytes === left;
      const limitBytes = store.replyLimitBytes;
      reply.errorInstead(
        0,
        isOverOutputLimit ? replyTooLong({ limitBytes }) : this.#errorTextOf(error, name),
      );
    }
    store.afterCommand();
    return reply.takeView();
  }

  /** Copies the arguments to linear memory for the duration of `use`. */
  #withArguments(
    args: readonly Uint8Array[],
    bytes: number,
    use: (placed: Arguments) => void,
  ): void {
    const { kernel, memory } = this.#store;
    const total = args.length * 8 + bytes;
    const pages = total <= PAGE_BYTES ? 0 : Math.ceil(total / PAGE_BYTES);
    const region = pages === 0 ? this.#page : kernel.takePages(pages, 1) >>> 0;
    if (region === 0) throw this.#store.outOfMemory();
    try {
      const { words, bytes: target } = memory;
      let at = region + args.length * 8;
      for (let i = 0; i < args.length; i++) {
        const argument = args[i]!;
        words[(region >>> 2) + i * 2] = at;
        words[(region >>> 2) + i * 2 + 1] = argument.length;
        target.set(argument, at);
        at += argument.length;
      }
      use(this.#args.point(region, args.length));
    } finally {
      if (pages !== 0) kernel.freePages(region, pages);
    }
  }

  get #maxReplyBytes(): number {
    const ofValue = this.#store.maxBulkBytes + AROUND_VALUE_BYTES;
    return Math.max(ofValue, this.#maxFrameBytes() - AROUND_VALUE_BYTES);
  }

  #errorTextOf(error: unknown, command: string): string {
    const tooLong = () =>
      `ERR the command was run, but its reply is longer than ${this.#maxReplyBytes} bytes (max-frame) and was dropped: ask for less at a time`;
    return errorText(error, { command, log: this.#log, tooLong });
  }
}

/** Returns the command that another member has sent. Throws NOT_HERE if this node cannot run it. */
export function findCommand(table: CommandTable, args: readonly Uint8Array[]): KeyspaceCommand {
  const found = table.find(args);
  if (found !== undefined && fitsArity(found.command, args.length)) return found;
  throw notHere("the target node does not know the command");
}

/** Returns the total length of a command's arguments. */
export const bytesOf = (args: readonly Uint8Array[]): number =>
  args.reduce((sum, argument) => sum + argument.length, 0);
