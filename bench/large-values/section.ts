// Compares the processor time of commands with large values, and the delay that they cause for
// another client, with Valkey.

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { BenchOptions, LargeValueSetup, Mode } from "../options.ts";
import { childrenCpuMicroseconds, threadsCpuMicroseconds } from "../process-figures.ts";
import { MissingProgramError, type Processes } from "../processes.ts";
import { measuredBy, plainTable } from "../published.ts";
import { median } from "../quantile.ts";
import { type BenchSection, type Goal, goalAtMost } from "../section.ts";
import { sum } from "../sum.ts";
import type { BenchTable } from "../table.ts";
import { findValkey } from "../valkey-cluster.ts";
import { array, bulk, CheckingClient } from "./client.ts";
import { begin, isRead, labelOf, OPERATIONS, type Operation } from "./operations.ts";
import { type System, withSystems } from "./systems.ts";

/** The goals for Ringlet's processor time over Valkey's, with disks, at the worst size. */
const GOALS: Readonly<Record<Mode, Partial<Record<Operation, number>>>> = {
  standalone: { SET: 1.5, GET: 1.5 },
  strict: { SET: 2, GET: 2 },
  ring: { SET: 2.5, GET: 5 },
};
const SETUP_NAMES: Readonly<Record<LargeValueSetup, string>> = {
  disk: "with disks",
  memory: "in memory",
  tls: "with disks and TLS",
  secret: "with disks and a cluster secret",
  follower: "with disks, at a member that forwards the writes",
};
/** Reads are so much cheaper that they need more data for the same precision. */
const READ_FACTOR = 3;
/** The wait for the syncs and the replication that follow writes, in ms. */
const SETTLE_MS = 1100;
/** The pause between two reads of the second client, in ms. */
const PROBE_MS = 2;

interface Figures {
  /** The processor time of all servers for one operation, and the second client's longest wait. */
  readonly cpuMs: number;
  readonly waitMs: number;
}

export async function largeValuesBench(
  processes: Processes,
  { modes, commands, largeValues, flags }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const valkey = findValkey();
  if (valkey === undefined)
    throw new MissingProgramError("valkey-server not found: install Valkey");
  const { setups, sizes, megabytes, runs } = largeValues;
  const operations = OPERATIONS.filter((name) => commands?.includes(name) ?? true);
  const tables: BenchTable[] = [];
  const goals: Goal[] = [];
  const summary: string[][] = [];
  for (const setup of setups) {
    const rows: string[][] = [];
    for (const mode of modes.filter((one) => hasSetup(one, setup))) {
      await withSystems({ processes, valkey, mode, setup }, async (...systems) => {
        for (const name of operations) {
          const ratios: number[] = [];
          const waits: [number[], number[]] = [[], []];
          for (const size of sizes) {
            const [theirs, ours] = await compare(systems, name, size, megabytes, runs);
            ratios.push(ours.cpuMs / theirs.cpuMs);
            waits[0].push(theirs.waitMs);
            waits[1].push(ours.waitMs);
            rows.push([
              `${mode}, ${labelOf(name)}, ${sizeText(size)}`,
              ...[theirs.cpuMs, ours.cpuMs, ratios.at(-1)!].map((figure) => figure.toFixed(2)),
              ...[theirs.waitMs, ours.waitMs].map((ms) => ms.toFixed(0)),
            ]);
            say(`large-values, ${setup}: ${rows.at(-1)!.join("  ")}`);
          }
          summary.push([
            `${mode}, ${labelOf(name)}${setups.length > 1 ? `, ${SETUP_NAMES[setup]}` : ""}`,
            ...ratios.map((ratio) => ratio.toFixed(1)),
            waits.map((all) => Math.max(...all).toFixed(0)).join(" / "),
          ]);
          const limit = setup === "disk" ? GOALS[mode][name] : undefined;
          const what = `${mode}, ${name} of large values, over Valkey`;
          if (limit !== undefined) goals.push(goalAtMost(what, Math.max(...ratios), limit, "×", 2));
        }
      });
    }
    const columns = ["", "Valkey, ms", "Ringlet, ms", "ratio", "Valkey's wait", "Ringlet's wait"];
    const title = `Processor time of all servers, and the longest wait of a second client in ms, ${SETUP_NAMES[setup]}`;
    if (rows.length !== 0) tables.push({ title, columns, rows });
  }
  const columns = ["", ...sizes.map(sizeText), "longest wait, Valkey / Ringlet"];
  const setupText = setups.length > 1 ? "" : `, ${SETUP_NAMES[setups[0]!]}`;
  const intro = `Processor time of all servers over Valkey's${setupText}, and the longest wait in ms of a second client that reads a small key:`;
  const text = `${measuredBy("large-values", flags)}${intro}\n\n${plainTable(columns, summary)}`;
  return {
    goals,
    tables,
    published: { name: "large-values", text },
    notes: [
      `One client sends one command at a time with random bytes, ${megabytes} MB in all, or ${READ_FACTOR} times as much for reads, after a warm-up of half that amount. The second client reads a small key during the second half of the warm-up. Every reply is checked.`,
      "Both systems sync every second, and the time includes rewrites of the files. Clusters are compared with a Valkey primary and two replicas, which use TLS if Ringlet encrypts its links. The ring uses DC_QUORUM. Messages have one subscriber, which in a cluster is connected to another server.",
    ],
  };
}

const hasSetup = (mode: Mode, setup: LargeValueSetup): boolean =>
  mode !== "standalone" || (setup !== "follower" && setup !== "secret");

const sizeText = (bytes: number): string =>
  bytes < 1e6 ? `${bytes / 1e3} kB` : `${bytes / 1e6} MB`;

/** Measures the systems alternately, and returns the medians of each. */
async function compare(
  systems: readonly [System, System],
  name: Operation,
  size: number,
  megabytes: number,
  runs: number,
): Promise<[Figures, Figures]> {
  const value = randomBytes(size);
  const count = Math.ceil((megabytes * 1e6 * (isRead(name) ? READ_FACTOR : 1)) / size);
  const all: [Figures[], Figures[]] = [[], []];
  for (let run = 0; run < runs; run++) {
    for (const at of [0, 1] as const) all[at].push(await measure(systems[at], name, value, count));
  }
  const medians = (figures: readonly Figures[]): Figures => ({
    cpuMs: median(figures.map(({ cpuMs }) => cpuMs)),
    waitMs: median(figures.map(({ waitMs }) => waitMs)),
  });
  return [medians(all[0]), medians(all[1])];
}

async function measure(
  system: System,
  name: Operation,
  value: Buffer,
  count: number,
): Promise<Figures> {
  const operation = await begin(name, system, value);
  const repeat = async (times: number) => {
    for (let done = 0; done < times; done++) await operation.step();
  };
  await repeat(count / 4);
  const waitMs = await longestWaitDuring(system, () => repeat(count / 4));
  await sleep(SETTLE_MS);
  const before = cpuMsOf(system);
  await repeat(count);
  if (!isRead(name)) await sleep(SETTLE_MS);
  const cpuMs = (cpuMsOf(system) - before) / count;
  await operation.end();
  return { cpuMs, waitMs };
}

/** Valkey rewrites its files in a child process. */
const cpuMsOf = ({ servers }: System): number =>
  sum(servers.map(({ pid }) => threadsCpuMicroseconds(pid) + childrenCpuMicroseconds(pid))) / 1000;

async function longestWaitDuring(system: System, work: () => Promise<void>): Promise<number> {
  const client = await CheckingClient.open(system.client);
  await client.call(array("SET", "small", "value"), Buffer.from("+OK\r\n"));
  const [request, reply] = [array("GET", "small"), Buffer.concat(bulk("value"))];
  let isOver = false;
  let longestMs = 0;
  const probe = async () => {
    while (!isOver) {
      const start = performance.now();
      await client.call(request, reply);
      longestMs = Math.max(longestMs, performance.now() - start);
      await sleep(PROBE_MS);
    }
  };
  const end = () => {
    isOver = true;
  };
  await Promise.all([probe(), work().finally(end)]);
  client.close();
  return longestMs;
}
