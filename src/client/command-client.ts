/**
 * The command API of embedded nodes and remote clients. Commands take the same path as those of any
 * Redis client, and replies are converted to JavaScript values.
 */

import { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import { Call, type Result, resultOfSet } from "./call.ts";
import {
  type AnySetOptions,
  type AnyTransactionOptions,
  type As,
  type AsOrDefault,
  type CommonSetGetOptions,
  type ErrorMode,
  type Errors,
  type ExecuteOptions,
  type Formatted,
  type OptionsFor,
  ofCall,
  readExecuteOptions,
  readOptions,
  readSetOptions,
  type SetConditions,
  type SetGetOptions,
  type SetOptions,
  setArguments,
  TRANSACTION_OPTIONS,
  type TransactionOptions,
} from "./call-options.ts";
import { ClientConnections, type ConnectionsParts } from "./client-connections.ts";
import { commandError } from "./command-error.ts";
import { type SetValue, setValueOf } from "./json-values.ts";
import { badArgument } from "./not-sent.ts";
import type { CommandArgument, NodeConnection } from "./pipelined-client.ts";
import type { Reply } from "./plain-reply.ts";
import { type AnyFormat, formatResults, type PlainReply, type TextReply } from "./reply-format.ts";
import type {
  CommandsOrBuilder,
  Completed,
  InferredReply,
  RepliesTo,
  StoredValue,
  Words,
} from "./reply-types.ts";
import { type Way, wayOf } from "./shared-commands.ts";
import {
  type Commands,
  checkResults,
  conflict,
  enclosed,
  resultsOf,
  type TransactionCommands,
} from "./transaction.ts";
import { Yielder } from "./yielder.ts";

export type { ExecuteOptions, SetOptions } from "./call-options.ts";
export type { CommandArgument, NodeConnection } from "./pipelined-client.ts";

/** The dependencies of a client. */
export interface NodeClientParts extends ConnectionsParts {
  readonly runtime: Pick<
    Runtime,
    "after" | "monotonic" | "nextTurn" | "randomBytes" | "holdProcess"
  >;
  /** True if this process has heartbeats or a lease, which a loop of calls must not delay. */
  readonly yields?: boolean;
  /** Set if the node cannot run commands. Every call then fails with this error. */
  readonly refusal?: { readonly code: string; readonly message: string } | undefined;
  /** The format of the calls that have no option `as`. Default: "bytes". */
  readonly as?: AnyFormat | undefined;
}

/** The methods that run commands. Nodes, remote clients and Durable Objects all have them. */
export type CommandMethods<F extends AnyFormat = "bytes"> = Pick<
  CommandClient<F>,
  "get" | "set" | "del" | "execute" | "transaction"
>;

/** `F` is the format of the calls that have no option `as`. */
export class CommandClient<F extends AnyFormat = "bytes"> {
  protected readonly parts: NodeClientParts;
  protected readonly connections: ClientConnections;
  protected isClosed = false;
  readonly #yielder: Yielder | undefined;
  readonly #format: AnyFormat;

  constructor(parts: NodeClientParts) {
    this.parts = parts;
    this.#format = parts.as ?? "bytes";
    this.connections = new ClientConnections(parts);
    if (parts.yields && parts.runtime.nextTurn) this.#yielder = new Yielder(parts.runtime);
  }

  /** Returns the value of a string key as UTF-8 text, or undefined if the key does not exist. */
  get(key: CommandArgument, options: ExecuteOptions & As<"text">): Promise<string | undefined>;
  /**
   * Returns the value of a string key as parsed JSON, or undefined if the key does not exist.
   * Rejects with BAD_JSON if the value is not JSON. The type `T` is not checked.
   */
  get<T = unknown>(
    key: CommandArgument,
    ...options: OptionsFor<ExecuteOptions, "json", F>
  ): Promise<T | undefined>;
  // The type parameter lets an application's own get(), which lacks this format, still match.
  /** Returns the value of a string key as UTF-8 text, or undefined if the key does not exist. */
  get<G extends "text" | "plain">(
    key: CommandArgument,
    options: ExecuteOptions & As<G>,
  ): Promise<string | undefined>;
  /** The signature for a union of a client and a page, whose generic overloads must be identical. */
  get<G extends "text" | "plain">(
    key: CommandArgument,
    options: As<G>,
  ): Promise<string | undefined>;
  /** Returns the value of a string key as bytes, or undefined if the key does not exist. */
  get(key: CommandArgument, options: ExecuteOptions & As<"bytes">): Promise<Uint8Array | undefined>;
  // This signature keeps clients with different defaults from being assignable to each other.
  /**
   * Returns the value of a string key, or undefined if the key does not exist. Rejects with the
   * same errors as {@link execute}.
   */
  get(
    key: CommandArgument,
    options?: ExecuteOptions & Partial<As<F>>,
  ): Promise<StoredValue<F> | undefined>;
  get(
    key: CommandArgument,
    options?: Formatted<ExecuteOptions>,
    ...more: unknown[]
  ): Promise<unknown> {
    try {
      return this.#runShared(["GET", key], readExecuteOptions(ofCall(options, more)), "value");
    } catch (error) {
      return this.#refuse(commandError(error, "GET"));
    }
  }

  /** Sets a key, and returns its previous value as UTF-8 text. */
  set(
    key: CommandArgument,
    value: SetValue<F>,
    options: SetGetOptions & AsOrDefault<"text", F>,
  ): Promise<string | undefined>;
  /** Sets a key, and returns its previous value as parsed JSON. */
  set<T = unknown>(
    key: CommandArgument,
    value: SetValue<F>,
    options: SetGetOptions & AsOrDefault<"json", F>,
  ): Promise<T | undefined>;
  /** Sets a key, and returns its previous value as UTF-8 text. */
  set<G extends "text" | "plain">(
    key: CommandArgument,
    value: SetValue<F>,
    options: SetGetOptions & AsOrDefault<"text" | "plain", F, G>,
  ): Promise<string | undefined>;
  /** The signature for a union of a client and a page, whose generic overloads must be identical. */
  set<G extends "text" | "plain">(
    key: CommandArgument,
    value: SetValue<F>,
    options: CommonSetGetOptions & AsOrDefault<"text" | "plain", F, G>,
  ): Promise<string | undefined>;
  /** Sets a key, and returns its previous value, or undefined if the key did not exist. */
  set(
    key: CommandArgument,
    value: SetValue<F>,
    options: SetGetOptions & AsOrDefault<"bytes", F>,
  ): Promise<Uint8Array | undefined>;
  /**
   * Sets a key only if it does not exist (`nx`) or only if it exists (`xx`). Returns true if the
   * key was set.
   *
   * @example
   * const isLocked = await client.set("lock", owner, { nx: true, expiresInMs: 30_000 });
   */
  set(
    key: CommandArgument,
    value: SetValue<F>,
    options: SetOptions &
      SetConditions & { readonly get?: false } & (
        | { readonly nx: boolean }
        | { readonly xx: boolean }
      ),
  ): Promise<boolean>;
  /**
   * Sets a key to a string value, replacing any existing value. A client whose default format is
   * "json" also stores a plain object or an array, as JSON. Rejects with the same errors as
   * {@link execute}.
   */
  set(
    key: CommandArgument,
    value: SetValue<F>,
    options?: SetOptions & { readonly get?: false },
  ): Promise<void>;
  set(key: CommandArgument, value: unknown, options?: AnySetOptions): Promise<unknown> {
    try {
      const callOptions = readSetOptions(options);
      const command = ["SET", key, setValueOf(value, this.#format)];
      if (options !== undefined) command.push(...setArguments(callOptions));
      return this.#runShared(command, callOptions, resultOfSet(callOptions));
    } catch (error) {
      return this.#refuse(commandError(error, "SET"));
    }
  }

  /**
   * Deletes one or more keys and returns how many existed. Rejects with the same errors as {@link
   * execute}.
   */
  del(
    keys: CommandArgument | readonly CommandArgument[],
    options?: ExecuteOptions,
  ): Promise<number>;
  del(
    keys: CommandArgument | readonly CommandArgument[],
    options?: ExecuteOptions,
    ...more: unknown[]
  ): Promise<unknown> {
    try {
      const command = Array.isArray(keys) ? ["DEL", ...keys] : ["DEL", keys];
      if (command.length === 1) return Promise.resolve(0);
      return this.#runShared(command, readExecuteOptions(ofCall(options, more)), "reply");
    } catch (error) {
      return this.#refuse(commandError(error, "DEL"));
    }
  }

  /** Runs a Redis command, and returns the bulk strings of its reply as UTF-8 text. */
  execute<const C extends Words, G extends "text", Expected = never>(
    command: Completed<C>,
    ...options: OptionsFor<ExecuteOptions, "text", F, G>
  ): Promise<InferredReply<C, "text", Expected>>;
  /** Runs a Redis command, and returns a reply that JSON.stringify() preserves. See PlainReply. */
  execute<const C extends Words, G extends "plain", Expected = never>(
    command: Completed<C>,
    ...options: OptionsFor<ExecuteOptions, "plain", F, G>
  ): Promise<InferredReply<C, "plain", Expected>>;
  /**
   * Runs a Redis command and resolves to its reply. Commands that change the state of the
   * connection are not supported.
   *
   * Bulk strings are returned as Uint8Array, simple strings as string, integers as number (or
   * bigint beyond 2^53), nulls as null, arrays and sets as arrays, and maps as Map. The
   * type of the reply is inferred for common commands; see ReplyTo.
   *
   * Rejects with a RingletError that has the name of the command in `command`, and one of these codes:
   * - The first word of an error reply, such as WRONGTYPE, OOM or ERR.
   * - NO_QUORUM: too few replicas replied.
   * - OUTCOME_UNKNOWN: the write may or may not have been applied.
   * - ABORTED, TIMEOUT: the client stopped waiting. The command may still have run.
   * - CLOSED: the client or its connection is closed. A command that was already sent may have run.
   *
   * With the following codes, nothing was sent and other calls are not affected:
   * - NOT_SENT: the signal was already aborted.
   * - CONNECTION_STATE: the command changes the connection, as MULTI, SELECT and SUBSCRIBE do.
   * - BAD_ARGUMENT: an argument has an unsupported type, or an option is invalid.
   * - TOO_LONG: the command exceeds the node's size limits.
   *
   * @example
   * await client.execute(["HSET", "user:1", "name", "Ada"], { consistency: "DC_QUORUM" });
   */
  execute<const C extends Words, G extends "bytes", Expected = never>(
    command: Completed<C>,
    ...options: OptionsFor<ExecuteOptions, "bytes", F, G>
  ): Promise<InferredReply<C, "bytes", Expected>>;
  /**
   * Runs a Redis command whose reply has the type `T`, which is not checked. With `as: "json"`, bulk
   * strings are parsed as JSON. Inside an array or map, strings that are not JSON are returned as
   * text. If the whole reply is such a string, the call rejects with BAD_JSON.
   */
  execute<T = unknown>(command: Completed, options?: Formatted<ExecuteOptions>): Promise<T>;
  /** The signature for a union of a client and a page, which has no generic overloads. */
  execute(
    command: readonly CommandArgument[],
    ...options: OptionsFor<ExecuteOptions, "text", F>
  ): Promise<TextReply>;
  /** The signature for types that see only the last overload, such as those of a Worker's stubs. */
  execute(
    command: readonly CommandArgument[],
    ...options: OptionsFor<ExecuteOptions, "bytes", F>
  ): Promise<Reply>;
  execute(
    command: readonly CommandArgument[],
    options?: Formatted<ExecuteOptions>,
  ): Promise<unknown> {
    try {
      const callOptions = readExecuteOptions(options);
      this.check(callOptions);
      const way = wayOf(command);
      if (way !== "shared") return this.#runDedicated(command, callOptions, way);
      return this.#send(this.connections.shared(callOptions), [command], callOptions, "reply");
    } catch (error) {
      return this.#refuse(commandError(error, command?.[0]));
    }
  }

  /** Runs a transaction, and returns the bulk strings of its replies as UTF-8 text. */
  transaction(
    commands: CommandsOrBuilder,
    ...options: OptionsFor<UntypedOptions, "text", F>
  ): Promise<TextReply[]>;
  /**
   * Runs a transaction, and infers the type of each reply as execute() does. The option `errors`
   * decides whether a command that fails makes the call reject, or has a RingletError as its reply.
   *
   * @example
   * const [visits] = await client.transaction(
   *   [["INCR", "visits"], ["EXPIRE", "visits", 60]],
   *   { errors: "throw" },
   * );
   */
  transaction<const C extends readonly Words[], Mode extends ErrorMode, G extends AnyFormat = F>(
    commands: CommandsOrBuilder<C>,
    options: TransactionOptions & Errors<Mode> & Partial<As<G>>,
  ): Promise<RepliesTo<C, G, Mode>>;
  /**
   * Runs a transaction, and parses the bulk strings of its replies as JSON. Strings that are not
   * JSON are returned as text. The type `T` is not checked.
   */
  transaction<T extends readonly unknown[] = unknown[]>(
    commands: CommandsOrBuilder,
    ...options: OptionsFor<TransactionOptions & Partial<Errors<ErrorMode>>, "json", F>
  ): Promise<T>;
  // The type parameter lets an application's own overloads, which lack this one, still match.
  /** Runs a transaction, and returns replies that JSON.stringify() preserves. See PlainReply. */
  transaction<G extends "plain">(
    commands: CommandsOrBuilder,
    ...options: OptionsFor<TransactionOptions, "plain", F, G>
  ): Promise<(G extends "plain" ? PlainReply : TextReply)[]>;
  /**
   * Runs commands atomically with MULTI and EXEC, and resolves to their replies. In a ring, all
   * keys must have the same owners, which a hash tag ensures.
   *
   * If a command is invalid, the call rejects and no command runs. As in Redis, there is no
   * rollback: if a command fails while it runs, its reply is a RingletError and the other commands
   * still run. With the option `errors`, each reply has the type of its command.
   *
   * Rejects with CONFLICT if a watched key has changed, or with the errors of {@link execute}.
   *
   * @example
   * const [visits] = await client.transaction([["INCR", "visits"], ["EXPIRE", "visits", 60]]);
   */
  transaction(
    commands: CommandsOrBuilder,
    ...options: OptionsFor<TransactionOptions, "bytes", F>
  ): Promise<Reply[]>;
  async transaction(
    commands: TransactionCommands,
    options?: Formatted<TransactionOptions | AnyTransactionOptions>,
  ): Promise<unknown> {
    try {
      const read = readOptions<AnyTransactionOptions>(options, TRANSACTION_OPTIONS);
      // Only the results of EXEC are parsed as JSON.
      const isJson = (read.as ?? this.#format) === "json";
      let built: Commands = [];
      const enclose = (given: Commands) => {
        built = given;
        return enclosed(given);
      };
      const callOptions = isJson ? { ...read, as: "bytes" as const } : read;
      const replies = await this.#transact(commands, callOptions, enclose);
      const results = resultsOf(replies as Reply[], built);
      return checkResults(
        isJson ? formatResults(results, "json", built) : results,
        read.errors,
        built,
      );
    } catch (error) {
      return this.#refuse(error);
    }
  }

  /** Runs a transaction, and resolves to the replies from MULTI to EXEC. */
  #transact(
    commands: TransactionCommands,
    callOptions: Formatted<TransactionOptions>,
    enclose: typeof enclosed,
  ): Promise<unknown> {
    const { watch = [] } = callOptions;
    const keys = Array.isArray(watch) ? watch : [watch];
    if (keys.length !== 0) {
      if (typeof commands === "function") {
        return this.#runWatched(keys, async () => enclose(await commands()), callOptions);
      }
      throw badArgument(
        "with watch, pass a function that reads the keys and returns the commands, so that the keys are watched before they are read",
      );
    }
    const send = (built: Commands) => {
      const all = enclose(built);
      this.check(callOptions);
      return this.#send(this.connections.shared(callOptions), all, callOptions, "reply");
    };
    return typeof commands === "function" ? Promise.resolve(commands()).then(send) : send(commands);
  }

  /** Connects immediately instead of on the first command. */
  open(): void {
    this.connections.shared({});
  }

  /** Closes all connections. Pending calls reject with CLOSED. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.connections.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Runs a command that never blocks, with validated options. Throws if it cannot be sent. */
  #runShared(
    command: readonly CommandArgument[],
    callOptions: Formatted<ExecuteOptions>,
    result: Result,
  ): Promise<unknown> {
    this.check(callOptions);
    return this.#send(this.connections.shared(callOptions), [command], callOptions, result);
  }

  /** Runs a blocking command on a connection of its own. */
  #runDedicated(
    command: readonly CommandArgument[],
    callOptions: Formatted<ExecuteOptions>,
    way: Way,
  ): Promise<unknown> {
    const connection = this.connections.take(way, callOptions);
    return this.#send(connection, [command], callOptions, "reply", (isAnswered) =>
      // A formerly shared connection is not reused, because collections may still depend on it.
      this.connections.giveBack(connection, callOptions, isAnswered && way === "own"),
    );
  }

  /**
   * Runs a transaction on a dedicated connection, because WATCH applies to a whole connection.
   * `build` returns the commands from MULTI to EXEC.
   */
  async #runWatched(
    keys: readonly CommandArgument[],
    build: () => Promise<Commands>,
    callOptions: Formatted<ExecuteOptions>,
  ): Promise<unknown> {
    this.check(callOptions);
    const connection = this.connections.take("own", callOptions);
    let lost: RingletError | undefined;
    let isReusable = false;
    // An edge node reconnects by itself, but no key is watched on the new stream. Closing the
    // connection also fails a transaction that is still waiting to be sent.
    const ended = (cause: RingletError) => {
      lost = conflict("the connection that watched the keys was lost", { cause });
      connection.fail(lost);
    };
    try {
      await this.#send(connection, [["WATCH", ...keys]], callOptions, "reply", (isAnswered) => {
        if (isAnswered) connection.listen(WATCH_TOPIC, { pushed: () => {}, ended });
      });
      const all = await build();
      this.check(callOptions);
      if (lost !== undefined) throw lost;
      const replies = (await this.#send(connection, all, callOptions, "reply")) as Reply[];
      // After an error, the keys may still be watched.
      isReusable = !(replies.at(-1) instanceof RingletError);
      return replies;
    } finally {
      connection.listen(WATCH_TOPIC, undefined);
      this.connections.giveBack(connection, callOptions, isReusable);
    }
  }

  /** Sends the commands of a call. See Call. */
  #send(
    connection: NodeConnection,
    commands: Commands,
    callOptions: Formatted<ExecuteOptions>,
    result: Result,
    ended?: (isAnswered: boolean) => void,
  ): Promise<unknown> {
    const { signal, timeoutMs, as = this.#format } = callOptions;
    const { runtime } = this.parts;
    const call = new Call(commands, result, as, this.#yielder);
    if (signal !== undefined || timeoutMs !== undefined) call.limit(callOptions, runtime);
    call.send(connection, commands, ended);
    if (runtime.holdProcess !== undefined) call.holdWith(runtime.holdProcess);
    return call.promise;
  }

  /** Rejects a call. A loop that retries a refused call must yield too. */
  #refuse(error: unknown): Promise<never> {
    const yielder = this.#yielder;
    if (yielder === undefined) return Promise.reject(error);
    return new Promise((_, reject) => yielder.settle(reject, error));
  }

  /** Throws if the client cannot send commands. */
  protected check({ signal }: Pick<ExecuteOptions, "signal">): void {
    const { refusal } = this.parts;
    if (refusal !== undefined) throw new RingletError(refusal.code, refusal.message);
    if (this.isClosed) throw new RingletError("CLOSED", "the node is closed; nothing was sent");
    if (signal?.aborted) {
      throw new RingletError("NOT_SENT", "the command was aborted before it was sent", {
        cause: signal.reason,
      });
    }
  }
}

/** The options of a transaction whose replies have the general type. */
type UntypedOptions = TransactionOptions & { readonly errors?: undefined };

/** A topic without pushes. Its listener only reports that the stream has been lost. */
const WATCH_TOPIC = "watch";
