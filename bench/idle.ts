// Measures the processor time of idle members and owners, beside bare Node.js processes that only
// exchange heartbeats. All processes run at the same time.

import type { ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "./section.ts";
import { freePort } from "./servers.ts";

const PROCESS = fileURLToPath(new URL("idle-process.js", import.meta.url));
const MODES = [
  ["bare", "bare Node.js"],
  ["ring", "ring member"],
  ["strict", "strict member"],
  ["owner", "owner"],
] as const;
/** The number of keys, and the goal as a multiple of a bare process. */
const ROUNDS = [
  [0, 4.5],
  [200_000, 5],
] as const;

export async function idleBench(
  processes: Processes,
  { quick }: BenchOptions,
  say: (text: string) => void,
): Promise<BenchSection> {
  const [settleMs, windowMs] = quick ? [8000, 5000] : [30_000, 15_000];
  const clusters: ChildProcess[][] = [];
  for (const [mode] of MODES) {
    const ports = [await freePort(), await freePort(), await freePort()].map(String);
    const cluster = ports.map((_, at) => processes.fork(PROCESS, [mode, String(at), ...ports]));
    await Promise.all(cluster.map(nextMessage));
    clusters.push(cluster);
  }
  const goals: Goal[] = [];
  const rows: string[][] = [];
  for (const [keys, limit] of ROUNDS) {
    say(`idle: ${keys} keys`);
    for (const [first] of clusters) {
      first!.send(keys);
      await nextMessage(first!);
    }
    await sleep(settleMs);
    const percents = await busiestOf(clusters, windowMs);
    for (const [at, [mode, name]] of MODES.entries()) {
      const what = `${name}, ${keys.toLocaleString("en")} expiring keys`;
      const ratio = percents[at]! / percents[0]!;
      const goal = mode === "bare" ? undefined : goalAtMost(`idle ${what}`, ratio, limit, "×");
      if (goal !== undefined) goals.push(goal);
      const percent = `${percents[at]!.toFixed(2)}%`;
      rows.push([goal === undefined ? name : what, percent, goal?.value ?? "-", goalCell(goal)]);
    }
  }
  await Promise.all(clusters.flat().map((child) => processes.end(child)));
  const columns = ["process", "share of a core", "over bare Node.js", "goal"];
  return {
    tables: [{ title: "Idle members", columns, rows }],
    goals,
    notes: [
      `Each row is the busiest of three processes during ${windowMs / 1000} s, starting ${settleMs / 1000} s after the last write. One bare process sends the other two a heartbeat every 50 ms, which they answer. All databases of the owners are strict.`,
    ],
  };
}

/** Returns the processor time of the busiest process of each cluster, in percent of a core. */
async function busiestOf(clusters: readonly ChildProcess[][], windowMs: number): Promise<number[]> {
  const read = () => clusters.map((all) => all.map(({ pid }) => threadsCpuMicroseconds(pid!)));
  const before = read();
  await sleep(windowMs);
  return read().map(
    (after, cluster) =>
      Math.max(...after.map((used, at) => used - before[cluster]![at]!)) / windowMs / 10,
  );
}

function nextMessage(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    child.once("message", resolve);
    child.once("exit", (code) => reject(new Error(`an idle process exited with code ${code}`)));
  });
}
