// INFO persistence: the loading state, the state of the RDB file, and the state of the data files
// under Redis's AOF field names.

import { isLoading } from "../../../ring/commands/requests/elsewhere.ts";
import type { CommandHost } from "../../session-command.ts";
import type { Line, Section } from "./section.ts";

export const persistence: Section = {
  title: "Persistence",
  byDefault: true,
  lines: (host) => [...loadingLines(host), ...rdbLines(host), ...fileLines(host)],
};

/**
 * Reports loading:1 for as long as commands on keys fail with LOADING. Clients wait until it is 0.
 */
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
    // The node is waiting for other members or their backends, not loading its own files.
    ["loading_total_bytes", 0],
    ["loading_loaded_bytes", 0],
    ["loading_loaded_perc", "0.00"],
    // Clients wait this long before they check again.
    ["loading_eta_seconds", 1],
  ];
}

function rdbLines({ state, statistics, runtime }: CommandHost): readonly Line[] {
  const { status, savedChanges = 0 } = state.rdbFile ?? {};
  const lines: Line[] = [
    ["rdb_changes_since_last_save", Math.max(0, statistics.counter("changes") - savedChanges)],
    ["rdb_bgsave_in_progress", status?.startedAt === undefined ? 0 : 1],
    ["rdb_last_bgsave_status", status?.hasFailed ? "err" : "ok"],
  ];
  if (status === undefined) return lines;
  const { savedAt, startedAt, lastDurationMs, saves } = status;
  const seconds = (ms: number | undefined) => (ms === undefined ? -1 : Math.floor(ms / 1000));
  return [
    ...lines,
    ["rdb_last_save_time", seconds(savedAt)],
    ["rdb_last_bgsave_time_sec", seconds(lastDurationMs)],
    ["rdb_current_bgsave_time_sec", seconds(startedAt && Math.max(0, runtime.now() - startedAt))],
    ["rdb_saves", saves],
  ];
}

function fileLines({ store, persisted }: CommandHost): readonly Line[] {
  return [
    ["aof_enabled", persisted === undefined ? 0 : 1],
    ["aof_rewrite_in_progress", persisted?.isWritingTable === true ? 1 : 0],
    ["aof_rewrite_scheduled", 0],
    ["aof_last_bgrewrite_status", persisted?.counters.tableIsWell === false ? "err" : "ok"],
    ["aof_last_write_status", store.refusal === undefined ? "ok" : "err"],
    ...(persisted === undefined
      ? []
      : ([
          ["aof_current_size", persisted.persistedBytes],
          ["aof_unsynced_bytes", persisted.unsyncedBytes],
        ] as const)),
  ];
}
