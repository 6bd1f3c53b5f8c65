// Metrics of membership gossip and failure detection.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { RingView } from "../../cluster/report/view.ts";
import { HEALTH_STATES } from "../../gossip/failure-detector.ts";
import { perPeer } from "./samples.ts";

export function addMemberMetrics(metrics: MetricRegistry, ring: RingView): void {
  metrics.add({
    name: "ringlet_members",
    type: "gauge",
    help: "Other members, by the failure detector's verdict. Excludes Dynomite nodes.",
    read: () => {
      const views = ring.members();
      return HEALTH_STATES.map((health) => ({
        labels: { health },
        value: views.filter(({ finding }) => finding?.health === health).length,
      }));
    },
  });
  metrics.add({
    name: "ringlet_members_phi",
    type: "gauge",
    help: "Phi accrual suspicion level of a member: a silence this long happens once in 10^phi times.",
    read: () => perPeer(ring, ({ finding }) => finding?.phi),
  });
  metrics.add({
    name: "ringlet_members_found",
    type: "counter",
    help: "Times that this node marked a member as suspect or dead.",
    read: () => [
      { labels: { health: "suspect" }, value: ring.memberCounts.foundSuspect },
      { labels: { health: "dead" }, value: ring.memberCounts.foundDead },
    ],
  });
  metrics.add({
    name: "ringlet_members_messages",
    type: "counter",
    help: "Gossip messages received (in) and sent (out).",
    read: () => [
      { labels: { direction: "in" }, value: ring.memberCounts.messagesIn },
      { labels: { direction: "out" }, value: ring.memberCounts.messagesOut },
    ],
  });
  metrics.add({
    name: "ringlet_members_message_bytes",
    type: "counter",
    unit: "bytes",
    help: "Bytes of gossip received (in) and sent (out).",
    read: () => [
      { labels: { direction: "in" }, value: ring.memberCounts.bytesIn },
      { labels: { direction: "out" }, value: ring.memberCounts.bytesOut },
    ],
  });
  metrics.add({
    name: "ringlet_members_refused",
    type: "counter",
    help: "Refused gossip messages and member records.",
    read: () => [
      { labels: { reason: "unreadable" }, value: ring.memberCounts.unreadable },
      ...Object.entries(ring.memberCounts.refused).map(([reason, value]) => ({
        labels: { reason },
        value,
      })),
    ],
  });
}
