// Compares whole commands: FT.SEARCH with KNN on a Ringlet server, and VSIM on Redis 8.8.

import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Redis } from "ioredis";
import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import { MissingProgramError, type Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import type { BenchSection } from "./section.ts";
import { type Server, startRedis, startRinglet } from "./servers.ts";
import { DIMENSIONS, readVectorData, type VectorData } from "./vector-data.ts";
import { type Answers, K, RingletVectors, smallestEf } from "./vector-engines.ts";

const REDIS = fileURLToPath(new URL("../redis-8.8/bin/redis-server", import.meta.url));
const PIPELINE = 50;
/** Uncounted runs of all queries, which warm up the JIT compiler. */
const WARM_UP_TURNS = 10;
const POLL_MS = 200;

/** The commands of one server. The key or name of a vector is its position in the data. */
interface Commands {
  add(client: Redis, id: number, vector: Buffer): Promise<unknown>;
  search(client: Redis, query: Buffer, ef: number): Promise<unknown[]>;
}

const FT_SEARCH: Commands = {
  add: (client, id, vector) => client.hset(`${id}`, "v", vector),
  async search(client, query, ef) {
    const knn = `*=>[KNN ${K} @v $q EF_RUNTIME ${ef}]`;
    const reply = await client.call(
      "FT.SEARCH",
      "index",
      knn,
      "NOCONTENT",
      "PARAMS",
      2,
      "q",
      query,
      "DIALECT",
      2,
    );
    return (reply as unknown[]).slice(1);
  },
};

/** VSIM runs on the main thread here, which saves it the cost of starting a thread per query. */
function vectorSet(quantization: "Q8" | "NOQUANT"): Commands {
  const key = quantization;
  return {
    add: (client, id, vector) => client.call("VADD", key, "FP32", vector, id, quantization),
    search: async (client, query, ef) =>
      (await client.call(
        "VSIM",
        key,
        "FP32",
        query,
        "COUNT",
        K,
        "EF",
        ef,
        "NOTHREAD",
      )) as unknown[],
  };
}

export async function vectorCommandsBench(
  processes: Processes,
  { quick, repetitions }: BenchOptions,
): Promise<BenchSection> {
  if (!existsSync(REDIS)) throw new MissingProgramError(`${REDIS} is missing. .ci/run installs it`);
  const data = readVectorData(quick);
  const ours = new Side(await startRinglet(processes), FT_SEARCH, data);
  const redis = await startRedis(processes, REDIS);
  // The default quantization of a vector set is faster, but limits its recall.
  const peers = [
    { recall: 0.95, name: "Q8", side: new Side(redis, vectorSet("Q8"), data) },
    { recall: 0.99, name: "NOQUANT", side: new Side(redis, vectorSet("NOQUANT"), data) },
  ];
  try {
    const truth = exactAnswers(data);
    const ourInsertUs = await ours.cpuUs(data.vectors.length, () => buildIndex(ours));
    const rows: string[][] = [];
    for (const { recall, name, side } of peers) {
      const insertUs = await side.cpuUs(data.vectors.length, () => side.fill());
      const queryUs = await compareQueries([ours, side], truth, recall, repetitions);
      rows.push(
        row(`HSET and VADD ${name}`, [ourInsertUs, insertUs]),
        row(`FT.SEARCH and VSIM ${name}, recall ${recall}`, queryUs),
      );
    }
    const title = `Vector commands: ${data.vectors.length} vectors of ${DIMENSIONS} dimensions`;
    const columns = ["commands", "Ringlet, µs", "Redis 8.8, µs", "speed"];
    const note = `Processor time of the servers, with the cosine distance and pipelines of ${PIPELINE} commands.`;
    return { tables: [{ title, columns, rows }], notes: [note], goals: [] };
  } finally {
    for (const { client } of [ours, ...peers.map(({ side }) => side)]) client.disconnect();
    await Promise.all([ours.server.stop(), redis.stop()]);
  }
}

function exactAnswers({ vectors, queries }: VectorData): Answers {
  const flat = new RingletVectors({ metric: "COSINE" });
  flat.add(vectors);
  return flat.search(queries);
}

/** Creates and fills the index, and waits until all vectors are linked. */
async function buildIndex(side: Side): Promise<void> {
  const schema = `SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM ${DIMENSIONS} DISTANCE_METRIC COSINE`;
  await side.client.call("FT.CREATE", "index", ...schema.split(" "));
  await side.fill();
  for (;;) {
    const info = (await side.client.call("FT.INFO", "index")) as unknown[];
    if (Number(info[info.indexOf("unlinked_vectors") + 1]) === 0) return;
    await sleep(POLL_MS);
  }
}

/** Returns the median time of a query on each side, at the smallest ef that reaches the recall. */
async function compareQueries(
  sides: readonly Side[],
  truth: Answers,
  recall: number,
  repetitions: number,
): Promise<number[]> {
  const runs: { side: Side; ef: number; times: number[] }[] = [];
  for (const side of sides) {
    runs.push({ side, ef: await smallestEf((ef) => side.search(ef), truth, recall), times: [] });
  }
  for (let turn = 0; turn < WARM_UP_TURNS + repetitions; turn++) {
    for (const { side, ef, times } of runs)
      times.push(await side.cpuUs(truth.length, () => side.search(ef)));
  }
  return runs.map(({ times }) => median(times.slice(WARM_UP_TURNS)));
}

function row(name: string, [ourUs, peerUs]: readonly number[]): string[] {
  return [name, ourUs!.toFixed(0), peerUs!.toFixed(0), (peerUs! / ourUs!).toFixed(2)];
}

/** A connection to one index or vector set. */
class Side {
  readonly server: Server;
  readonly client: Redis;
  readonly #commands: Commands;
  readonly #data: VectorData;

  constructor(server: Server, commands: Commands, data: VectorData) {
    this.server = server;
    this.client = new Redis(server.port, "127.0.0.1", { protocol: 2 });
    this.#commands = commands;
    this.#data = data;
  }

  fill(): Promise<unknown> {
    return pipelined(this.#data.vectors, (vector, id) =>
      this.#commands.add(this.client, id, vector),
    );
  }

  async search(ef: number): Promise<Answers> {
    const replies = await pipelined(this.#data.queries, (query) =>
      this.#commands.search(this.client, query, ef),
    );
    return replies.map((names) => names.map(Number));
  }

  /** Returns the server's processor time for one of the `count` commands that `work` sends. */
  async cpuUs(count: number, work: () => Promise<unknown>): Promise<number> {
    const before = threadsCpuMicroseconds(this.server.pid);
    await work();
    return (threadsCpuMicroseconds(this.server.pid) - before) / count;
  }
}

async function pipelined<Reply>(
  vectors: readonly Float32Array[],
  send: (vector: Buffer, position: number) => Promise<Reply>,
): Promise<Reply[]> {
  const replies: Reply[] = [];
  for (let from = 0; from < vectors.length; from += PIPELINE) {
    const some = vectors.slice(from, from + PIPELINE);
    replies.push(
      ...(await Promise.all(some.map(({ buffer }, i) => send(Buffer.from(buffer), from + i)))),
    );
  }
  return replies;
}
