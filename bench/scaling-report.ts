// Turns the measurements of scaling.ts into tables and goals.

import type { BenchSection, Goal } from "./section.ts";
import type { BenchTable } from "./table.ts";

const CLIENT_NAMES = {
  plain: "plain",
  key: "plain, order by key",
  cluster: "Cluster",
  valkey: "Valkey Cluster",
} as const;
export type ClientKind = keyof typeof CLIENT_NAMES;

export interface Cell {
  readonly command: string;
  readonly kind: ClientKind;
  readonly members: number;
  readonly depth: number;
  /** The processor time of all members per command. */
  readonly cpuUs: number;
  /** The busiest member's share of that time, from 0 to 1. */
  readonly busiest: number;
}

export interface ScalingResults {
  readonly cells: readonly Cell[];
  /** The baseline's time for SET in µs, by the size of the ring that was measured just before. */
  readonly units: ReadonlyMap<number, number>;
  readonly hasValkey: boolean;
}

const GOAL_DEPTH = 16;
const GOAL_COLUMNS = ["", "ratio", "goal"];
/** The most that a command may cost, as a multiple of the baseline's SET. */
const LIMITS: readonly (readonly [ClientKind, number, Readonly<Record<string, number>>])[] = [
  [
    "plain",
    3,
    { EVALSHA: 17, "JSON.SET": 20, "MULTI of 2 commands": 23, "GET with notifications": 9 },
  ],
  ["plain", 6, { "MGET of 4 keys": 70 }],
  ["key", 6, { INCR: 9, HSET: 9, "MGET of 4 keys": 17, EVALSHA: 26 }],
  ["key", 12, { INCR: 13, HSET: 13, "MGET of 4 keys": 26, EVALSHA: 34 }],
];
/** The most that a Cluster client's command may cost on 12 members, relative to 3. */
const GROWTH_LIMITS = { SET: 2.5, INCR: 1.5, EVALSHA: 1.5 };

export function scalingSection(results: ScalingResults): BenchSection {
  const { cells, units, hasValkey } = results;
  const table = tableOf(cells);
  const method = [
    "Each cell is the processor time of all members for one command in µs, and the busiest member's share of it.",
    "The rings have three racks, and run with `--hash slot` at `DC_QUORUM`.",
    "Plain clients are 48 connections to one member. Cluster clients have 16 connections for each member, and each connection sends whole pipelines for its member's slots.",
    "The keys of `MGET` share a hash tag only for Cluster clients. `EVALSHA` runs a rate limiter of three commands, and the transaction is `INCR` and `EXPIRE`.",
    hasValkey
      ? "Valkey Cluster has the same number of processes, with two replicas for each shard, and does not wait for them."
      : "Valkey is not installed, so it was not measured.",
    "Each time is the lowest of several short runs, and includes the JIT compiler's threads.",
  ].join(" ");
  const unitTimes = [...units].map(([size, us]) => `${us.toFixed(2)} µs after the ring of ${size}`);
  const baseline =
    units.size === 0
      ? "Those that are multiples of the `SET` of release 0.2.0 need `--baseline`, and were not checked."
      : `The baseline is a ring of three of release 0.2.0. Its \`SET\` took ${unitTimes.join(", ")}.`;
  const goalsIntroduction = `The project's goals apply to pipeline ${GOAL_DEPTH}. ${baseline}`;
  const goals = goalsOf(results);
  const goalRows = goals.map(({ what, value, limit, met }) => [
    what,
    value,
    met ? limit : `${limit} missed`,
  ]);
  return {
    tables: [table, { title: "Goals for rings", columns: GOAL_COLUMNS, rows: goalRows }],
    goals,
    notes: [method, goalsIntroduction],
  };
}

const distinct = <K extends keyof Cell>(cells: readonly Cell[], field: K): Cell[K][] => [
  ...new Set(cells.map((cell) => cell[field])),
];

function find(
  cells: readonly Cell[],
  [command, kind, members, depth]: readonly [string, ClientKind, number, number],
): Cell | undefined {
  return cells.find(
    (cell) =>
      cell.command === command &&
      cell.kind === kind &&
      cell.members === members &&
      cell.depth === depth,
  );
}

const microseconds = (us: number): string => us.toFixed(us < 10 ? 1 : 0);

function tableOf(cells: readonly Cell[]): BenchTable {
  const places = distinct(cells, "depth").flatMap((depth) =>
    distinct(cells, "members").map((members) => [members, depth] as const),
  );
  const rows = distinct(cells, "command").flatMap((command) =>
    distinct(cells, "kind").flatMap((kind) => {
      const found = places.map((place) => find(cells, [command, kind, ...place]));
      if (found.includes(undefined)) return [];
      const texts = found.map(
        (cell) => `${microseconds(cell!.cpuUs)} (${Math.round(cell!.busiest * 100)}%)`,
      );
      return [[command, CLIENT_NAMES[kind], ...texts]];
    }),
  );
  const columns = places.map(([members, depth]) => `${members} members, pipeline ${depth}`);
  return { title: "Ring size", columns: ["command", "clients", ...columns], rows };
}

function goalsOf({ cells, units }: ScalingResults): Goal[] {
  const goals: Goal[] = [];
  const timeOf = (command: string, kind: ClientKind, members: number) =>
    find(cells, [command, kind, members, GOAL_DEPTH])?.cpuUs;
  const add = (what: string, us: number | undefined, unit: number | undefined, limit: number) => {
    if (us === undefined || unit === undefined) return;
    const ratio = us / unit;
    goals.push({ what, value: ratio.toFixed(2), limit: `≤ ${limit}`, met: ratio <= limit });
  };
  for (const [kind, members, limits] of LIMITS) {
    for (const [command, limit] of Object.entries(limits)) {
      const what = `${command}, ${CLIENT_NAMES[kind]}, ${members} members: over the baseline's SET`;
      add(what, timeOf(command, kind, members), units.get(members), limit);
    }
  }
  for (const [command, limit] of Object.entries(GROWTH_LIMITS)) {
    const what = `${command}, Cluster: 12 members over 3`;
    add(what, timeOf(command, "cluster", 12), timeOf(command, "cluster", 3), limit);
  }
  return goals;
}
