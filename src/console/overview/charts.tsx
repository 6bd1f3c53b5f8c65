// The charts of this node's last 15 minutes: commands per second, latency and memory.

import { type HistorySample, SAMPLE_INTERVAL_MS } from "../../doors/admin-http/console/history.ts";
import { formatBytes, formatRate, formatSeconds } from "../format.ts";
import { usePolled } from "../use-polled.ts";
import { Chart, type ChartKind } from "./chart.tsx";

const CHARTS: readonly ChartKind[] = [
  {
    title: "Commands per second",
    format: formatRate,
    emptyMax: 10,
    lines: { Commands: ({ commandsPerSecond }) => commandsPerSecond },
  },
  latencyChart("Command latency", "commandLatency"),
  {
    ...latencyChart("Wait for replicas", "replicaLatency"),
    // The histogram stays empty if all databases are strict.
    isAvailable: ({ replicaLatency }) => Boolean(replicaLatency),
  },
  {
    title: "Memory",
    format: formatBytes,
    emptyMax: 1024,
    increments: Array.from({ length: 44 }, (_, power) => 2 ** power),
    lines: { Data: ({ usedBytes }) => usedBytes, Process: ({ residentBytes }) => residentBytes },
  },
];

function latencyChart(title: string, field: "commandLatency" | "replicaLatency"): ChartKind {
  return {
    title,
    format: formatSeconds,
    emptyMax: 0.001,
    isAvailable: (sample) => sample[field] !== undefined,
    lines: {
      Median: (sample) => sample[field]?.[0] ?? null,
      p99: (sample) => sample[field]?.[1] ?? null,
    },
  };
}

export function Charts() {
  const { value: samples = [] } = usePolled<HistorySample[]>("console/history", SAMPLE_INTERVAL_MS);
  const shown = CHARTS.filter(({ isAvailable }) => !isAvailable || samples.some(isAvailable));
  return (
    <div class="charts">
      {shown.map((kind) => (
        <Chart key={kind.title} kind={kind} samples={samples} />
      ))}
    </div>
  );
}
