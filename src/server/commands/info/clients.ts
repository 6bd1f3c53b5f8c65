// INFO clients: connected, blocked and paused clients.

import type { Section } from "./section.ts";

export const clients: Section = {
  title: "Clients",
  byDefault: true,
  lines({ clients: registry, settings, store, ring, strict, tracking, pause, state }) {
    let longestInput = 0;
    let longestOutput = 0;
    let subscribed = 0;
    let watching = 0;
    const watchedKeys = new Set<string>();
    for (const handle of registry) {
      const { subscriber, watchedNames } = handle.session;
      if (subscriber?.isActive || handle.isSubscribed) subscribed++;
      if (watchedNames.length !== 0) watching++;
      for (const name of watchedNames) watchedKeys.add(name);
      longestInput = Math.max(longestInput, handle.pendingInputBytes);
      longestOutput = Math.max(longestOutput, handle.pendingOutputBytes);
    }
    const own = (ring?.waiters ?? store.waits).counts;
    const added = strict?.counters.awaited();
    const unlisted = state.unlistedMembers?.() ?? [];
    return [
      ["connected_clients", registry.size],
      ["cluster_connections", ring?.ring.hub?.sessions().length ?? 0],
      ["maxclients", settings.get("maxClients")],
      ["client_recent_max_input_buffer", longestInput],
      ["client_recent_max_output_buffer", longestOutput],
      ["blocked_clients", registry.blocked],
      ["tracking_clients", tracking.counts.clients],
      ["pubsub_clients", subscribed],
      ["watching_clients", watching],
      ["clients_in_timeout_table", registry.blockedWithTimeout],
      ["total_watched_keys", watchedKeys.size],
      ["total_blocking_keys", own.keys + (added?.keys ?? 0)],
      ["total_blocking_keys_on_nokey", own.withRemoval + (added?.withRemoval ?? 0)],
      ["paused_reason", pause.mode === undefined ? "none" : "client_pause"],
      ["paused_actions", pause.mode ?? "none"],
      ["paused_timeout_milliseconds", pause.remainingMs],
      ...(unlisted.length === 0 ? [] : [["members_not_listed", unlisted.join(",")] as const]),
    ];
  },
};
