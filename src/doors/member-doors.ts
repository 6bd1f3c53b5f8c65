// The additional parts that a ring member needs to serve clients, compared with a standalone node.

import type { MetricRegistry } from "../base/metrics.ts";
import type { RingView } from "../cluster/report/view.ts";
import { RingReport } from "../ring/report/report.ts";
import type { Ring } from "../ring/ring.ts";
import { RingSearch } from "../ring/search/ring-search.ts";
import { RingNotifier } from "../server/messages/ring-notifier.ts";
import { RingKeyspace, type RingKeyspaceParts } from "../server/ring-keyspace.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { handOver, passOnLogs, reportLastCopies, stepDown } from "./hand-over.ts";
import { watchHealth } from "./member-health.ts";
import { serveSummary } from "./member-summaries.ts";
import { addMemberMetrics } from "./metrics/member-metrics.ts";
import { addCrossTagMetrics, addRingMetrics } from "./metrics/ring-metrics.ts";
import { watchMember } from "./watch/member-watch.ts";

export const memberDoors = {
  /** Creates the view of the ring for operators and clients. */
  report: (ring: Ring, store: EmbeddedStore): RingReport => new RingReport(ring, store),
  /** Creates the keyspace that runs client commands on the ring. */
  clients: (parts: RingKeyspaceParts & { readonly ring: Ring }): RingKeyspace =>
    new RingKeyspace({
      ...parts,
      search: (parts.server ?? parts.items) === undefined ? new RingSearch(parts) : undefined,
    }),
  /** Creates the sender of the ring's keyspace notifications. */
  notifier: (...parts: ConstructorParameters<typeof RingNotifier>): RingNotifier =>
    new RingNotifier(...parts),
  /** Answers the other members' requests for this member's statistics. */
  serveSummary,
  watchHealth,
  watchMember: watchMember as typeof watchMember | undefined,
  handOver,
  stepDown,
  passOnLogs,
  reportLastCopies,
  addMetrics(metrics: MetricRegistry, view: RingView, { crossTag }: RingKeyspace): void {
    addRingMetrics(metrics, view);
    addMemberMetrics(metrics, view);
    if (crossTag !== undefined) addCrossTagMetrics(metrics, crossTag);
  },
};

export type MemberDoors = typeof memberDoors;
