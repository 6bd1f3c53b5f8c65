// Compares strict databases with redis-server, Valkey and a ring, in alternating runs. All replicas
// and the client share this machine, and clients connect to the leader.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inTurns, type Result, type Side, warmUp } from "./in-turns.ts";
import type { BenchOptions } from "./options.ts";
import { isInstalled, type Processes } from "./processes.ts";
import { KEYS, type Load } from "./redis-benchmark.ts";
import { withRing } from "./ring-servers.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { REPLICATED, startRedis, withReplicatedRedis } from "./servers.ts";
import { leaderFirst, STRICT_RACKS } from "./strict-members.ts";
import type { BenchTable } from "./table.ts";

const KEY = "key:__rand_int__";
type Limits = Readonly<Record<number, number>>;
const WRITES: Limits = { 1: 0.6, 16: 0.9, 128: 1.2 };
const READS: Limits = { 1: 0.85, 16: 1.1, 128: 2.2 };
const SYNCED: Limits = { 1: 0.4, 16: 0.6, 128: 1 };

interface Row {
  readonly name: string;
  readonly command: Load["command"];
  readonly limits: Limits;
  /** Whether to measure a ring too. Set for the commands that rings run about as fast as SET. */
  readonly isForRings?: boolean;
}

const ROWS: readonly Row[] = [
  { name: "SET", command: "SET", limits: WRITES, isForRings: true },
  { name: "INCR", command: [`INCR counter:__rand_int__`], limits: WRITES },
  { name: "SET NX", command: [`SET ${KEY} xxx NX`], limits: WRITES },
  { name: "HSET", command: [`HSET hash:__rand_int__ field xxx`], limits: WRITES },
  { name: "ZADD", command: [`ZADD scores __rand_int__ element:__rand_int__`], limits: WRITES },
  { name: "LPUSH", command: [`LPUSH list:__rand_int__ xxx`], limits: WRITES },
  { name: "GET", command: "GET", limits: READS, isForRings: true },
];

/** There are many rows and servers. With runs of this length, the benchmark takes ten minutes. */
const LONGEST_RUN_MS = 500;

export async function strictBench(
  processes: Processes,
  given: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const options = { ...given, runMs: Math.min(given.runMs, LONGEST_RUN_MS) };
  const goals: Goal[] = [];
  const rows = options.quick ? ROWS.filter(({ name }) => /^(SET|INCR|GET)$/.test(name)) : ROWS;
  const inMemory = await withSides(processes, undefined, (sides) =>
    measureAll(processes, sides, { options, rows, goals, say, what: "in memory" }),
  );
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  try {
    const [first] = ROWS;
    const synced = await withSides(processes, folder, (sides) =>
      measureAll(processes, sides, {
        options,
        goals,
        say,
        what: "synced",
        rows: [{ ...first!, limits: SYNCED, isForRings: false }],
      }),
    );
    return { tables: [inMemory, synced], goals, notes: notes(options) };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Starts all servers, runs `work`, and stops them. If `folder` is given, the servers persist their
 * data there and sync before each reply.
 */
async function withSides<T>(
  processes: Processes,
  folder: string | undefined,
  work: (sides: readonly Side[]) => Promise<T>,
): Promise<T> {
  const flags =
    folder === undefined ? [] : ["--appendonly", "yes", "--appendfsync", "always", "--dir", folder];
  const programs = ["redis-server", "valkey-server"].filter(isInstalled);
  const plain: Side[] = [];
  try {
    for (const program of folder === undefined ? programs : programs.slice(0, 1)) {
      plain.push({ name: program, servers: [await startRedis(processes, program, flags)] });
    }
    const dataOf = folder === undefined ? {} : { dataOf: (i: number) => join(folder, `node${i}`) };
    const shape = { racks: STRICT_RACKS, level: "dc_quorum" };
    return await withRing(
      processes,
      { ...shape, ...dataOf, flags: ["--strict", "all"] },
      (strict) =>
        withRing(processes, shape, async (ring) => {
          const sides = [{ name: "strict", servers: await leaderFirst(strict) }, ...plain];
          if (folder !== undefined) return work(sides);
          return withReplicatedRedis(processes, (servers) =>
            work([...sides, { name: "ring", servers: ring }, { name: REPLICATED, servers }]),
          );
        }),
    );
  } finally {
    for (const { servers } of plain) for (const server of servers) await server.stop();
  }
}

interface Measuring {
  readonly options: BenchOptions;
  readonly rows: readonly Row[];
  readonly goals: Goal[];
  readonly say: (line: string) => void;
  readonly what: string;
}

async function measureAll(
  processes: Processes,
  sides: readonly Side[],
  { options, rows, goals, say, what }: Measuring,
): Promise<BenchTable> {
  const cells: string[][] = [];
  say(`strict: warming up, ${what}`);
  await warmUp(processes, sides, what === "synced" ? 0.1 : 1);
  for (const { name, command, limits, isForRings } of rows) {
    for (const pipeline of options.pipelines) {
      say(`strict: ${name}, ${what}, pipeline ${pipeline}`);
      const load = { command, pipeline, valueBytes: 3, keys: KEYS };
      const measured = sides.filter((side) => side.name !== "ring" || isForRings === true);
      const results = await inTurns(processes, measured, load, options);
      const strict = results.get("strict")!;
      const ratio = strict.perSecond / results.get("redis-server")!.perSecond;
      const replicated = results.get(REPLICATED);
      const limit = limits[pipeline];
      const goal =
        limit === undefined
          ? undefined
          : {
              what: `${name}, ${what}, pipeline ${pipeline}: strict databases over redis-server`,
              value: ratio.toFixed(2),
              limit: `≥ ${limit}`,
              met: ratio >= limit,
            };
      if (goal !== undefined) goals.push(goal);
      const rate = (side: string): string => {
        const result = results.get(side);
        return result === undefined ? "-" : (result.perSecond / 1000).toFixed(1);
      };
      const cpu = (result: Result) => result.cpuUs.map((us) => us.toFixed(2)).join(", ");
      cells.push([
        ...[`${name}, P ${pipeline}`, rate("redis-server"), rate("valkey-server"), rate("ring")],
        ...[rate("strict"), ratio.toFixed(2), goalCell(goal)],
        ...[cpu(results.get("redis-server")!), cpu(strict)],
        replicated === undefined ? "-" : (strict.perSecond / replicated.perSecond).toFixed(2),
      ]);
    }
  }
  return {
    title: `Strict databases of three members, ${what}`,
    columns: [
      ...[
        "",
        "redis-server k/s",
        "Valkey k/s",
        "ring k/s",
        "strict k/s",
        "strict over redis-server",
      ],
      ...["goal", "redis-server CPU µs", "leader, followers CPU µs"],
      `strict over ${REPLICATED}`,
    ],
    rows: cells,
  };
}

const notes = ({ repetitions, runMs }: BenchOptions): string[] => [
  `Three members in three racks with --strict all, a redis-server, one with two replicas, a valkey-server where it is installed, and a ring of three at DC_QUORUM, all on this machine and all running. redis-benchmark with 50 clients talks to one of them at a time, in strict databases to the leader: ${repetitions} alternating repetitions, each of about ${runMs / 1000} s, after one warm-up run, and more warm-up runs before the first row. Every value is a median.`,
  "Synced: redis-server with appendfsync always, and the members with --data. CPU is user and system time per command, of each process.",
];
