/**
 * Requests of version 1 peers that go to the server behind this node as they came, over one
 * connection, so that they take effect in order.
 */
import { concat } from "../../codec/concat.ts";
import type { Backend } from "../../store/backend/backend.ts";
import { collect } from "../../store/backend/collect.ts";
import type { BackendConnection, SendOptions } from "../../store/backend/connection.ts";
import { BackendError, failureText } from "../../store/backend/failure.ts";
import { keyIndexes } from "../commands/command-keys.ts";
import { errorReply } from "../commands/reply-parts.ts";
import { passedOnCommand } from "../dynomite/passed-on-commands.ts";
import { withoutKeyspace } from "../dynomite/peer-commands.ts";
import { ServerCommands } from "./server-commands.ts";

const TEXT = new TextEncoder();
/** Its answer ends the replies to a request that may have none. */
const VERSION = TEXT.encode("version\r\n");
const NOTHING = new Uint8Array(0);
/** Longest value in bytes: the server has its own limit. */
const MAX_VALUE_BYTES = 512 * 1024 * 1024;

export class PassedRequests {
  readonly #backend: Backend;
  readonly #commands = new ServerCommands();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /**
   * Resolves to the reply of the server, nothing where it gives none, or to an error in its
   * protocol.
   */
  run(request: Uint8Array): Promise<Uint8Array> {
    return this.#backend.options.kind === "redis"
      ? this.#runRedis(request)
      : this.#runItem(request);
  }

  async #runRedis(request: Uint8Array): Promise<Uint8Array> {
    const { codec } = this.#backend;
    const args = codec.parseRequests(request).commands[0] ?? [];
    if (!this.#isOnKeys(args)) return withoutKeyspace(args);
    try {
      return await this.#ask(1, codec.writeRequest(args));
    } catch (error) {
      if (error instanceof BackendError) return errorReply(`ERR ${failureText(error)}`);
      throw error;
    }
  }

  /** Whether it is about keys, and neither waits nor changes the connection that all share. */
  #isOnKeys(args: readonly Uint8Array[]): boolean {
    if (passedOnCommand(this.#commands, args) !== undefined) return true;
    const found = this.#commands.find(args);
    if (found === undefined) return false;
    const { command, reads } = found;
    if (command.redisServer?.way !== undefined) return false;
    return (reads && command.ring?.overAll === true) || keyIndexes(command, args).length > 0;
  }

  async #runItem(request: Uint8Array): Promise<Uint8Array> {
    const relay = this.#backend.codec.memcachedRelay;
    const run = relay.requests(request, 0, request.length, MAX_VALUE_BYTES);
    const { status, stop, answered, isMarked, versions } = run;
    if (status !== "end") {
      if (status === "stop" && stop.kind === "quit") return NOTHING;
      const isLine = status === "stop" && (stop.kind === "reply" || stop.kind === "fatal");
      return TEXT.encode(`${isLine ? stop.line : NOT_PASSED}\r\n`);
    }
    try {
      if (!isMarked) return await this.#ask(answered, request);
      const marked = concat([request, VERSION]);
      return await this.#ask(answered + 1, marked, { marks: versions + 1 });
    } catch (error) {
      if (!(error instanceof BackendError)) throw error;
      return answered === 0 ? NOTHING : TEXT.encode(`SERVER_ERROR ${failureText(error)}\r\n`);
    }
  }

  async #ask(count: number, request: Uint8Array, options?: SendOptions): Promise<Uint8Array> {
    return collect(await this.#connection(), count, request, () => undefined, options);
  }

  /** Rejects with BackendError. */
  async #connection(): Promise<BackendConnection> {
    for (;;) {
      const connection = this.#backend.shareFor(0);
      if (connection === undefined) throw this.#backend.error;
      if (!connection.isFull) return connection;
      await new Promise<void>((resolve) => connection.whenRoom(resolve));
    }
  }
}

const NOT_PASSED = "SERVER_ERROR the request is not passed on; nothing was done";
