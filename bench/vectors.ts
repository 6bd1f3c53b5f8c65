// Compares the processor time of the vector index with hnswlib-node, usearch and Orama.

import type { BenchOptions } from "./options.ts";
import { median } from "./quantile.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { DIMENSIONS, readVectorData, type VectorData } from "./vector-data.ts";
import {
  HNSW,
  HnswlibVectors,
  K,
  oramaScan,
  RingletVectors,
  recallOf,
  smallestEf,
  usearchScan,
} from "./vector-engines.ts";

/** The least speeds, as multiples of the peer's. */
const GOALS = { insert: 1.5, query: 1.3, usearch: 1.5, Orama: 10 };
const INSERTS_PER_TURN = 1000;
const SCANS_PER_TURN = 5;
/** Uncounted scans, which warm up the JIT compiler. */
const WARM_UP_SCANS = 100;

/** The processor time of one operation in µs. */
interface Times {
  readonly ourUs: number;
  readonly peerUs: number;
}

interface Comparison extends Times {
  readonly what: string;
  readonly goal: number;
}

export async function vectorsBench({ quick, repetitions }: BenchOptions): Promise<BenchSection> {
  const data = readVectorData(quick);
  const comparisons = [
    ...(await compareGraphs(data, repetitions)),
    ...compareScans(data, repetitions),
  ];
  const goals = comparisons.map(goalOf);
  const table = {
    title: `Vector index: ${data.vectors.length} vectors of ${DIMENSIONS} dimensions`,
    columns: ["operation and peer", "Ringlet, µs", "peer, µs", "speed", "goal"],
    rows: comparisons.map(({ what, ourUs, peerUs }, i) => [
      what,
      ourUs.toFixed(0),
      peerUs.toFixed(0),
      goals[i]!.value,
      goalCell(goals[i]),
    ]),
  };
  const note = `Processor time of calls from JavaScript, for the ${K} nearest neighbors. The graphs use L2, M ${HNSW.m} and EF_CONSTRUCTION ${HNSW.efConstruction}. The scans use the cosine distance.`;
  return { tables: [table], notes: [note], goals };
}

async function compareGraphs(
  { vectors, queries }: VectorData,
  repetitions: number,
): Promise<Comparison[]> {
  const ours = new RingletVectors({ metric: "L2", hnsw: HNSW });
  const peer = new HnswlibVectors(vectors.length);
  const inserts = { what: "insert, hnswlib-node", goal: GOALS.insert, ourUs: 0, peerUs: 0 };
  for (let from = 0; from < vectors.length; from += INSERTS_PER_TURN) {
    const some = vectors.slice(from, from + INSERTS_PER_TURN);
    const arrays = some.map((vector) => Array.from(vector));
    inserts.ourUs += cpuUsOf(() => ours.add(some)) / vectors.length;
    inserts.peerUs += cpuUsOf(() => peer.add(arrays)) / vectors.length;
  }

  const truth = ours.search(queries, { policy: "scan" });
  const queryArrays = queries.map((query) => Array.from(query));
  const searchOurs = (efRuntime: number) => ours.search(queries, { efRuntime });
  const searchPeer = (ef: number) => peer.search(queryArrays, ef);
  const comparisons = [inserts];
  for (const recall of [0.95, 0.99]) {
    const ourEf = await smallestEf(searchOurs, truth, recall);
    const peerEf = await smallestEf(searchPeer, truth, recall);
    comparisons.push({
      what: `query at recall ${recall} (ef ${ourEf}), hnswlib-node (ef ${peerEf})`,
      goal: GOALS.query,
      ...alternate(
        () => searchOurs(ourEf),
        () => searchPeer(peerEf),
        queries.length,
        repetitions,
      ),
    });
  }
  return comparisons;
}

function compareScans(all: VectorData, repetitions: number): Comparison[] {
  const data = { ...all, queries: all.queries.slice(0, SCANS_PER_TURN) };
  const ours = new RingletVectors({ metric: "COSINE" });
  ours.add(data.vectors);
  ours.search(all.queries.slice(0, WARM_UP_SCANS));
  const scanOurs = () => ours.search(data.queries);
  const peers = [
    ["usearch", usearchScan],
    ["Orama", oramaScan],
  ] as const;
  return peers.map(([name, prepare]) => {
    const scanPeer = prepare(data);
    if (recallOf(scanPeer(), scanOurs()) < 1) throw new Error(`${name} finds other neighbors`);
    const times = alternate(scanOurs, scanPeer, data.queries.length, repetitions);
    return { what: `exact scan, ${name}`, goal: GOALS[name], ...times };
  });
}

/** Runs two functions in turns, and returns their median times for one of their `count` queries. */
function alternate(
  ours: () => unknown,
  peer: () => unknown,
  count: number,
  repetitions: number,
): Times {
  const turns = Array.from({ length: repetitions }, () => [cpuUsOf(ours), cpuUsOf(peer)] as const);
  return {
    ourUs: median(turns.map(([us]) => us)) / count,
    peerUs: median(turns.map(([, us]) => us)) / count,
  };
}

function cpuUsOf(work: () => unknown): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

function goalOf({ what, goal, ourUs, peerUs }: Comparison): Goal {
  const speed = peerUs / ourUs;
  return {
    what: `vector ${what}`,
    value: speed.toFixed(2),
    limit: `≥ ${goal}`,
    met: speed >= goal,
  };
}
