// Summarizes the measurements of cliffs.ts as ratios to Valkey, and compares them with the goals.

import { type BenchOptions, MODES, type Mode } from "./options.ts";
import { measuredBy, plainTable } from "./published.ts";
import { LEFT_OUT } from "./sample-commands.ts";
import type { BenchSection, Goal } from "./section.ts";
import type { BenchTable } from "./table.ts";
import { isTransaction, needsRoundTrips, type Workload } from "./workloads.ts";

export interface Row {
  readonly name: string;
  readonly mode: Mode;
  readonly depth: number;
  /** Undefined if a library sent the commands. */
  readonly workload?: Workload;
  /** The processor time of all processes per operation, in µs. */
  readonly times?: { readonly valkey: number; readonly ringlet: number };
  /** The reason why there are no times. */
  readonly error?: string;
}

/** The number of rows with the highest ratios that are published. */
export const WORST = 10;

const ratioOf = ({ times }: Row): number => (times ? times.ringlet / times.valkey : 0);

export const worstFirst = (rows: readonly Row[]): Row[] =>
  rows.toSorted((one, other) => ratioOf(other) - ratioOf(one));

const geometricMean = (rows: readonly Row[]): number =>
  Math.exp(rows.reduce((sum, row) => sum + Math.log(ratioOf(row)), 0) / rows.length);

/** Returns the rows at pipeline 16, and at pipeline 1 those that a cluster cannot pipeline. */
const pipelined = (rows: readonly Row[]): Row[] =>
  rows.filter(({ mode, depth, workload }) => {
    const isSerial = mode !== "standalone" && workload !== undefined && needsRoundTrips(workload);
    return depth === (isSerial ? 1 : 16);
  });

/** The first page of a SCAN at a quorum level does other work than Valkey's, so it is listed apart. */
const isQuorumScan = ({ mode, name }: Row): boolean => mode === "ring" && name === "SCAN";

const quorumScanNote = ({ times }: Row): string =>
  `These tables omit \`SCAN 0 COUNT 10\` in the ring, which takes ${times!.ringlet.toFixed(0)} µs instead of Valkey's ${times!.valkey.toFixed(0)} µs without pipelining. At a quorum level, the first pages of a scan compare 5,000 keys each between replicas, whatever their \`COUNT\`.`;

const worstPipelined = (rows: readonly Row[]): Row[] => worstFirst(pipelined(rows)).slice(0, 1);

const unpipelined = (rows: readonly Row[]): Row[] => rows.filter(({ depth }) => depth === 1);

const pipelinedWhere = (matches: (workload: Workload) => boolean) => (rows: readonly Row[]) =>
  pipelined(rows).filter(({ workload }) => workload !== undefined && matches(workload));

/** Each goal limits the geometric mean of some rows. */
const GOALS: readonly {
  readonly what: string;
  readonly select: (rows: readonly Row[]) => Row[];
  readonly limits: Readonly<Record<Mode, number>>;
}[] = [
  {
    what: "all operations",
    select: pipelined,
    limits: { standalone: 0.9, strict: 1.3, ring: 2.8 },
  },
  {
    what: "transactions without WATCH",
    select: pipelinedWhere(isTransaction),
    limits: { standalone: 1.5, strict: 1.2, ring: 3 },
  },
  {
    what: "notifications or tracking on",
    select: pipelinedWhere(({ setting }) => setting !== "plain"),
    limits: { standalone: 1.7, strict: 4, ring: 6 },
  },
  {
    what: "the worst operation",
    select: worstPipelined,
    limits: { standalone: 3, strict: 8, ring: 15 },
  },
  {
    what: "all operations at pipeline 1",
    select: unpipelined,
    limits: { standalone: 1.15, strict: 1.8, ring: 3 },
  },
];

export function sectionOf(
  rows: readonly Row[],
  connections: number,
  { modes, flags, commands }: BenchOptions,
): BenchSection {
  const timed = (mode: Mode) => rows.filter((row) => row.mode === mode && row.times);
  const measured = (mode: Mode) => timed(mode).filter((row) => !isQuorumScan(row));
  const goals: Goal[] = [];
  const means: BenchTable = {
    title: "Geometric means of the ratios to Valkey",
    columns: ["", ...modes],
    rows: GOALS.map(({ what, select, limits }) => [
      what,
      ...modes.map((mode) => {
        const mean = geometricMean(select(measured(mode)));
        if (Number.isNaN(mean)) return "-";
        const [value, limit, met] = [mean.toFixed(2), `≤ ${limits[mode]}`, mean <= limits[mode]];
        goals.push({ what: `${mode}, ${what}: over Valkey`, value, limit, met });
        return value;
      }),
    ]),
  };
  const worst = (title: string, select: (rows: readonly Row[]) => Row[]): BenchTable => {
    const lists = modes.map((mode) => worstFirst(select(measured(mode))));
    const cellOf = (row?: Row) => (row ? `${row.name}: ${ratioOf(row).toFixed(1)}` : "-");
    const cells = Array.from({ length: WORST }, (_, at) => lists.map((list) => cellOf(list[at])));
    return { title, columns: [...modes], rows: cells };
  };
  const summaries = [means, worst("The highest ratios at pipeline 16", pipelined)];
  const count = new Set(rows.map(({ name }) => name)).size;
  const method = `${count} operations run from ${connections} connections, on collections of ten items and values of 100 bytes: every command on keys that Valkey has, alone and in \`MULTI\`, common options, and the sequences of libraries. \`${LEFT_OUT}\` is left out, because it needs an LFU policy. A ratio is Ringlet's processor time over Valkey's, each in the cheapest of several alternating rounds after a warm-up. Three strict members, and a ring of three at \`DC_QUORUM\`, are compared with a Valkey primary and two replicas. Operations run at pipeline 16, except \`WATCH\` and blocking commands in clusters, which need a round trip between members each and count at pipeline 1.`;
  const failures = new Set(
    rows.flatMap(({ name, mode, error }) => (error ? `${name} (${mode}): \`${error}\`` : [])),
  );
  const failed = failures.size === 0 ? [] : [`Not measured: ${[...failures].join("; ")}.`];
  const omitted = unpipelined(timed("ring")).filter(isQuorumScan).map(quorumScanNote);
  const blocks = summaries.flatMap((one) => [`${one.title}:`, plainTable(one.columns, one.rows)]);
  const figures = (select: (rows: readonly Row[]) => Row[]) =>
    MODES.map((mode) => geometricMean(select(measured(mode))).toFixed(1));
  const readmeRows = {
    "about 450 operations in pipelines of 16, geometric mean": figures(pipelined),
    "the worst of these operations": figures(worstPipelined),
    "their mean without pipelining": figures(unpipelined),
  };
  return {
    tables: [
      ...summaries,
      worst("The highest ratios at pipeline 1", unpipelined),
      ...modes.map((mode) => everyRow(mode, timed(mode))),
    ],
    notes: [method, ...omitted, ...failed],
    goals,
    published: {
      name: "cliffs",
      text: [measuredBy("cliffs", flags) + method, ...blocks, ...omitted, ...failed].join("\n\n"),
      readmeRows: commands === undefined ? readmeRows : {},
    },
  };
}

const everyRow = (mode: Mode, rows: readonly Row[]): BenchTable => ({
  title: `Every operation, ${mode}`,
  columns: ["operation", "pipeline", "Valkey, µs", "Ringlet, µs", "ratio"],
  rows: worstFirst(rows).map((row) => [
    row.name,
    `${row.depth}`,
    ...[row.times!.valkey, row.times!.ringlet, ratioOf(row)].map((value) => value.toFixed(1)),
  ]),
});
