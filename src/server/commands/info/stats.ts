// INFO stats: counters since the start or the last CONFIG RESETSTAT.

import { type Section, zeros } from "./section.ts";

const kilobytes = (bytes: number): string => (bytes / 1024).toFixed(2);

export const stats: Section = {
  title: "Stats",
  byDefault: true,
  lines({ access, statistics, channels, clustering, tracking, table, runtime }, session) {
    const scope = clustering.shares.scopeOf(session);
    const { activity } = statistics;
    activity.sampleMemory(runtime.monotonic());
    const expiredFields = statistics.counterSinceReset("expiredFields");
    const cyclesPerSecond = activity.perSecond("loopCycles");
    const cycleMicroseconds =
      activity.perSecond("loopMicroseconds") / (cyclesPerSecond || Infinity);
    const restore = table.get("restore");
    return [
      ["total_connections_received", statistics.acceptedClients],
      ["total_commands_processed", statistics.commands("sinceReset")],
      ["instantaneous_ops_per_sec", Math.round(statistics.opsPerSecond)],
      ["total_net_input_bytes", statistics.inputBytes],
      ["total_net_output_bytes", statistics.outputBytes],
      ["total_net_repl_input_bytes", activity.sinceReset("replicationInput")],
      ["total_net_repl_output_bytes", activity.sinceReset("replicationOutput")],
      ["instantaneous_input_kbps", kilobytes(statistics.inputBytesPerSecond)],
      ["instantaneous_output_kbps", kilobytes(statistics.outputBytesPerSecond)],
      ["instantaneous_input_repl_kbps", kilobytes(activity.perSecond("replicationInput"))],
      ["instantaneous_output_repl_kbps", kilobytes(activity.perSecond("replicationOutput"))],
      ["rejected_connections", statistics.rejectedClients],
      ["sync_full", activity.sinceReset("fullSyncs")],
      ...zeros("sync_partial_ok", "sync_partial_err"),
      ["expired_keys", statistics.counterSinceReset("expired")],
      // Redis's name and Valkey's name.
      ["expired_subkeys", expiredFields],
      ["expired_fields", expiredFields],
      ["expired_stale_perc", (100 * activity.sweeps.staleShare).toFixed(2)],
      ["expired_time_cap_reached_count", activity.sinceReset("cappedSweeps")],
      ["expire_cycle_cpu_milliseconds", activity.sinceReset("sweepMs")],
      ["evicted_keys", statistics.counterSinceReset("evicted")],
      ["evicted_clients", activity.sinceReset("overBudget")],
      ["evicted_scripts", activity.sinceReset("evictedScripts")],
      ["total_eviction_exceeded_time", activity.sinceReset("overLimitMs")],
      ["current_eviction_exceeded_time", Math.floor(activity.overLimit.currentMs)],
      ["keyspace_hits", statistics.counterSinceReset("hits")],
      ["keyspace_misses", statistics.counterSinceReset("misses")],
      ["pubsub_channels", channels.counts("channel", scope).size],
      ["pubsub_patterns", channels.counts("pattern", scope).size],
      ["pubsubshard_channels", channels.counts("shard", scope).size],
      // The node never forks, MIGRATE closes its connection, and a replica of Redis is read-only.
      ...zeros("latest_fork_usec", "total_forks"),
      ...zeros("migrate_cached_sockets", "slave_expires_tracked_keys"),
      ...zeros("active_defrag_hits", "active_defrag_misses"),
      ...zeros("active_defrag_key_hits", "active_defrag_key_misses"),
      ...zeros("total_active_defrag_time", "current_active_defrag_time"),
      ["tracking_total_keys", tracking.counts.keys],
      ["tracking_total_items", tracking.counts.items],
      ["tracking_total_prefixes", tracking.counts.prefixes],
      ["unexpected_error_replies", activity.sinceReset("replicaErrors")],
      ["total_error_replies", statistics.errorReplies],
      // RESTORE validates every payload.
      ["dump_payload_sanitizations", restore === undefined ? 0 : statistics.callsOf(restore)],
      ["total_reads_processed", activity.sinceReset("reads")],
      ["total_writes_processed", activity.sinceReset("writes")],
      ...zeros("io_threaded_reads_processed", "io_threaded_writes_processed"),
      ["client_query_buffer_limit_disconnections", activity.sinceReset("overInputLimit")],
      ["client_output_buffer_limit_disconnections", activity.sinceReset("overOutputLimit")],
      // Clients have no reply buffer of their own.
      ...zeros("reply_buffer_shrinks", "reply_buffer_expands"),
      ["eventloop_cycles", activity.sinceReset("loopCycles")],
      ["eventloop_duration_sum", activity.sinceReset("loopMicroseconds")],
      ["eventloop_duration_cmd_sum", activity.sinceReset("commandMicroseconds")],
      ["instantaneous_eventloop_cycles_per_sec", Math.round(cyclesPerSecond)],
      ["instantaneous_eventloop_duration_usec", Math.round(cycleMicroseconds)],
      ["acl_access_denied_auth", access.denials.totals.auth],
      ["acl_access_denied_cmd", access.denials.totals.command],
      ["acl_access_denied_key", access.denials.totals.key],
      ["acl_access_denied_channel", access.denials.totals.channel],
      ["acl_access_denied_db", access.denials.totals.database],
    ];
  },
};
