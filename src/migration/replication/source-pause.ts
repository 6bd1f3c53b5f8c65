// Pauses writes on the source during a cut-over.

import { SourceError, UnsafeCutover } from "../../backup/migration-errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import type { Codec } from "../../codec/codec.ts";
import { requireNoSentinel } from "./sentinels.ts";
import { type Source, SourceConnection } from "./source-connection.ts";

/** The pause is short and renewed, so that the source recovers if this process is killed. */
const LEASE_MS = 30_000;
/** After the cut-over, a client that still writes to the source must block rather than succeed. */
export const FINAL_PAUSE_HOURS = 24;

/** A place in the replication stream of a server. */
export interface Position {
  readonly id: string;
  readonly offset: number;
}

/** Controls the primaries of a source. All methods except cancel() reject with SourceError. */
export interface Pause {
  /**
   * Starts or extends the pause after check(). Resolves to the position of each primary that
   * includes all its writes.
   */
  hold(ms?: number): Promise<Position[]>;
  /**
   * Rejects, also with UnsafeCutover, if pausing the source may not stop all writes. Resolves to
   * false if the source does not reveal whether it has Sentinels.
   */
  check(): Promise<boolean>;
  /** Counts the keys in all databases, including expired keys that have not been deleted yet. */
  keys(): Promise<number>;
  /** Ends the pause if the source can be reached, and closes the connections. */
  cancel(): Promise<void>;
  close(): void;
}

export class SourcePause implements Pause {
  readonly connection: SourceConnection;
  readonly #at: string;
  /** The addresses of the source's other replicas at the first check. */
  #replicas: readonly string[] | undefined;

  private constructor(connection: SourceConnection, at: string) {
    this.connection = connection;
    this.#at = at;
  }

  /** Connects to the source. Rejects with SourceError. */
  static async open(source: Source, codec: Codec): Promise<SourcePause> {
    return new SourcePause(await SourceConnection.open(source, codec), source.at);
  }

  async hold(ms = LEASE_MS): Promise<Position[]> {
    await this.check();
    await this.connection.ask("CLIENT", "PAUSE", String(ms), "WRITE");
    const info = await this.connection.info("replication");
    return [{ id: info.get("master_replid")!, offset: Number(info.get("master_repl_offset")) }];
  }

  async check(): Promise<boolean> {
    const info = await this.connection.info("replication");
    // The pause would not stop the clients of a replica's primary.
    if (info.get("role") !== "master") {
      throw new SourceError(
        "MIGRATION_SOURCE_REFUSED",
        `the source at ${this.#at} is a replica, so pausing it would not stop the writes`,
      );
    }
    const replicas = replicasOf(info);
    this.#replicas ??= replicas;
    const gone = this.#replicas.find((address) => !replicas.includes(address));
    if (gone !== undefined) {
      throw new UnsafeCutover(
        `the replica at ${gone} has left the source, and may have been promoted. If it is the primary now, migrate from it with --replace. Otherwise cut over again`,
      );
    }
    return requireNoSentinel(this.connection);
  }

  async keys(): Promise<number> {
    const databases = [...(await this.connection.info("keyspace")).values()];
    return databases.reduce((sum, line) => sum + Number(/^keys=(\d+)/.exec(line)?.[1] ?? 0), 0);
  }

  async cancel(): Promise<void> {
    await this.connection.ask("CLIENT", "UNPAUSE").catch(() => {});
    this.close();
  }

  close(): void {
    this.connection.close();
  }
}

/** Returns the addresses of the replicas in INFO. A migration announces the port 0. */
function replicasOf(info: ReadonlyMap<string, string>): string[] {
  return [...info].flatMap(([name, value]) => {
    const [, host, port] = (/^slave\d+$/.test(name) && /^ip=(.*?),port=(\d+)/.exec(value)) || [];
    return host === undefined || port === "0" ? [] : [formatHostPort({ host, port: Number(port) })];
  });
}
