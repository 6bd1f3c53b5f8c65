// Checks that cost does not rise with age. A standalone node, a ring and a strict cluster serve a
// constant load at the same time, and the end of the run is compared with an early period.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { BenchOptions, Mode } from "./options.ts";
import { PipelinedClients, ReplyError, type Words } from "./pipelined-clients.ts";
import { cpuMicroseconds, residentBytes } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median, quantile } from "./quantile.ts";
import { untilLatestFormat, withRing } from "./ring-servers.ts";
import { VALUE } from "./sample-commands.ts";
import type { BenchSection, Goal } from "./section.ts";
import { type Server, startRinglet } from "./servers.ts";
import { STRICT_RACKS } from "./strict-members.ts";

/** The run has this many periods. The second is compared with the last. */
const PERIODS = 6;
const CONNECTIONS = 4;
/** Each connection sends one pipeline per interval. */
const INTERVAL_MS = 50;
/** After this many pipelines, the clients reconnect to the next member. */
const PIPELINES_PER_CONNECTION = 20;
const MAX_GROWTH = 1.1;

const MEASURES = ["processor time per command, µs", "p99, ms", "resident memory, MB"] as const;

interface Period {
  /** One value for each of MEASURES. */
  readonly values: readonly number[];
  readonly errors: number;
}

/** The commands of one web request. Its keys are new, and expire. */
const requestOf = (id: number): Words[] => [
  ["SET", `session:${id}`, VALUE, "EX", "20"],
  ["GET", `session:${id}`],
  ["MULTI"],
  ["INCR", `limit:${id >> 4}`],
  ["EXPIRE", `limit:${id >> 4}`, "10"],
  ["EXEC"],
  ["LPUSH", "jobs", VALUE],
  ["RPOP", "jobs"],
];

export async function soakBench(
  processes: Processes,
  { modes, quick }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const periodMs = quick ? 20_000 : 300_000;
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  const soak = (mode: Mode) =>
    withMode(processes, mode, join(folder, mode), async (servers) => {
      const load = new Load(servers);
      const periods: Period[] = [];
      while (periods.length < PERIODS) {
        const period = await load.run(periodMs);
        periods.push(period);
        say(`soak: ${mode}, period ${periods.length}: ${period.values.map(Math.round).join(", ")}`);
      }
      return goalsOf(mode, periods);
    });
  const results = await Promise.all(modes.map(soak)).finally(() =>
    rmSync(folder, { recursive: true, force: true }),
  );
  const goals = results.flat();
  const title = `The second and the last sixth of ${(PERIODS * periodMs) / 60_000} minutes`;
  const rows = goals.map(({ what, value }) => [what, value]);
  return {
    tables: [{ title, columns: ["measure", "result"], rows }],
    notes: [
      `All members use --data. ${CONNECTIONS} clients send a pipeline with expiring keys every ${INTERVAL_MS} ms, and reconnect after ${PIPELINES_PER_CONNECTION} pipelines. Processor time and memory are those of all members.`,
    ],
    goals,
  };
}

async function withMode<T>(
  processes: Processes,
  mode: Mode,
  folder: string,
  work: (servers: readonly Server[]) => Promise<T>,
): Promise<T> {
  if (mode === "standalone") {
    const node = await startRinglet(processes, "Ringlet", ["--data", folder]);
    return work([node]).finally(() => node.stop());
  }
  const flags = mode === "strict" ? ["--strict", "all"] : [];
  const dataOf = (member: number) => `${folder}-${member}`;
  const shape = { racks: STRICT_RACKS, level: "dc_quorum", flags, dataOf };
  return withRing(processes, shape, async (members) => {
    await untilLatestFormat(members);
    return work(members);
  });
}

class Load {
  readonly #servers: readonly Server[];
  #requests = 0;

  constructor(servers: readonly Server[]) {
    this.#servers = servers;
  }

  async run(durationMs: number): Promise<Period> {
    const until = performance.now() + durationMs;
    const [cpuBefore, requestsBefore] = [this.#total(cpuMicroseconds), this.#requests];
    const latencies: number[] = [];
    const megabytes: number[] = [];
    let errors = 0;
    for (let turn = 0; performance.now() < until; turn++) {
      const server = this.#servers[turn % this.#servers.length]!;
      const clients = await PipelinedClients.plain(server, CONNECTIONS);
      for (let sent = 0; sent < PIPELINES_PER_CONNECTION; sent++) {
        const next = setTimeout(INTERVAL_MS);
        const plan = clients.plan({ length: 1, depth: 1, tags: 1 }, () =>
          requestOf(this.#requests++),
        );
        const began = performance.now();
        await clients.run(plan).catch((error) => {
          if (!(error instanceof ReplyError)) throw error;
          errors++;
        });
        latencies.push(performance.now() - began);
        await next;
      }
      clients.close();
      megabytes.push(this.#total(residentBytes) / 1e6);
    }
    const commands = (this.#requests - requestsBefore) * requestOf(0).length;
    const cpu = (this.#total(cpuMicroseconds) - cpuBefore) / commands;
    return { values: [cpu, quantile(latencies, 0.99), median(megabytes)], errors };
  }

  #total(measure: (pid: number) => number): number {
    return this.#servers.reduce((sum, { pid }) => sum + measure(pid), 0);
  }
}

function goalsOf(mode: Mode, periods: readonly Period[]): Goal[] {
  const errors = periods.reduce((sum, period) => sum + period.errors, 0);
  const growth = MEASURES.map((measure, at): Goal => {
    const [early, late] = [periods[1]!.values[at]!, periods.at(-1)!.values[at]!];
    return {
      what: `${mode}, ${measure}`,
      value: `${early.toFixed(1)} → ${late.toFixed(1)} (${(late / early).toFixed(2)})`,
      limit: `≤ ${MAX_GROWTH}`,
      met: late <= early * MAX_GROWTH,
    };
  });
  return [
    ...growth,
    { what: `${mode}, errors`, value: `${errors}`, limit: "0", met: errors === 0 },
  ];
}
