/**
 * The JSON description of the strict shards. It is part of the /ring endpoint, and `ringlet status`
 * prints it. Members are named by their peer addresses.
 */
import type { TimeOffset } from "./time-offset.ts";

export interface DescribedShards {
  /** The numbers of the strict databases, or "all". */
  readonly databases: string;
  /** The shards, by number. */
  readonly all: readonly DescribedShard[];
  /** The members that are in no shard, and are not copying one. */
  readonly spare: readonly string[];
  readonly split?: DescribedSplit | undefined;
}

export interface DescribedShard {
  /** The ranges of hash slots, such as "0-8191". */
  readonly slots: string;
  readonly members: readonly string[];
  /** Null if no connected member leads the shard. The size of the shard is then null too. */
  readonly leader: string | null;
  /** Includes the keys that a split has given to another shard, until they are deleted. */
  readonly keys: number | null;
  readonly bytes: number | null;
  /** The progress of deleting those keys, from 0 to 1. Omitted if there are none. */
  readonly cleaned?: number | undefined;
  /** Omitted unless the shard's time is far from the clocks. */
  readonly timeOffset?: TimeOffset | undefined;
}

export interface DescribedSplit {
  readonly shard: number;
  /** The slots that the new shard takes. */
  readonly slots: string;
  /** When the split began, in ms since the epoch. */
  readonly since: number;
  readonly step: "copying" | "switching" | "cancelling";
  readonly members: readonly {
    readonly address: string;
    readonly state: "down" | "copying" | "ready";
    /** The bytes of the snapshot that have arrived. */
    readonly bytes: number;
  }[];
}
