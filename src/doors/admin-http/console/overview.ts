// Collects what the console shows without a login. It contains no key, value or argument.

import type { RingDescription } from "../../../cluster/report/view.ts";
import type { GrowthReport } from "../../../ring/growth/growth-report.ts";
import { infoSnapshot } from "../../../server/commands/info/index.ts";
import { askSummaries, type NodeSummary, summaryOf } from "../../member-summaries.ts";
import type { ServedNode } from "../../served-node.ts";
import type { StatsSource } from "../page.ts";
import { whyNotReady } from "../readiness.ts";

/** The JSON of /console/overview. It may change in any release. */
export interface Overview {
  /** The node's clock, in ms since the Unix epoch. */
  readonly now: number;
  /** Some fields of INFO. */
  readonly info: Readonly<Record<string, string>>;
  /** The reason why /readyz fails. Omitted if the node is ready. */
  readonly notReady?: string | undefined;
  /** Omitted for a standalone node. */
  readonly ring?: RingDescription | undefined;
  /** The statistics of the members that responded, by index. A standalone node has index 0. */
  readonly summaries: Readonly<Record<number, NodeSummary>>;
  /** This member's repair counters. Omitted if replicas are not compared. */
  readonly repairs?: RepairCounts | undefined;
  /** Omitted for a standalone node, and in proxy mode. */
  readonly growth?: GrowthReport | undefined;
  /** True if the key browser, the command line and the slow log are enabled. */
  readonly hasData: boolean;
}

export interface RepairCounts {
  readonly rounds: number;
  readonly failedRounds: number;
  readonly repairedRecords: number;
  /** The records that this member has copied to catch up. */
  readonly copiedRecords: number;
}

/** The fields of INFO that the page uses. */
const INFO_FIELDS: ReadonlySet<string> = new Set([
  ...["ringlet_version", "uptime_in_seconds", "used_memory", "maxmemory", "maxmemory_policy"],
  ...["aof_enabled", "aof_last_write_status", "backend_enabled", "server_address", "server_error"],
  ...[
    "bucket_role",
    "bucket_health",
    "bucket_problem",
    "kernel_memory_full",
    "certificate_problem",
    "health_rules",
  ],
]);

export async function overviewOf(served: ServedNode, source: StatsSource): Promise<Overview> {
  const { ring, runtime, settings } = served.node;
  const [summaries, notReady, growth] = await Promise.all([
    ring === undefined ? { 0: summaryOf(served) } : askSummaries(ring, served),
    whyNotReady(source),
    source.growth?.report(),
  ]);
  const fields = Object.values(infoSnapshot(served.dispatcher))
    .flatMap((section) => Object.entries(section))
    .filter(([name]) => INFO_FIELDS.has(name));
  return {
    now: runtime.now(),
    info: Object.fromEntries(fields.map(([name, value]) => [name, String(value)])),
    notReady,
    ring: source.state.describeRing?.(),
    summaries,
    repairs: repairCountsOf(source),
    growth,
    hasData: settings.get("consoleData"),
  };
}

function repairCountsOf({ ring }: StatsSource): RepairCounts | undefined {
  const repairs = ring?.repairs();
  if (typeof repairs !== "object") return undefined;
  return {
    rounds: repairs.rounds,
    failedRounds: repairs.failedRounds,
    repairedRecords: repairs.repairedHere + repairs.repairedThere,
    copiedRecords: ring!.copiedRecords,
  };
}
