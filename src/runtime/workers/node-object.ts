/**
 * The Durable Object class of nodeObject() and memberObject(). It starts a node on first use, and
 * passes the platform's events to that node.
 */

import { DurableObject } from "cloudflare:workers";
import type { CommandMethods } from "../../client/command-client.ts";
import { CLOSINGS } from "../../transport/closing.ts";
import type { Hibernation, OwnHandlers } from "./hibernation/hibernation.ts";
import { closeSocket } from "./hibernation/sleeping-socket.ts";
import type { Stopped } from "./member-parts.ts";
import type { DurableNodeClass, NodeObject } from "./object-api.ts";
import { type CallOutcome, type ObjectCall, serveCall } from "./object-calls.ts";
import { type ObjectParts, type Running, start } from "./object-node.ts";
import { answer } from "./object-requests.ts";
import type { WorkerSocket } from "./platform.ts";
import { ShardRecord } from "./shards/record.ts";

const SOCKET_HANDLERS = ["webSocketMessage", "webSocketClose", "webSocketError"] as const;

export function objectClass<Env>(configure: (env: Env) => ObjectParts): DurableNodeClass<Env> {
  return class RingletObject extends DurableObject<Env> implements NodeObject {
    #running: Promise<Running> | undefined;
    readonly #shard = new ShardRecord(this.ctx.storage.sql);

    async fetch(request: Request): Promise<Response> {
      return this.#shard.refuse(request) ?? this.#serve((running) => answer(running, request));
    }

    async webSocketMessage(socket: WorkerSocket, message: string | ArrayBuffer): Promise<void> {
      await this.#onSocket(socket, (hibernation) => hibernation.received(socket, message));
    }

    async webSocketClose(socket: WorkerSocket, code: number): Promise<void> {
      const isNormal = code === CLOSINGS.done.code || code === CLOSINGS.stopping.code;
      const error = isNormal ? undefined : new Error(`the WebSocket was closed (${code})`);
      await this.#onSocket(socket, (hibernation) => hibernation.closed(socket, error));
    }

    async webSocketError(socket: WorkerSocket, cause: unknown): Promise<void> {
      const error = new Error("the WebSocket has failed", { cause });
      await this.#onSocket(socket, (hibernation) => hibernation.closed(socket, error));
    }

    async alarm(): Promise<void> {
      (await this.#node()).hibernation?.alarm();
    }

    get(...args: unknown[]) {
      return this.#call("get", args);
    }

    set(...args: unknown[]) {
      return this.#call("set", args);
    }

    del(...args: unknown[]) {
      return this.#call("del", args);
    }

    execute(...args: unknown[]) {
      return this.#call("execute", args);
    }

    transaction(...args: unknown[]) {
      return this.#call("transaction", args);
    }

    /** Receives the calls of objectClient() and shardedClient(). */
    ringletCall(call: ObjectCall): Promise<CallOutcome> {
      const isMember = async () => (await this.#node()).member !== undefined;
      const run = (method: keyof CommandMethods, args: unknown[]) => this.#run(method, args);
      return serveCall({ shard: this.#shard, run, isMember }, call);
    }

    /** Runs a call of the stub's own methods. NodeObject declares the types of each overload. */
    async #call(method: keyof CommandMethods, args: unknown[]): Promise<never> {
      this.#shard.check(undefined);
      return this.#run(method, args);
    }

    /** Forwards a call to the client. */
    #run(method: keyof CommandMethods, args: unknown[]): Promise<never> {
      return this.#serve(({ client }) => Reflect.apply(client[method], client, args) as never);
    }

    /** Runs a request or an RPC call on the node. */
    async #serve<T>(work: (running: Running) => Promise<T>): Promise<T> {
      const running = await this.#node();
      return running.hibernation?.during(() => work(running)) ?? work(running);
    }

    /** Handles an event of a socket. If the node cannot start, the event is lost with the socket. */
    async #onSocket(socket: WorkerSocket, handle: (hibernation: Hibernation) => void) {
      if (!this.#handlers.sockets) return;
      try {
        const { hibernation } = await this.#node(socket);
        if (hibernation !== undefined) handle(hibernation);
      } catch (error) {
        closeSocket(socket, "failed");
        throw error;
      }
    }

    /** The node does not use the alarm or hibernating sockets if a subclass handles them. */
    get #handlers(): OwnHandlers {
      const own = RingletObject.prototype;
      return {
        alarm: this.alarm === own.alarm,
        sockets: SOCKET_HANDLERS.every((name) => this[name] === own[name]),
      };
    }

    #node(socket?: WorkerSocket): Promise<Running> {
      if (this.#running !== undefined) return this.#running;
      const waking = { state: this.ctx, handlers: this.#handlers, socket };
      const stopped: Stopped = (next) => {
        this.#running = undefined;
        // If this start fails, the next request repeats it and receives the error.
        if (next === "restart") this.#node().catch(() => {});
      };
      this.#running = start(waking, configure(this.env), stopped).catch((error) => {
        stopped();
        throw error;
      });
      return this.#running;
    }
  } as unknown as DurableNodeClass<Env>;
}
