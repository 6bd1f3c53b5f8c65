/** Runs what clients want on the state of this member, by the code that a node alone has. */
import type { Logger } from "../base/logger.ts";
import { ReplyTooLong, type RespWriter } from "../codec/resp-writer.ts";
import { fitsArity } from "../doors/resp/catalogue.ts";
import type { CommandTable } from "../doors/resp/command-table.ts";
import { Feeder, type FeedOutcome, type LaterReply } from "../doors/resp/feeder.ts";
import { replyTooLong } from "../doors/resp/kept-commands.ts";
import { KeyspaceCall } from "../doors/resp/keyspace-call.ts";
import { SlicedReply } from "../doors/resp/sliced-reply.ts";
import { internalError } from "../ring/quorum/error-texts.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError, wrongArity } from "../store/commands/command.ts";
import { replyNothing } from "../store/commands/waiting.ts";
import { type EmbeddedStore, OutOfMemory } from "../store/embedded-store.ts";
import { CONNECTION } from "../store/kernel/kernel.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import { runNow } from "../store/slices/steps.ts";
import type { KeyWish } from "../store/waits/key-wish.ts";
import type { Unit } from "./entry.ts";
import { NumberedWrites } from "./numbered-writes.ts";
import { setMarks, takeMarks } from "./reply-marks.ts";
import type { EntryScripts } from "./script-writes.ts";
import type { HearError } from "./table-figures.ts";
import { decodeTransaction, encodeReplies, type StrictTransaction } from "./transaction.ts";
import type { Waiting, Wanted } from "./waiting-lines.ts";
import { type PlacedKey, Watches } from "./watches.ts";

/** Longest reply of a command. */
const MAX_REPLY_BYTES = 1024 * 1024 * 1024;

/** Takes the bytes of replies, which are only there until it returns. */
export type TakeReply = (bytes: Uint8Array) => void;

const IGNORED: TakeReply = () => {};
/** Scripts by their texts are remembered, so every member runs them. */
const BY_DIGEST = "evalsha";
const OF_SCRIPT = { protocol: 2, noTouch: false } as const;
const MINUS = 45;
const TEXT = new TextEncoder();

export class UnitRunner {
  readonly #store: EmbeddedStore;
  readonly #table: CommandTable;
  readonly #log: Logger;
  readonly #feeder: Feeder;
  readonly #call: KeyspaceCall;
  readonly #client;
  readonly watches: Watches;
  readonly numbered = new NumberedWrites();
  /** Hears of the attempts of clients that may wait. */
  onAttempt: Waiting["hear"] = () => {};
  /** Hears of the errors that the host makes for who wants the replies. */
  onError: HearError = () => {};
  /** Whether somebody wants the replies to what runs. */
  #isHeard = false;
  /** What the last command would wait for. */
  #missing: { readonly wish: KeyWish; readonly wanted: Wanted } | undefined;
  /** Of the entry that is applied, and how many were run. */
  #scripts: EntryScripts | undefined;
  #scriptsDone = 0;
  /** Does what scripts have written. */
  #within: UnitRunner | undefined;
  /** Undefined: commands that go over very much are done in one go. */
  #slicer: Slicer | undefined;

  /** Throws OutOfMemory. */
  constructor(store: EmbeddedStore, table: CommandTable, log: Logger) {
    this.#store = store;
    this.#table = table;
    this.#log = log;
    this.#feeder = new Feeder(store);
    this.#call = new KeyspaceCall(store);
    this.watches = new Watches(store);
    const kernelConnection = store.kernel.connectionOpen() >>> 0;
    if (kernelConnection === 0) throw store.outOfMemory();
    this.#client = {
      kernelConnection,
      protocol: 2 as 2 | 3,
      database: 0,
      noTouch: false,
      closing: false,
      mustWait: false,
      mayReplyMuch: () => false,
      execute: (args: Arguments, reply: RespWriter) => this.#execute(args, reply),
      send: IGNORED,
    };
  }

  /** An entry begins, with what is known of its scripts; undefined: it is over. */
  setScripts(scripts: EntryScripts | undefined): void {
    this.#scripts = scripts;
    this.#scriptsDone = 0;
    const { lua } = (this.#store.scripts as Scripts | undefined) ?? {};
    if (lua !== undefined) lua.notesWrites = scripts?.noted !== undefined;
  }

  /** Runs all of a unit; `take` gets the replies, and its `ends` become theirs. Of the attempt of a client that may wait (BLPOP …), returns what for; undefined: nothing. */
  run(unit: Unit, take: TakeReply = IGNORED): KeyWish | undefined {
    const { waits } = this.#store;
    const transaction = unit.isTransaction ? decodeTransaction(unit.bytes) : undefined;
    const { lua } = (this.#store.scripts as Scripts | undefined) ?? {};
    if (lua !== undefined) lua.rights.isFull = unit.isFull === true;
    this.#missing = undefined;
    this.#isHeard = take !== IGNORED;
    // Nobody is served in between.
    const missing = waits.asOne(() => {
      if (transaction !== undefined) this.#runTransaction(unit, transaction, take);
      else if (unit.isEviction === true) this.#evict(unit, take);
      else this.#feed(unit, unit.database, unit.bytes, take);
      return this.#missing;
    });
    const waiter = transaction?.waiter;
    if (waiter !== undefined) {
      // Who has found nothing may have noted that it asked, which is nothing for others, and would go on for ever.
      if (missing !== undefined) waits.passOver();
      this.onAttempt(waiter, missing?.wanted);
    }
    waits.serve();
    return waiter && missing?.wish;
  }

  /**
   * Runs what changes nothing. The reply to a command that goes over very much comes later and part by part, and what is behind that command was
   * not run.
   */
  read(unit: Unit, take: TakeReply, slicer: Slicer): FeedOutcome {
    this.#slicer = slicer;
    this.#isHeard = true;
    try {
      return this.#feed(unit, unit.database, unit.bytes, take);
    } finally {
      this.#slicer = undefined;
    }
  }

  /** Those who listen hear that the keys were evicted, and of no command. */
  #evict(unit: Unit, take: TakeReply): void {
    const store = this.#store;
    const { watch } = store;
    store.watch = undefined;
    store.types!.setEvicting(1);
    try {
      this.#feed(unit, unit.database, unit.bytes, take);
    } finally {
      store.types!.setEvicting(0);
      store.watch = watch;
    }
  }

  #runTransaction(unit: Unit, transaction: StrictTransaction, take: TakeReply): void {
    const { watched, commands, watch, release, once, resume } = transaction;
    const before = once && this.numbered.replyTo(once.series, once.number);
    if (resume !== undefined || before !== undefined) {
      take(encodeReplies([before ?? this.#resume(resume!)]));
      return;
    }
    const hasChanged = watched.some((one) => this.versionOf(one) !== one.version);
    for (const key of release) this.watches.end(key);
    if (watch.length !== 0) {
      for (const key of watch) this.watches.begin(key);
      take(encodeReplies(watch.map((key) => TEXT.encode(this.versionOf(key)))));
      return;
    }
    if (hasChanged) {
      take(encodeReplies(undefined));
      return;
    }
    const replies = commands.map(({ database, request }) => {
      const parts: Uint8Array[] = [];
      this.#feed(unit, database, request, (bytes) => parts.push(bytes.slice()));
      return joined(parts);
    });
    // A command that only claims its number has no reply here.
    if (once !== undefined) this.numbered.remember(once.series, once.number, joined(replies));
    take(encodeReplies(replies));
  }

  #resume({ name, fresh }: NonNullable<StrictTransaction["resume"]>): Uint8Array {
    return TEXT.encode(this.numbered.resume(name, fresh));
  }

  /**
   * What tells whether a key has changed meanwhile, the same on every member. Of a missing key how often it was made since somebody watches
   * it; "" where nobody does.
   */
  versionOf(placed: PlacedKey): string {
    const { database, key } = placed;
    const table = this.#store.databases[database]!;
    const entry = table.peek(this.#store.place(key));
    if (entry !== 0) return String(table.version(entry));
    const made = this.watches.madeOf(placed);
    return made === undefined ? "" : `made ${made}`;
  }

  #feed(
    { protocol, noTouch, ends }: Pick<Unit, "protocol" | "noTouch" | "ends">,
    database: number,
    requests: Uint8Array,
    take: TakeReply,
  ): FeedOutcome {
    const client = this.#client;
    const { words } = this.#store.memory;
    const at = client.kernelConnection >>> 2;
    words[at] =
      (protocol === 3 ? CONNECTION.resp3 : 0) |
      (noTouch ? CONNECTION.noTouch : 0) |
      (this.#isHeard ? 0 : CONNECTION.unheard) |
      (this.#store.watch === undefined ? 0 : CONNECTION.host);
    words[at + 1] = database;
    client.protocol = protocol;
    client.database = database;
    client.noTouch = noTouch;
    client.send = take;
    const feeder = this.#feeder;
    if (ends !== undefined) setMarks(words, feeder.fields, ends);
    try {
      return feeder.feed(client, [requests], requests.length);
    } finally {
      client.send = IGNORED;
      if (ends !== undefined) takeMarks(this.#store.memory.words, feeder.fields, ends);
    }
  }

  #execute(args: Arguments, reply: RespWriter): LaterReply | undefined {
    const store = this.#store;
    const before = reply.length;
    let name = "";
    reply.limitBytes = MAX_REPLY_BYTES;
    try {
      const row = this.#table.find(args);
      name = row.fullName;
      if (!fitsArity(row.facts, args.length)) throw wrongArity(name);
      store.countsAccesses = !this.#client.noTouch || name === "touch";
      store.countsHits = row.reads;
      if (name === BY_DIGEST && this.#hasWritten()) return undefined;
      const call = this.#call.of(this.#client, args, reply);
      call.run(row.keyspace!);
      if (call.work !== undefined) {
        const { work } = call;
        const slicer = this.#slicer;
        if (slicer !== undefined) {
          const textOf = (error: unknown): string => {
            const text = this.#textOf(error, name, reply);
            this.onError(TEXT.encode(`-${text}`), name);
            return text;
          };
          return new SlicedReply({ slicer, work, reply, textOf }).begin(reply);
        }
        runNow(work.steps(reply));
      }
      if (call.wish !== undefined) this.#hasFoundNothing(call.wish, args, reply);
    } catch (error) {
      reply.errorInstead(before, this.#textOf(error, name, reply));
    } finally {
      store.countsAccesses = true;
      store.countsHits = false;
      if (name === BY_DIGEST) this.#noteScript();
    }
    const written = this.#isHeard ? reply.view() : undefined;
    if (written?.[before] === MINUS) this.onError(written.subarray(before), name);
    return undefined;
  }

  #hasFoundNothing(wish: KeyWish, args: Arguments, reply: RespWriter): void {
    const keys = wish.keys.map((index) => args.bytes(index));
    const wanted = { database: this.#client.database, keys, type: wish.type, group: wish.group };
    this.#missing = { wish, wanted };
    replyNothing(reply, wish);
  }

  /** Does what the next script has written, where that is known; whether it is. */
  #hasWritten(): boolean {
    const store = this.#store;
    const { lua } = (store.scripts as Scripts | undefined) ?? {};
    const writes = this.#scripts?.told?.[this.#scriptsDone];
    // Who listens to commands hears those of scripts, too.
    if (writes === undefined || lua === undefined || store.watch !== undefined) {
      lua?.forgetWrites();
      return false;
    }
    lua.drawSeed();
    if (writes.length === 0) return true;
    this.#within ??= new UnitRunner(store, this.#table, this.#log);
    this.#within.#feed(OF_SCRIPT, this.#client.database, writes, IGNORED);
    return true;
  }

  #noteScript(): void {
    this.#scriptsDone++;
    this.#scripts?.noted?.push((this.#store.scripts as Scripts | undefined)?.lua.takeWrites());
  }

  #textOf(error: unknown, command: string, reply: RespWriter): string {
    if (error instanceof CommandError) return error.message;
    if (error instanceof ReplyTooLong) return replyTooLong(reply);
    if (error instanceof OutOfMemory) return `${error.code} ${error.message}`;
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#log.error(`a command failed because of an internal error: ${detail}`, { command });
    return internalError(command);
  }
}

/** One behind the other; the only one as it is. */
export function joined(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0]!;
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
