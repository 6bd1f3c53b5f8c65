// Measures the recall of an HNSW index with filters, and after its vectors have been replaced.

import type { VectorSearch } from "../dist/search/vector/vector-index.js";
import type { BenchOptions } from "./options.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { readVectorData } from "./vector-data.ts";
import { HNSW, RingletVectors, recallOf } from "./vector-engines.ts";

/** The most recall that may be lost compared with a fresh index without a filter. */
const MAX_LOSS = 0.01;
const EFS = [10, 30];
const TURNOVERS = 4;

const FILTERS: Record<string, (id: number, pictureClass: number) => boolean> = {
  "a scattered 50%": (id) => id % 2 === 0,
  "a scattered 20%": (id) => id % 5 === 0,
  "a scattered 1%": (id) => id % 100 === 0,
  "nine classes of ten": (_, pictureClass) => pictureClass !== 1,
  "five classes of ten": (_, pictureClass) => pictureClass < 5,
  "two classes of ten": (_, pictureClass) => pictureClass < 2,
};

export async function vectorRecallBench({ quick }: BenchOptions): Promise<BenchSection> {
  const { vectors, classes, queries } = readVectorData(quick);
  const ours = new RingletVectors({ metric: "L2", hnsw: HNSW });
  const ids = ours.add(vectors);
  const measure = (options: VectorSearch = {}) => {
    const truth = ours.search(queries, { ...options, policy: "scan" });
    return EFS.map((efRuntime) => recallOf(ours.search(queries, { ...options, efRuntime }), truth));
  };

  const fresh = measure();
  const cases = new Map<string, number[]>();
  for (const [name, accept] of Object.entries(FILTERS)) {
    const allowed = bitmapOf(ids.filter((id) => accept(id, classes[id]!)));
    cases.set(`with a filter for ${name}`, measure({ allowed }));
  }
  for (let turnover = 0; turnover < TURNOVERS; turnover++) replaceAll(ours, vectors, ids);
  cases.set(`after all vectors were replaced ${TURNOVERS} times`, measure());

  const goals = [...cases].map(([name, recalls]) => goalOf(name, recalls, fresh));
  const cells = (recalls: number[]) => recalls.map((recall) => recall.toFixed(3));
  const table = {
    title: `Recall of an HNSW index of ${vectors.length} vectors`,
    columns: ["index", ...EFS.map((ef) => `EF_RUNTIME ${ef}`), "loss"],
    rows: [
      ["fresh", ...cells(fresh), goalCell(undefined)],
      ...[...cases].map(([name, recalls], i) => [name, ...cells(recalls), goalCell(goals[i])]),
    ],
  };
  return { tables: [table], notes: [], goals };
}

/**
 * Removes and adds all vectors, a fifth at a time. The graph is repaired before a vector returns,
 * so a new node gets no help from its predecessor.
 */
function replaceAll(ours: RingletVectors, vectors: readonly Float32Array[], ids: number[]): void {
  const count = vectors.length / 5;
  for (let from = 0; from < vectors.length; from += count) {
    for (const id of ids.splice(0, count)) ours.index.remove(id);
    ids.push(...ours.add(vectors.slice(from, from + count)));
  }
}

function bitmapOf(ascendingIds: readonly number[]): VectorSearch["allowed"] {
  const bits = new Uint32Array((ascendingIds.at(-1)! >> 5) + 1);
  for (const id of ascendingIds) bits[id >> 5]! |= 1 << id;
  return { bits, count: ascendingIds.length };
}

function goalOf(name: string, recalls: readonly number[], fresh: readonly number[]): Goal {
  const loss = Math.max(...recalls.map((recall, i) => fresh[i]! - recall));
  return {
    what: `recall lost ${name}`,
    value: loss.toFixed(3),
    limit: `≤ ${MAX_LOSS}`,
    met: loss <= MAX_LOSS,
  };
}
