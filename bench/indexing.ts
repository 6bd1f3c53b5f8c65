// Measures what search indexes cost other commands: the time of writes, and the length of pauses.

import { setImmediate as nextTurn } from "node:timers/promises";
import { Redis } from "ioredis";
import { createNode } from "ringlet/node";
import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median, quantile } from "./quantile.ts";
import { KEYS, redisBenchmark } from "./redis-benchmark.ts";
import type { BenchSection } from "./section.ts";
import { startRinglet } from "./servers.ts";
import type { BenchTable } from "./table.ts";
import { DIMENSIONS, readVectorData } from "./vector-data.ts";

const WRITES = ["SET key:__rand_int__ value", "HSET hash:__rand_int__ field value"];
const WRITES_PER_RUN = 200_000;
const PIPELINE = 32;
/** Each picture gives two vectors. */
const HALF = DIMENSIONS / 2;
const VECTORS_PER_BATCH = 100;
const TURNS_PER_POLL = 100;

export async function indexingBench(
  processes: Processes,
  options: BenchOptions,
): Promise<BenchSection> {
  const tables = [await writesTable(processes, options), await slicesTable(options)];
  const note = "A turn counts with its duration or its processor time, whichever is shorter.";
  return { tables, notes: [note], goals: [] };
}

async function writesTable(processes: Processes, options: BenchOptions): Promise<BenchTable> {
  const server = await startRinglet(processes);
  const client = new Redis(server.port, "127.0.0.1");
  const cpuNs = async (command: string) => {
    const load = { command: [command], valueBytes: 1, pipeline: PIPELINE, keys: KEYS };
    const before = threadsCpuMicroseconds(server.pid);
    await redisBenchmark(processes, server.port, load, WRITES_PER_RUN);
    return ((threadsCpuMicroseconds(server.pid) - before) * 1000) / WRITES_PER_RUN;
  };
  const rows: string[][] = [];
  try {
    for (const command of WRITES) {
      await cpuNs(command);
      const [plain, indexed]: [number[], number[]] = [[], []];
      for (let turn = 0; turn < 3 * options.repetitions; turn++) {
        plain.push(await cpuNs(command));
        await client.call("FT.CREATE", ..."index PREFIX 1 doc: SCHEMA field TEXT".split(" "));
        // A query waits for the initial scan.
        await client.call("FT.SEARCH", "index", "*");
        indexed.push(await cpuNs(command));
        await client.call("FT.DROPINDEX", "index");
      }
      const speed = median(plain.map((ns, turn) => ns / indexed[turn]!));
      const times = [plain, indexed].map((all) => median(all).toFixed(0));
      rows.push([command.split(" ")[0]!, ...times, speed.toFixed(2)]);
    }
  } finally {
    client.disconnect();
    await server.stop();
  }
  const columns = ["command", "no index, ns", "index on other keys, ns", "speed"];
  return { title: "Processor time of writes that no index covers", columns, rows };
}

async function slicesTable({ quick }: BenchOptions): Promise<BenchTable> {
  const vectors = readVectorData(quick).vectors.flatMap(({ buffer }) =>
    [0, 1].map((half) => new Uint8Array(buffer, half * HALF * 4, HALF * 4)),
  );
  const node = await createNode();
  const isIndexed = async () =>
    /building_indexes:0.*unlinked_vectors:0/s.test(
      String(await node.execute(["INFO", "search"], { as: "text" })),
    );
  const turns: number[] = [];
  try {
    for (let from = 0; from < vectors.length; from += VECTORS_PER_BATCH) {
      const batch = vectors.slice(from, from + VECTORS_PER_BATCH);
      await Promise.all(batch.map((vector, i) => node.execute(["HSET", from + i, "v", vector])));
    }
    const field = `v VECTOR HNSW 6 TYPE FLOAT32 DIM ${HALF} DISTANCE_METRIC L2`;
    await node.execute(`FT.CREATE index SCHEMA ${field}`.split(" "));
    do {
      for (let turn = 0; turn < TURNS_PER_POLL; turn++) turns.push(await turnMs());
    } while (!(await isIndexed()));
  } finally {
    await node.close();
  }
  return {
    title: `Event loop turns while ${vectors.length} vectors of ${HALF} dimensions are indexed`,
    columns: ["turns", "median, ms", "p99, ms", "longest, ms"],
    rows: [
      [`${turns.length}`, ...[0.5, 0.99, 1].map((share) => quantile(turns, share).toFixed(1))],
    ],
  };
}

async function turnMs(): Promise<number> {
  const [start, usage] = [performance.now(), process.cpuUsage()];
  await nextTurn();
  const { user, system } = process.cpuUsage(usage);
  return Math.min(performance.now() - start, (user + system) / 1000);
}
