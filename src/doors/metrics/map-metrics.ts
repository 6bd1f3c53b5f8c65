// The metrics of the cluster-wide map.

import { formatHostPort } from "../../base/host-port.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { NodeMap } from "../../node-lifecycle/node-map.ts";

const STATES = ["new", "up", "silent", "down"] as const;

export function addMapMetrics(metrics: MetricRegistry, map: NodeMap): void {
  metrics.add({
    name: "ringlet_map_entries",
    type: "gauge",
    help: "Keys in the cluster-wide map, by state: live, or remembered as deleted.",
    read: () => [
      { labels: { state: "live" }, value: map.size },
      { labels: { state: "deleted" }, value: map.deletedKeys },
    ],
  });
  metrics.add({
    name: "ringlet_map_pending_entries",
    type: "gauge",
    help: "Entries of the map that a connected member has not confirmed.",
    read: () =>
      map.pending().map(({ member, entries }) => ({
        labels: { peer: formatHostPort(member.address) },
        value: entries,
      })),
  });
  metrics.add({
    name: "ringlet_map_gossip_peers",
    type: "gauge",
    help: "Gossip JSON peers, by state. A silent peer is not responding.",
    read: () =>
      STATES.map((state) => ({
        labels: { state },
        value: map.peers().filter((peer) => peer.state === state).length,
      })),
  });
  metrics.add({
    name: "ringlet_map_gossip_pending_entries",
    type: "gauge",
    help: "Entries of the map that a gossip JSON peer has not received yet.",
    read: () =>
      map.peers().map(({ address, pending }) => ({ labels: { peer: address }, value: pending })),
  });
}
