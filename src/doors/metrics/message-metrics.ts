// Metrics of Pub/Sub.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { MessageLinks } from "../../ring/messages/message-links.ts";
import type { Channels } from "../../server/messages/channels.ts";

export function addMessageMetrics(
  metrics: MetricRegistry,
  { counters }: Channels,
  links: MessageLinks | undefined,
): void {
  metrics.add({
    name: "ringlet_subscribers",
    type: "gauge",
    help: "Clients that have subscribed to channels or patterns.",
    read: () => counters.subscribers,
  });
  metrics.add({
    name: "ringlet_messages_published",
    type: "counter",
    help: "Messages that clients of this node have published.",
    read: () => counters.published,
  });
  metrics.add({
    name: "ringlet_messages_delivered",
    type: "counter",
    help: "Messages sent to clients of this node. Each counts once for each client.",
    read: () => counters.delivered,
  });
  if (links === undefined) return;
  metrics.add({
    name: "ringlet_messages_dropped",
    type: "counter",
    help: "Batches of messages that this node did not send to another member, because its send queue was full.",
    read: () => links.dropped,
  });
}
