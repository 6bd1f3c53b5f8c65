// Implements node.health() for a standalone node.

import { type ClusterHealth, standaloneHealth, summarized } from "../ring/report/health.ts";
import { infoSnapshot } from "../server/commands/info/index.ts";
import type { Dispatcher } from "../server/dispatcher.ts";

export function healthOfStandalone(dispatcher: Dispatcher): ClusterHealth {
  const fields = Object.values(infoSnapshot(dispatcher)).flatMap((section) =>
    Object.entries(section),
  );
  const info = new Map(fields.map(([name, value]) => [name, String(value)]));
  const none = { members: 0, machines: 0, limitedBy: "a standalone node has the only copy" };
  return summarized(standaloneHealth({ info }), { availability: none, data: none });
}
