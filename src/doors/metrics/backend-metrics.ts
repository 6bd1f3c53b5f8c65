// Metrics of the backend in proxy mode: connections, requests and errors.

import type { Backend } from "../../backend/backend.ts";
import { codeWordOf, TROUBLES } from "../../backend/server-trouble.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { RingServer } from "../../ring/backends/redis/ring-server.ts";

/** Registers the additional backend metrics of a ring member. */
export function addRingServerMetrics(metrics: MetricRegistry, server: RingServer): void {
  const { store } = server;
  metrics.add({
    name: "ringlet_backend_refusing",
    type: "gauge",
    help: "Is 1 if the backend refuses commands with this error code.",
    read: () => {
      const code = codeWordOf(server.trouble?.says ?? "");
      return TROUBLES.map((reason) => ({ labels: { reason }, value: reason === code ? 1 : 0 }));
    },
  });
  metrics.add({
    name: "ringlet_backend_unstamped_values",
    type: "counter",
    help: "Values found in the backend that were not written through the ring.",
    read: () => store.counters.foundUnstamped,
  });
  metrics.add({
    name: "ringlet_backend_adopted_values",
    type: "counter",
    help: "Missed values copied from a majority of the replicas, in rings with Dynomite nodes.",
    read: () => store.counters.adopted,
  });
  metrics.add({
    name: "ringlet_backend_replica_failures",
    type: "counter",
    help: "Reads and writes that failed on this node's backend. The node acknowledged none of them.",
    read: () => store.counters.failures,
  });
}

export function addBackendMetrics(metrics: MetricRegistry, backend: Backend): void {
  const { counters } = backend;
  metrics.add({
    name: "ringlet_backend_up",
    type: "gauge",
    help: "Is 1 if the backend is responding.",
    read: () => (backend.isUp ? 1 : 0),
  });
  metrics.add({
    name: "ringlet_backend_connections",
    type: "gauge",
    help: "Open connections to the backend: shared by clients, dedicated to one client (own), or idle.",
    read: () => {
      const { shared, own, idle } = backend.connectionCount;
      return [
        { labels: { use: "shared" }, value: shared },
        { labels: { use: "own" }, value: own - idle },
        { labels: { use: "idle" }, value: idle },
      ];
    },
  });
  metrics.add({
    name: "ringlet_backend_connects",
    type: "counter",
    help: "Connections opened to the backend.",
    read: () => counters.connects,
  });
  metrics.add({
    name: "ringlet_backend_lost_connections",
    type: "counter",
    help: "Connections that the backend closed (eof), that failed (err), or that timed out.",
    read: () => [
      { labels: { reason: "eof" }, value: counters.eof },
      { labels: { reason: "err" }, value: counters.err },
      { labels: { reason: "timedout" }, value: counters.timedout },
    ],
  });
  metrics.add({
    name: "ringlet_backend_ejects",
    type: "counter",
    help: "Times that the backend went down.",
    read: () => counters.ejects,
  });
  metrics.add({
    name: "ringlet_backend_requests",
    type: "counter",
    help: "Commands sent to the backend.",
    read: () => counters.requests,
  });
  metrics.add({
    name: "ringlet_backend_replies",
    type: "counter",
    help: "Replies received from the backend.",
    read: () => counters.responses,
  });
  metrics.add({
    name: "ringlet_backend_bytes",
    type: "counter",
    unit: "bytes",
    help: "Bytes sent to the backend and received from it.",
    read: () => [
      { labels: { direction: "sent" }, value: counters.requestBytes },
      { labels: { direction: "received" }, value: counters.responseBytes },
    ],
  });
  metrics.add({
    name: "ringlet_backend_failed_requests",
    type: "counter",
    help: "Commands that were not sent, lost their connection, or timed out.",
    read: () => counters.droppedRequests,
  });
  metrics.add({
    name: "ringlet_backend_outstanding_requests",
    type: "gauge",
    help: "Commands waiting for a reply from the backend.",
    read: () => backend.queues.out,
  });
  metrics.add({
    name: "ringlet_backend_queued_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Bytes of commands queued for the backend.",
    read: () => backend.queues.inBytes,
  });
}
