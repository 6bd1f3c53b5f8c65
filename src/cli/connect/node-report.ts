// What `ringlet status` and `ringlet ring` learn from a node.

import type { RingDescription } from "../../cluster/report/view.ts";
import type { GrowthReport } from "../../ring/growth/growth-report.ts";

export interface StandaloneReport {
  /** The address that was queried. */
  readonly at: string;
  /** The fields of INFO. */
  readonly info: ReadonlyMap<string, string>;
  /** The node's explanation of why it has no ring. */
  readonly whyNoRing: string;
}

export interface MemberReport extends RingDescription {
  /** Omitted if it was not requested, or if the node has no such report. */
  readonly growth?: GrowthReport | undefined;
}

/** Sharded Durable Objects. */
export interface ShardedReport {
  readonly at: string;
  readonly whyNoRing: string;
  /** The report of each shard, or the reason why it has none. */
  readonly objects: readonly (StandaloneReport | { readonly failure: string })[];
}

export type NodeReport = MemberReport | StandaloneReport | ShardedReport;
