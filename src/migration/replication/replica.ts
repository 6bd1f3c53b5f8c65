// Implements REPLICAOF: a standalone node follows a Redis or Valkey server over an in-process
// connection, and is read-only for all other clients.

import { MigrationError, reasonOf } from "../../backup/migration-errors.ts";
import { discardCopy, writeMarker } from "../../backup/migration-marker.ts";
import { type Progress, progressIn } from "../../backup/progress.ts";
import { NodeConnection } from "../../backup/rdb/node-connection.ts";
import type { RdbFile } from "../../backup/rdb/rdb-file.ts";
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import type { Timer } from "../../base/runtime.ts";
import { ClientConnections } from "../../client/client-connections.ts";
import type { Codec } from "../../codec/codec.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { dialPrograms } from "../../runtime/node/net/tcp-transport.ts";
import { performance } from "../../runtime/node/real-time.ts";
import { syncFields } from "../../server/commands/info/replication.ts";
import type { Primary } from "../../server/serving-state.ts";
import { readLayout } from "./cluster/layout.ts";
import { Follower, type Target } from "./follower.ts";
import { PendingSnapshot } from "./pending-snapshot.ts";
import { type Source, SourceConnection } from "./source-connection.ts";

const DIAL_TIMEOUT_MS = 10_000;
const PROBE_MS = 2000;

/** Switches a node between being a primary and being a replica. */
export class ReplicaSwitch {
  readonly #served: ServedNode;
  readonly #codec: Codec;
  #replica: Replica | undefined;
  /** Keeps the process alive while the node is a replica, also between its connections. */
  #hold: Timer | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(served: ServedNode, codec: Codec) {
    this.#served = served;
    this.#codec = codec;
  }

  /** Follows the server at `address`, or no server. Calls take effect in order. */
  follow(address: HostPort | undefined): Promise<void> {
    const done = this.#last.then(() => this.#switchTo(address));
    this.#last = done.catch(() => {});
    return done;
  }

  /** Stops following. The node stays read-only, because it is about to close. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#hold?.cancel();
    await this.#replica?.close();
  }

  async #switchTo(address: HostPort | undefined): Promise<void> {
    const { node, dispatcher } = this.#served;
    const { state, clients } = dispatcher;
    const previous = this.#replica;
    if (address !== undefined && previous?.redirect(address)) {
      node.log.info("The node follows another primary.", { primary: formatHostPort(address) });
      return;
    }
    await previous?.finish();
    if (this.#isClosed || (address === undefined && previous === undefined)) return;
    this.#replica = address && new Replica(this.#served, this.#codec, address);
    this.#hold?.cancel();
    this.#hold = address && node.runtime.holdProcess?.();
    state.setPrimary(this.#replica);
    // The primary decides when a key expires, and then sends a DEL.
    node.store.setLoading(address !== undefined);
    if (address === undefined) {
      node.log.info("The node is no longer a replica, and accepts writes.");
      return;
    }
    node.log.info("The node is now a read-only replica.", { primary: formatHostPort(address) });
    // A blocked pop would take an element that the primary still has.
    for (const { session } of clients) clients.release(session.facts.id, "error");
  }
}

class Replica implements Primary, Target {
  address: HostPort;
  readonly isRead = true;
  readonly tickMs = 1000;
  clientId: number | undefined;
  readonly #served: ServedNode;
  readonly #codec: Codec;
  readonly #pending: PendingSnapshot;
  readonly #source: Source;
  readonly #progress: Progress;
  readonly #follower: Follower;
  /** Resolves when the follower has ended, and any incomplete copy has been deleted. */
  readonly #ended: Promise<void>;
  /** The reason why the node has stopped following by itself. */
  #failure: string | undefined;
  #warning: string | undefined;
  #isClosing = false;

  constructor(served: ServedNode, codec: Codec, address: HostPort) {
    const { settings, log } = served.node;
    this.address = address;
    this.#served = served;
    this.#codec = codec;
    this.#pending = new PendingSnapshot(served);
    this.#progress = progressIn(log, "Replication");
    const at = () => this.#at;
    const dial = dialPrograms();
    const source = {
      get at() {
        return at();
      },
      dial: () => dial(this.address, DIAL_TIMEOUT_MS),
      login: () => ({
        user: settings.get("primaryUser"),
        password: settings.get("primaryPassword"),
      }),
      loginAdvice: "Check the settings masterauth and masteruser",
      tlsAdvice: "If it requires TLS, use ringlet migrate",
    };
    this.#source = source;
    const port = served.dispatcher.facts.port();
    const link = { source, codec, progress: this.#progress, port, retriesFirstAttempt: true };
    const countBytes = (bytes: number) => {
      served.dispatcher.statistics.activity.fromPrimaryBytes += bytes;
    };
    this.#follower = new Follower({ ...link, countBytes }, this);
    this.#ended = this.#run();
  }

  get #at(): string {
    return formatHostPort(this.address);
  }

  /**
   * Follows another address with the same data. A promoted replica of the old primary continues the
   * stream. Returns false if replication has stopped.
   */
  redirect(address: HostPort): boolean {
    const { link } = this.#follower;
    if (this.#failure !== undefined || link.failure !== undefined) return false;
    this.address = address;
    this.#warning = undefined;
    link.redirect();
    return true;
  }

  /** Applies everything that has been received, and stops. */
  finish(): Promise<void> {
    this.#follower.finish();
    return this.#ended;
  }

  /** Like finish(), but leaves a snapshot that is being loaded to the next start. */
  close(): Promise<void> {
    this.#isClosing = true;
    if (this.isLoading) this.#follower.stop();
    return this.finish();
  }

  async #run(): Promise<void> {
    const { log } = this.#served.node;
    await this.#follower.run().catch((error: unknown) => {
      this.#failure = reasonOf(error);
      if (error instanceof MigrationError && error.code === "MIGRATION_COMMAND_REFUSED") {
        this.#served.dispatcher.statistics.activity.replicaErrors++;
      }
      log.error(
        `Replication has stopped: ${this.#failure}. Fix the cause, and send REPLICAOF again.`,
      );
    });
    const { content } = this.#follower;
    if (content === "earlier" || content === "complete") return;
    if (content === "partial" && this.#isClosing) return;
    try {
      await this.#markAsFailed(this.#failure ?? "the outcome of a write is unknown");
    } catch (error) {
      log.error(`The node has an incomplete copy that cannot be marked: ${reasonOf(error)}.`);
    }
  }

  /** Leaves a key which shows, also after a restart, that the data differs from the primary's. */
  async #markAsFailed(detail: string): Promise<void> {
    const { log } = this.#served.node;
    const node = await this.connect();
    try {
      if (this.isLoading) {
        await discardCopy(node, this.#at, detail);
        log.warn("The incomplete copy of the primary's data was deleted.");
        return;
      }
      const marker = { source: this.#at, state: "failed", detail } as const;
      await this.#withoutMaxMemory(() => writeMarker(node, marker));
      log.warn("The node keeps its copy, which misses writes. To use it, send REPLICAOF NO ONE.");
    } finally {
      node.close();
    }
  }

  async #withoutMaxMemory<T>(work: () => Promise<T>): Promise<T> {
    const { store, settings } = this.#served.node;
    store.setMaxMemory(0, settings.get("maxMemoryPolicy"));
    try {
      return await work();
    } finally {
      store.setMaxMemory(settings.memoryLimitBytes, settings.get("maxMemoryPolicy"));
    }
  }

  // ---- Target -----------------------------------------------------------------------------------

  async connect(): Promise<NodeConnection> {
    const parts = { ...this.#served.clientParts(this.#codec), name: "replication" };
    const client = new ClientConnections(parts).open({});
    const node = new NodeConnection(client, "the node", this.#progress);
    this.clientId = numberOf(await node.require("CLIENT", "ID"));
    this.#served.dispatcher.state.setPrimary(this);
    return node;
  }

  replacing(work: () => Promise<void>): Promise<void> {
    return work();
  }

  async loading(snapshot: RdbFile, load: () => Promise<boolean>): Promise<boolean> {
    await this.#pending.store(snapshot);
    try {
      // The size has been checked. An error in that estimate must not cost both copies.
      if (this.#isClosing || !(await this.#withoutMaxMemory(load))) return false;
    } catch (error) {
      await (this.isLoading ? this.#pending.setAside() : this.#pending.remove());
      throw error;
    }
    await this.#pending.complete();
    return true;
  }

  loaded(): Promise<void> {
    const { keys } = this.#follower.load;
    this.#served.dispatcher.statistics.activity.loaded = { keys, expired: 0 };
    return this.#warnOfOtherShards();
  }

  /** A Redis replica can follow one shard of a cluster too, so this is not an error. */
  async #warnOfOtherShards(): Promise<void> {
    let shards = 0;
    try {
      const connection = await SourceConnection.open(this.#source, this.#codec, PROBE_MS);
      const layout = await readLayout(connection).finally(() => connection.close());
      shards = layout.primaries.length;
    } catch {
      // A server that is not in a cluster refuses CLUSTER NODES.
    }
    if (shards < 2) return;
    this.#warning = `${this.#at} is one of ${shards} shards of a Redis Cluster, so this node gets only a part of the keys. To copy the whole cluster, use ringlet migrate`;
    this.#served.node.log.warn(`The primary at ${this.#warning}.`);
  }

  // ---- Primary ----------------------------------------------------------------------------------

  get state(): Primary["state"] {
    const { link, copy } = this.#follower;
    if (this.#failure !== undefined || link.state === "connecting") return "connect";
    return link.state === "up" && copy !== undefined && !link.hasNewCopy ? "connected" : "sync";
  }

  get isLoading(): boolean {
    return this.#follower.content === "partial";
  }

  get load(): Primary["load"] {
    if (!this.isLoading || this.#failure !== undefined) return undefined;
    const { load } = this.#follower;
    return { ...load, ms: performance.now() - load.startedAt };
  }

  get offset(): number {
    return this.#follower.copy?.applied ?? -1;
  }

  get info(): Primary["info"] {
    const { link, copy } = this.#follower;
    const isUp = this.state === "connected";
    const secondsSince = (time: number) => Math.floor((performance.now() - time) / 1000);
    const offset = copy?.applied ?? 0;
    const error = this.#failure ?? link.lastError;
    return {
      role: "slave",
      master_host: this.address.host,
      master_port: this.address.port,
      master_link_status: isUp ? "up" : "down",
      master_last_io_seconds_ago: isUp ? secondsSince(link.heardAt) : -1,
      master_sync_in_progress: this.state === "sync" ? 1 : 0,
      slave_read_repl_offset: copy?.received ?? 0,
      slave_repl_offset: offset,
      ...(this.state === "sync" &&
        syncFields(link.transfer.done, link.transfer.total, secondsSince(link.heardAt))),
      ...(!isUp && { master_link_down_since_seconds: secondsSince(link.downAt) }),
      ...(error !== undefined && { master_link_error: error }),
      ...(this.#warning !== undefined && { master_link_warning: this.#warning }),
      // Sentinel must not promote a node that cannot have replicas.
      slave_priority: 0,
      slave_read_only: 1,
      replica_announced: 1,
      connected_slaves: 0,
      master_replid: copy?.id ?? this.#served.dispatcher.runId,
      master_repl_offset: offset,
    };
  }

  refusal(writes: boolean): string | undefined {
    if (writes) return "READONLY You can't write against a read only replica.";
    const { content } = this.#follower;
    if (content === "earlier" || content === "complete") return undefined;
    return this.#failure === undefined
      ? "LOADING Redis is loading the dataset in memory"
      : `MASTERDOWN Replication has stopped: ${this.#failure}`;
  }
}
