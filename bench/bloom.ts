// Compares the processor time of BF.ADD and BF.EXISTS with that of SADD and SISMEMBER in each mode.

import type { BenchOptions, Mode } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { redisBenchmark } from "./redis-benchmark.ts";
import { untilLatestFormat, withRing } from "./ring-servers.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "./section.ts";
import { ask, type Server, startRinglet, untilReply } from "./servers.ts";
import { leaderFirst, STRICT_RACKS } from "./strict-members.ts";
import { sum } from "./sum.ts";

const PIPELINE = 16;
const MAX_RATIO = 1.5;

/** The command on a set, and its counterpart on filters. */
const PAIRS = [
  ["SADD", "BF.ADD"],
  ["SISMEMBER", "BF.EXISTS"],
] as const;
/** The keys of the filters. The first has its final capacity, and the second starts with the defaults. */
const FILTERS = ["reserved", "grown"] as const;

export async function bloomBench(
  processes: Processes,
  { modes, quick, repetitions }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const count = quick ? 100_000 : 300_000;
  const goals: Goal[] = [];
  const rows: string[][] = [];
  for (const mode of modes) {
    say(`bloom: ${mode}`);
    const rounds: Map<string, number>[] = [];
    await withNodes(processes, mode, async (nodes) => {
      // The first round lets V8 compile the code.
      await measure(processes, nodes, count);
      while (rounds.length < repetitions) rounds.push(await measure(processes, nodes, count));
    });
    const timeOf = (call: string) => median(rounds.map((times) => times.get(call)!));
    for (const filter of FILTERS) {
      for (const [ofSet, command] of PAIRS) {
        const [time, setTime] = [timeOf(`${command} ${filter}`), timeOf(`${ofSet} set`)];
        const name = `${mode}, ${command}, ${filter}`;
        const goal = goalAtMost(`${name}, over ${ofSet}`, time / setTime, MAX_RATIO, "×", 2);
        goals.push(goal);
        rows.push([name, time.toFixed(2), setTime.toFixed(2), goal.value, goalCell(goal)]);
      }
    }
  }
  const title = `Processor time of all nodes for a command, at pipeline ${PIPELINE}`;
  return {
    goals,
    tables: [{ title, columns: ["", "filter, µs", "set, µs", "ratio", "goal"], rows }],
    notes: [
      `Each round sends ${count} commands with random items, out of as many, to one key. The error rate is 0.01.`,
    ],
  };
}

async function withNodes(
  processes: Processes,
  mode: Mode,
  work: (nodes: readonly Server[]) => Promise<void>,
): Promise<void> {
  if (mode === "standalone") {
    const node = await startRinglet(processes);
    return work([node]).finally(() => node.stop());
  }
  const flags = mode === "strict" ? ["--strict", "all"] : [];
  return withRing(processes, { racks: STRICT_RACKS, level: "dc_quorum", flags }, async (nodes) => {
    await untilLatestFormat(nodes);
    await work(mode === "strict" ? await leaderFirst(nodes) : nodes);
  });
}

/** Returns the microseconds for each command and key. */
async function measure(processes: Processes, nodes: readonly Server[], count: number) {
  const { port } = nodes[0]!;
  const used = () => sum(nodes.map(({ pid }) => threadsCpuMicroseconds(pid)));
  await ask(port, "FLUSHALL");
  await untilReply(nodes[0]!, `BF.RESERVE reserved 0.01 ${count}`, /^\+OK/);
  const times = new Map<string, number>();
  for (const [ofSet, ofFilter] of PAIRS) {
    for (const call of [`${ofSet} set`, ...FILTERS.map((key) => `${ofFilter} ${key}`)]) {
      const command = [`${call} __rand_int__`];
      const load = { command, valueBytes: 1, pipeline: PIPELINE, keys: count };
      const before = used();
      await redisBenchmark(processes, port, load, count);
      times.set(call, (used() - before) / count);
    }
  }
  return times;
}
