/** Reaches the objects of a sharded store by their index, and claims each on its first use. */
import { hasCode, type RingletError } from "../../../base/errors.ts";
import type { Method, ObjectCall } from "../object-calls.ts";
import { callFailed, callObject, type NodeStub } from "../object-client.ts";
import { SharedStubs } from "../shared-stubs.ts";
import { type Layout, layoutRefusal, SHARD_HEADER, UNCLAIMED } from "./record.ts";

/** The binding of a Durable Object class, such as `env.STORE`. */
export interface ObjectNamespace {
  getByName(name: string): NodeStub;
}

export class ShardObjects {
  readonly #namespace: ObjectNamespace;
  readonly #name: string;
  readonly #count: number;
  readonly #stubs = new SharedStubs((shard: number) => this.#stub(shard));

  constructor(namespace: ObjectNamespace, name: string, count: number) {
    this.#namespace = namespace;
    this.#name = name;
    this.#count = count;
  }

  /** Calls a method of one shard. */
  async call(shard: number, method: Method, args: readonly unknown[]): Promise<unknown> {
    const call = { method, args, layout: this.#layout(shard) };
    try {
      return await this.#call(shard, call);
    } catch (error) {
      if (!hasCode(error, UNCLAIMED)) throw error;
      // Only an error reply begins with its code, so this error is the result of a script.
      if (error.message.startsWith(UNCLAIMED)) throw error;
    }
    await this.#claim(shard);
    return this.#call(shard, call);
  }

  /** Sends a request to one shard. `request` is called again if the shard has to be claimed. */
  async fetch(shard: number, request: () => Request): Promise<Response> {
    const response = await this.#send(shard, request());
    if (response.headers.get(SHARD_HEADER) !== UNCLAIMED) return response;
    await response.body?.cancel();
    try {
      await this.#claim(shard);
    } catch (error) {
      if ((error as RingletError).code !== "SHARDS_CHANGED") throw error;
      return layoutRefusal(error as RingletError);
    }
    return this.#send(shard, request());
  }

  #call(shard: number, call: ObjectCall): Promise<unknown> {
    return callObject((send) => this.#stubs.use(shard, send), call);
  }

  #send(shard: number, request: Request): Promise<Response> {
    const layout = this.#layout(shard);
    // The client's own header is never passed on.
    if (layout === undefined) request.headers.delete(SHARD_HEADER);
    else request.headers.set(SHARD_HEADER, layout);
    return this.#stub(shard)
      .fetch(request)
      .catch((cause: unknown) => {
        throw request.signal.aborted ? cause : callFailed(cause);
      });
  }

  /**
   * Claims the first shard before any other. It exists in every layout, so it detects a larger
   * number of shards even for a key that belongs to a new object.
   */
  async #claim(shard: number): Promise<void> {
    for (const each of new Set([0, shard])) {
      await this.#call(each, { method: "claim", args: [], layout: this.#layout(each) });
    }
  }

  /** A single shard is an ordinary object. */
  #layout(shard: number): Layout | undefined {
    return this.#count === 1 ? undefined : `${shard}/${this.#count}`;
  }

  /**
   * Returns a new stub, because a stub belongs to one request and stays broken after a reset. The
   * first shard has the plain name, so that it detects a change from or to a single object.
   */
  #stub(shard: number): NodeStub {
    return this.#namespace.getByName(shard === 0 ? this.#name : `${this.#name}/${shard}`);
  }
}
