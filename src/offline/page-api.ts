/** The public interface of an offline page. */
import type { RingletError } from "../base/errors.ts";
import type {
  As,
  AsOrDefault,
  CommonSetGetOptions,
  ErrorMode,
  Errors,
  OptionsFor,
  ReadyOptions,
  SetConditions,
} from "../client/call-options.ts";
import type { SetValue } from "../client/json-values.ts";
import type { LiveSource } from "../client/live/live-api.ts";
import type { CommandArgument } from "../client/pipelined-client.ts";
import type { Reply } from "../client/plain-reply.ts";
import type { AnyFormat, PlainReply, TextReply } from "../client/reply-format.ts";
import type {
  Words as Command,
  Completed,
  CompletedAll,
  InferredReply,
  RepliesTo,
  StoredValue,
} from "../client/reply-types.ts";

/**
 * The state of a page.
 *
 * - "offline": there is no connection. The page works locally and keeps trying to connect.
 * - "syncing": the page is connected and is fetching the changes that it missed.
 * - "online": the page receives changes as they happen.
 * - "failed": the page can no longer use its local storage. It refuses writes, and must be
 *   opened again.
 * - "closed": close() was called.
 */
export type PageState = "offline" | "syncing" | "online" | "failed" | "closed";

/** A write that the page had accepted, and that was then rolled back. */
export interface RejectedWrite {
  /** Identifies the rejection in all tabs and across reloads. */
  readonly id: string;
  /**
   * The command, or the write commands of a transaction. Arguments that are valid UTF-8 are
   * strings. The list is empty if the commands were deleted with the page's storage.
   */
  readonly commands: readonly (readonly (string | Uint8Array)[])[];
  /** The reason, such as NOPERM, WRONGTYPE, TOO_LONG, DEVICE_FORGOTTEN or STORE_DELETED. */
  readonly error: RingletError;
  /**
   * The number of commands that the server has applied nevertheless. As in Redis, a command that
   * fails in a transaction does not undo the other commands.
   */
  readonly succeeded: number;
}

/** Options for the set() of a page. */
export interface PageSetOptions {
  /** The key's time to live, in ms. The server counts it from the arrival of the write. */
  readonly expiresInMs?: number | undefined;
  /** Preserves the key's current time to live (KEEPTTL). */
  readonly keepTtl?: boolean | undefined;
}

type Key = CommandArgument;
type Options<Format extends AnyFormat, Default, Given extends AnyFormat = Format> = OptionsFor<
  unknown,
  Format,
  Default,
  Given
>;
type SetGet = PageSetOptions & SetConditions & { readonly get: true };
type Conditional = { readonly nx: boolean } | { readonly xx: boolean };

/**
 * A local copy of the keys under some prefixes, which accepts writes while offline.
 *
 * Reads are local and include the page's own writes. A write resolves when it is stored durably in
 * the page. Its reply is provisional: the server runs the command again, exactly once, on its own
 * data. Every `on…` method works unbound, and returns a function that removes the listener. `F` is
 * the option `as` that the page was opened with.
 */
export interface OfflinePage<F extends AnyFormat = "bytes"> extends LiveSource, AsyncDisposable {
  readonly state: PageState;
  /** Why the page is offline or has failed, or why the server cannot accept writes for now. */
  readonly error: RingletError | undefined;
  /** The number of writes of all tabs that the server has not confirmed yet. */
  readonly pending: number;
  /** The rejected writes that have not been dismissed, oldest first. They survive a reload. */
  readonly rejected: readonly RejectedWrite[];

  /** Returns the value of a string key, or undefined if the key does not exist. */
  get(key: Key, options: As<"text">): Promise<string | undefined>;
  get<T = unknown>(key: Key, ...options: Options<"json", F>): Promise<T | undefined>;
  get<G extends "text" | "plain">(key: Key, options: As<G>): Promise<string | undefined>;
  get(key: Key, options: As<"bytes">): Promise<Uint8Array | undefined>;
  get(key: Key, options?: Partial<As<F>>): Promise<StoredValue<F> | undefined>;

  /**
   * Sets a string key. With `get`, returns the previous value. With `nx` or `xx`, returns true if
   * the key was set in the page.
   */
  set(
    key: Key,
    value: SetValue<F>,
    options: SetGet & AsOrDefault<"text", F>,
  ): Promise<string | undefined>;
  set<T = unknown>(
    key: Key,
    value: SetValue<F>,
    options: SetGet & AsOrDefault<"json", F>,
  ): Promise<T | undefined>;
  set<G extends "text" | "plain">(
    key: Key,
    value: SetValue<F>,
    options: CommonSetGetOptions & AsOrDefault<"text" | "plain", F, G>,
  ): Promise<string | undefined>;
  set(
    key: Key,
    value: SetValue<F>,
    options: SetGet & AsOrDefault<"bytes", F>,
  ): Promise<Uint8Array | undefined>;
  set(key: Key, value: SetValue<F>, options: PageSetOptions & Conditional): Promise<boolean>;
  set(key: Key, value: SetValue<F>, options?: PageSetOptions): Promise<void>;

  /** Deletes one or more keys and returns how many existed in the page. */
  del(keys: Key | readonly Key[]): Promise<number>;

  /**
   * Runs a Redis command on the page's keys. If the call rejects, nothing was changed or queued.
   *
   * Rejects with a RingletError that has one of these codes:
   * - The first word of an error reply, such as WRONGTYPE or ERR.
   * - NOT_REPLAYABLE: the command would not have the same effect on the server.
   * - OUTSIDE_PREFIXES: a key does not start with one of the page's prefixes.
   * - TOO_MANY_PENDING, TOO_LONG: the queue of writes is full, or the write is too large.
   * - STORE_FULL, STORE_DELETED, STORE_FAILED: the write could not be stored.
   * - BAD_ARGUMENT, CLOSED.
   */
  execute<const C extends Command, G extends "text", Expected = never>(
    command: Completed<C>,
    ...options: Options<"text", F, G>
  ): Promise<InferredReply<C, "text", Expected>>;
  execute<const C extends Command, G extends "plain", Expected = never>(
    command: Completed<C>,
    ...options: Options<"plain", F, G>
  ): Promise<InferredReply<C, "plain", Expected>>;
  execute<const C extends Command, G extends "bytes", Expected = never>(
    command: Completed<C>,
    ...options: Options<"bytes", F, G>
  ): Promise<InferredReply<C, "bytes", Expected>>;
  execute<T = unknown>(command: Completed, options?: Partial<As<AnyFormat>>): Promise<T>;
  execute(command: Command, ...options: Options<"text", F>): Promise<TextReply>;
  execute(command: Command, ...options: Options<"bytes", F>): Promise<Reply>;

  /** Runs a read-only command synchronously, for rendering. Throws the errors of execute(). */
  read<const C extends Command, G extends "text", Expected = never>(
    command: Completed<C>,
    ...options: Options<"text", F, G>
  ): InferredReply<C, "text", Expected>;
  read<const C extends Command, G extends "plain", Expected = never>(
    command: Completed<C>,
    ...options: Options<"plain", F, G>
  ): InferredReply<C, "plain", Expected>;
  read<const C extends Command, G extends "bytes", Expected = never>(
    command: Completed<C>,
    ...options: Options<"bytes", F, G>
  ): InferredReply<C, "bytes", Expected>;
  read<T = unknown>(command: Completed, options?: Partial<As<AnyFormat>>): T;
  read(command: Command, ...options: Options<"bytes", F>): Reply;

  /**
   * Runs commands atomically, in the page and later on the server. They count as one write. As in
   * Redis, a command that fails has a RingletError as its reply, and the other commands still run.
   * With the option `errors`, each reply has the type of its command.
   */
  transaction(
    commands: CompletedAll,
    ...options: OptionsFor<{ readonly errors?: undefined }, "text", F>
  ): Promise<TextReply[]>;
  transaction<const C extends readonly Command[], Mode extends ErrorMode, G extends AnyFormat = F>(
    commands: CompletedAll<C>,
    options: Errors<Mode> & Partial<As<G>>,
  ): Promise<RepliesTo<C, G, Mode>>;
  transaction<T extends readonly unknown[] = unknown[]>(
    commands: CompletedAll,
    ...options: OptionsFor<Partial<Errors<ErrorMode>>, "json", F>
  ): Promise<T>;
  transaction<G extends "plain">(
    commands: CompletedAll,
    ...options: Options<"plain", F, G>
  ): Promise<(G extends "plain" ? PlainReply : TextReply)[]>;
  transaction(commands: CompletedAll, ...options: Options<"bytes", F>): Promise<Reply[]>;

  /** Reports keys that may have changed, through this tab, another tab, the server or expiry. */
  onChange(listener: (keys: readonly string[]) => void): () => void;
  /** Reports each change of `state` or `error`. */
  onState(listener: (state: PageState, error: RingletError | undefined) => void): () => void;
  /** Reports each change of `pending`. */
  onPending(listener: (pending: number) => void): () => void;
  /** Reports each rejected write, starting with those that are already in `rejected`. */
  onRejected(listener: (write: RejectedWrite) => void): () => void;
  /** Removes a write from `rejected` in all tabs. Call it when the user has been informed. */
  dismiss(write: RejectedWrite | string): Promise<void>;

  /**
   * Resolves when the page is online and has no pending writes. Keeps waiting while the server is
   * unreachable. Rejects with `error` if the server refuses the page, or with the signal's reason.
   */
  synced(options?: ReadyOptions): Promise<void>;

  /** Closes this tab's page. Pending writes stay stored, and are sent by the next page. */
  close(): Promise<void>;
  /**
   * Deletes the local data and closes the page, for example at logout. Rejects with PENDING_WRITES
   * if there are pending writes, unless `discardPending` is true.
   */
  destroy(options?: { readonly discardPending?: boolean }): Promise<void>;
}
