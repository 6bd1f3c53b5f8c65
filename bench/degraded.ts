// Measures clusters with slow members and with two datacenters. Each row starts its own cluster.

import {
  DELAY_MS,
  measureCut,
  measureExpire,
  measureFill,
  measureWipe,
  VALUE_BYTES,
} from "./datacenter-traffic.ts";
import type { BenchOptions, DegradedRow } from "./options.ts";
import type { Processes } from "./processes.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { measureOverload, measureSlowMember, OVERLOAD } from "./slow-members.ts";

export async function degradedBench(
  processes: Processes,
  { rows, quick, overloadSeconds, megabytes }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const runMs = quick ? 2000 : 10_000;
  const measure: Record<DegradedRow, () => Promise<Goal>> = {
    "ring-150": () => measureSlowMember(processes, "ring", { delayMs: 150 }, runMs),
    "ring-700": () => measureSlowMember(processes, "ring", { delayMs: 700 }, runMs),
    "ring-throttled": () => measureSlowMember(processes, "ring", { share: 0.05 }, runMs),
    "strict-150": () => measureSlowMember(processes, "strict", { delayMs: 150 }, runMs),
    "strict-700": () => measureSlowMember(processes, "strict", { delayMs: 700 }, runMs),
    "strict-throttled": () => measureSlowMember(processes, "strict", { share: 0.05 }, runMs),
    "ring-overload": () => measureOverload(processes, "ring", overloadSeconds),
    "strict-overload": () => measureOverload(processes, "strict", overloadSeconds),
    "small-cut": () => measureCut(processes, Math.ceil(megabytes / 10)),
    cut: () => measureCut(processes, megabytes),
    wipe: () => measureWipe(processes, megabytes),
    fill: () => measureFill(processes, megabytes),
    expire: () => measureExpire(processes),
  };
  const goals: Goal[] = [];
  for (const row of rows) {
    const goal = await measure[row]();
    say(`${goal.what}: ${goal.value}`);
    goals.push(goal);
  }
  return {
    tables: [
      {
        title: `Slow members, and datacenters of three members with ${DELAY_MS} ms each way between them`,
        columns: ["situation", "result", "goal"],
        rows: goals.map((goal) => [goal.what, goal.value, goalCell(goal)]),
      },
    ],
    notes: [
      "Members run in memory at DC_QUORUM. The slow member is the executor or the Raft leader, and SETs on the other two count from five seconds after it became slow.",
      `An overloaded member runs ${OVERLOAD.share * 100}% of the time and has ${OVERLOAD.writes} writers. For strict databases, every new Raft term counts as a handover.`,
      `Traffic is counted in both directions, with heartbeats, until the replicas are equal and the link is quiet. Values have ${VALUE_BYTES} bytes unless stated. The rate of filling is that of the link during the first copy.`,
    ],
    goals,
  };
}
