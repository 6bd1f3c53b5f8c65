// Schedules the work on the HNSW graph of one field: linking, repair and rebuilding.

import type { VectorField } from "../definition.ts";
import { IdSet } from "./id-set.ts";
import type { VectorStore } from "./vector-store.ts";

/** A repair starts when the removed nodes reach this share of the linked ones. */
const REPAIR_SHARE = 0.1;
/** Repair cannot keep recall high if the graph shrinks to this share of its largest size. */
const REBUILD_SHARE = 0.5;
/** The number of nodes that one step of a repair checks, unless it changes one of them. */
const STEP_NODES = 256;

type HnswOptions = NonNullable<VectorField["hnsw"]>;

/** A pass over all nodes, which replaces their links to removed nodes. */
interface Repair {
  /** The nodes that had been removed when the pass began. They are released at its end. */
  readonly removed: IdSet;
  nextId: number;
}

export class Graph {
  readonly options: HnswOptions;
  /** The vectors that queries must scan: those that wait, and those that cannot be linked. */
  readonly outside: IdSet;
  readonly #waiting: IdSet;
  readonly #store: VectorStore;
  readonly #efConstruction: number;
  readonly #release: (id: number) => void;
  #removed = new IdSet();
  #repair: Repair | undefined;
  #size = 0;
  #largestSize = 0;
  #highestId = 0;

  /** Starts an empty graph for `ids`. `release` is called when a removed ID may be reused. */
  constructor(store: VectorStore, ids: IdSet, options: HnswOptions, release: (id: number) => void) {
    this.options = options;
    this.outside = ids.copy();
    this.#waiting = ids.copy();
    this.#store = store;
    this.#efConstruction = Math.max(options.efConstruction, options.m);
    this.#release = release;
  }

  /** The number of linked vectors. */
  get size(): number {
    return this.#size;
  }

  /** The number of vectors that wait to be linked. */
  get waiting(): number {
    return this.#waiting.size;
  }

  get needsRebuild(): boolean {
    return this.#size < this.#largestSize * REBUILD_SHARE;
  }

  add(id: number): void {
    this.outside.add(id);
    this.#waiting.add(id);
  }

  remove(id: number): void {
    if (this.outside.delete(id)) {
      this.#waiting.delete(id);
      this.#release(id);
    } else {
      this.#store.editGraph().markRemoved(id);
      this.#removed.add(id);
      this.#size--;
    }
  }

  /** Does one step of work. Returns false if there was none. */
  maintain(): boolean {
    if (this.#repair === undefined && this.#removed.size > this.#size * REPAIR_SHARE) {
      this.#repair = { removed: this.#removed, nextId: 0 };
      this.#removed = new IdSet();
    }
    if (this.#repair !== undefined) this.#continueRepair(this.#repair);
    else if (this.#waiting.size > 0) this.#link(this.#waiting.takeFirst());
    else return false;
    return true;
  }

  /** Drops all links, and releases the removed IDs. The graph cannot be used afterwards. */
  discard(): void {
    this.#releaseAll(this.#removed);
    if (this.#repair !== undefined) this.#releaseAll(this.#repair.removed);
    this.#store.editGraph().clearGraph();
  }

  #link(id: number): void {
    if (!this.#store.editGraph().link(id, this.#efConstruction)) return;
    this.outside.delete(id);
    this.#largestSize = Math.max(this.#largestSize, ++this.#size);
    this.#highestId = Math.max(this.#highestId, id);
  }

  #continueRepair(repair: Repair): void {
    const nodes = this.#store.editGraph();
    for (let checked = 1; repair.nextId <= this.#highestId; checked++) {
      const id = repair.nextId++;
      const changed = !repair.removed.has(id) && nodes.repair(id);
      if (changed || checked === STEP_NODES) return;
    }
    this.#releaseAll(repair.removed);
    nodes.replaceEntry();
    this.#repair = undefined;
  }

  #releaseAll(ids: IdSet): void {
    const nodes = this.#store.editGraph();
    while (ids.size > 0) {
      const id = ids.takeFirst();
      nodes.release(id);
      this.#release(id);
    }
  }
}
