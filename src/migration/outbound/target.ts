// The target of an outbound migration: Ringlet in any mode, a Redis or Valkey server, or all
// primaries of a Redis Cluster.

import { MigrationError, SourceError } from "../../backup/migration-errors.ts";
import { MARKER_KEY } from "../../backup/migration-marker.ts";
import type { ExportTarget } from "../../backup/rdb/for-server.ts";
import { keySlot, SLOTS } from "../../base/key-slot.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { word } from "../../native-snapshot/commands/command-words.ts";
import { itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { countDatabases } from "../../store/count-databases.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { type ClusterPrimary, readLayout } from "../replication/cluster/layout.ts";
import { describeCluster, Route } from "./members.ts";
import { type Endpoint, SideConnection, Unavailable } from "./side-connection.ts";

const SERVER_NAMES = { redis: "Redis", valkey: "Valkey" } as const;

/** All methods reject like those of SideConnection, or with MIGRATION_BAD_TARGET. */
export class CopyTarget {
  readonly route: Route;
  /** The value of --target. Undefined for Ringlet. */
  readonly server: ExportTarget | undefined;
  /** A connection to each node that has keys of its own. */
  nodes: readonly SideConnection[] = [];
  /** A further connection, which stays in database 0 of the node with the marker. */
  control!: SideConnection;
  /** Undefined unless the target is a Ringlet cluster. */
  cluster: RingDescription | undefined;
  /** Changes when a node is restarted or replaced, or when slots move. */
  identity = "";
  /** The number of databases. */
  databases = 0;
  #owners: Uint16Array | undefined;
  readonly #opened: SideConnection[] = [];

  constructor(endpoint: Endpoint, server: ExportTarget | undefined) {
    this.route = new Route(endpoint);
    this.server = server;
  }

  /** True before connect(), and after close(). */
  get isClosed(): boolean {
    return this.#opened.length === 0;
  }

  get isConnected(): boolean {
    return !this.isClosed && !this.#opened.some(({ client }) => client.isClosed);
  }

  /** Connects, and writes nothing. */
  async connect(): Promise<void> {
    const seed = this.#keep(await this.route.open());
    const info = await seed.info("default");
    this.#requireExpected(seed, info);
    this.#owners = undefined;
    if (this.server !== undefined && info.get("cluster_enabled") === "1") {
      await this.#connectPrimaries(seed);
    } else {
      this.cluster = this.server === undefined ? await describeCluster(seed) : undefined;
      this.route.noteCluster(seed, this.cluster);
      this.nodes = [seed];
      this.control = this.#keep(await this.route.open());
      // The members of a Ringlet cluster have the acknowledged writes of each other.
      this.identity = this.cluster === undefined ? (info.get("run_id") ?? "") : "cluster";
    }
    const [first] = this.nodes;
    this.databases = await countDatabases((database) => first!.trySelect(database));
  }

  /** Returns the index in `nodes` of the node that stores a key. */
  ownerOf(key: Uint8Array): number {
    return this.#owners?.[keySlot(key)] ?? 0;
  }

  /** Selects a database on all nodes. */
  async select(database: number): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.require("SELECT", database)));
  }

  /** Resolves to the number of keys, and of function libraries, on all nodes. */
  async countData(): Promise<number> {
    let count = 0;
    for (const node of this.nodes) {
      const listed = [...(await node.info("keyspace")).keys()].map((name) => Number(name.slice(2)));
      const low = Array.from({ length: Math.min(this.databases, MAX_DATABASES) }, (_, at) => at);
      const databases = [...new Set([...low, ...listed.filter((at) => at < this.databases)])];
      const sizes = await node.pipeline(databases.flatMap((at) => [["SELECT", at], ["DBSIZE"]]));
      for (const size of sizes) count += numberOf(size);
      count += itemsOf(await node.probe("FUNCTION", "LIST")).length;
    }
    return count;
  }

  /** Resolves to the number of keys that the nodes have evicted since their start. */
  async countEvictions(): Promise<number> {
    const stats = await Promise.all(this.nodes.map((node) => node.info("stats")));
    return stats.reduce((sum, info) => sum + Number(info.get("evicted_keys") ?? 0), 0);
  }

  /** Deletes the keys, the functions and the search indexes. */
  async clear(): Promise<void> {
    const clear = async (node: SideConnection) => {
      await node.require("SELECT", 0);
      // The databases that the user may not select can belong to others.
      const isShared = this.databases === 1 || !(await this.#tryFlushAll(node));
      const owned = Array.from({ length: Math.min(this.databases, MAX_DATABASES) }, (_, at) => at);
      const flushes = owned.reverse().flatMap((at) => [
        ["SELECT", at],
        ["FLUSHDB", "SYNC"],
      ]);
      if (isShared) await node.pipeline(flushes);
      await node.probe("FUNCTION", "FLUSH");
    };
    await Promise.all(this.nodes.map(clear));
  }

  /** Runs FLUSHALL, and resolves to false if the user may not. */
  async #tryFlushAll(node: SideConnection): Promise<boolean> {
    return (await node.allowing(/^NOPERM /, "FLUSHALL", "SYNC")).type !== "error";
  }

  close(): void {
    for (const node of this.#opened.splice(0)) node.close();
  }

  #keep(node: SideConnection): SideConnection {
    this.#opened.push(node);
    return node;
  }

  /** Refuses any server but the one that --target names, because the addresses may be swapped. */
  #requireExpected({ at }: SideConnection, info: ReadonlyMap<string, string>): void {
    const refusal = (reason: string) =>
      new MigrationError("MIGRATION_BAD_TARGET", `the target at ${at} ${reason}`);
    if (info.size === 0) throw refusal("does not allow INFO. Use a user with that permission");
    if (info.get("mem_allocator") === "ringlet") {
      if (this.server === undefined) return;
      throw refusal("is a Ringlet node. Check --from and --node, and leave out --target");
    }
    const found = info.has("valkey_version") ? "valkey" : "redis";
    if (found !== this.server) {
      throw refusal(
        `is a ${SERVER_NAMES[found]} server, and the source is a Ringlet node. If you want to copy from ${SERVER_NAMES[found]}, swap --from and --node. If you want to leave Ringlet, give --target ${found}`,
      );
    }
    if (info.get("role") === "slave" && info.get("cluster_enabled") !== "1") {
      throw new Unavailable("target", `the target at ${at} is a replica. Give its primary`);
    }
  }

  async #connectPrimaries(seed: SideConnection): Promise<void> {
    const unusable = (reason: string) =>
      new Unavailable("target", `the Redis Cluster at ${seed.at} ${reason}`);
    const layout = await readLayout({
      ask: async (...request) => stringOf(await seed.require(...request)),
      unexpected: () => new SourceError("MIGRATION_BAD_TARGET", `${seed.at} does not list itself`),
    });
    if (layout.unassignedSlots !== 0) throw unusable("has slots without a primary");
    this.route.noteNodes(layout.nodes.flatMap(({ addresses }) => addresses));
    const open = async ({ id, addresses }: ClusterPrimary) => {
      if (id === layout.self) return this.#keep(await this.route.open());
      const dial = (at: number) => SideConnection.open(this.route.endpoint, addresses[at]);
      return this.#keep(
        await dial(0).catch((error) => (addresses[1] ? dial(1) : Promise.reject(error))),
      );
    };
    const nodes: SideConnection[] = [];
    const identities: string[] = [];
    this.#owners = new Uint16Array(SLOTS);
    for (const primary of layout.primaries) {
      for (let slot = 0; slot < SLOTS; slot++) {
        if (primary.slots[slot]) this.#owners[slot] = nodes.length;
      }
      const node = await open(primary);
      nodes.push(node);
      identities.push(`${(await node.info("server")).get("run_id")} ${primary.ranges}`);
    }
    this.nodes = nodes;
    this.identity = identities.join();
    this.control = await open(layout.primaries[this.ownerOf(word(MARKER_KEY))]!);
    this.#opened.splice(this.#opened.indexOf(seed), 1);
    seed.close();
  }
}
