/**
 * Forwards requests from dnode peers to the backend unchanged. All requests use the same
 * connection, so that they take effect in order.
 */

import type { Backend } from "../../../backend/backend.ts";
import { collect } from "../../../backend/collect.ts";
import type { BackendConnection, SendOptions } from "../../../backend/connection.ts";
import { BackendError, failureText } from "../../../backend/failure.ts";
import { concat } from "../../../codec/concat.ts";
import { errorReply } from "../../../engine/encoded-replies.ts";
import { keyIndexes } from "../../../store/key-indexes.ts";
import { passedOnCommand } from "../../dynomite/passed-on-commands.ts";
import { withoutKeyspace } from "../../dynomite/peer-commands.ts";
import { ServerCommands } from "./server-commands.ts";

const TEXT = new TextEncoder();
/** Sent after a request that may have no reply. The reply to `version` marks the end. */
const VERSION = TEXT.encode("version\r\n");
const NOTHING = new Uint8Array(0);
/** Maximum value length, in bytes. The backend enforces its own limit. */
const MAX_VALUE_BYTES = 512 * 1024 * 1024;

export class PassedRequests {
  readonly #backend: Backend;
  readonly #commands = new ServerCommands();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /**
   * Forwards a request and resolves to the backend's reply, which is empty if the backend sends
   * none. A failure is returned as an error reply in the backend's protocol.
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

  /**
   * Returns true if a command operates on keys, does not block, and does not change the state of
   * the shared connection.
   */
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

  /** Returns the shared connection once it can accept requests. Rejects with BackendError. */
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
