// Reads the elements of a Bloom filter in steps, while clients add items.
//
// The reader holds a smaller filter as it was at the start. A busy filter soon changes all of its blocks,
// and the kernel cannot retain those of a large one, so that is read in place. Bits are only ever set,
// so the result has all items of the start, and possibly some later items.

import { FILTER } from "../../base/layouts/filters.ts";
import type { Database } from "../database.ts";
import { Elements, OpenElements } from "../elements.ts";
import { peekRecord } from "../records.ts";
import { HeldElements } from "../slices/held-elements.ts";
import type { ModuleElement } from "../types/value-type.ts";
import { hasAllBits, idOf, isHeader } from "./elements.ts";
import { decodeHeader, itemsOf } from "./header.ts";

/** The approximate number of elements in a batch. */
export const BATCH_BLOCKS = 250;
const MAX_HELD_BLOCKS = 8192;
/** The number of elements by which a filter is distinguished from its replacement. */
const SAMPLE_BLOCKS = 16;
/** The kernel takes the address 0 for a missing name. */
const NO_NAME = { pointer: 8, length: 0 };

/** Returns the header of an open filter, or undefined if only blocks have arrived. */
export const headerIn = (open: OpenElements): Uint8Array | undefined => open.find(NO_NAME)?.value;

/** Opens a key if it holds a filter. Opening another type could remove its expired fields. */
export function openFilter(database: Database, key: Uint8Array): Elements | undefined {
  const { store, index } = database;
  const entry = peekRecord(store, index, store.place(key));
  if (entry === 0 || database.valueType(entry).kind !== FILTER.kind) return undefined;
  const open = new Elements(store, index, store.place(key));
  return open.kind === FILTER.kind ? open : undefined;
}

export class FilterReader {
  /** The header at the start. See headerIn(). */
  readonly header: Uint8Array | undefined;
  /** True if batches() has ended early, because the key was deleted or replaced. */
  isReplaced = false;
  readonly #database: Database;
  readonly #key: Uint8Array;
  /** Some elements at the start, or all of them if `#isCopied` is true. */
  readonly #sample: readonly ModuleElement[];
  readonly #isCopied: boolean;
  #held: HeldElements | undefined;

  /** The key must hold a filter. The caller must call release(). */
  constructor(database: Database, key: Uint8Array) {
    const open = openFilter(database, key)!;
    this.#database = database;
    this.#key = key;
    this.header = headerIn(open);
    this.#isCopied = open.size <= BATCH_BLOCKS;
    this.#sample = open.read(0, this.#isCopied ? open.size : SAMPLE_BLOCKS);
    if (!this.#isCopied && open.size <= MAX_HELD_BLOCKS)
      this.#held = HeldElements.hold(database.store);
  }

  /** Yields the blocks. The caller must then check `isReplaced`. Throws OutOfMemory. */
  *batches(): Generator<readonly ModuleElement[], void, void> {
    if (this.#isCopied) {
      yield this.#sample.filter((element) => !isHeader(element));
      return;
    }
    let cursor = 0;
    do {
      const open = this.#open();
      this.isReplaced = open === undefined;
      if (open === undefined) break;
      const blocks: ModuleElement[] = [];
      do {
        cursor = open.step(cursor, ({ bytes }, name, value, end) => {
          if (value > name)
            blocks.push({ name: bytes.slice(name, value), value: bytes.slice(value, end) });
        }).next;
      } while (cursor !== 0 && blocks.length < BATCH_BLOCKS);
      if (blocks.length > 0) yield blocks;
    } while (cursor !== 0);
    this.release();
  }

  release(): void {
    this.#held?.release();
    this.#held = undefined;
  }

  #open(): OpenElements | undefined {
    if (this.#held?.open())
      return new OpenElements(this.#database.store, FILTER.kind, this.#held.size);
    const open = openFilter(this.#database, this.#key);
    return open !== undefined && this.#hasOnlyGrown(open) ? open : undefined;
  }

  /** A filter that has replaced the first one has other parameters, fewer items or other bits. */
  #hasOnlyGrown(open: OpenElements): boolean {
    const [first, last] = [this.header, headerIn(open)];
    if (first !== undefined) {
      if (last === undefined || idOf(last) !== idOf(first)) return false;
      if (itemsOf(decodeHeader(last)) < itemsOf(decodeHeader(first))) return false;
    }
    return this.#sample.every((element) => {
      const found = open.find(this.#database.store.place(element.name));
      return found !== undefined && (isHeader(element) || hasAllBits(found.value, element.value));
    });
  }
}
