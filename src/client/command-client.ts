/**
 * The command API of embedded nodes and remote clients. Commands take the same path as those of any
 * Redis client, and replies are converted to JavaScript values.
 */

import { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { RespValue } from "../codec/resp-value.ts";
import {
  EXECUTE_OPTIONS,
  type ExecuteOptions,
  readOptions,
  SET_OPTIONS,
  type SetOptions,
} from "./call-options.ts";
import { ClientConnections, type ConnectionsParts } from "./client-connections.ts";
import type { CommandArgument } from "./pipelined-client.ts";
import { PLAIN_REPLIES, plainReply, type Reply } from "./plain-reply.ts";
import { wayOf } from "./shared-commands.ts";

export type { ExecuteOptions, SetOptions } from "./call-options.ts";
export type { CommandArgument, NodeConnection } from "./pipelined-client.ts";

/** The dependencies of a client. */
export interface NodeClientParts extends ConnectionsParts {
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "randomBytes">;
  /** Set if the node cannot run commands. Every call then fails with this error. */
  readonly refusal?: { readonly code: string; readonly message: string } | undefined;
}

export class CommandClient {
  protected readonly parts: NodeClientParts;
  protected readonly connections: ClientConnections;
  protected isClosed = false;

  constructor(parts: NodeClientParts) {
    this.parts = parts;
    this.connections = new ClientConnections(parts);
  }

  /**
   * Returns the value of a string key, or undefined if the key does not exist. Rejects with the
   * same errors as {@link execute}.
   */
  async get(key: CommandArgument, options?: ExecuteOptions): Promise<Uint8Array | undefined>;
  async get(key: CommandArgument, options?: ExecuteOptions, ...more: unknown[]) {
    const reply = await this.execute(["GET", key], ofCall(options, more));
    return reply === null ? undefined : (reply as Uint8Array);
  }

  /**
   * Sets a key to a string value, replacing any existing value. Rejects with the same errors as
   * {@link execute}.
   */
  async set(key: CommandArgument, value: CommandArgument, options?: SetOptions): Promise<void> {
    const callOptions = readOptions(options, SET_OPTIONS);
    const { expiresInMs = Number.POSITIVE_INFINITY } = callOptions;
    const command = ["SET", key, value];
    if (expiresInMs !== Number.POSITIVE_INFINITY) command.push("PX", Math.ceil(expiresInMs));
    await this.#run(command, callOptions);
  }

  /**
   * Deletes one or more keys and returns how many existed. Rejects with the same errors as {@link
   * execute}.
   */
  async del(
    keys: CommandArgument | readonly CommandArgument[],
    options?: ExecuteOptions,
  ): Promise<number>;
  async del(
    keys: CommandArgument | readonly CommandArgument[],
    options?: ExecuteOptions,
    ...more: unknown[]
  ) {
    const list = Array.isArray(keys) ? keys : [keys as CommandArgument];
    if (list.length === 0) return 0;
    return (await this.execute(["DEL", ...list], ofCall(options, more))) as number;
  }

  /**
   * Runs a Redis command and resolves to its reply. Commands that change the state of the
   * connection are not supported.
   *
   * Bulk strings are returned as Uint8Array, simple strings as string, integers as number (or
   * bigint beyond 2^53), nulls as null, arrays and sets as arrays, and maps as Map.
   *
   * Rejects with a RingletError that has one of these codes:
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
  execute(command: readonly CommandArgument[], options?: ExecuteOptions): Promise<Reply> {
    try {
      return this.#run(command, readOptions(options, EXECUTE_OPTIONS));
    } catch (error) {
      return Promise.reject(error);
    }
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

  /** Runs a command whose options have already been validated. */
  #run(command: readonly CommandArgument[], callOptions: ExecuteOptions): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const { signal, timeoutMs } = callOptions;
      this.check(callOptions);
      const way = wayOf(command);
      const connection = this.connections.take(way, callOptions);
      let timer: Timer | undefined;
      const end = (isAnswered: boolean) => {
        timer?.cancel();
        signal?.removeEventListener("abort", abort);
        // A formerly shared connection is not reused, because collections may still depend on it.
        const isReusable = isAnswered && way === "own";
        if (way !== "shared") this.connections.giveBack(connection, callOptions, isReusable);
      };
      const stop = (error: RingletError) => {
        reject(error);
        connection.abandon?.(answered);
        end(false);
      };
      const abort = () => {
        const { reason: cause } = signal!;
        stop(
          new RingletError("ABORTED", "the command was aborted; it may have been run", { cause }),
        );
      };
      const late = () => {
        const text = `the command timed out after ${timeoutMs} ms; it may have been run`;
        stop(new RingletError("TIMEOUT", text));
      };
      const made = (reply: Reply) => {
        end(true);
        if (reply instanceof RingletError) reject(reply);
        else resolve(reply);
      };
      const answered = (value: RespValue) => made(plainReply(value));
      signal?.addEventListener("abort", abort);
      if (timeoutMs !== undefined) timer = this.parts.runtime.after(timeoutMs, late);
      connection.send(command, answered, stop, { maker: PLAIN_REPLIES, made }, timer !== undefined);
    });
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

/**
 * Returns the options of a call. Ignores the index and array that Array.prototype.map() passes when
 * the method is used as its callback.
 */
const ofCall = (options: ExecuteOptions | undefined, more: readonly unknown[]) =>
  typeof options === "number" && Array.isArray(more[0]) ? undefined : options;
