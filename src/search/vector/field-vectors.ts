// The vectors of one field: assigns their IDs, and keeps the store and the graph consistent.

import type { Computation } from "../../store/slices/computation.ts";
import type { VectorField } from "../definition.ts";
import { Graph } from "./graph.ts";
import { IdSet } from "./id-set.ts";
import { NeighborSearch } from "./neighbor-search.ts";
import type { Neighbor, VectorIndex, VectorSearch } from "./vector-index.ts";
import type { VectorStore } from "./vector-store.ts";

/** A field that becomes empty frees its store if the store is larger than this. */
const KEPT_STORE_BYTES = 1 << 20;

interface Stores {
  /** Throws RingletError OUT_OF_MEMORY. */
  create(): VectorStore;
  /** Reports that a store is no longer used. */
  release(): void;
}

export class FieldVectors implements VectorIndex {
  readonly #hnsw: VectorField["hnsw"];
  readonly #stores: Stores;
  #store: VectorStore | undefined;
  #graph: Graph | undefined;
  #live = new IdSet();
  #reusable = new IdSet();
  #nextId = 0;

  constructor(field: VectorField, stores: Stores) {
    this.#hnsw = field.hnsw;
    this.#stores = stores;
  }

  get unlinked(): number {
    return this.#graph?.waiting ?? 0;
  }

  get bytes(): number {
    return this.#live.size * (this.#store?.vectorBytes ?? 0);
  }

  add(vector: Float32Array): number {
    if (this.#store === undefined) {
      this.#store = this.#stores.create();
      this.#startGraph(this.#store);
    }
    const id = this.#reusable.size > 0 ? this.#reusable.takeFirst() : this.#nextId;
    this.#store.write(id, vector);
    if (id === this.#nextId) this.#nextId++;
    this.#live.add(id);
    this.#graph?.add(id);
    return id;
  }

  remove(id: number): void {
    const store = this.#store;
    if (store === undefined || !this.#live.delete(id)) return;
    if (this.#graph === undefined) this.#reusable.add(id);
    else this.#graph.remove(id);
    if (this.#live.size === 0 && this.#nextId * store.vectorBytes > KEPT_STORE_BYTES) this.free();
    else if (this.#graph?.needsRebuild) this.#startGraph(store);
  }

  *nearest(query: Float32Array, k: number, options: VectorSearch): Computation<Neighbor[]> {
    if (this.#store === undefined || k === 0) return [];
    return yield* this.#search(this.#store, query, options).nearest(k);
  }

  *within(query: Float32Array, radius: number, options: VectorSearch): Computation<Neighbor[]> {
    if (this.#store === undefined) return [];
    return yield* this.#search(this.#store, query, options).within(radius);
  }

  maintain(): boolean {
    return this.#graph?.maintain() ?? false;
  }

  free(): void {
    if (this.#store !== undefined) this.#stores.release();
    this.#store = undefined;
    this.#graph = undefined;
    this.#live = new IdSet();
    this.#reusable = new IdSet();
    this.#nextId = 0;
  }

  #search(store: VectorStore, query: Float32Array, options: VectorSearch): NeighborSearch {
    return new NeighborSearch({ store, live: this.#live, graph: this.#graph }, query, options);
  }

  #startGraph(store: VectorStore): void {
    if (this.#hnsw === undefined) return;
    this.#graph?.discard();
    this.#graph = new Graph(store, this.#live, this.#hnsw, (id) => this.#reusable.add(id));
  }
}
