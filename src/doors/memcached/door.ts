// The memcached door (listener). It creates a connection for each stream, and enforces the same
// limits as the RESP door.

import { uptimeMs } from "../../base/application-time.ts";
import type { Logger } from "../../base/logger.ts";
import type { MemcachedFace, MemcachedRequests } from "../../codec/memcached.ts";
import type { RespReplyFace } from "../../codec/resp-reply.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import { BackendStream } from "../../proxy/backend-stream.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { ClientMemory } from "../client-memory.ts";
import { isLoopback, OpenConnections, refuseClient } from "../open-connections.ts";
import type { RespDoorLimits } from "../resp/door.ts";
import type { WatchedStream } from "../watch/watched-stream.ts";
import { MemcachedCommands } from "./commands.ts";
import { MemcachedConnection, type MemcachedOwner } from "./connection.ts";
import { Items, type StrictItems } from "./items.ts";
import { PeerItems } from "./peer-items.ts";
import { RelayedRequests } from "./relayed-requests.ts";
import { type Measured, MemcachedStatistics } from "./statistics.ts";

/** The dependencies of the memcached door. */
export interface MemcachedDoorParts {
  readonly node: RingletNode;
  readonly dispatcher: Dispatcher;
  readonly codec: Pick<MemcachedFace, "parseMemcachedRequests"> & Pick<RespReplyFace, "parseReply">;
  readonly limits: RespDoorLimits;
  readonly memory: ClientMemory;
  /** The port that clients connect to. */
  readonly port: () => number;
}

export class MemcachedDoor implements MemcachedOwner {
  readonly log: Logger;
  readonly memory: ClientMemory;
  readonly commands: MemcachedCommands;
  readonly statistics = new MemcachedStatistics();
  readonly #parts: MemcachedDoorParts;
  readonly #items: Items;
  readonly #open: OpenConnections<MemcachedConnection>;
  #nextId = 1;
  #closedInputBytes = 0;
  #closedOutputBytes = 0;

  constructor(parts: MemcachedDoorParts) {
    const { node, dispatcher, codec, limits } = parts;
    const { store, runtime, log } = node;
    this.#parts = parts;
    this.log = log;
    this.memory = parts.memory;
    dispatcher.statistics.memcachedWrites = () => this.statistics.writes;
    const { ring } = dispatcher;
    this.#items = new Items(
      store,
      ring === undefined
        ? undefined
        : {
            port: ring.ring,
            commands: ring.commands,
            server: node.proxy?.memcached,
            get defaultLevels() {
              return ring.defaultLevels;
            },
            hasEnded: () =>
              dispatcher.fence?.databases.has(0) === true || dispatcher.keyspaces.of(0) !== ring,
          },
      codec,
      () => strictItems(dispatcher),
    );
    const commandsOn = (items: Items, mayFlush = true) =>
      new MemcachedCommands({
        items,
        runtime,
        log,
        statistics: this.statistics,
        port: parts.port,
        mayFlush,
        pause: dispatcher.pause,
        state: dispatcher.state,
        measure: () => this.#measure(),
      });
    // As for Redis clients, the member that receives a request decides.
    const mayFlush = !/\bflush(all|db)\b/i.test(node.settings.get("disabledCommands"));
    this.commands = commandsOn(this.#items, mayFlush);
    if (node.ring !== undefined && ring !== undefined) {
      const ofPeers = new PeerItems({ node, clients: ring, codec, commandsOn });
      node.ring.onPeerItem = (request, isForwarded) => ofPeers.run(request, isForwarded);
    }
    this.#open = new OpenConnections(limits);
    const mayIdle = ({ waiting }: MemcachedConnection) => waiting;
    node.onTick(
      () => this.#open.tick(store.now, mayIdle),
      () => this.#open.idleMs(store.now, mayIdle),
    );
  }

  /** The open connections. */
  get connections(): ReadonlySet<MemcachedConnection> {
    return this.#open.all;
  }

  /** Closes all connections, because this member has learned that the cluster has ACL users. */
  disconnectAll(): void {
    for (const connection of [...this.#open.all]) connection.kill(false);
  }

  /** Accepts a client, or refuses it with an error reply. */
  accept(stream: ByteStream, origin?: WatchedStream): void {
    const refusal = this.#refusal(stream);
    if (refusal !== undefined) {
      this.#reject(stream, refusal);
      return;
    }
    this.statistics.count("total_connections");
    const { remoteAddress } = stream;
    const served = this.#serve(stream);
    const connection = new MemcachedConnection(this, served, { id: this.#nextId++, remoteAddress });
    connection.watchThrough(origin);
    this.#open.add(connection);
    this.memory.add(connection);
    this.#parts.node.wake();
    served.start(connection);
  }

  /**
   * Returns the stream that the connection reads. In proxy mode, requests that are relayed to the
   * backend bypass it.
   */
  #serve(stream: ByteStream): ByteStream {
    const { node, dispatcher, limits } = this.#parts;
    const { proxy, runtime, store } = node;
    if (proxy === undefined || proxy.memcached !== undefined) return stream;
    const { state } = dispatcher;
    const parts = { backend: proxy.backend, state, maxValueBytes: () => store.maxBulkBytes };
    return new BackendStream({
      stream,
      limits,
      requests: (client) => new RelayedRequests(client, parts),
      later: (task) => runtime.endOfTurn(task),
    });
  }

  /**
   * Refuses a client that the transport rejected. `stream`, if given, can carry the error reply.
   */
  refuse(stream: ByteStream | undefined, reason: string): void {
    this.#reject(stream, `TLS: ${reason}`);
  }

  #reject(stream: ByteStream | undefined, refusal: string): void {
    this.statistics.count("rejected_connections");
    if (stream !== undefined)
      refuseClient(stream, { text: `SERVER_ERROR ${refusal}\r\n`, why: "denied" });
  }

  #refusal(stream: ByteStream): string | undefined {
    const { limits, dispatcher } = this.#parts;
    if (this.#open.isDraining) return "the node is shutting down";
    if (dispatcher.access.isPending || dispatcher.access.users?.isDefined) {
      return "the cluster has ACL users, and the memcached protocol cannot log in";
    }
    if (this.#open.all.size >= limits.maxClients) {
      dispatcher.clientLimit.noteRefusal(limits.maxClients);
      return "max number of clients reached";
    }
    if (limits.protectedMode && !isLoopback(stream.remoteAddress)) {
      return "this node answers only clients on its own machine, since the memcached protocol has no password. Set --protected-mode no if only trusted machines can reach it, or connect from loopback.";
    }
    return undefined;
  }

  /**
   * Stops accepting clients, and closes each connection once its requests are answered. Resolves
   * when all are closed.
   */
  drain(): Promise<void> {
    return this.#open.drain();
  }

  halt(): void {
    this.#open.halt();
  }

  /** Closes every connection immediately, and closes the door permanently. */
  close(): void {
    this.commands.close();
    this.#open.close();
  }

  parse(bytes: Uint8Array): MemcachedRequests {
    const { codec, node } = this.#parts;
    return codec.parseMemcachedRequests(bytes, 0, { maxValueBytes: node.store.maxBulkBytes });
  }

  now(): number {
    return this.#parts.node.runtime.now();
  }

  updateClock(): number {
    return this.#parts.node.updateClock();
  }

  closed(connection: MemcachedConnection): void {
    this.#closedInputBytes += connection.inputBytes;
    this.#closedOutputBytes += connection.outputBytes;
    const { exceededLimit } = connection;
    if (exceededLimit !== undefined) this.#parts.dispatcher.clients.disconnected[exceededLimit]++;
    this.#open.remove(connection);
  }

  #measure(): Measured {
    const { node, dispatcher } = this.#parts;
    let [inputBytes, outputBytes] = [this.#closedInputBytes, this.#closedOutputBytes];
    for (const connection of this.#open.all) {
      inputBytes += connection.inputBytes;
      outputBytes += connection.outputBytes;
    }
    return {
      store: dispatcher.keyspaces.storeOf(0),
      settings: node.settings,
      facts: dispatcher.facts,
      connections: this.#open.all.size,
      items: this.#items.count,
      inputBytes,
      outputBytes,
      upSeconds: uptimeMs(dispatcher) / 1000,
    };
  }
}

/** Returns access to the database of memcached clients if it is strict, and undefined otherwise. */
function strictItems({ strict, forwarding }: Dispatcher): StrictItems | undefined {
  if (strict?.covers(0) !== true) return undefined;
  const client = { database: 0, protocol: 3, noTouch: false, reads: "newest" } as const;
  return {
    get store() {
      return strict.store;
    },
    run: (words, isRead, origin) =>
      (forwarding ?? strict).runFor({ ...client, origin }, words, isRead),
  };
}
