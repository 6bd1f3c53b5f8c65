/** Commands of a program, the one that embeds a node or another: they go the way of a client's, and their replies come back as values. */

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

/** What a client of the node needs of it. */
export interface NodeClientParts extends ConnectionsParts {
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "randomBytes">;
  /** Why the node runs no commands; undefined: it does. */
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

  /** The value of a string key; undefined where there is none. Throws as execute(). */
  async get(key: CommandArgument, options?: ExecuteOptions): Promise<Uint8Array | undefined>;
  async get(key: CommandArgument, options?: ExecuteOptions, ...more: unknown[]) {
    const reply = await this.execute(["GET", key], ofCall(options, more));
    return reply === null ? undefined : (reply as Uint8Array);
  }

  /** Sets the value of a key, whatever was there. Throws as execute(). */
  async set(key: CommandArgument, value: CommandArgument, options?: SetOptions): Promise<void> {
    const callOptions = readOptions(options, SET_OPTIONS);
    const { expiresInMs = Number.POSITIVE_INFINITY } = callOptions;
    const command = ["SET", key, value];
    if (expiresInMs !== Number.POSITIVE_INFINITY) command.push("PX", Math.ceil(expiresInMs));
    await this.#run(command, callOptions);
  }

  /** Removes keys; how many were there. Throws as execute(). */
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
   * Runs any command that is no matter of the connection, and resolves to its reply: strings as bytes, simple strings as text,
   * integers as numbers (bigints beyond 2^53), nulls as null, arrays and sets as arrays, maps as Maps.
   *
   * Rejects with RingletError: an error reply by its code word (WRONGTYPE, OOM, ERR …), NO_QUORUM, OUTCOME_UNKNOWN (a write may
   * have been run), ABORTED and TIMEOUT (nobody waits any more, and the command may have been run), NOT_SENT (aborted before),
   * CONNECTION_STATE (MULTI, SELECT, SUBSCRIBE and their kind), BAD_ARGUMENT (what is neither text nor bytes, no such option), TOO_LONG (more
   * than the node takes), CLOSED. With the last five nothing was sent, and no other call hears of it.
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

  /** Connects now, and not with the first command. */
  open(): void {
    this.connections.shared({});
  }

  /** Ends all that waits, with CLOSED. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.connections.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** The same with options that were read. */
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
        if (way !== "shared") this.connections.giveBack(connection, callOptions, isAnswered);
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
        const text = `the command had no reply within ${timeoutMs} ms; it may have been run`;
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

  /** Throws where no command can be sent. */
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

/** What a call was told; as the callback of Array.prototype.map() it gets an index and the array instead. */
const ofCall = (options: ExecuteOptions | undefined, more: readonly unknown[]) =>
  typeof options === "number" && Array.isArray(more[0]) ? undefined : options;
