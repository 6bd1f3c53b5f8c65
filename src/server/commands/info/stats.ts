// INFO stats: counters since the start or the last CONFIG RESETSTAT.

import type { Section } from "./section.ts";

export const stats: Section = {
  title: "Stats",
  byDefault: true,
  lines({ access, statistics, channels, clustering, tracking }, session) {
    const scope = clustering.shares.scopeOf(session);
    return [
      ["total_connections_received", statistics.acceptedClients],
      ["total_commands_processed", statistics.commands("sinceReset")],
      ["instantaneous_ops_per_sec", Math.round(statistics.opsPerSecond)],
      ["total_net_input_bytes", statistics.inputBytes],
      ["total_net_output_bytes", statistics.outputBytes],
      ["total_net_repl_input_bytes", 0],
      ["total_net_repl_output_bytes", 0],
      ["instantaneous_input_kbps", (statistics.inputBytesPerSecond / 1024).toFixed(2)],
      ["instantaneous_output_kbps", (statistics.outputBytesPerSecond / 1024).toFixed(2)],
      ["rejected_connections", statistics.rejectedClients],
      ["sync_full", 0],
      ["sync_partial_ok", 0],
      ["sync_partial_err", 0],
      ["expired_keys", statistics.counterSinceReset("expired")],
      ["expired_fields", statistics.counterSinceReset("expiredFields")],
      ["evicted_keys", statistics.counterSinceReset("evicted")],
      ["keyspace_hits", statistics.counterSinceReset("hits")],
      ["keyspace_misses", statistics.counterSinceReset("misses")],
      ["pubsub_channels", channels.counts("channel", scope).size],
      ["pubsub_patterns", channels.counts("pattern", scope).size],
      ["pubsubshard_channels", channels.counts("shard", scope).size],
      ["latest_fork_usec", 0],
      ["total_forks", 0],
      ["tracking_total_keys", tracking.counts.keys],
      ["tracking_total_items", tracking.counts.items],
      ["tracking_total_prefixes", tracking.counts.prefixes],
      ["total_error_replies", statistics.errorReplies],
      ["acl_access_denied_auth", access.denials.totals.auth],
      ["acl_access_denied_cmd", access.denials.totals.command],
      ["acl_access_denied_key", access.denials.totals.key],
      ["acl_access_denied_channel", access.denials.totals.channel],
    ];
  },
};
