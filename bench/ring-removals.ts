// Measures the longest pause of a ring's members while a command removes a million elements.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { probed } from "./probed.ts";
import type { Processes } from "./processes.ts";
import { evenRacks, untilLatestFormat, withRing } from "./ring-servers.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { ask, type Server } from "./servers.ts";

const ELEMENTS_PER_COMMAND = 2000;
const LIMIT_MS = 100;

const REMOVALS = [
  { add: "RPUSH list", element: (n: number) => `${n}`, remove: "LTRIM list -1 -1" },
  { add: "ZADD zset", element: (n: number) => `${n} m${n}`, remove: "ZREMRANGEBYRANK zset 1 -1" },
] as const;

export async function ringRemovalsBench(
  processes: Processes,
  { quick }: { readonly quick: boolean },
  say: (line: string) => void,
): Promise<BenchSection> {
  const count = quick ? 200_000 : 1_000_000;
  const goals: Goal[] = [];
  const rows: string[][] = [];
  for (const removal of REMOVALS) {
    const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
    const dataOf = (node: number) => join(folder, String(node));
    const shape = { racks: evenRacks(3), level: "dc_quorum", dataOf };
    const { longestMs, seconds } = await withRing(processes, shape, (nodes) =>
      measure(processes, nodes, removal, count),
    ).finally(() => rmSync(folder, { recursive: true, force: true }));
    const goal = {
      what: `longest pause of a ring member during ${removal.remove}`,
      value: `${longestMs.toFixed(1)} ms`,
      limit: `≤ ${LIMIT_MS} ms`,
      met: longestMs <= LIMIT_MS,
    };
    say(`ring-removals: ${removal.remove}: ${goal.value}, ${seconds.toFixed(1)} s in all`);
    goals.push(goal);
    rows.push([removal.remove, longestMs.toFixed(1), goalCell(goal), seconds.toFixed(1)]);
  }
  const title = `Pauses of three members with --data while ${count} elements are removed`;
  return {
    goals,
    tables: [{ title, columns: ["", "longest pause, ms", "goal", "command, s"], rows }],
    notes: ["A pause is the round trip of a PING, minus the time spent waiting for a core."],
  };
}

async function measure(
  processes: Processes,
  nodes: readonly Server[],
  { add, element, remove }: (typeof REMOVALS)[number],
  count: number,
): Promise<{ longestMs: number; seconds: number }> {
  const run = async (command: string) => {
    const reply = await ask(nodes[0]!.port, command);
    if (reply.startsWith("-")) throw new Error(`the ring answered ${reply}`);
  };
  await untilLatestFormat(nodes);
  for (let first = 0; first < count; first += ELEMENTS_PER_COMMAND) {
    const elements = Array.from({ length: ELEMENTS_PER_COMMAND }, (_, i) => element(first + i));
    await run(`${add} ${elements.join(" ")}`);
  }
  let seconds = 0;
  const reports = await probed(processes, nodes, async () => {
    const began = performance.now();
    await run(remove);
    seconds = (performance.now() - began) / 1000;
  });
  return { longestMs: Math.max(...reports.map((one) => one.longestRunningMs)), seconds };
}
