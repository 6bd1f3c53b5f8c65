// The metrics that every node has. Values are read from the node's components when /metrics is
// requested.

import { KERNEL_COMMANDS } from "../../base/generated/commands.ts";
import { MEMORY } from "../../base/layouts/table.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import { TICKET_OUTCOMES } from "../../server/access.ts";
import { searchCounter } from "../../server/commands/info/search.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import { memoryUse } from "../../server/memory-use.ts";
import { isOutOfMemory } from "../../server/storage-faults.ts";
import type { Database } from "../../store/database.ts";
import type { RespDoor } from "../resp/door.ts";
import { addCommandMetrics } from "./command-metrics.ts";

const PAGE_BYTES = 65536;

export function addNodeMetrics(
  metrics: MetricRegistry,
  dispatcher: Dispatcher,
  door: RespDoor,
): void {
  const { access, settings, clients, statistics, facts, runtime } = dispatcher;
  const startedAt = runtime.now();
  metrics.add({
    name: "ringlet_build",
    type: "info",
    help: "The version of Ringlet.",
    read: () => [{ labels: { version: facts.version }, value: 1 }],
  });
  metrics.add({
    name: "ringlet_start_time_seconds",
    type: "gauge",
    unit: "seconds",
    help: "Unix time at which the node started.",
    read: () => startedAt / 1000,
  });

  metrics.add({
    name: "ringlet_clients",
    type: "gauge",
    help: "Connected Redis clients.",
    read: () => clients.size,
  });
  metrics.add({
    name: "ringlet_clients_waiting",
    type: "gauge",
    help: "Clients waiting in a blocking command.",
    read: () => clients.blocked,
  });
  metrics.add({
    name: "ringlet_clients_accepted",
    type: "counter",
    help: "Accepted client connections.",
    read: () => clients.accepted,
  });
  metrics.add({
    name: "ringlet_clients_rejected",
    type: "counter",
    help: "Connections refused because of maxclients, protected mode or a shutdown.",
    read: () => clients.rejected,
  });
  metrics.add({
    name: "ringlet_clients_disconnected",
    type: "counter",
    help: "Clients disconnected at a limit on buffers: input (the size of a request), output (their unread replies or messages) or budget (--in-flight-budget).",
    read: () =>
      Object.entries(clients.disconnected).map(([limit, value]) => ({ labels: { limit }, value })),
  });
  metrics.add({
    name: "ringlet_clients_limit_reached",
    type: "gauge",
    help: "Is 1 for 20 seconds after a connection was refused at maxclients.",
    read: () => Number(dispatcher.clientLimit.isReached),
  });
  metrics.add({
    name: "ringlet_clients_slowed",
    type: "counter",
    help: "Times that a client was throttled by its rate limits.",
    read: () => door.pace.slowed,
  });
  metrics.add({
    name: "ringlet_tickets",
    type: "counter",
    help: "Client tickets (JWTs), by outcome, including expiry and revocation while connected.",
    read: () =>
      TICKET_OUTCOMES.map((outcome) => ({ labels: { outcome }, value: access.tickets[outcome] })),
  });
  metrics.add({
    name: "ringlet_client_input_bytes",
    type: "counter",
    unit: "bytes",
    help: "Bytes received from clients.",
    read: () => clients.inputBytes,
  });
  metrics.add({
    name: "ringlet_client_output_bytes",
    type: "counter",
    unit: "bytes",
    help: "Bytes sent to clients.",
    read: () => clients.outputBytes,
  });
  metrics.add({
    name: "ringlet_client_pending_bytes",
    type: "gauge",
    unit: "bytes",
    help: "The memory that counts against --in-flight-budget, on all ports: commands that have not run (input), unsent replies and messages (output), and subscriptions, watched keys, names and cursors (state).",
    read: () =>
      Object.entries(door.memory.measure()).map(([direction, value]) => ({
        labels: { direction },
        value,
      })),
  });

  metrics.add({
    name: "ringlet_commands",
    type: "counter",
    help: "Commands run in WebAssembly (kernel), in JavaScript (host) or by strict databases.",
    read: () => [
      { labels: { by: "kernel" }, value: statistics.kernelCommands },
      { labels: { by: "host" }, value: statistics.hostCommands.total },
      ...(dispatcher.strict
        ? [{ labels: { by: "strict" }, value: statistics.strictCommands("total") }]
        : []),
    ],
  });
  metrics.add({
    name: "ringlet_kernel_commands",
    type: "counter",
    help: "Commands run on the fast path, by name.",
    read: () =>
      statistics.kernelNames.flatMap((command, number) => {
        const value = statistics.kernelCallsOf(number);
        const isOfKernel = command !== "" && command === KERNEL_COMMANDS[number];
        return isOfKernel || value > 0 ? [{ labels: { command }, value }] : [];
      }),
  });
  metrics.add({
    name: "ringlet_error_replies",
    type: "counter",
    help: "Error replies, by error code.",
    read: () =>
      [...statistics.errors("ever")].map(([code, value]) => ({ labels: { code }, value })),
  });
  addCommandMetrics(metrics, dispatcher.timings);

  metrics.add({
    name: "ringlet_keys",
    type: "gauge",
    help: "Keys, including expired keys that are not removed yet.",
    read: () => perDatabase(dispatcher.keyspaces.used, "size"),
  });
  metrics.add({
    name: "ringlet_keys_with_expiry",
    type: "gauge",
    help: "Keys that have an expiry.",
    read: () => perDatabase(dispatcher.keyspaces.used, "volatileSize"),
  });
  for (const [name, counter, help] of [
    ["ringlet_keyspace_hits", "hits", "Reads that found their key."],
    ["ringlet_keyspace_misses", "misses", "Reads that did not find their key."],
    ["ringlet_expired_keys", "expired", "Keys that expired."],
    ["ringlet_evicted_keys", "evicted", "Keys evicted at the memory limit."],
    ["ringlet_moved_records", "moved", "Records moved to defragment memory."],
  ] as const) {
    metrics.add({ name, type: "counter", help, read: () => statistics.counter(counter) });
  }

  metrics.add({
    name: "ringlet_memory_used_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Memory counted against maxmemory: live records, the key index and search indexes.",
    read: () => statistics.counter("usedBytes") + searchCounter(dispatcher, "bytes"),
  });
  metrics.add({
    name: "ringlet_memory_search_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Size of the search indexes.",
    read: () => searchCounter(dispatcher, "bytes"),
  });
  for (const [name, counter, help] of [
    ["ringlet_search_indexes", "indexes", "Search indexes in all databases."],
    ["ringlet_search_documents", "documents", "Documents in the search indexes of this node."],
    ["ringlet_search_pending_keys", "pendingKeys", "Changed keys that are not indexed yet."],
    [
      "ringlet_search_unlinked_vectors",
      "unlinkedVectors",
      "Vectors that await insertion into an HNSW index.",
    ],
  ] as const) {
    metrics.add({ name, type: "gauge", help, read: () => searchCounter(dispatcher, counter) });
  }
  metrics.add({
    name: "ringlet_memory_limit_bytes",
    type: "gauge",
    unit: "bytes",
    help: "The maxmemory setting, or 0 if there is no limit.",
    read: () => settings.get("maxMemoryBytes"),
  });
  metrics.add({
    name: "ringlet_memory_capacity_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Used memory at which the node evicts keys or refuses writes, because of maxmemory, its memory ceiling or its container's limit.",
    read: () => memoryUse(dispatcher).capacityBytes,
  });
  metrics.add({
    name: "ringlet_memory_nearly_full",
    type: "gauge",
    help: "Is 1 if the keys that the node cannot evict take 80% of its capacity.",
    read: () => Number(memoryUse(dispatcher).isNearlyFull),
  });
  metrics.add({
    name: "ringlet_memory_full",
    type: "gauge",
    help: "Is 1 if the node is at maxmemory, its memory ceiling or its container's limit, and refuses writes instead of evicting keys.",
    read: () => Number(isOutOfMemory(dispatcher)),
  });
  metrics.add({
    name: "ringlet_memory_arena_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Memory reserved for small records, including deleted records and free space.",
    read: () => statistics.counter("segments") * MEMORY.segmentBytes,
  });
  metrics.add({
    name: "ringlet_memory_index_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Size of the key index.",
    read: () => statistics.counter("tablePages") * PAGE_BYTES,
  });
  metrics.add({
    name: "ringlet_process_resident_memory_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Resident memory of the process.",
    read: () => facts.residentBytes(),
  });
  metrics.add({
    name: "ringlet_process_cpu_seconds",
    type: "counter",
    unit: "seconds",
    help: "CPU time of the process, by mode.",
    read: () => {
      const { user, system } = facts.cpuSeconds();
      return [
        { labels: { mode: "user" }, value: user },
        { labels: { mode: "system" }, value: system },
      ];
    },
  });
}

function perDatabase(databases: readonly Database[], count: "size" | "volatileSize") {
  return databases
    .map((database) => ({
      labels: { database: String(database.index) },
      value: database[count],
    }))
    .filter(({ value }) => value !== 0);
}
