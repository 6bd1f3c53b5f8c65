// What `ringlet status` and `ringlet ring` learn from a node.

import type { RingDescription } from "../ring/report/view.ts";

export interface StandaloneReport {
  /** The address that was queried. */
  readonly at: string;
  /** The fields of INFO. */
  readonly info: ReadonlyMap<string, string>;
  /** The node's explanation of why it has no ring. */
  readonly whyNoRing: string;
}

export type NodeReport = RingDescription | StandaloneReport;
