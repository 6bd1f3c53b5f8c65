// Compares the ranking and the processor time of FT.SEARCH with MiniSearch.

import { Redis } from "ioredis";
import { type Cranfield, meanNdcg, readCranfield, TOP } from "./cranfield.ts";
import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { requirePeer } from "./search-peers.ts";
import type { BenchSection, Goal } from "./section.ts";
import { startRinglet } from "./servers.ts";

const GOALS = { ndcg: 0.33, speed: 3 };
/** Uncounted runs of all questions, which warm up the JIT compiler. */
const WARM_UP_TURNS = 4;

interface Engine {
  readonly name: string;
  /** The process that does the work. */
  readonly pid: number;
  /** Returns the best documents that have any of the words. */
  search(words: readonly string[]): Promise<number[]>;
}

interface Result {
  readonly name: string;
  readonly queryUs: number[];
  ndcg: number;
}

type MiniSearch = new (options: {
  fields: string[];
}) => {
  addAll(documents: Cranfield["documents"]): void;
  search(query: string): { id: number }[];
};

export async function textSearchBench(
  processes: Processes,
  options: BenchOptions,
): Promise<BenchSection> {
  const data = readCranfield(options.cranfield);
  const peer = miniSearch(data);
  const server = await startRinglet(processes);
  const client = new Redis(server.port, "127.0.0.1", { protocol: 2 });
  try {
    const ours = await ringlet(client, server.pid, data);
    return report(await measure([ours, peer], data, options.repetitions));
  } finally {
    client.disconnect();
    await server.stop();
  }
}

async function ringlet(client: Redis, pid: number, { documents }: Cranfield): Promise<Engine> {
  await client.call("FT.CREATE", "text", "SCHEMA", "title", "TEXT", "body", "TEXT");
  await Promise.all(documents.map(({ id, ...fields }) => client.hset(`${id}`, fields)));
  const options = ["NOCONTENT", "LIMIT", 0, TOP, "DIALECT", 2];
  const search = async (words: readonly string[]) => {
    const reply = await client.call("FT.SEARCH", "text", words.join("|"), ...options);
    return (reply as string[]).slice(1).map(Number);
  };
  return { name: "Ringlet", pid, search };
}

function miniSearch({ documents }: Cranfield): Engine {
  const index = new (requirePeer<MiniSearch>("minisearch"))({ fields: ["title", "body"] });
  index.addAll(documents);
  const search = async (words: readonly string[]) =>
    index
      .search(words.join(" "))
      .slice(0, TOP)
      .map(({ id }) => id);
  return { name: "MiniSearch", pid: process.pid, search };
}

async function measure(
  engines: readonly Engine[],
  data: Cranfield,
  turns: number,
): Promise<Result[]> {
  const results = engines.map(({ name }): Result => ({ name, queryUs: [], ndcg: 0 }));
  for (let turn = -WARM_UP_TURNS; turn < turns; turn++) {
    for (const [i, { pid, search }] of engines.entries()) {
      const before = threadsCpuMicroseconds(pid);
      const rankings = await Promise.all(data.questions.map(({ words }) => search(words)));
      if (turn < 0) continue;
      results[i]!.queryUs.push((threadsCpuMicroseconds(pid) - before) / rankings.length);
      results[i]!.ndcg = meanNdcg(data, rankings);
    }
  }
  return results;
}

function report(results: readonly Result[]): BenchSection {
  const [ours, peer] = results as [Result, Result];
  const table = {
    title: "Text search: the Cranfield collection",
    columns: ["engine", `nDCG@${TOP}`, "query, µs"],
    rows: results.map(({ name, ndcg, queryUs }) => [
      name,
      ndcg.toFixed(3),
      median(queryUs).toFixed(0),
    ]),
  };
  const speed = median(peer.queryUs) / median(ours.queryUs);
  return {
    tables: [table],
    notes: [
      "Each query is the union of a question's words, and both engines use their default options. Ringlet's processor time is that of the server for whole pipelined commands. MiniSearch's is that of a function call.",
    ],
    goals: [
      atLeast(`text search, nDCG@${TOP}`, ours.ndcg, GOALS.ndcg),
      atLeast("text search, speed over MiniSearch", speed, GOALS.speed),
    ],
  };
}

function atLeast(what: string, value: number, least: number): Goal {
  return { what, value: value.toPrecision(3), limit: `≥ ${least}`, met: value >= least };
}
