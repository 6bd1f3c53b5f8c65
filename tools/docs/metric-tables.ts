// Generates the sections of the metrics reference.
import { allMetrics, type MetricDefinition } from "./metric-definitions.ts";
import { markdownTable } from "./table.ts";

/**
 * The heading of each section, the nodes that export its metrics, and the words with which their
 * names continue after `ringlet_`. The last section takes all other names.
 */
const SECTIONS: readonly (readonly [heading: string, exportedBy: string, words: string])[] = [
  [
    "Clients and commands",
    "Every node",
    "build start process clients client tickets commands command commandlog kernel error",
  ],
  ["Keys and memory", "Every node", "keys keyspace expired evicted moved memory search"],
  ["Pub/Sub, change streams and the map", "Every node", "subscribers messages changes map"],
  ["Persistence", "Nodes with `--data`", "disk"],
  ["Bucket", "Nodes with `--bucket`", "bucket"],
  ["Certificates", "Nodes and instances with TLS", "certificate"],
  ["Cluster health", "Members of any cluster", "cluster members link stepped steps"],
  ["Ring", "Members of any cluster", "ring repair"],
  ["Strict databases", "Nodes with `--strict`. The label `group` is the shard, or 0", "strict"],
  ["Collections", "Nodes with [Raft groups](../library/raft-groups.md)", "group collection"],
  ["Instances", "All instances of `joinCluster()` or `--discover`", "instance"],
  ["Supervisor", "Servers with `--members`", "local"],
  ["Proxy mode", "Nodes with a backend", "backend"],
  ["Other listeners", "Nodes with the matching listener", "web memcached gossip entropy"],
  ["Dynomite", "Members of any cluster", "version1"],
  ["Other metrics", "Nodes that use the feature", ""],
];

/** Returns a heading and a table for each section that has metrics. */
export function metricTables(): string {
  return SECTIONS.flatMap((section) => {
    const rows = allMetrics.filter((metric) => sectionOf(metric) === section).map(rowOf);
    if (rows.length === 0) return [];
    const [heading, exportedBy] = section;
    const table = markdownTable(["metric and labels", "type", "meaning"], rows);
    return `## ${heading}\n\n${exportedBy}:\n\n${table}`;
  }).join("\n\n");
}

function sectionOf({ family }: MetricDefinition) {
  const word = family.split("_")[1]!;
  return SECTIONS.find(([, , words]) => words.split(" ").includes(word)) ?? SECTIONS.at(-1);
}

function rowOf({ name, labels, type, help }: MetricDefinition): string[] {
  const selector = labels.length === 0 ? name : `${name}{${labels.join(",")}}`;
  return [`\`${selector}\``, type, help.replace(/--[a-z-]+/g, "`$&`")];
}
