// The metrics of the gossip JSON door.

import type { MetricRegistry, Sample } from "../../base/metrics.ts";
import { GOSSIP_TYPES } from "../../gossip/gossip-json.ts";
import { GOSSIP_REFUSALS } from "../../gossip/gossip-json-peer.ts";
import { GOSSIP_CLOSINGS } from "./connection.ts";
import type { GossipJsonDoor } from "./door.ts";

export function addGossipJsonMetrics(metrics: MetricRegistry, door: GossipJsonDoor): void {
  metrics.add({
    name: "ringlet_gossip_json_connections",
    type: "gauge",
    help: "Open gossip JSON connections.",
    read: () => door.connections.size,
  });
  metrics.add({
    name: "ringlet_gossip_json_accepted",
    type: "counter",
    help: "Accepted gossip JSON connections.",
    read: () => door.accepted,
  });
  metrics.add({
    name: "ringlet_gossip_json_rejected",
    type: "counter",
    help: "Connections refused because of their number, protected mode, TLS or a shutdown.",
    read: () => door.rejected,
  });
  metrics.add({
    name: "ringlet_gossip_json_messages",
    type: "counter",
    help: "Gossip JSON messages received, by type.",
    read: () => samples("type", GOSSIP_TYPES, door.messages),
  });
  metrics.add({
    name: "ringlet_gossip_json_entries_refused",
    type: "counter",
    help: "Rejected map entries. The reason superseded means that a newer entry exists.",
    read: () => samples("reason", GOSSIP_REFUSALS, door.refusals),
  });
  metrics.add({
    name: "ringlet_gossip_json_closed",
    type: "counter",
    help: "Gossip JSON connections that this node closed, by reason.",
    read: () => samples("reason", GOSSIP_CLOSINGS, door.closings),
  });
}

function samples(
  label: string,
  names: readonly string[],
  counts: Readonly<Record<string, number>>,
): Sample[] {
  return names.map((name) => ({ labels: { [label]: name }, value: counts[name] ?? 0 }));
}
