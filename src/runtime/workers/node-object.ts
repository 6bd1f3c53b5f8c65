/**
 * The Durable Object class of nodeObject() and memberObject(). It starts a node on first use, and
 * passes the platform's events to that node.
 */

import { DurableObject } from "cloudflare:workers";
import type { CommandMethods } from "../../client/command-client.ts";
import { type CallOutcome, type ObjectCall, serveCall } from "./object-calls.ts";
import { type MemberParts, type ObjectParts, type Running, start } from "./object-node.ts";
import type { NodeObjectOptions } from "./object-options.ts";
import { answer } from "./object-requests.ts";
import type { ObjectState } from "./platform.ts";
import { ShardRecord } from "./shards/record.ts";

export type { MemberParts, NodeObjectOptions };

/**
 * A node in a Durable Object. A Worker calls these methods through the object's binding. See
 * NodeClient for their options and errors.
 */
export interface NodeObject extends CommandMethods {
  /**
   * Handles a request. A WebSocket at CLIENT_PATH is a client connection from `ringlet/web`, and a
   * WebSocket at "/" is a link from another member. Other requests are commands over HTTP.
   */
  fetch(request: Request): Promise<Response>;
}

/** A Durable Object class for a Worker to export. Each instance is a node. */
export type NodeObjectClass<Env> = new (state: ObjectState, env: Env) => NodeObject;

export function objectClass<Env>(configure: (env: Env) => ObjectParts): NodeObjectClass<Env> {
  return class extends DurableObject<Env> implements NodeObject {
    #running: Promise<Running> | undefined;
    readonly #shard = new ShardRecord(this.ctx.storage.sql);

    async fetch(request: Request): Promise<Response> {
      return this.#shard.refuse(request) ?? answer(await this.#node(), request);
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
    async #run(method: keyof CommandMethods, args: unknown[]): Promise<never> {
      const { client } = await this.#node();
      return Reflect.apply(client[method], client, args) as never;
    }

    #node(): Promise<Running> {
      const stopped = () => {
        this.#running = undefined;
      };
      this.#running ??= start(this.ctx, configure(this.env), stopped).catch((error) => {
        stopped();
        throw error;
      });
      return this.#running;
    }
  };
}
