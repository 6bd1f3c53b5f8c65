// Reads the elements of a Bloom filter in steps, as they were when the read began.

import { FILTER } from "../../base/layouts/filters.ts";
import { OpenElements } from "../elements.ts";
import { HeldElements } from "../slices/held-elements.ts";
import type { Table } from "../table.ts";
import type { ModuleElement } from "../types/value-type.ts";

/** The number of elements in a batch. */
export const BATCH_BLOCKS = 250;
/** The kernel takes the address 0 for a missing name. */
const NO_NAME = { pointer: 8, length: 0 };

/** Returns the header of an open filter, or undefined if only blocks have arrived. */
export const headerIn = (open: OpenElements): Uint8Array | undefined => open.find(NO_NAME)?.value;

export class HeldFilter {
  /** See headerIn(). */
  readonly header: Uint8Array | undefined;
  readonly #store: Table;
  /** The elements of a filter that is too small to be held. */
  readonly #copied: readonly ModuleElement[];
  #held: HeldElements | undefined;

  /** Holds the filter that is open in the kernel. The caller must call release(). */
  constructor(store: Table, open: OpenElements) {
    this.#store = store;
    this.header = headerIn(open);
    this.#held = open.size > BATCH_BLOCKS ? HeldElements.hold(store) : undefined;
    this.#copied = this.#held === undefined ? open.read(0, open.size) : [];
  }

  /** True if the kernel has had to free the elements. */
  get isLost(): boolean {
    return this.#held?.isLost === true;
  }

  /** Yields all elements once. Throws OutOfMemory if they are lost. */
  *batches(): Generator<readonly ModuleElement[], void, void> {
    const held = this.#held;
    if (held === undefined) {
      yield this.#copied;
      return;
    }
    for (let rank = 0; rank < held.size; rank += BATCH_BLOCKS) {
      if (!held.open()) throw this.#store.outOfMemory();
      yield new OpenElements(this.#store, FILTER.kind, held.size).read(rank, BATCH_BLOCKS);
    }
    this.release();
  }

  release(): void {
    this.#held?.release();
    this.#held = undefined;
  }
}
