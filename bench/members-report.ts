// Turns the measurements of members.ts into tables and goals.

import type { BenchOptions } from "./options.ts";
import type { BenchSection, Goal } from "./section.ts";
import type { BenchTable } from "./table.ts";

/** The medians of one command for one of RING_CASES or STRICT_CASES. */
export interface Cost {
  readonly name: string;
  readonly command: string;
  readonly depth: number;
  /** The processor time per operation of all processes and of the busiest one, in µs. */
  readonly cpuUs: number;
  readonly busiestUs: number;
  readonly perSecond: number;
}

export const RING_CASES = [
  "standalone node",
  "2 members, Cluster clients",
  "2 members, plain clients",
] as const;
export const STRICT_CASES = [
  "unsharded",
  "1 shard",
  "2 shards, Cluster clients",
  "2 shards, plain clients",
  "2 shards, one tag at its leader",
  "2 shards, one tag forwarded",
] as const;

const [STANDALONE, MEMBERS] = RING_CASES;
const [UNSHARDED, ONE_SHARD, TWO_SHARDS, , AT_LEADER, FORWARDED] = STRICT_CASES;

type Figure = readonly [name: string, field: "cpuUs" | "busiestUs"];

/** Each goal limits the ratio of two figures, for these commands at this pipeline depth. */
const GOAL_COMMANDS = ["SET", "INCR"];
const GOAL_DEPTH = 16;
const GOALS: readonly (readonly [what: string, of: Figure, to: Figure, most: number])[] = [
  ["2 members / standalone node", [MEMBERS, "cpuUs"], [STANDALONE, "cpuUs"], 1.5],
  ["busier member / both members", [MEMBERS, "busiestUs"], [MEMBERS, "cpuUs"], 0.55],
  ["1 shard / unsharded", [ONE_SHARD, "cpuUs"], [UNSHARDED, "cpuUs"], 1.03],
  ["2 shards / 1 shard", [TWO_SHARDS, "cpuUs"], [ONE_SHARD, "cpuUs"], 1.2],
  ["busiest member, 2 shards / 1 shard", [TWO_SHARDS, "busiestUs"], [ONE_SHARD, "busiestUs"], 0.6],
  ["forwarded / sent to the leader", [FORWARDED, "cpuUs"], [AT_LEADER, "cpuUs"], 2],
];

export function membersSection(
  costs: readonly Cost[],
  connections: number,
  { repetitions }: BenchOptions,
): BenchSection {
  const tables = [
    tableOf("Two members on one machine", RING_CASES, costs),
    tableOf("Strict shards", STRICT_CASES, costs),
  ];
  const method = `Each cell has the processor time of all processes for one operation in µs, the share of the busiest process, and thousands of operations per second. The figures are medians of ${repetitions} alternating runs, without \`--data\`. There are ${connections} connections, or ${connections} for each shard with Cluster clients. A Cluster connection sends whole pipelines to the owner of their keys.`;
  const shards =
    "Each shard has three members. Plain clients connect to the leader of the first shard. In the last two columns, all their keys have one hash tag, of the first or of the second shard.";
  return {
    tables,
    notes: [method, shards],
    goals: GOAL_COMMANDS.flatMap((command) => goalsOf(command, costs)),
  };
}

function tableOf(title: string, names: readonly string[], costs: readonly Cost[]): BenchTable {
  const rows = costs
    .filter(({ name }) => name === names[0])
    .map(({ command, depth }) => [
      command,
      `${depth}`,
      ...names.map((name) => cellOf(find(costs, name, command, depth)!)),
    ]);
  return { title, columns: ["operation", "pipeline", ...names], rows };
}

function cellOf({ name, cpuUs, busiestUs, perSecond }: Cost): string {
  const share = name === STANDALONE ? "" : `, ${Math.round((100 * busiestUs) / cpuUs)}%`;
  return `**${cpuUs.toFixed(cpuUs < 10 ? 2 : 1)}**${share}, ${Math.round(perSecond / 1000)} k/s`;
}

function goalsOf(command: string, costs: readonly Cost[]): Goal[] {
  const figure = ([name, field]: Figure) => find(costs, name, command, GOAL_DEPTH)?.[field];
  return GOALS.flatMap(([what, of, to, most]) => {
    const [above, below] = [figure(of), figure(to)];
    if (above === undefined || below === undefined) return [];
    return {
      what: `${command} at pipeline ${GOAL_DEPTH}, processor time: ${what}`,
      value: (above / below).toFixed(2),
      limit: `at most ${most}`,
      met: above / below <= most,
    };
  });
}

const find = (costs: readonly Cost[], name: string, command: string, depth: number) =>
  costs.find((one) => one.name === name && one.command === command && one.depth === depth);
