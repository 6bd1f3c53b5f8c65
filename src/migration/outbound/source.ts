// The source of an outbound migration: a standalone node, or unsharded strict databases.

import { MigrationError } from "../../backup/migration-errors.ts";
import { MARKER_KEY, readMarker } from "../../backup/migration-marker.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { countDatabases } from "../../store/count-databases.ts";
import { ChangeStream } from "./change-stream.ts";
import { ChangedKeys } from "./changed-keys.ts";
import { describeCluster, Route } from "./members.ts";
import { type Endpoint, type SideConnection, Unavailable } from "./side-connection.ts";

const USE_FILES = "Stop the writes, and copy the data with ringlet snapshot export and import";

/** All methods reject like those of SideConnection, or with MIGRATION_BAD_SOURCE. */
export class RingletSource {
  readonly route: Route;
  /** The connection for reads. */
  node!: SideConnection;
  /** Undefined for a standalone node. */
  cluster: RingDescription | undefined;
  runId = "";
  /** The number of databases. */
  databases = 0;
  /** One stream for each database, except for the empty ring databases of a mixed cluster. */
  readonly streams: ChangeStream[] = [];
  readonly #onGap: (database: number, kind: string) => void;

  constructor(endpoint: Endpoint, onGap: (database: number, kind: string) => void) {
    this.route = new Route(endpoint);
    this.#onGap = onGap;
  }

  get isConnected(): boolean {
    return this.node?.client.isClosed === false && !this.streams.some(({ isClosed }) => isClosed);
  }

  get changed(): ChangedKeys[] {
    return this.streams.map(({ keys }) => keys);
  }

  /** Opens the connection for reads, and checks that the node can be followed. */
  async connect(): Promise<void> {
    this.node = await this.route.open();
    const info = await this.node.info("server");
    this.cluster = await describeCluster(this.node);
    this.route.noteCluster(this.node, this.cluster);
    this.runId = info.get("run_id") ?? "";
    if (!info.has("ringlet_version")) throw this.#refusal("is no longer a Ringlet node");
    await this.#requireSupported();
    const { state } = await readMarker(this.node);
    if (state !== undefined && state !== "complete") {
      throw this.#refusal(
        "is the target of an unfinished migration, so its data is incomplete. Check the addresses, and run ringlet migrate status on it",
      );
    }
    this.databases = await countDatabases((database) => this.node.trySelect(database));
    await this.#requireEmptyRing();
  }

  /** Starts or resumes the change streams. */
  async follow(): Promise<void> {
    for (const database of this.#numbers(true)) {
      if (this.changed.some((keys) => keys.database === database)) continue;
      const onGap = (kind: string) => this.#onGap(database, kind);
      this.streams.push(new ChangeStream(new ChangedKeys(database), onGap));
    }
    for (const stream of this.streams) await stream.start(await this.route.open());
  }

  /** See ChangeStream.catchUp(). */
  async catchUp(): Promise<boolean> {
    return (await Promise.all(this.streams.map((stream) => stream.catchUp()))).every(Boolean);
  }

  /** Resolves to the number of keys in each database. */
  async countKeys(databases = this.#numbers(true)): Promise<Map<number, number>> {
    const replies = await this.node.pipeline(
      databases.flatMap((database) => [["SELECT", database], ["DBSIZE"]]),
    );
    return new Map(databases.map((database, at) => [database, numberOf(replies[2 * at + 1])]));
  }

  /** Resolves to the number of keys, without the marker of an earlier migration. */
  async countAll(): Promise<number> {
    const sizes = [...(await this.countKeys()).values()];
    await this.node.require("SELECT", 0);
    const markers = numberOf(await this.node.require("EXISTS", MARKER_KEY));
    return sizes.reduce((sum, size) => sum + size, -markers);
  }

  /** Reads the members again. Rejects with Unavailable if a database needs a new stream. */
  async refresh(): Promise<void> {
    this.cluster = await describeCluster(this.node);
    this.route.noteCluster(this.node, this.cluster);
    await this.#requireSupported();
    await this.#requireEmptyRing();
    const hasMore = await this.node.trySelect(this.databases);
    if (!hasMore && this.#numbers(true).length === this.streams.length) return;
    throw new Unavailable("source", "the source has further strict databases now");
  }

  close(): void {
    this.node?.close();
    for (const stream of this.streams) stream.close();
  }

  /** Returns the databases that can be followed, or the ring databases. */
  #numbers(areFollowed: boolean): number[] {
    const strict = this.cluster?.strict?.databases ?? "all";
    const isFollowed = (at: number) => strict === "all" || strict.split(",").includes(String(at));
    const all = Array.from({ length: this.databases }, (_, database) => database);
    return all.filter((database) => isFollowed(database) === areFollowed);
  }

  async #requireSupported(): Promise<void> {
    const { cluster } = this;
    if (cluster === undefined) {
      if ((await this.node.info("replication")).get("role") !== "slave") return;
      throw this.#refusal(
        "is a replica, so pausing it would not stop the writes. Run REPLICAOF NO ONE on it first",
      );
    }
    if (cluster.shards !== undefined) {
      throw this.#refusal(`has shards, which a migration cannot follow. ${USE_FILES}`);
    }
    if (cluster.strictPending !== undefined) {
      throw new Unavailable(
        "source",
        `the strict databases at ${this.node.at} have not started yet`,
      );
    }
    if (cluster.strict === undefined) {
      throw this.#refusal(`is a ring, which a migration cannot follow. ${USE_FILES}`);
    }
  }

  async #requireEmptyRing(): Promise<void> {
    for (const [database, keys] of await this.countKeys(this.#numbers(false))) {
      if (keys === 0) continue;
      throw this.#refusal(
        `has keys in the ring database ${database}, which a migration cannot follow. ${USE_FILES}`,
      );
    }
  }

  #refusal(reason: string): MigrationError {
    return new MigrationError("MIGRATION_BAD_SOURCE", `the source at ${this.node.at} ${reason}`);
  }
}
