/** Assembles an offline page from its parts, and implements its public interface. */
import { callEach } from "../base/call-each.ts";
import { RingletError } from "../base/errors.ts";
import { toHex } from "../base/hex.ts";
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Timer } from "../base/runtime.ts";
import { typeName } from "../base/type-name.ts";
import { unlessAborted } from "../base/unless-aborted.ts";
import {
  type AnySetOptions,
  type AnyTransactionOptions,
  EXECUTE_OPTIONS,
  ofCall,
  READY_OPTIONS,
  type ReadyOptions,
  readOptions,
  SET_OPTIONS,
  setArguments,
  TRANSACTION_OPTIONS,
} from "../client/call-options.ts";
import { commandError } from "../client/command-error.ts";
import { setValueOf } from "../client/json-values.ts";
import { listen } from "../client/listen.ts";
import type { LiveQuery } from "../client/live/live-api.ts";
import { LiveQueries } from "../client/live/live-queries.ts";
import { planQuery } from "../client/live/query-plan.ts";
import { badArgument } from "../client/not-sent.ts";
import type { CommandArgument } from "../client/pipelined-client.ts";
import type { Reply } from "../client/plain-reply.ts";
import { formatReply, formatResults } from "../client/reply-format.ts";
import { isPermanent } from "../client/stream-client.ts";
import { type Commands, checkResults } from "../client/transaction.ts";
import { Tickets } from "../edge/tickets.ts";
import { type PageCommand, PageCommands } from "./commands.ts";
import { Connection, type ConnectionStatus } from "./connection.ts";
import type { StoredRejection } from "./ledger.ts";
import { LocalData } from "./local-data.ts";
import type { OfflinePage, PageState, RejectedWrite } from "./page-api.ts";
import { pageClosed, revivedError, shown, storeDeleted } from "./page-errors.ts";
import type { PageOptions } from "./page-options.ts";
import type { PagePlatform } from "./platform.ts";
import { Tabs } from "./tabs.ts";

/**
 * Opens a page from its store, without waiting for the network. Rejects with RingletError
 * OTHER_USER, STORE_MISMATCH, STORE_TOO_NEW, STORE_FULL or STORE_FAILED. The page closes the
 * platform's store and channel when it closes or cannot be opened.
 */
export async function openOfflinePage(
  platform: PagePlatform,
  options: PageOptions,
): Promise<OfflinePage> {
  const page = new Page(platform, options);
  try {
    await page.open();
  } catch (error) {
    await page.close();
    throw error;
  }
  // The interface adds the overloads that give each reply format its type.
  return page as OfflinePage & Page;
}

/** How long opening waits for the ticket that shows whether the stored data is this user's, in ms. */
const TICKET_WAIT_MS = 1000;
/** The interval between checks for expired keys, in ms. */
const EXPIRE_MS = 1000;
/** The errors after which this tab must not use the store. */
const FATAL: ReadonlySet<string> = new Set([
  "STORE_DELETED",
  "STORE_MISMATCH",
  "STORE_TOO_NEW",
  "OTHER_USER",
]);

/**
 * Returns true if the next connection would get the same error. New strict databases need a moment
 * to switch to the log version that has devices.
 */
const isRefusal = (error: RingletError): boolean =>
  isPermanent(error) &&
  !/^(?:DIAL_\w+|DEVICE_FORGOTTEN|NO_PASSWORD)$/.test(error.code) &&
  !error.message.includes("needs log version");

const BYTES = { as: "bytes" } as const;
const FORMAT_OPTIONS = { as: EXECUTE_OPTIONS.as };
const { expiresInMs, keepTtl, nx, xx, get } = SET_OPTIONS;
const PAGE_SET_OPTIONS = { ...FORMAT_OPTIONS, expiresInMs, keepTtl, nx, xx, get };
const PAGE_TRANSACTION_OPTIONS = { ...FORMAT_OPTIONS, errors: TRANSACTION_OPTIONS.errors };
const DESTROY_OPTIONS = { discardPending: keepTtl };

type FormatOptions = Pick<AnySetOptions, "as">;
type Command = readonly CommandArgument[];

class Page {
  readonly #platform: PagePlatform;
  readonly #options: PageOptions;
  /** The prefixes with one character per byte. */
  readonly #prefixes: readonly string[];
  readonly #commands: PageCommands;
  readonly #data: LocalData;
  #tabs: Tabs | undefined;
  #expiry: Timer | undefined;
  #closing: Promise<void> | undefined;
  #state: PageState = "offline";
  #error: RingletError | undefined;
  readonly #rejected = new Map<number, RejectedWrite>();
  #reportedPending = 0;
  /** The text that this tab last gave the witness. It is empty before the first time. */
  #witnessed: string | undefined = "";
  #isReportDue = false;
  readonly #live = new LiveQueries();
  readonly #onChange = new Set<(keys: readonly string[]) => void>();
  readonly #onState = new Set<(state: PageState, error: RingletError | undefined) => void>();
  readonly #onPending = new Set<(pending: number) => void>();
  readonly #onRejected = new Set<(write: RejectedWrite) => void>();
  /** The calls of synced() that wait. `refusal` makes them reject. */
  readonly #waiting = new Set<(refusal?: RingletError) => void>();

  constructor(platform: PagePlatform, options: PageOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#prefixes = options.prefixes.map((prefix) => latin1(new TextEncoder().encode(prefix)));
    this.#commands = new PageCommands(this.#prefixes);
    this.#data = new LocalData({
      ...platform,
      commands: this.#commands,
      maxPendingWrites: options.maxPendingWrites,
      newId: this.#newId,
      changed: () => this.#scheduleReport(),
      committed: () => this.#tabs?.announce(),
    });
  }

  async open(): Promise<void> {
    const platform = this.#platform;
    const options = this.#options;
    const { runtime, store, witness } = platform;
    const { ledger, view } = this.#data;
    const tickets = new Tickets(options.password, runtime);
    let subject: string | undefined;
    const identified = tickets.first().then(
      (ticket) => {
        subject = ticket.subject;
      },
      // The connection reports the error.
      () => {},
    );
    await ledger.refresh();
    if (ledger.exists && ledger.facts.subject !== undefined) {
      await new Promise<void>((resolve) => {
        const timer = runtime.after(TICKET_WAIT_MS, resolve);
        void identified.then(resolve).then(() => timer.cancel());
      });
    }
    const path = new URL(options.addresses[0]!).pathname;
    const scope = { path, database: options.database, prefixes: this.#prefixes, subject };
    await ledger.open(scope, () => lostWrites(witness.read()));
    store.onDeleted(() => this.#fail(storeDeleted()));
    identified
      .then(() =>
        subject === scope.subject || this.#closing ? undefined : ledger.identify(subject),
      )
      .catch((error) => this.#failIfFatal(error));
    this.#expiry = (runtime.application ?? runtime).every(EXPIRE_MS, () => {
      view.expire();
      this.#report();
    });
    this.#tabs = new Tabs({
      ...platform,
      connect: (changed) =>
        new Connection({ ...platform, options, ledger, tickets, newId: this.#newId, changed }),
      refresh: () => ledger.refresh().catch((error) => void this.#failIfFatal(error)),
      changed: (status, isNews) => this.#connectionChanged(status, isNews),
      fails: ({ error }) => this.#failIfFatal(error),
    });
    this.#tabs.announce();
    this.#report();
  }

  get state(): PageState {
    return this.#state;
  }

  get error(): RingletError | undefined {
    return this.#error;
  }

  get pending(): number {
    return this.#data.pending;
  }

  get rejected(): readonly RejectedWrite[] {
    return [...this.#rejected].sort(([a], [b]) => a - b).map(([, write]) => write);
  }

  // ---- Commands ---------------------------------------------------------------------------------

  async get(key: CommandArgument, options?: FormatOptions, ...more: unknown[]): Promise<unknown> {
    const { as = this.#options.as } = readOptions(ofCall(options, more), FORMAT_OPTIONS);
    const reply = this.read(["GET", key], BYTES) as Reply;
    return reply === null ? undefined : formatReply(reply, as);
  }

  async set(key: CommandArgument, value: unknown, options?: object): Promise<unknown> {
    const read: AnySetOptions = readOptions(options, PAGE_SET_OPTIONS);
    const command = ["SET", key, setValueOf(value, this.#options.as), ...setArguments(read)];
    const reply = (await this.execute(command, BYTES)) as Reply;
    if (read.get)
      return reply === null ? undefined : formatReply(reply, read.as ?? this.#options.as);
    return read.nx === undefined && read.xx === undefined ? undefined : reply !== null;
  }

  async del(keys: CommandArgument | readonly CommandArgument[]): Promise<number> {
    const list = Array.isArray(keys) ? keys : [keys as CommandArgument];
    return list.length === 0 ? 0 : ((await this.execute(["DEL", ...list])) as number);
  }

  async execute(command: Command, options?: FormatOptions): Promise<unknown> {
    const { as = this.#options.as } = readOptions(options, FORMAT_OPTIONS);
    try {
      const accepted = this.#commands.accept(command);
      const [reply] = await this.#run([accepted]);
      return formatReply(unlessError(reply!), as, accepted.words);
    } catch (error) {
      throw this.#errorOf(command, error);
    }
  }

  read(command: Command, options?: FormatOptions): unknown {
    const { as = this.#options.as } = readOptions(options, FORMAT_OPTIONS);
    const accepted = this.#commands.accept(command);
    if (accepted.isWrite) {
      throw badArgument(`read() cannot run the write ${shown(accepted.words[0]!)}: use execute()`);
    }
    this.#checkReadable();
    try {
      return formatReply(unlessError(this.#data.read([accepted])[0]!), as, command);
    } catch (error) {
      throw this.#errorOf(command, error);
    }
  }

  /** The error of a failed page stays the same object as its property `error`. */
  #errorOf(command: Command, error: unknown): unknown {
    return error === this.#error ? error : commandError(error, command?.[0]);
  }

  live(command: Command, options?: FormatOptions): LiveQuery<unknown> {
    const { as } = readOptions(options, FORMAT_OPTIONS);
    const accepted = this.#commands.accept(command);
    const run = () => {
      this.#checkReadable();
      return this.#data.read([accepted])[0]!;
    };
    return this.#live.create({ ...planQuery(accepted), as, words: accepted.words, run });
  }

  async transaction(
    commands: Commands,
    options?: Pick<AnyTransactionOptions, "as" | "errors">,
  ): Promise<unknown> {
    const { as = this.#options.as, errors } = readOptions(options, PAGE_TRANSACTION_OPTIONS);
    if (!Array.isArray(commands)) {
      throw badArgument(
        `a transaction must be an array of commands, as in [["INCR", "a"], ["INCR", "b"]], not ${typeName(commands)}`,
      );
    }
    const accepted = commands.map((command) => this.#commands.accept(command));
    return checkResults(formatResults(await this.#run(accepted), as, commands), errors, commands);
  }

  async #run(commands: readonly PageCommand[]): Promise<Reply[]> {
    this.#checkReadable();
    if (!commands.some(({ isWrite }) => isWrite)) return this.#data.read(commands);
    if (this.#state === "failed") throw this.#error;
    return this.#watched(this.#data.write(commands));
  }

  #checkReadable(): void {
    if (this.#state === "closed") throw pageClosed();
    if (this.#state === "failed" && this.#error!.code !== "STORE_DELETED") throw this.#error;
  }

  // ---- Observers --------------------------------------------------------------------------------

  // These are properties, so that they can be passed to a framework without binding them.
  readonly onChange: OfflinePage["onChange"] = (listener) => listen(this.#onChange, listener);
  readonly onState: OfflinePage["onState"] = (listener) => listen(this.#onState, listener);
  readonly onPending: OfflinePage["onPending"] = (listener) => listen(this.#onPending, listener);

  readonly onRejected: OfflinePage["onRejected"] = (listener) => {
    const remove = listen(this.#onRejected, listener);
    const earlier = this.rejected;
    void Promise.resolve().then(() => {
      for (const write of earlier) if (this.#onRejected.has(listener)) callEach([listener], write);
    });
    return remove;
  };

  async dismiss(write: RejectedWrite | string): Promise<void> {
    const id = typeof write === "string" ? write : write?.id;
    if (typeof id !== "string") {
      throw badArgument(`dismiss() takes a rejected write or its id, not ${typeName(write)}`);
    }
    this.#checkReadable();
    if (this.#state !== "failed") await this.#watched(this.#data.ledger.dismiss(Number(id)));
    this.#rejected.delete(Number(id));
    if (this.#state !== "failed" || this.#rejected.size !== 0) return;
    // Another text stands for writes that this tab has not seen, so the next page must report them.
    const { witness } = this.#platform;
    if (witness.read() === this.#witnessed) witness.write(undefined);
  }

  async synced(options?: ReadyOptions): Promise<void> {
    const { signal } = readOptions(options, READY_OPTIONS);
    if (this.#state === "closed") throw pageClosed();
    if (this.#state === "failed") throw this.#error;
    if (this.#isSynced) return;
    let remove = () => {};
    const synced = new Promise<void>((resolve, reject) => {
      remove = listen(this.#waiting, (refusal) => (refusal ? reject(refusal) : resolve()));
    });
    if (this.#state === "offline") this.#tabs!.probe();
    await unlessAborted(synced, signal).finally(remove);
  }

  get #isSynced(): boolean {
    return this.#state === "online" && this.pending === 0;
  }

  #scheduleReport(): void {
    if (this.#isReportDue || this.#tabs === undefined) return;
    this.#isReportDue = true;
    // Listeners must not run inside a transaction of the store, or inside a command.
    void Promise.resolve().then(() => {
      this.#isReportDue = false;
      this.#report();
    });
  }

  /** Passes all changes since the last call to the connection and to the listeners. */
  #report(): void {
    if (this.#state === "closed") return;
    const { ledger, view } = this.#data;
    if (!ledger.hasPrefixes(this.#prefixes)) this.#fail(otherPrefixes());
    this.#rejectDeletedWrites();
    this.#tabs!.sendWrites();
    const keys = view.takeChanged();
    if (keys.size !== 0) this.#live.changed(keys);
    if (keys.size !== 0 && this.#onChange.size !== 0) {
      callEach(
        this.#onChange,
        Array.from(keys, (key) => UTF8.decode(fromLatin1(key))),
      );
    }
    if (this.#state !== "failed") {
      for (const position of this.#rejected.keys()) {
        if (!ledger.rejections.has(position)) this.#rejected.delete(position);
      }
      for (const [position, rejection] of ledger.rejections) this.#reject(position, rejection);
    }
    this.#witness();
    if (this.pending !== this.#reportedPending) {
      this.#reportedPending = this.pending;
      callEach(this.#onPending, this.pending);
    }
    if (this.#isSynced) callEach(this.#waiting);
  }

  #reject(position: number, { commands, error, succeeded }: StoredRejection): void {
    if (this.#rejected.has(position)) return;
    const write = {
      id: String(position),
      commands: commands.map((words) => words.map(textOrBytes)),
      error: revivedError(error),
      succeeded,
    };
    this.#rejected.set(position, write);
    callEach(this.#onRejected, write);
  }

  /**
   * Notes outside the store how many writes its deletion would lose, and which ones. Writes that
   * are not stored yet do not count: the store may be gone already, and its note must then remain.
   */
  #witness(): void {
    if (this.#state === "failed") return;
    const { facts, writes } = this.#data.ledger;
    const text =
      writes.size === 0 ? undefined : `${writes.size} ${facts.device} ${facts.confirmed}`;
    if (text !== this.#witnessed) this.#platform.witness.write(text);
    this.#witnessed = text;
  }

  // ---- State ------------------------------------------------------------------------------------

  #connectionChanged({ state, error }: ConnectionStatus, isNews: boolean): void {
    this.#become(state, error);
    if (isNews && state === "offline" && error !== undefined && isRefusal(error)) {
      callEach(this.#waiting, error);
    }
    this.#report();
  }

  #become(state: PageState, error: RingletError | undefined): void {
    if (this.#state === "closed" || (this.#state === "failed" && state !== "closed")) return;
    if (state === this.#state && error?.message === this.#error?.message) return;
    this.#state = state;
    this.#error = error;
    if (state === "closed" || state === "failed") this.#live.changed();
    callEach(this.#onState, state, error);
  }

  async #watched<T>(storing: Promise<T>): Promise<T> {
    try {
      return await storing;
    } catch (error) {
      this.#failIfFatal(error);
      throw error;
    }
  }

  #failIfFatal(error: unknown): boolean {
    const isFatal = error instanceof RingletError && FATAL.has(error.code);
    if (isFatal) this.#fail(error);
    return isFatal;
  }

  #fail(error: RingletError): void {
    if (this.#state === "closed" || this.#state === "failed") return;
    this.#tabs?.close();
    this.#become("failed", error);
    callEach(this.#waiting, error);
    if (error.code !== "STORE_DELETED") return;
    this.#rejectDeletedWrites();
    this.#scheduleReport();
  }

  /** A transaction can end after the notice of the deletion, so each report calls this again. */
  #rejectDeletedWrites(): void {
    const error = this.#error;
    if (this.#state !== "failed" || error?.code !== "STORE_DELETED") return;
    for (const position of this.#data.dropStored()) {
      const { commands } = this.#data.ledger.writes.get(position)!;
      this.#reject(position, { commands, error, succeeded: 0 });
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { store, channel } = this.#platform;
    const isUsable = this.#state !== "failed" && this.#tabs !== undefined;
    this.#expiry?.cancel();
    this.#tabs?.close();
    this.#become("closed", undefined);
    callEach(this.#waiting, pageClosed());
    // The writes that have been accepted are still stored.
    await this.#data.ledger.settled();
    if (isUsable) this.#witness();
    store.close();
    channel.close();
  }

  async destroy(options?: { readonly discardPending?: boolean }): Promise<void> {
    const { discardPending } = readOptions(options, DESTROY_OPTIONS);
    this.#checkReadable();
    if (this.#state !== "failed") {
      await this.#data.ledger.clear(() => {
        if (this.pending === 0 || discardPending) return;
        throw new RingletError(
          "PENDING_WRITES",
          `${this.pending} writes have not been confirmed by the server: wait for synced(), or pass { discardPending: true }; nothing was deleted`,
        );
      });
    }
    await this.close();
    this.#platform.witness.write(undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  readonly #newId = (): string => toHex(this.#platform.runtime.randomBytes(16));
}

function unlessError(reply: Reply): Reply {
  if (reply instanceof RingletError) throw reply;
  return reply;
}

const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });
const STRICT_UTF8 = new TextDecoder("utf-8", { ignoreBOM: true, fatal: true });

function textOrBytes(word: string): string | Uint8Array {
  const bytes = fromLatin1(word);
  try {
    return STRICT_UTF8.decode(bytes);
  } catch {
    return bytes;
  }
}

/** Returns the error for a new store, if the witness has the count of an earlier store's writes. */
const lostWrites = (witnessed: string | undefined): RingletError | undefined =>
  witnessed === undefined
    ? undefined
    : new RingletError(
        "STORE_DELETED",
        `the page's storage was deleted while it had pending writes (${witnessed.split(" ")[0]}). They may or may not have reached the server: check the data, and repeat them if necessary`,
      );

const otherPrefixes = (): RingletError =>
  new RingletError(
    "STORE_MISMATCH",
    'another tab has opened this page with other prefixes: reload this tab, or give the two pages different "name" options. Pending writes stay stored',
  );
