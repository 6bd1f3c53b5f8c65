// The interface between an index and the vectors of one of its fields.

import type { Computation } from "../../store/slices/computation.ts";

/**
 * The vectors of one field. Each has an ID, which stays the same until it is removed. Queries return
 * their neighbors in no particular order. While a query runs, vectors may be added and linked, but
 * those that the query may return must not be removed.
 */
export interface VectorIndex {
  /**
   * Adds a finite vector, and returns its ID. IDs are dense, and are reused. Throws RingletError
   * OUT_OF_MEMORY, in which case nothing has changed.
   */
  add(vector: Float32Array): number;
  remove(id: number): void;
  /** Returns the `k` nearest vectors, and any others at the same distance as the last one. */
  nearest(query: Float32Array, k: number, options: VectorSearch): Computation<Neighbor[]>;
  within(query: Float32Array, radius: number, options: VectorSearch): Computation<Neighbor[]>;
  /** Does one short step of linking or graph repair. Returns false if there was nothing to do. */
  maintain(): boolean;
  /** The number of vectors that wait to be linked into the graph. */
  readonly unlinked: number;
  /** The memory of the current vectors, without the free space that later vectors will reuse. */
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
