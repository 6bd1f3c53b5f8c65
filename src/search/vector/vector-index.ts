// The interface between an index and the vectors of one of its fields.

import type { Computation } from "../../store/slices/computation.ts";

/** The vectors of one field. Each has an ID, which stays the same until it is removed. */
export interface VectorIndex {
  /** Adds a finite vector, and returns its ID. IDs are dense, and are reused. */
  add(vector: Float32Array): number;
  remove(id: number): void;
  /** Returns the `k` nearest vectors, and any others at the same distance as the last one. */
  nearest(query: Float32Array, k: number, options: VectorSearch): Computation<Neighbor[]>;
  within(query: Float32Array, radius: number, options: VectorSearch): Computation<Neighbor[]>;
  /** Does one short step of linking or graph repair. Returns false if there was nothing to do. */
  maintain(): boolean;
  /** The number of vectors that are not in the graph yet. */
  readonly unlinked: number;
  readonly bytes: number;
  free(): void;
}

export interface VectorSearch {
  /** A bitmap of the IDs that may be returned, and their number. By default, all IDs. */
  readonly allowed?: { readonly bits: Uint32Array; readonly count: number } | undefined;
  readonly efRuntime?: number | undefined;
  readonly epsilon?: number | undefined;
  readonly policy?: "scan" | "graph" | undefined;
}

export interface Neighbor {
  readonly id: number;
  readonly distance: number;
}
