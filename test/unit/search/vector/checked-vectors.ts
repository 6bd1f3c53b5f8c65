// A vector index beside a brute-force model of it.

import { readFileSync } from "node:fs";
import type { VectorField } from "../../../../src/search/definition.ts";
import type {
  Neighbor,
  VectorIndex,
  VectorSearch,
} from "../../../../src/search/vector/vector-index.ts";
import { VectorMemory } from "../../../../src/search/vector/vector-memory.ts";
import type { Random } from "../../../../src/sim/random.ts";
import { resultOf } from "../../../../src/store/slices/computation.ts";

export const METRICS = ["L2", "IP", "COSINE"] as const;
export const HNSW = { m: 16, efConstruction: 100, efRuntime: 20, epsilon: 0.01 };
export const searchBytes = readFileSync(new URL("../../../../build/search.wasm", import.meta.url));
const searchModule = new WebAssembly.Module(searchBytes);

export function vectorField(options: Partial<VectorField>): VectorField {
  const names = { type: "vector", identifier: "v", name: "v" } as const;
  return { ...names, elementType: "FLOAT32", dimensions: 2, metric: "L2", ...options };
}

export function randomVector(random: Random, dimensions: number): Float32Array {
  return new Float32Array(dimensions).map(() => random.between(-1, 1));
}

export function sortedIds(neighbors: readonly Neighbor[]): number[] {
  return neighbors.map(({ id }) => id).sort((a, b) => a - b);
}

export class CheckedVectors {
  readonly index: VectorIndex;
  readonly vectors = new Map<number, Float32Array>();
  readonly #metric: VectorField["metric"];

  constructor(options: Partial<VectorField>, module = searchModule) {
    const field = vectorField(options);
    this.#metric = field.metric;
    this.index = new VectorMemory(() => module).create(field);
  }

  add(count: number, draw: () => Float32Array): this {
    for (let i = 0; i < count; i++) {
      const vector = draw();
      const id = this.index.add(vector);
      if (this.vectors.has(id)) throw new Error(`ID ${id} is already in use`);
      this.vectors.set(id, vector);
    }
    return this;
  }

  remove(ids: Iterable<number>): this {
    for (const id of ids) {
      this.index.remove(id);
      this.vectors.delete(id);
    }
    return this;
  }

  maintain(steps = Number.POSITIVE_INFINITY): this {
    for (let step = 0; step < steps && this.index.maintain(); step++);
    return this;
  }

  ids(accept: (vector: Float32Array) => boolean = () => true): number[] {
    return [...this.vectors].filter(([, vector]) => accept(vector)).map(([id]) => id);
  }

  filter(accept: (vector: Float32Array) => boolean): VectorSearch {
    const ids = this.ids(accept);
    const bits = new Uint32Array((Math.max(0, ...ids) >> 5) + 1);
    for (const id of ids) bits[id >> 5]! |= 1 << id;
    return { allowed: { bits, count: ids.length } };
  }

  nearest(query: Float32Array, k: number, options: VectorSearch = {}): Neighbor[] {
    return resultOf(this.index.nearest(query, k, options));
  }

  /** Returns the true `k` nearest neighbors and their ties, nearest first. */
  expected(query: Float32Array, k: number, { allowed }: VectorSearch = {}): Neighbor[] {
    const all: Neighbor[] = [];
    for (const [id, vector] of this.vectors) {
      if (allowed !== undefined && ((allowed.bits[id >> 5] ?? 0) & (1 << id)) === 0) continue;
      all.push({ id, distance: Math.fround(this.#distance(query, vector)) });
    }
    const limit = new Float32Array(all.map(({ distance }) => distance)).sort()[k - 1] ?? Infinity;
    return all.filter(({ distance }) => distance <= limit).sort((a, b) => a.distance - b.distance);
  }

  /** Returns the share of the true ten nearest neighbors that 40 searches of the graph find. */
  recall(draw: () => Float32Array, options: VectorSearch = {}): number {
    let hits = 0;
    for (let i = 0; i < 40; i++) {
      const query = draw();
      const expected = new Set(sortedIds(this.expected(query, 10, options)));
      const found = this.nearest(query, 10, { policy: "graph", ...options });
      hits += Math.min(10, found.filter(({ id }) => expected.has(id)).length);
    }
    return hits / 400;
  }

  #distance(a: Float32Array, b: Float32Array): number {
    let [ab, aa, bb, squares] = [0, 0, 0, 0];
    for (let i = 0; i < a.length; i++) {
      ab += a[i]! * b[i]!;
      aa += a[i]! * a[i]!;
      bb += b[i]! * b[i]!;
      squares += (a[i]! - b[i]!) * (a[i]! - b[i]!);
    }
    if (this.#metric === "L2") return squares;
    if (this.#metric === "IP") return 1 - ab;
    const distance = aa * bb === 0 ? 1 : 1 - ab / Math.sqrt(aa * bb);
    return distance < 1e-14 ? 0 : distance;
  }
}
