// INFO cluster: whether the node presents itself as a Redis Cluster node (--cluster-enabled),
// its strict shard, and the offset of the strict databases from the clock.

import type { Section } from "./section.ts";

export const cluster: Section = {
  title: "Cluster",
  byDefault: true,
  lines: ({ clustering, strict }, session) => [
    ["cluster_enabled", clustering.modeOf(session) === "cluster" ? 1 : 0],
    ...(strict?.shards?.view.facts ?? []),
    ...(strict ? [["strict_time_offset_ms", strict.group.timeOffset?.ms ?? 0] as const] : []),
  ],
};
