// Runs memcached text requests from Dynomite (dnode) peers like client requests. A request applies
// to this node's own copy, or to all racks of this datacenter if a peer in another datacenter
// forwarded it.

import { concat } from "../../codec/concat.ts";
import type { MemcachedFace } from "../../codec/memcached.ts";
import type { RespReplyFace } from "../../codec/resp-reply.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import { PassedRequests } from "../../ring/backends/redis/passed-requests.ts";
import type { RingKeyspace } from "../../server/ring-keyspace.ts";
import type { MemcachedCommands } from "./commands.ts";
import { Items } from "./items.ts";
import { ReplyBuffer } from "./reply-buffer.ts";
import type { Requester } from "./requester.ts";

export interface PeerItemsParts {
  readonly node: RingletNode;
  readonly clients: RingKeyspace;
  readonly codec: Pick<MemcachedFace, "parseMemcachedRequests"> & Pick<RespReplyFace, "parseReply">;
  /** Creates the command runner that clients also use. */
  readonly commandsOn: (items: Items) => MemcachedCommands;
}

/** The peer has already chosen the replicas, so one is enough. */
const ONE = { read: "DC_ONE", write: "DC_ONE" } as const;
const NOTHING = new Uint8Array(0);
const NOT_ALL = new TextEncoder().encode(
  "SERVER_ERROR flush_all is not accepted from other nodes; nothing was done. Send it as a client\r\n",
);

export class PeerItems {
  readonly #parts: PeerItemsParts;
  readonly #own: MemcachedCommands;
  readonly #forwarded: MemcachedCommands;
  /** Passes requests directly to this node's memcached backend, if there is one. */
  readonly #passed: PassedRequests | undefined;

  constructor(parts: PeerItemsParts) {
    const { node, commandsOn } = parts;
    this.#parts = parts;
    this.#own = commandsOn(this.#itemsOf(false));
    this.#forwarded = commandsOn(this.#itemsOf(true));
    this.#passed = node.proxy && new PassedRequests(node.proxy.backend);
  }

  /**
   * Returns the reply, which is empty if the peer wants none. `request` must stay valid until then.
   */
  run(request: Uint8Array, isForwarded: boolean): Uint8Array | Promise<Uint8Array> {
    if (this.#passed !== undefined && !isForwarded) return this.#passed.run(request);
    const { node, codec } = this.#parts;
    const limits = { maxValueBytes: node.store.maxBulkBytes };
    const [first] = codec.parseMemcachedRequests(request, 0, limits).requests;
    if (first === undefined) return NOTHING;
    if (first.command === "flush_all") return NOT_ALL;
    return this.#answer(isForwarded ? this.#forwarded : this.#own, first);
  }

  async #answer(
    commands: MemcachedCommands,
    request: Parameters<MemcachedCommands["run"]>[0],
  ): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    const replies = new ReplyBuffer((bytes) => parts.push(bytes.slice()));
    const client: Requester = { replies, keysDone: 0 };
    this.#parts.node.updateClock();
    while ((await commands.run(request, client)) === "held") replies.flush();
    replies.flush();
    return concat(parts);
  }

  #itemsOf(isForwarded: boolean): Items {
    const { node, clients, codec } = this.#parts;
    const { ring, commands } = clients;
    const run = async ({ args }: { readonly args: readonly Uint8Array[] }) =>
      commands.runForPeer(args, isForwarded);
    return new Items(
      node.store,
      { port: ring, commands: { run }, defaultLevels: ONE, server: node.proxy?.memcached },
      codec,
    );
  }
}
