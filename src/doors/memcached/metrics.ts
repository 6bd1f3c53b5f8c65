// The metrics of the memcached door.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { MemcachedDoor } from "./door.ts";

const COMMANDS = ["get", "set", "touch", "flush", "meta"] as const;

/** Registers the metrics of the connections. */
export function addMemcachedMetrics(metrics: MetricRegistry, door: MemcachedDoor): void {
  const { statistics } = door;
  metrics.add({
    name: "ringlet_memcached_clients",
    type: "gauge",
    help: "Connected memcached clients.",
    read: () => door.connections.size,
  });
  metrics.add({
    name: "ringlet_memcached_clients_accepted",
    type: "counter",
    help: "Accepted memcached connections.",
    read: () => statistics.total("total_connections"),
  });
  metrics.add({
    name: "ringlet_memcached_clients_rejected",
    type: "counter",
    help: "Memcached connections refused because of maxclients, protected mode or a shutdown.",
    read: () => statistics.total("rejected_connections"),
  });
}

/** Registers the metrics of the commands. In proxy mode, the backend counts them instead. */
export function addMemcachedCommandMetrics(
  metrics: MetricRegistry,
  { statistics }: MemcachedDoor,
): void {
  metrics.add({
    name: "ringlet_memcached_commands",
    type: "counter",
    help: "Memcached commands. A get counts once for each key.",
    read: () =>
      COMMANDS.map((command) => ({
        labels: { command },
        value: statistics.total(`cmd_${command}`),
      })),
  });
  metrics.add({
    name: "ringlet_memcached_gets",
    type: "counter",
    help: "Hits and misses of memcached clients.",
    read: () => [
      { labels: { found: "yes" }, value: statistics.total("get_hits") },
      { labels: { found: "no" }, value: statistics.total("get_misses") },
    ],
  });
}
