// INFO persistence: the loading state, the state of the RDB file, and the state of the data files
// under Redis's AOF field names.

import { uptimeMs } from "../../../base/application-time.ts";
import { isLoading } from "../../../ring/commands/requests/elsewhere.ts";
import { failedRewrites } from "../../disk-use.ts";
import type { CommandHost } from "../../session-command.ts";
import { hasDiskFailure } from "../../storage-faults.ts";
import { type Line, type Section, zeros } from "./section.ts";

export const persistence: Section = {
  title: "Persistence",
  byDefault: true,
  lines: (host) => [
    ...loadingLines(host),
    ...rdbLines(host),
    ...fileLines(host),
    ...(host.state.bucket?.info() ?? []),
  ],
};

/**
 * Reports loading:1 for as long as commands on keys fail with LOADING. Clients wait until it is 0.
 */
function loadingLines(host: CommandHost): readonly Line[] {
  const { ring, runtime, state } = host;
  // A member waits for other members or their backends, and does not load a file.
  const load =
    state.loading !== undefined || (ring !== undefined && isLoading(ring.ring))
      ? { ms: uptimeMs(host), loadedBytes: 0, totalBytes: 0 }
      : state.primary?.load;
  const flags: Line[] = [
    ["loading", load === undefined ? 0 : 1],
    ["async_loading", 0],
  ];
  if (load === undefined) return flags;
  const { ms, loadedBytes, totalBytes } = load;
  return [
    ...flags,
    ["loading_start_time", seconds(runtime.now() - ms)],
    ["loading_total_bytes", totalBytes],
    // As in Redis, 0 stands for unknown.
    ["loading_rdb_used_mem", 0],
    ["loading_loaded_bytes", loadedBytes],
    ["loading_loaded_perc", ((100 * loadedBytes) / Math.max(1, totalBytes)).toFixed(2)],
    // Clients wait this long before they check again.
    [
      "loading_eta_seconds",
      loadedBytes === 0 ? 1 : Math.ceil((ms * (totalBytes / loadedBytes - 1)) / 1000),
    ],
  ];
}

const seconds = (ms: number | undefined): number => (ms === undefined ? -1 : Math.floor(ms / 1000));

function rdbLines(host: CommandHost): readonly Line[] {
  const { state, statistics, runtime } = host;
  const { activity } = statistics;
  const { status, savedChanges = 0 } = state.rdbFile ?? {};
  const startedAt = status?.startedAt;
  const [{ done: keys, total } = { done: 0, total: 0 }] = activity.saving;
  return [
    // Saves and rewrites do not fork, so no pages are copied on write.
    ...zeros("current_cow_peak", "current_cow_size", "current_cow_size_age"),
    ["current_fork_perc", ((100 * keys) / Math.max(1, keys, total)).toFixed(2)],
    ["current_save_keys_processed", keys],
    ["current_save_keys_total", total],
    ["rdb_changes_since_last_save", Math.max(0, statistics.counter("changes") - savedChanges)],
    ["rdb_bgsave_in_progress", startedAt === undefined ? 0 : 1],
    ["rdb_last_save_time", lastSaveSeconds(host)],
    ["rdb_last_bgsave_status", status?.hasFailed ? "err" : "ok"],
    ["rdb_last_bgsave_time_sec", seconds(status?.lastDurationMs)],
    ["rdb_current_bgsave_time_sec", seconds(startedAt && Math.max(0, runtime.now() - startedAt))],
    ["rdb_saves", activity.sinceReset("saves")],
    ["rdb_last_cow_size", 0],
    ["rdb_last_load_keys_expired", activity.loaded.expired],
    ["rdb_last_load_keys_loaded", activity.loaded.keys],
  ];
}

/** Returns the Unix time that LASTSAVE reports. */
export function lastSaveSeconds(host: CommandHost): number {
  const { state, persisted, runtime } = host;
  const now = runtime.now();
  const begun = now - uptimeMs(host);
  const savedAt = persisted?.isSaved === true ? now : persisted?.counters.syncedAt || begun;
  return seconds(state.rdbFile?.status.savedAt ?? savedAt);
}

function fileLines(host: CommandHost): readonly Line[] {
  const { persisted, diskTotals, statistics, runtime } = host;
  const { activity } = statistics;
  const files = diskTotals?.files();
  const counters = persisted?.counters;
  const startedAt = counters?.rewriteStartedAt;
  const lines: Line[] = [
    ["aof_enabled", persisted === undefined ? 0 : 1],
    ["aof_rewrite_in_progress", files?.isRewriting === true ? 1 : 0],
    ["aof_rewrite_scheduled", 0],
    ["aof_last_rewrite_time_sec", seconds(counters?.lastRewriteMs)],
    ["aof_current_rewrite_time_sec", seconds(startedAt && runtime.monotonic() - startedAt)],
    ["aof_last_bgrewrite_status", failedRewrites(host) !== 0 ? "err" : "ok"],
    ["aof_rewrites", activity.sinceReset("rewrites")],
    ["aof_rewrites_consecutive_failures", failedRewrites(host)],
    ["aof_last_write_status", hasDiskFailure(host) ? "err" : "ok"],
    ...zeros("aof_last_cow_size", "module_fork_in_progress", "module_fork_last_cow_size"),
  ];
  if (diskTotals === undefined || files === undefined) return lines;
  return [
    ...lines,
    ["aof_current_size", files.bytes],
    ["aof_base_size", files.snapshotBytes],
    // A rewrite never waits for a save, and changes are written before the reply of INFO is sent.
    ...zeros("aof_pending_rewrite", "aof_buffer_length"),
    ["aof_pending_bio_fsync", diskTotals.count("runningSyncs")],
    ["aof_delayed_fsync", activity.sinceReset("slowSyncs")],
    ["aof_unsynced_bytes", diskTotals.unsyncedBytes],
  ];
}
