// Connects the vectors of a VECTOR field to their documents. When a document changes but its
// vectors do not, the new version shares them, so they keep their place in the HNSW graph.

import type { Computation } from "../../../store/slices/computation.ts";
import type { VectorIndex } from "../../vector/vector-index.ts";
import type { Pace } from "../pace.ts";
import { Column } from "../storage/columns.ts";

const ROW_BYTES = 12;
/** The units of work for adding or removing a vector. */
const VECTOR_UNITS = 512;

/** The row of a vector is its ID + 1. The rows of a document form a linked list. */
export class DocumentVectors {
  readonly index: VectorIndex;
  /** The number of vectors. */
  size = 0;
  /** All vector IDs are below this number. */
  end = 0;
  readonly #firstRows = new Column(Uint32Array);
  readonly #nextRows = new Column(Uint32Array);
  /** For each row, the newest document that has the vector. */
  readonly #owners = new Column(Uint32Array);
  /** For a first row, the older versions that share the vectors and have not been removed yet. */
  readonly #formerOwners = new Map<number, Set<number>>();
  readonly #digests = new Column(Float64Array);

  constructor(index: VectorIndex) {
    this.index = index;
  }

  get bytes(): number {
    return this.index.bytes + this.size * ROW_BYTES;
  }

  /** Returns true if a document's vectors were read from a value with this digest. */
  hasDigest(document: number, digest: number): boolean {
    return this.#firstRows.get(document) !== 0 && this.#digests.get(document) === digest;
  }

  *add(
    document: number,
    vectors: Iterable<Float32Array>,
    digest: number,
    pace: Pace,
  ): Computation<void> {
    this.#digests.set(document, digest);
    for (const vector of vectors) {
      const row = this.index.add(vector) + 1;
      this.size++;
      this.end = Math.max(this.end, row);
      this.#owners.set(row, document);
      this.#nextRows.set(row, this.#firstRows.get(document));
      this.#firstRows.set(document, row);
      if (pace.isDue(VECTOR_UNITS + vector.length)) yield;
    }
  }

  /** Gives a document the vectors of its previous version, which must be removed before it. */
  share(previous: number, document: number): void {
    const first = this.#firstRows.get(previous);
    this.#firstRows.set(document, first);
    this.#digests.set(document, this.#digests.get(previous));
    this.#formerOwners.set(
      first,
      (this.#formerOwners.get(first) ?? new Set<number>()).add(previous),
    );
    for (let row = first; row !== 0; row = this.#nextRows.get(row)) this.#owners.set(row, document);
  }

  *remove(document: number, pace: Pace): Computation<void> {
    const first = this.#firstRows.get(document);
    this.#firstRows.set(document, 0);
    const formerOwners = this.#formerOwners.get(first);
    if (formerOwners?.delete(document)) {
      if (formerOwners.size === 0) this.#formerOwners.delete(first);
      return;
    }
    for (let row = first; row !== 0; row = this.#nextRows.get(row)) {
      this.index.remove(row - 1);
      this.#owners.set(row, 0);
      this.size--;
      if (pace.isDue(VECTOR_UNITS)) yield;
    }
  }

  /** Returns the visible document that has a vector, or undefined if there is none. */
  ownerOf(id: number, visible: { has(document: number): boolean }): number | undefined {
    const owner = this.#owners.get(id + 1);
    if (visible.has(owner)) return owner;
    for (const former of this.#formerOwners.get(this.#firstRows.get(owner)) ?? []) {
      if (visible.has(former)) return former;
    }
    return undefined;
  }

  /** Sets the bits for the IDs of a document's vectors, and returns their number. */
  mark(document: number, bits: Uint32Array): number {
    let count = 0;
    for (let row = this.#firstRows.get(document); row !== 0; row = this.#nextRows.get(row)) {
      bits[(row - 1) >>> 5]! |= 1 << (row - 1);
      count++;
    }
    return count;
  }
}
