// The elements of a collection as they were at one moment. The kernel holds a large collection, and
// copies only the blocks that clients change. A collection of few elements is copied.

import { sameBytes } from "../base/same-bytes.ts";
import { CommandError } from "../store/command.ts";
import { type Element, OpenElements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { HeldElements } from "../store/slices/held-elements.ts";

/** The most elements in a batch. */
export const STEP_ELEMENTS = 250;

/** The kernel has dropped a frozen value, because writes needed its memory. */
export class LostValue extends CommandError {
  constructor() {
    super("LOST the node needed the memory of the value for writes. Read the value again");
  }
}

export class FrozenElements {
  readonly size: number;
  readonly #store: EmbeddedStore;
  readonly #open: OpenElements;
  #held: HeldElements | undefined;
  readonly #copied: readonly Element[] | undefined;

  /**
   * Freezes the open collection, which takes `bytes` outside its record. Without `bytes`, the
   * collection is read in place, so no client may run until release().
   */
  constructor(store: EmbeddedStore, { kind, size }: OpenElements, bytes: number | undefined) {
    this.size = size;
    this.#store = store;
    this.#open = new OpenElements(store, kind, size);
    if (bytes === undefined) return;
    // The kernel answers this for any type of collection.
    if (store.types.streamIsLarge()) this.#held = HeldElements.hold(store, bytes);
    else this.#copied = this.#open.read(0, size);
  }

  /** True if the collection is open in the kernel only until the first pause. */
  get isCopied(): boolean {
    return this.#copied !== undefined;
  }

  /** Must be called after other clients have run. Throws LostValue. */
  reopen(): void {
    if (this.#held?.open() === false) throw new LostValue();
  }

  /** Returns at least one of the elements from a rank on, and a bounded number of bytes beyond it. */
  readSome(rank: number): readonly Element[] {
    const count = Math.min(STEP_ELEMENTS, this.size - rank);
    return this.#copied?.slice(rank, rank + 1) ?? this.#open.readSome(rank, count);
  }

  *batches(first = 0): Generator<readonly Element[], void, void> {
    for (let rank = first; rank < this.size;) {
      const some = this.readSome(rank);
      rank += some.length;
      yield some;
    }
  }

  /** Returns the value of an element. */
  find(name: Uint8Array): Uint8Array | undefined {
    if (this.#copied === undefined) return this.#open.find(this.#store.place(name))?.value;
    return this.#copied.find((element) => sameBytes(element.name, name))?.value;
  }

  release(): void {
    this.#held?.release();
    this.#held = undefined;
  }
}
