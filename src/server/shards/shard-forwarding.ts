/** The interface through which session commands use the forwarding to strict shards. */
import type { Keyspace } from "../../engine/keyspace.ts";
import type { StrictKeyspace, StrictSeries } from "../../strict/keyspace.ts";
import type { ClientState } from "../client-state.ts";

export interface KeyCounts {
  readonly keys: number;
  readonly expires: number;
  /** The number of hashes with fields that expire. */
  readonly withFields: number;
  readonly meanTtl: number;
}

/** The sums of the strict shards for each database, and the shards that have not answered. */
export interface ClusterCounts {
  readonly databases: readonly KeyCounts[];
  readonly missingShards: readonly number[];
}

export interface ShardForwarding extends Pick<StrictKeyspace, "runFor"> {
  readonly keyspace: Keyspace<ClientState>;
  /** Undefined unless all databases are strict. */
  readonly series: StrictSeries | undefined;
  /**
   * Returns false if commands such as DBSIZE cover only this member's shard for a client. Cluster
   * clients send them to every shard, and combine the replies.
   */
  seesAllShards(session: ClientState): boolean;
  countKeys(): Promise<ClusterCounts>;
  /** Counts the keys of this member's shard, for a transaction, which cannot wait for others. */
  countOwnKeys(): ClusterCounts;
}
