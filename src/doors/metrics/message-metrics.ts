// Metrics of Pub/Sub.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { MessageLinks } from "../../cluster/messages/message-links.ts";
import type { Channels } from "../../server/messages/channels.ts";

export function addMessageMetrics(
  metrics: MetricRegistry,
  { counters }: Channels,
  links: MessageLinks | undefined,
): void {
  metrics.add({
    name: "ringlet_subscribers",
    type: "gauge",
    help: "Clients subscribed to channels or patterns.",
    read: () => counters.subscribers,
  });
  metrics.add({
    name: "ringlet_messages_published",
    type: "counter",
    help: "Pub/Sub messages published on this node.",
    read: () => counters.published,
  });
  metrics.add({
    name: "ringlet_messages_delivered",
    type: "counter",
    help: "Pub/Sub messages delivered, counted once per subscriber.",
    read: () => counters.delivered,
  });
  if (links === undefined) return;
  metrics.add({
    name: "ringlet_messages_dropped",
    type: "counter",
    help: "Batches of Pub/Sub messages dropped because a member's send queue was full.",
    read: () => links.dropped,
  });
}
