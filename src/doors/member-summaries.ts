// Lets a member ask the other members for the statistics that only they know, such as their memory.

import type { MetricRegistry } from "../base/metrics.ts";
import { REQUEST_KIND, type RingPort } from "../cluster/ring-api.ts";
import type { DescribedGroupMember } from "../group/status/described-group.ts";
import type { ClientActivity } from "../node-lifecycle/snapshot-parts.ts";
import { type Writers, writersOf } from "../server/commands/ringlet/activity.ts";
import { serveFlags } from "../server/commands/ringlet/memcached-flags.ts";
import { serveMigrationLease } from "../server/commands/ringlet/migration.ts";
import type { Dispatcher } from "../server/dispatcher.ts";
import { totalOf } from "./metrics/totals.ts";

/** What a node reports about itself. It is sent as UTF-8 JSON, and the request has no body. */
export interface NodeSummary {
  readonly usedBytes: number;
  /** The maxmemory setting, or 0 if there is no limit. */
  readonly limitBytes: number;
  readonly residentBytes: number;
  readonly keys: number;
  readonly clients: number;
  readonly activity: ClientActivity;
  /** For RINGLET ACTIVITY. */
  readonly writers: Writers;
  /** The members of the strict databases' Raft group. Only the leader knows their lag. */
  readonly group?: readonly DescribedGroupMember[] | undefined;
}

export interface SummarySource {
  readonly metrics: MetricRegistry;
  readonly dispatcher: Dispatcher;
}

/** A member that takes longer to respond is shown without statistics. */
const TIMEOUT_MS = 750;

export function summaryOf({ metrics, dispatcher }: SummarySource): NodeSummary {
  const { clients } = dispatcher;
  return {
    usedBytes: totalOf(metrics, "ringlet_memory_used_bytes"),
    limitBytes: totalOf(metrics, "ringlet_memory_limit_bytes"),
    residentBytes: totalOf(metrics, "ringlet_process_resident_memory_bytes"),
    keys: totalOf(metrics, "ringlet_keys"),
    clients: totalOf(metrics, "ringlet_clients"),
    activity: { inputBytes: clients.visibleInputBytes, blocked: clients.blocked },
    writers: writersOf(dispatcher, "member"),
    group: dispatcher.strict?.describe(dispatcher)?.members,
  };
}

/** Answers the requests with which other members report on the cluster, or act on all of it. */
export function serveSummary(ring: Pick<RingPort, "onRequest">, source: SummarySource): void {
  ring.onRequest(REQUEST_KIND.describe, () =>
    new TextEncoder().encode(JSON.stringify(summaryOf(source))),
  );
  serveFlags(ring, source.dispatcher);
  serveMigrationLease(ring, source.dispatcher);
}

/**
 * Resolves to the summaries of all members, by member index. Members that do not respond in time
 * are left out.
 */
export async function askSummaries(
  ring: Pick<RingPort, "topology" | "request">,
  source: SummarySource,
): Promise<Record<number, NodeSummary>> {
  const { members, self } = ring.topology;
  const summaries = { [self.index]: summaryOf(source) };
  const others = members.filter((member) => member !== self);
  await Promise.allSettled(
    others.map(async (member) => {
      const body = await ring.request(member, REQUEST_KIND.describe, new Uint8Array(0), TIMEOUT_MS);
      summaries[member.index] = JSON.parse(new TextDecoder().decode(body));
    }),
  );
  return summaries;
}
