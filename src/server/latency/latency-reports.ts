// The texts of LATENCY DOCTOR and LATENCY GRAPH.

import type { LatencyEvent } from "./latency-event.ts";

const GRAPH_ROWS = 4;

/** Summarizes the latency events, and names the next step. */
export function doctorReport(
  events: ReadonlyMap<string, LatencyEvent>,
  thresholdMs: number,
): string {
  if (events.size === 0) {
    return thresholdMs === 0
      ? "Latency events are not monitored. Enable the monitor with CONFIG SET latency-monitor-threshold <milliseconds>.\n"
      : `No command has taken ${thresholdMs} ms or longer.\n`;
  }
  const lines = [...events].map(([name, { samples, maxMs }]) => {
    const meanMs = Math.round(samples.reduce((sum, { ms }) => sum + ms, 0) / samples.length);
    return `${name}: ${samples.length} latency spikes (average ${meanMs} ms). Worst all time event ${maxMs} ms.\n`;
  });
  return `${lines.join("")}\nSLOWLOG GET shows the commands. If simple commands are slow, check the CPU load, the disk and the links between members.\n`;
}

/** Draws the samples of an event as a bar chart, with the oldest sample on the left. */
export function graphOf(name: string, { samples, maxMs }: LatencyEvent): string {
  const values = samples.map(({ ms }) => ms);
  const [low, high] = [Math.min(...values), Math.max(...values)];
  const rows = Array.from({ length: GRAPH_ROWS }, (_, row) => {
    const floor = (high * (GRAPH_ROWS - 1 - row)) / GRAPH_ROWS;
    return `${values.map((ms) => (ms > floor ? "#" : " ")).join("")}\n`;
  });
  const title = `${name} - high ${high} ms, low ${low} ms (all time high ${maxMs} ms)`;
  return `${title}\n${"-".repeat(80)}\n${rows.join("")}`;
}
