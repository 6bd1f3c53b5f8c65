// Parses the flags of `npm run bench`.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";

/** The benchmarks, in the order in which they run. */
export const SECTIONS = [
  "overview",
  "application",
  "throughput",
  "types-memory",
  "programs",
  "large-values",
  "memory",
  "pause",
  "backup",
  "bulk",
  "cutover",
  "bucket",
  "durable",
  "ring",
  "scaling",
  "cliffs",
  "round-trips",
  "soak",
  "idle",
  "ring-size",
  "ring-version-1",
  "strict",
  "strict-pause",
  "strict-restart",
  "bloom",
  "ring-removals",
  "strict-away",
  "strict-failover",
  "client-failover",
  "one-url",
  "instance-calls",
  "members",
  "killed",
  "moving",
  "degraded",
  "proxy",
  "memcached",
  "gossip",
  "groups",
  "text-search",
  "vectors",
  "vector-recall",
  "vector-commands",
  "embedded",
  "adapters",
  "first-use",
  "feeds",
  "offline-rebase",
  "local-storage",
  "http",
  "web-socket",
  "replica",
  "worker-start",
  "cache",
  "codec",
  "resp",
  "hash",
  "aes",
] as const;
export type SectionName = (typeof SECTIONS)[number];

const DEGRADED_ROWS = [
  "ring-150",
  "ring-700",
  "ring-throttled",
  "strict-150",
  "strict-700",
  "strict-throttled",
  "ring-overload",
  "strict-overload",
  "small-cut",
  "cut",
  "wipe",
  "fill",
  "expire",
] as const;
export type DegradedRow = (typeof DEGRADED_ROWS)[number];

export const MODES = ["standalone", "strict", "ring"] as const;
export type Mode = (typeof MODES)[number];

const FAILOVER_TARGETS = [
  "standalone",
  "valkey-standalone",
  "strict",
  "ring",
  "valkey",
  "valkey-colocated",
  "shards",
  "members",
] as const;
const DEFAULT_FAILOVER_TARGETS = FAILOVER_TARGETS.slice(0, 5);
export type FailoverTarget = (typeof FAILOVER_TARGETS)[number];
const FAILOVER_EVENTS = ["restart", "kill", "freeze"] as const;
export type FailoverEvent = (typeof FAILOVER_EVENTS)[number];
const CLIENTS = ["ioredis-5", "ioredis-6", "node-redis", "redis-py", "go-redis"] as const;
export type ClientName = (typeof CLIENTS)[number];
const CLIENT_MODES = ["plain", "sentinel", "cluster"] as const;
export type ClientMode = (typeof CLIENT_MODES)[number];
const CLIENT_SETTINGS = ["default", "recommended"] as const;
export type ClientSettings = (typeof CLIENT_SETTINGS)[number];

/** What the part "client-failover" measures. */
export interface FailoverOptions {
  readonly targets: readonly FailoverTarget[];
  readonly events: readonly FailoverEvent[];
  readonly clients: readonly ClientName[];
  readonly modes: readonly ClientMode[];
  /** Undefined selects the default settings for a single server, and otherwise the recommended. */
  readonly settings: ClientSettings | undefined;
  /** The number of runs of each event. */
  readonly runs: number;
}

const LARGE_VALUE_SETUPS = ["disk", "memory", "tls", "secret", "follower"] as const;
export type LargeValueSetup = (typeof LARGE_VALUE_SETUPS)[number];

/** The cases that the part "large-values" measures. */
export interface LargeValueOptions {
  readonly setups: readonly LargeValueSetup[];
  /** The value sizes, in bytes. */
  readonly sizes: readonly number[];
  /** The data that one run writes, and the number of runs. */
  readonly megabytes: number;
  readonly runs: number;
}

export interface BenchOptions {
  readonly sections: readonly SectionName[];
  /** Alternating repetitions of each throughput measurement. */
  readonly repetitions: number;
  /** Repetitions of the long measurements: memory, pauses, and passes of application traffic. */
  readonly fills: number;
  /** The duration of one throughput measurement, in ms. */
  readonly runMs: number;
  readonly valueBytes: readonly number[];
  readonly pipelines: readonly number[];
  /** The number of keys inserted while pauses are measured. */
  readonly pauseKeys: number;
  /** The numbers of keys with which BGSAVE, imports and exports are measured. */
  readonly backupKeys: readonly number[];
  /** The ring sizes, or undefined for the defaults of each part. */
  readonly members: readonly number[] | undefined;
  /** The upper-case names of the commands to measure, or undefined for all. */
  readonly commands: readonly string[] | undefined;
  readonly modes: readonly Mode[];
  /** A built checkout whose SET is the unit of the goals for rings. */
  readonly baseline: string | undefined;
  /** The folder with the Cranfield collection. */
  readonly cranfield: string | undefined;
  /** The rows of the part "degraded", the duration of its overload, and its amount of data. */
  readonly rows: readonly DegradedRow[];
  readonly overloadSeconds: number;
  readonly megabytes: number;
  /** The amounts of data in the part "bucket", and whether its store is MinIO or a directory. */
  readonly homeMegabytes: readonly number[];
  readonly minio: boolean;
  readonly failover: FailoverOptions;
  readonly largeValues: LargeValueOptions;
  /** The amount of data and the value sizes in the part "strict-restart". */
  readonly restart: Pick<LargeValueOptions, "megabytes" | "sizes">;
  /** Whether to use fewer and shorter runs. */
  readonly quick: boolean;
  /** Whether to write the results to the documentation. */
  readonly publish: boolean;
  /** The flags that affect the results, as the documentation quotes them. */
  readonly flags: readonly string[];
}

/** Thrown for an invalid command line. The message lists the valid options. */
export class BenchUsageError extends Error {}

export const USAGE = `npm run bench -- [flags]
  --quick                 fewer and shorter runs
  --only <names>          runs only these parts, separated by commas: ${SECTIONS.join(", ")}
  --reps <number>         alternating repetitions (default 7, and 1 in client-failover, one-url and large-values)
  --sizes <bytes>         value sizes (default 3,100,1024,16384, of which a ring uses 3 and 1024; 100000,1000000,10000000 in large-values; 1000 in strict-restart)
  --pipelines <numbers>   pipeline depths (default 1,16,128)
  --members <numbers>     ring sizes for scaling (default 3,6,12) and ring-size (default 12,48,96)
  --commands <names>      measures only these commands in scaling, cliffs, large-values and members
  --modes <names>         measures only these modes in application, bulk, cliffs, large-values, round-trips and soak: ${MODES.join(", ")}
  --baseline <folder>     a built checkout of release 0.2.0, whose SET is the unit of the goals of scaling
  --cranfield <folder>    the Cranfield collection, for text-search
  --rows <names>          measures only these rows of degraded: ${DEGRADED_ROWS.join(", ")}
  --overload <seconds>    the duration of each overload in degraded (default 300)
  --megabytes <number>    the data for cut, wipe and fill in degraded (default 40; small-cut uses a tenth), for a run of large-values (default 300), and for strict-restart (default 600)
  --setups <names>        measures only these setups in large-values: ${LARGE_VALUE_SETUPS.join(", ")}
  --home-sizes <MB>       the amounts of data in bucket (default 100)
  --minio                 runs bucket against build/minio/bin/minio instead of a directory
  --targets <names>       the servers in client-failover (default ${DEFAULT_FAILOVER_TARGETS.join(",")}; also ${FAILOVER_TARGETS.slice(DEFAULT_FAILOVER_TARGETS.length).join(", ")})
  --events <names>        measures only these events in client-failover: ${FAILOVER_EVENTS.join(", ")}
  --clients <names>       measures only these clients in client-failover and one-url: ${CLIENTS.join(", ")}
  --client-modes <names>  measures only these modes of the clients: ${CLIENT_MODES.join(", ")}
  --settings <name>       the settings of the clients: default or recommended (default: recommended, except with a single server)
  --publish               updates the tables of README.md, docs/reference/performance.md and bench/README.md
The results are written to build/RESULTS.md.
`;

export function readOptions(args: readonly string[]): BenchOptions | "help" {
  const values = parse(args);
  if (values.help) return "help";
  const { only, reps, sizes, pipelines, quick = false, publish = false } = values;
  const repetitions = reps === undefined ? (quick ? 3 : 7) : wholeNumber("reps", reps);
  return {
    sections:
      only === undefined ? SECTIONS : only.split(",").map(oneOf(SECTIONS, "--only: no benchmark")),
    repetitions,
    fills: Math.min(repetitions, quick ? 1 : 3),
    runMs: quick ? 1100 : 2500,
    valueBytes: wholeNumbers("sizes", sizes ?? (quick ? "3,1024" : "3,100,1024,16384")),
    pipelines: wholeNumbers("pipelines", pipelines ?? "1,16,128"),
    backupKeys: quick ? [1_000_000] : [1_000_000, 10_000_000],
    pauseKeys: quick ? 1_000_000 : 5_000_000,
    members: values.members === undefined ? undefined : ringSizes(values.members),
    commands: values.commands?.toUpperCase().split(","),
    modes: values.modes?.split(",").map(oneOf(MODES, "--modes: no mode")) ?? MODES,
    baseline: values.baseline === undefined ? undefined : builtTree(values.baseline),
    cranfield: values.cranfield,
    rows: values.rows?.split(",").map(oneOf(DEGRADED_ROWS, "--rows: no row")) ?? DEGRADED_ROWS,
    overloadSeconds: wholeNumber("overload", values.overload ?? (quick ? "20" : "300")),
    megabytes: wholeNumber("megabytes", values.megabytes ?? "40"),
    homeMegabytes: wholeNumbers("home-sizes", values["home-sizes"] ?? "100"),
    minio: values.minio ?? false,
    failover: failoverOptions(values),
    largeValues: largeValueOptions(values),
    restart: {
      megabytes: wholeNumber("megabytes", values.megabytes ?? (quick ? "100" : "600")),
      sizes: wholeNumbers("sizes", sizes ?? "1000"),
    },
    quick,
    publish,
    flags: Object.entries(values).flatMap(([name, value]) => {
      if (name === "only" || name === "publish") return [];
      if (name === "baseline" || name === "cranfield") return `--${name} <folder>`;
      return value === true ? `--${name}` : `--${name} ${value}`;
    }),
  };
}

function largeValueOptions(values: ReturnType<typeof parse>): LargeValueOptions {
  const { setups, sizes, megabytes, reps, quick } = values;
  return {
    setups:
      setups?.split(",").map(oneOf(LARGE_VALUE_SETUPS, "--setups: no setup")) ?? LARGE_VALUE_SETUPS,
    sizes: wholeNumbers("sizes", sizes ?? "100000,1000000,10000000"),
    megabytes: wholeNumber("megabytes", megabytes ?? (quick ? "100" : "300")),
    runs: wholeNumber("reps", reps ?? "1"),
  };
}

function failoverOptions(values: ReturnType<typeof parse>): FailoverOptions {
  const { targets, events, clients, "client-modes": modes, settings, reps } = values;
  return {
    targets:
      targets?.split(",").map(oneOf(FAILOVER_TARGETS, "--targets: no target")) ??
      DEFAULT_FAILOVER_TARGETS,
    events: events?.split(",").map(oneOf(FAILOVER_EVENTS, "--events: no event")) ?? FAILOVER_EVENTS,
    clients: clients?.split(",").map(oneOf(CLIENTS, "--clients: no client")) ?? CLIENTS,
    modes: modes?.split(",").map(oneOf(CLIENT_MODES, "--client-modes: no mode")) ?? CLIENT_MODES,
    settings:
      settings === undefined
        ? undefined
        : oneOf(CLIENT_SETTINGS, "--settings: no settings")(settings),
    runs: wholeNumber("reps", reps ?? "1"),
  };
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      options: {
        help: { type: "boolean", short: "h" },
        quick: { type: "boolean" },
        publish: { type: "boolean" },
        only: { type: "string" },
        members: { type: "string" },
        commands: { type: "string" },
        modes: { type: "string" },
        baseline: { type: "string" },
        cranfield: { type: "string" },
        rows: { type: "string" },
        overload: { type: "string" },
        megabytes: { type: "string" },
        "home-sizes": { type: "string" },
        minio: { type: "boolean" },
        targets: { type: "string" },
        events: { type: "string" },
        clients: { type: "string" },
        "client-modes": { type: "string" },
        settings: { type: "string" },
        reps: { type: "string" },
        setups: { type: "string" },
        sizes: { type: "string" },
        pipelines: { type: "string" },
      },
    }).values;
  } catch (error) {
    throw new BenchUsageError(`${(error as Error).message.split(".")[0]}\n${USAGE}`);
  }
}

/** Returns a function that accepts only the `known` names. */
function oneOf<Name extends string>(known: readonly Name[], refusal: string) {
  return (name: string): Name => {
    if (known.includes(name as Name)) return name as Name;
    throw new BenchUsageError(`${refusal} ${name}; there are ${known.join(", ")}`);
  };
}

function ringSizes(text: string): number[] {
  const sizes = wholeNumbers("members", text);
  if (sizes.every((size) => size % 3 === 0)) return sizes;
  throw new BenchUsageError(`--members cannot be ${text}: give multiples of 3, for three racks`);
}

function builtTree(folder: string): string {
  if (existsSync(join(folder, "dist/cli/main.js"))) return folder;
  throw new BenchUsageError(
    `--baseline: ${folder} has no dist/cli/main.js; run npm run build there`,
  );
}

function wholeNumbers(flag: string, text: string): number[] {
  return text.split(",").map((part) => wholeNumber(flag, part));
}

function wholeNumber(flag: string, text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new BenchUsageError(`--${flag} cannot be ${text}: give whole numbers above 0`);
}
