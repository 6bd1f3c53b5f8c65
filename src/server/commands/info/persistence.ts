// What INFO says of the files that keep the data, in Redis's names for its append-only file, and whether the node answers commands yet.

import { isLoading } from "../../../ring/commands/elsewhere.ts";
import type { CommandHost } from "../../session-command.ts";
import type { Line, Section } from "./section.ts";

export const persistence: Section = {
  title: "Persistence",
  byDefault: true,
  lines: (host) => [...loadingLines(host), ...fileLines(host)],
};

/** Clients wait while this says 1: as long as commands on keys are answered with -LOADING. */
function loadingLines({ ring, runtime, startedAt }: CommandHost): readonly Line[] {
  if (ring === undefined || !isLoading(ring.ring)) {
    return [
      ["loading", 0],
      ["async_loading", 0],
    ];
  }
  const startedMs = runtime.now() - (runtime.monotonic() - startedAt);
  return [
    ["loading", 1],
    ["async_loading", 0],
    ["loading_start_time", Math.floor(startedMs / 1000)],
    // What is missing is other members or their servers, and no bytes of this node.
    ["loading_total_bytes", 0],
    ["loading_loaded_bytes", 0],
    ["loading_loaded_perc", "0.00"],
    // So long clients wait before they look again.
    ["loading_eta_seconds", 1],
  ];
}

function fileLines({ store, statistics, persisted }: CommandHost): readonly Line[] {
  return [
    // There are no snapshots of Redis's kind: all changes since the start.
    ["rdb_changes_since_last_save", statistics.counter("changes")],
    ["rdb_bgsave_in_progress", 0],
    ["rdb_last_bgsave_status", "ok"],
    ["aof_enabled", persisted === undefined ? 0 : 1],
    ["aof_rewrite_in_progress", persisted?.isWritingTable === true ? 1 : 0],
    ["aof_rewrite_scheduled", 0],
    ["aof_last_bgrewrite_status", persisted?.counters.tableIsWell === false ? "err" : "ok"],
    ["aof_last_write_status", store.refusal === undefined ? "ok" : "err"],
    ...(persisted === undefined
      ? []
      : ([
          ["aof_current_size", persisted.keptBytes],
          ["aof_unsynced_bytes", persisted.unsyncedBytes],
        ] as const)),
  ];
}
