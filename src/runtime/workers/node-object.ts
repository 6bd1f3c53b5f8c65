/** The Durable Object class of nodeObject() and memberObject(). Its ObjectHost does the work. */

import { DurableObject } from "cloudflare:workers";
import { CLOSINGS } from "../../transport/closing.ts";
import { Handlers } from "./handlers.ts";
import { untilErased } from "./node-storage.ts";
import type { DurableNodeClass, NodeObject } from "./object-api.ts";
import type { CallOutcome, ObjectCall } from "./object-calls.ts";
import { ObjectHost } from "./object-host.ts";
import type { ObjectParts } from "./object-node.ts";
import { objectTurns } from "./object-turns.ts";
import type { ObjectState, WorkerSocket } from "./platform.ts";

/** A private field would fail if instrumentation calls the methods on a Proxy of the instance. */
const HOST = Symbol("host");

export function objectClass<Env>(configure: (env: Env) => ObjectParts): DurableNodeClass<Env> {
  const warned = new WeakSet<object>();
  return class RingletObject extends DurableObject<Env> implements NodeObject {
    readonly [HOST]: () => ObjectHost;

    constructor(state: ObjectState, env: Env) {
      super(state, env);
      const handlers = new Handlers(this, RingletObject.prototype, warned);
      const defer = objectTurns(state);
      this[HOST] = untilErased(
        () => new ObjectHost(this.ctx, handlers, defer, () => configure(this.env)),
      );
    }

    async fetch(request: Request): Promise<Response> {
      return this[HOST]().fetch(request);
    }

    async webSocketMessage(socket: WorkerSocket, message: string | ArrayBuffer): Promise<void> {
      await this[HOST]().onSocket(socket, (hibernation) => hibernation.received(socket, message));
    }

    async webSocketClose(socket: WorkerSocket, code: number): Promise<void> {
      const isNormal = code === CLOSINGS.done.code || code === CLOSINGS.stopping.code;
      const error = isNormal ? undefined : new Error(`the WebSocket was closed (${code})`);
      await this[HOST]().onSocket(socket, (hibernation) => hibernation.closed(socket, error));
    }

    async webSocketError(socket: WorkerSocket, cause: unknown): Promise<void> {
      const error = new Error("the WebSocket has failed", { cause });
      await this[HOST]().onSocket(socket, (hibernation) => hibernation.closed(socket, error));
    }

    async alarm(): Promise<void> {
      await this[HOST]().alarm();
    }

    get(...args: unknown[]) {
      return this[HOST]().stubCall("get", args);
    }

    set(...args: unknown[]) {
      return this[HOST]().stubCall("set", args);
    }

    del(...args: unknown[]) {
      return this[HOST]().stubCall("del", args);
    }

    execute(...args: unknown[]) {
      return this[HOST]().stubCall("execute", args);
    }

    transaction(...args: unknown[]) {
      return this[HOST]().stubCall("transaction", args);
    }

    /** Receives the calls of objectClient() and shardedClient(). */
    ringletCall(call: ObjectCall): Promise<CallOutcome> {
      return this[HOST]().clientCall(call);
    }
  } as unknown as DurableNodeClass<Env>;
}
