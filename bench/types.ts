// Compares a standalone node with Valkey on hashes, lists, sets, sorted sets, streams and bitmaps,
// using alternating runs of redis-benchmark.

import {
  type Comparison,
  compare,
  cpuCell,
  goalOf,
  isClientTheLimit,
  ratioCells,
  ratioOf,
} from "./comparison.ts";
import type { BenchOptions } from "./options.ts";
import { isInstalled, type Processes } from "./processes.ts";
import { KEYS, redisBenchmark } from "./redis-benchmark.ts";
import type { BenchSection, Goal } from "./section.ts";
import { startRedis, startRinglet } from "./servers.ts";

interface Row {
  readonly name: string;
  /** The command that loads data before the measurement. */
  readonly fill?: string;
  readonly commands: readonly string[];
  /** Minimum ratio at pipeline depth 128. If omitted, this benchmark sets no goal at that depth. */
  readonly deep?: number;
}

const RANDOM = "__rand_int__";
const FIELDS = Array.from({ length: 10 }, (_, i) => `field:${i} value`).join(" ");

/** Minimum ratio at pipeline depth 16. */
const SHALLOW = 1.2;
/**
 * Minimum ratio of GET and SET at pipeline depth 1, and the fraction of their ratio that all other
 * commands must reach.
 */
const SINGLE = 1;
const SINGLE_PART = 0.95;

/** The maximum run duration. With seven repetitions, the benchmark takes under eight minutes. */
const MOST_RUN_MS = 300;

/**
 * The string commands come first, because they are the baseline for the others at pipeline depth 1.
 */
const ROWS: readonly Row[] = [
  { name: "SET, 3 B", commands: [`SET key:${RANDOM} xxx`] },
  { name: "GET, 3 B", fill: `SET key:${RANDOM} xxx`, commands: [`GET key:${RANDOM}`] },
  { name: "HSET, 1 field", commands: [`HSET hash:${RANDOM} field value`], deep: 2 },
  {
    name: "HGET, 1 field",
    fill: `HSET hash:${RANDOM} field value`,
    commands: [`HGET hash:${RANDOM} field`],
    deep: 1.5,
  },
  {
    name: "HGETALL, 10 fields",
    fill: `HSET ten:${RANDOM} ${FIELDS}`,
    commands: [`HGETALL ten:${RANDOM}`],
    deep: 2,
  },
  { name: "SADD, one large set", commands: [`SADD set element:${RANDOM}`], deep: 2 },
  {
    name: "SISMEMBER, one large set",
    fill: `SADD set element:${RANDOM}`,
    commands: [`SISMEMBER set element:${RANDOM}`],
    deep: 2,
  },
  { name: "ZADD, one large set", commands: [`ZADD sorted ${RANDOM} member:${RANDOM}`], deep: 2 },
  {
    name: "ZSCORE, one large set",
    fill: `ZADD sorted ${RANDOM} member:${RANDOM}`,
    commands: [`ZSCORE sorted member:${RANDOM}`],
    deep: 1.5,
  },
  {
    name: "ZRANGEBYSCORE, 10 members",
    fill: `ZADD sorted ${RANDOM} member:${RANDOM}`,
    commands: [`ZRANGEBYSCORE sorted ${RANDOM} +inf LIMIT 0 10`],
    deep: 2,
  },
  {
    name: "ZADD, then ZPOPMIN",
    fill: `ZADD queue ${RANDOM} member:${RANDOM}`,
    commands: [`ZADD queue ${RANDOM} member:${RANDOM}`, "ZPOPMIN queue"],
    deep: 1.5,
  },
  { name: "LPUSH, then RPOP", commands: ["LPUSH list value", "RPOP list"], deep: 2 },
  {
    name: "LRANGE, 10 elements",
    fill: "RPUSH long value",
    commands: ["LRANGE long 0 9"],
    deep: 2,
  },
  { name: "XADD", commands: ["XADD stream * field value"], deep: 2 },
  { name: "SETBIT, strings of 88 B", commands: [`SETBIT bits:${RANDOM} 700 1`], deep: 2 },
];

export async function typesBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const peer = isInstalled("valkey-server") ? "valkey-server" : "redis-server";
  const rows: string[][] = [];
  const goals: Goal[] = [];
  const runMs = Math.min(options.runMs, MOST_RUN_MS);
  let ofStrings = Number.POSITIVE_INFINITY;
  for (const { name, fill, commands, deep } of ROWS) {
    const [redis, ringlet] = [await startRedis(processes, peer), await startRinglet(processes)];
    try {
      if (fill !== undefined) {
        const load = { command: [fill], valueBytes: 3, pipeline: 128, keys: KEYS };
        for (const { port } of [redis, ringlet]) {
          await redisBenchmark(processes, port, load, 5 * KEYS);
        }
      }
      // Warm up the JIT compiler.
      for (const { port } of [redis, ringlet]) {
        const load = { command: commands, valueBytes: 3, pipeline: 16, keys: KEYS };
        await redisBenchmark(processes, port, load, 3 * KEYS);
      }
      for (const pipeline of options.pipelines) {
        say(`types: ${name}, pipeline ${pipeline}`);
        const comparison = await compare(
          processes,
          { redis: { server: redis, others: [] }, ringlet: { server: ringlet, others: [] } },
          { command: commands, valueBytes: 3, pipeline },
          { ...options, runMs },
        );
        const isString = deep === undefined;
        const single = isString ? SINGLE : Number((ofStrings * SINGLE_PART).toFixed(2));
        if (isString && pipeline === 1) ofStrings = Math.min(ofStrings, ratioOf(comparison));
        const limits: Readonly<Record<number, number | undefined>> = {
          1: Number.isFinite(single) ? single : undefined,
          16: isString ? undefined : SHALLOW,
          128: deep,
        };
        const goal = goalOf(
          `${name}, pipeline ${pipeline}: throughput over ${peer}`,
          limits[pipeline],
          comparison,
        );
        if (goal !== undefined) goals.push(goal);
        rows.push(row(`${name}, P ${pipeline}`, comparison, goal));
      }
    } finally {
      await redis.stop();
      await ringlet.stop();
    }
  }
  const columns = [
    "",
    ...[`${peer} k/s`, "Ringlet k/s", "ratio", "goal", "range of ratios"],
    ...[`${peer} p50 / p99 ms`, "Ringlet p50 / p99 ms", `${peer} CPU µs`, "Ringlet CPU µs"],
  ];
  return {
    tables: [{ title: "Types of values", columns, rows }],
    goals,
    notes: [
      `redis-benchmark with 50 clients and ${KEYS} random numbers, ${options.repetitions} alternating repetitions, each of about ${runMs / 1000} s. Each row uses its own servers. Rows with two commands send both equally often, one after the other.`,
      "CPU: processor time of the server for each command, which other programs on the machine disturb least.",
      AT_LIMIT,
      "valkey-server is the peer where it is installed, redis-server elsewhere.",
    ],
  };
}

const AT_LIMIT =
  "† redis-benchmark used a full core against Ringlet, so the client limits this result.";

const markOf = ({ ringlet }: Comparison): string => (isClientTheLimit(ringlet) ? " †" : "");

function row(label: string, comparison: Comparison, goal: Goal | undefined): string[] {
  const { redis, ringlet } = comparison;
  return [
    label + markOf(comparison),
    ...ratioCells(comparison, goal),
    cpuCell(redis),
    cpuCell(ringlet),
  ];
}
