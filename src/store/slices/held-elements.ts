// Snapshots of kernel collections that are read in steps. A held collection stays as it was when
// the read began, regardless of later writes (assembly/kernel/collections/readers.ts).

import { concat } from "../../codec/concat.ts";
import type { Table } from "../table.ts";
import type { BufferedReplies } from "./buffered-replies.ts";

export { TELL } from "../../base/layouts/collections.ts";

const PAGE_BYTES = 65536;
/** The number of pages that one step fills, unless an element is larger. */
const STEP_PAGES = 1;
/** The bytes that the kernel counts for an element of a deleted collection, in up to three trees. */
const DELETED_ELEMENT_BYTES = 96;

/** A snapshot of the collection that was open in the kernel at creation. It must be released. */
export class HeldElements {
  readonly size: number;
  readonly #table: Table;
  readonly #root: Uint8Array;
  readonly #losses: number;
  readonly #allowanceBytes: number;

  private constructor(table: Table, root: number, allowanceBytes: number) {
    const types = table.types;
    this.#table = table;
    this.#root = table.memory.bytes.slice(root, root + types.collectionRootBytes());
    this.#losses = types.collectionLosses();
    this.size = types.collectionSize() >>> 0;
    this.#allowanceBytes = allowanceBytes && allowanceBytes + this.size * DELETED_ELEMENT_BYTES;
    types.collectionAllow(this.#allowanceBytes);
  }

  /**
   * Holds the open collection. Returns undefined if it cannot be held, as with a collection of a
   * few long elements. The kernel drops all snapshots when they retain about 64 MiB. With the size
   * of the collection as `allowanceBytes`, the snapshot outlasts a change of every element.
   */
  static hold(table: Table, allowanceBytes = 0): HeldElements | undefined {
    const root = table.types.collectionHold() >>> 0;
    return root === 0 ? undefined : new HeldElements(table, root, allowanceBytes);
  }

  /**
   * Opens the snapshot until the next write or command. Returns false if the kernel has dropped the
   * snapshot to free memory.
   */
  open(): boolean {
    const { pointer, length } = this.#table.place(this.#root);
    return this.#table.types.collectionReopen(pointer, length, this.#losses) !== 0;
  }

  /** Like open(), for a snapshot that is not lost. Also places `value`, and returns its address. */
  openWith(value: Uint8Array): number {
    const { pointer } = this.#table.place(concat([this.#root, value]));
    this.#table.types.collectionReopen(pointer, this.#root.length, this.#losses);
    return pointer + this.#root.length;
  }

  /** True if the kernel has dropped the snapshot to free memory. */
  get isLost(): boolean {
    return this.#table.types.collectionLosses() !== this.#losses;
  }

  release(): void {
    if (!this.isLost) this.#table.types.collectionAllow(-this.#allowanceBytes);
    this.#table.types.collectionRelease(this.#losses);
  }
}

/**
 * Encodes up to `count` elements of the open collection, starting at `rank`, with the TELL flags in
 * `what`. Returns the number encoded.
 */
export function tellSome(
  table: Table,
  found: Pick<BufferedReplies, "encoded">,
  rank: number,
  count: number,
  what: number,
): number {
  return fill(table, found, (to, room) => {
    return table.types.collectionTell(rank, count, what, to, room);
  });
}

/** Like tellSome(), for the next few ranks in `ranks`, which must not be exhausted. */
export function tellRanks(
  table: Table,
  found: Pick<BufferedReplies, "encoded">,
  ranks: { readonly next: number | undefined; pass(): void },
  what: number,
): void {
  const types = table.types;
  fill(table, found, (to, room) => {
    let at = to;
    let told = 0;
    while (ranks.next !== undefined && told < STEP_RANKS) {
      if (to + room - at < LEAST_ROOM) break;
      if (types.collectionTell(ranks.next, 1, what, at, to + room - at) === 0) break;
      at = types.toldEnd() >>> 0;
      told++;
      ranks.pass();
    }
    return told;
  });
}

/** The number of elements that one step looks up by rank. */
const STEP_RANKS = 500;
/** The number of bytes that the kernel may write without checking for space. */
const LEAST_ROOM = 512;

/** Calls `write` with larger and larger areas until it has written some RESP. */
function fill(
  table: Table,
  found: Pick<BufferedReplies, "encoded">,
  write: (to: number, room: number) => number,
): number {
  const { kernel, memory, types } = table;
  for (let pages = STEP_PAGES; ; pages *= 4) {
    const area = kernel.takePages(pages, 1) >>> 0;
    if (area === 0) throw table.outOfMemory();
    try {
      const told = write(area, pages * PAGE_BYTES);
      if (told === 0) continue;
      found.encoded(memory.bytes.slice(area, types.toldEnd() >>> 0));
      return told;
    } finally {
      kernel.freePages(area, pages);
    }
  }
}
