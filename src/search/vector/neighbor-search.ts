// Runs one vector query, as an exact scan or as a search of the graph.

import type { Computation } from "../../store/slices/computation.ts";
import type { Graph } from "./graph.ts";
import type { IdSet } from "./id-set.ts";
import { NeighborList } from "./neighbor-list.ts";
import type { Neighbor, VectorSearch } from "./vector-index.ts";
import type { VectorQuery, VectorStore } from "./vector-store.ts";

interface Vectors {
  readonly store: VectorStore;
  readonly live: IdSet;
  readonly graph: Graph | undefined;
}

/** Up to this many vectors are always scanned, because the graph would save little time. */
const ALWAYS_SCANNED = 1000;
/** The cost of visiting a node of the graph, in scanned vectors. */
const VISIT_COST = 3;
/** The usual number of visits for each node that a search of the graph returns. */
const VISITS_PER_RESULT = 8;
/** The graph ranks by estimates, so it must return more than k nodes to be ranked exactly. */
const MIN_EF_PER_RESULT = 1.25;
/** A filter multiplies ef by up to this factor, because it moves the results away from the query. */
const MAX_FILTER_WIDENING = 4;
/** A range query starts with this ef, and multiplies it until the search passes the radius. */
const RANGE_FIRST_EF = 32;
const RANGE_EF_GROWTH = 4;

export class NeighborSearch {
  readonly #vectors: Vectors;
  readonly #options: VectorSearch;
  readonly #query: VectorQuery;

  constructor(vectors: Vectors, vector: Float32Array, options: VectorSearch) {
    this.#vectors = vectors;
    this.#options = options;
    this.#query = { vector, allowed: options.allowed?.bits };
  }

  nearest(k: number): Computation<Neighbor[]> {
    const { graph } = this.#vectors;
    const list = new NeighborList(k, Number.POSITIVE_INFINITY);
    if (graph === undefined) return this.#scanAll(list);
    const efRuntime = this.#options.efRuntime ?? graph.options.efRuntime;
    const ef = Math.max(efRuntime, Math.ceil(k * MIN_EF_PER_RESULT));
    const found = this.#searchGraph(graph, ef);
    return found === undefined ? this.#scanAll(list) : this.#rank(found, graph, list);
  }

  within(radius: number): Computation<Neighbor[]> {
    const { graph, store } = this.#vectors;
    // Distances are float32, so a radius that was copied from a reply must be rounded likewise.
    const list = new NeighborList(Number.POSITIVE_INFINITY, Math.fround(radius));
    if (graph === undefined) return this.#scanAll(list);
    const boundary = radius + Math.abs(radius) * (this.#options.epsilon ?? graph.options.epsilon);
    for (let ef = RANGE_FIRST_EF; ; ef *= RANGE_EF_GROWTH) {
      const found = this.#searchGraph(graph, ef);
      if (found === undefined) return this.#scanAll(list);
      // A search misses nodes mostly in the farther half of its results.
      const middle = found[found.length >> 1]!;
      if (store.distance(this.#query, middle) > boundary) return this.#rank(found, graph, list);
    }
  }

  /** Returns at least `ef` nodes, or undefined if a scan is cheaper or the graph yields too few. */
  #searchGraph(graph: Graph, ef: number): Uint32Array | undefined {
    const { store, live } = this.#vectors;
    const { allowed, policy } = this.#options;
    const share = allowed === undefined ? 1 : allowed.count / live.size;
    const eligible = graph.size * share;
    if (policy === "scan" || graph.size === 0 || eligible <= ALWAYS_SCANNED) return undefined;

    const wideEf = Math.round(ef * Math.min(1 / share, MAX_FILTER_WIDENING));
    const maxVisits = policy === "graph" ? graph.size : eligible / VISIT_COST;
    if ((wideEf * VISITS_PER_RESULT) / share > maxVisits) return undefined;
    const found = store.searchGraph(this.#query, wideEf, maxVisits);
    return found.length < wideEf ? undefined : found;
  }

  /** Ranks the nodes that a search found, together with the vectors outside the graph. */
  *#rank(found: Uint32Array, graph: Graph, list: NeighborList): Computation<Neighbor[]> {
    const { store } = this.#vectors;
    // The copy is made before the first yield, because vectors may be linked between steps.
    const outside = graph.outside.copy(this.#query.allowed);
    for (let from = 0; from < found.length; from += store.batchIds) {
      if (from > 0) yield;
      store.compare(this.#query, found.slice(from, from + store.batchIds), list);
    }
    return yield* this.#scan(outside, list);
  }

  #scanAll(list: NeighborList): Computation<Neighbor[]> {
    return this.#scan(this.#vectors.live.copy(this.#query.allowed), list);
  }

  /** Offers all IDs of a set to the list, which empties the set. */
  *#scan(ids: IdSet, list: NeighborList): Computation<Neighbor[]> {
    const { store } = this.#vectors;
    while (ids.size > 0) {
      store.compare(this.#query, ids.take(store.batchIds), list);
      if (ids.size > 0) yield;
    }
    return list.result();
  }
}
