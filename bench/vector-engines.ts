// Gives Ringlet's vector index and the libraries beside it one interface.

import { readFileSync } from "node:fs";
import type { VectorField } from "../dist/search/definition.js";
import type { VectorIndex, VectorSearch } from "../dist/search/vector/vector-index.js";
import { requirePeer } from "./search-peers.ts";
import { load } from "./unexported.ts";
import { DIMENSIONS, type VectorData } from "./vector-data.ts";

const { VectorMemory } = await load<typeof import("../dist/search/vector/vector-memory.js")>(
  "search/vector/vector-memory.js",
);
const { resultOf } = await load<typeof import("../dist/store/slices/computation.js")>(
  "store/slices/computation.js",
);

export const K = 10;
export const HNSW = { m: 16, efConstruction: 200, efRuntime: 10, epsilon: 0.01 };

/** The IDs of the `K` nearest neighbors of each query. */
export type Answers = readonly (readonly number[])[];

/** Returns the share of the true neighbors that were found. */
export function recallOf(found: Answers, truth: Answers): number {
  const hits = found.flatMap((ids, i) => ids.filter((id) => truth[i]!.includes(id)).slice(0, K));
  return hits.length / (K * found.length);
}

/** Returns the smallest ef that reaches a recall, to within 5%. */
export async function smallestEf(
  search: (ef: number) => Answers | Promise<Answers>,
  truth: Answers,
  goal: number,
): Promise<number> {
  for (let ef = K; ef < MAX_EF; ef = Math.ceil(ef * 1.05)) {
    if (recallOf(await search(ef), truth) >= goal) return ef;
  }
  throw new Error(`no ef below ${MAX_EF} reaches a recall of ${goal}`);
}

const MAX_EF = 500;

export class RingletVectors {
  readonly index: VectorIndex;

  constructor(options: Pick<VectorField, "metric" | "hnsw">) {
    const bytes = readFileSync(new URL("../../dist/search.wasm", import.meta.url));
    this.index = new VectorMemory(() => new WebAssembly.Module(bytes)).create({
      type: "vector",
      identifier: "v",
      name: "v",
      elementType: "FLOAT32",
      dimensions: DIMENSIONS,
      ...options,
    });
  }

  /** Adds and links vectors, and returns their IDs. */
  add(vectors: readonly Float32Array[]): number[] {
    const ids = vectors.map((vector) => this.index.add(vector));
    while (this.index.maintain());
    return ids;
  }

  search(queries: readonly Float32Array[], options: VectorSearch = {}): Answers {
    return queries.map((query) =>
      resultOf(this.index.nearest(query, K, options)).map(({ id }) => id),
    );
  }
}

interface NativeGraph {
  initIndex(capacity: number, m: number, efConstruction: number): void;
  getCurrentCount(): number;
  addPoint(vector: number[], id: number): void;
  setEf(ef: number): void;
  searchKnn(query: number[], k: number): { neighbors: number[] };
}

/** hnswlib-node with L2. It accepts only plain arrays. */
export class HnswlibVectors {
  readonly #graph: NativeGraph;

  constructor(capacity: number) {
    const { HierarchicalNSW } = requirePeer<{
      HierarchicalNSW: new (metric: string, dimensions: number) => NativeGraph;
    }>("hnswlib-node");
    this.#graph = new HierarchicalNSW("l2", DIMENSIONS);
    this.#graph.initIndex(capacity, HNSW.m, HNSW.efConstruction);
  }

  add(vectors: readonly number[][]): void {
    for (const vector of vectors) this.#graph.addPoint(vector, this.#graph.getCurrentCount());
  }

  search(queries: readonly number[][], ef: number): Answers {
    this.#graph.setEf(ef);
    return queries.map((query) => this.#graph.searchKnn(query, K).neighbors);
  }
}

interface Usearch {
  exactSearch(
    all: Float32Array,
    query: Float32Array,
    dimensions: number,
    k: number,
    metric: string,
    threads: number,
  ): { keys: BigUint64Array };
}

/** Returns a function that runs all queries as exact cosine scans in usearch, on one thread. */
export function usearchScan({ vectors, queries }: VectorData): () => Answers {
  const { exactSearch } = requirePeer<Usearch>("usearch");
  const all = new Float32Array(vectors.length * DIMENSIONS);
  for (const [i, vector] of vectors.entries()) all.set(vector, i * DIMENSIONS);
  return () =>
    queries.map((query) =>
      Array.from(exactSearch(all, query, DIMENSIONS, K, "cos", 1).keys, Number),
    );
}

interface Orama {
  create(options: object): object;
  insert(database: object, document: object): void;
  search(database: object, options: object): { hits: { id: string }[] };
}

/** Returns a function that runs all queries as exact cosine scans in Orama. */
export function oramaScan({ vectors, queries }: VectorData): () => Answers {
  const { create, insert, search } = requirePeer<Orama>("@orama/orama");
  const database = create({ schema: { v: `vector[${DIMENSIONS}]` } });
  for (const [i, vector] of vectors.entries())
    insert(database, { id: `${i}`, v: Array.from(vector) });
  // Orama's default threshold of similarity would drop some of the nearest neighbors.
  const options = { mode: "vector", similarity: 0, limit: K };
  return () =>
    queries.map((value) =>
      search(database, { ...options, vector: { value, property: "v" } }).hits.map(({ id }) =>
        Number(id),
      ),
    );
}
