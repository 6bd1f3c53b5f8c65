// Produces the table and chart that open docs/reference/performance.md, which compare every mode with
// redis-server in one run.

import { type BarGroup, barChart } from "./bar-chart.ts";
import { inTurns, type Result, type Side, warmUp } from "./in-turns.ts";
import type { BenchOptions } from "./options.ts";
import type { Processes } from "./processes.ts";
import { measuredBy, plainTable } from "./published.ts";
import { KEYS } from "./redis-benchmark.ts";
import { withRing } from "./ring-servers.ts";
import type { BenchSection } from "./section.ts";
import { startRedis, startRinglet, withReplicatedRedis } from "./servers.ts";
import { leaderFirst, STRICT_RACKS } from "./strict-members.ts";

const REDIS = "redis-server";
const LOADS = [
  { command: "SET", pipeline: 1 },
  { command: "GET", pipeline: 1 },
  { command: "SET", pipeline: 16 },
  { command: "GET", pipeline: 16 },
] as const;
const LONGEST_RUN_MS = 500;
const VALUE_BYTES = 3;

export async function overviewBench(
  processes: Processes,
  given: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const options = { ...given, runMs: Math.min(given.runMs, LONGEST_RUN_MS) };
  const measured = await withSides(processes, async (sides) => {
    say("overview: warming up");
    await warmUp(processes, sides);
    const all: { title: string; results: ReadonlyMap<string, Result> }[] = [];
    for (const { command, pipeline } of LOADS) {
      const title = pipeline === 1 ? command : `${command}, pipeline ${pipeline}`;
      say(`overview: ${title}`);
      const load = { command, pipeline, valueBytes: VALUE_BYTES, keys: KEYS };
      all.push({ title, results: await inTurns(processes, sides, load, options) });
    }
    return all;
  });

  const names = [...measured[0]!.results.keys()];
  const columns = ["", ...measured.map(({ title }) => title)];
  const rows = names.map((name) => [
    name,
    ...measured.map(({ results }) => {
      const { perSecond } = results.get(name)!;
      const ratio = (perSecond / results.get(REDIS)!.perSecond).toFixed(2);
      return name === REDIS ? thousands(perSecond) : `${thousands(perSecond)} (**${ratio}**)`;
    }),
  ]);
  const groups = measured.map(
    ({ title, results }): BarGroup => ({
      title,
      bars: [...results].map(([name, { perSecond }]) => ({
        name,
        value: perSecond,
        label: `${thousands(perSecond)}k`,
        isOurs: !name.startsWith(REDIS),
      })),
    }),
  );
  const text = `Thousands of commands per second with 3-byte values, and the ratio to one redis-server:

${plainTable(columns, rows)}

![Bar chart of the commands per second in the table above](performance-overview.svg)

${measuredBy("overview", options.flags)}Medians of ${options.repetitions} runs. All replicas and the
client share this machine. Clients of strict databases connect to the leader.`;
  return {
    tables: [{ title: "All modes and redis-server, k/s", columns, rows }],
    goals: [],
    notes: [],
    published: { name: "overview", text, chart: barChart("Commands per second", groups) },
  };
}

const thousands = (perSecond: number): string => (perSecond / 1000).toFixed(0);

/** Starts all servers, runs `work`, and stops them. */
async function withSides<T>(
  processes: Processes,
  work: (sides: readonly Side[]) => Promise<T>,
): Promise<T> {
  const redis = await startRedis(processes, REDIS);
  const standalone = await startRinglet(processes);
  const shape = { racks: STRICT_RACKS, level: "dc_quorum" };
  try {
    return await withReplicatedRedis(processes, (replicated) =>
      withRing(processes, shape, (ring) =>
        withRing(processes, { ...shape, flags: ["--strict", "all"] }, async (strict) =>
          work([
            { name: REDIS, servers: [redis] },
            { name: "Ringlet, standalone", servers: [standalone] },
            { name: `${REDIS} with 2 replicas`, servers: replicated },
            { name: "Ringlet, ring of 3 at quorum", servers: ring },
            { name: "Ringlet, 3 strict members", servers: await leaderFirst(strict) },
          ]),
        ),
      ),
    );
  } finally {
    await Promise.all([redis.stop(), standalone.stop()]);
  }
}
