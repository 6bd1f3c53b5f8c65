// Metrics that an instance of joinCluster() or `ringlet serve --discover` exports in every role.

import type { MetricRegistry } from "../../base/metrics.ts";

const ROLES = ["waiting", "standby", "joining", "owner", "stopped"] as const;

export function addInstanceMetrics(
  metrics: MetricRegistry,
  status: () => { readonly role: (typeof ROLES)[number]; readonly isReady: boolean },
  clientLimit: { readonly isReached: boolean },
): void {
  metrics.add({
    name: "ringlet_instance_role",
    type: "gauge",
    help: "Role of this instance: 1 for the current role, and 0 for the others.",
    read: () => ROLES.map((role) => ({ labels: { role }, value: Number(role === status().role) })),
  });
  metrics.add({
    name: "ringlet_instance_ready",
    type: "gauge",
    help: "Is 1 if this instance is ready, as /readyz reports it, and otherwise 0.",
    read: () => Number(status().isReady),
  });
  metrics.add({
    name: "ringlet_instance_clients_limit_reached",
    type: "gauge",
    help: "Is 1 for 20 seconds after this instance has refused one of its own clients at maxclients.",
    read: () => Number(clientLimit.isReached),
  });
}
