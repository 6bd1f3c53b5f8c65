// Collections of the kernel that somebody reads in steps: they stay as they were when he began,
// whatever others write (assembly/kernel/collections/readers.ts).

import type { Table } from "../table.ts";
import type { BufferedReplies } from "./buffered-replies.ts";

/**
 * What is told of each element; the numbers are the kernel's
 * (assembly/kernel/commands/elements.ts).
 */
export const TELL = {
  names: 1,
  values: 2,
  scores: 4,
  backwards: 8,
  nested: 16,
  resp3: 32,
  /** Entries of a stream, whole. */
  entries: 64,
  /** In both protocols each with its score as an array. */
  pairs: 128,
} as const;

const PAGE_BYTES = 65536;
/** Pages that one step fills, unless an element is longer. */
const STEP_PAGES = 1;

/** The collection that is open in the kernel when this is made. It must be released. */
export class HeldElements {
  readonly size: number;
  readonly #table: Table;
  readonly #root: Uint8Array;
  readonly #losses: number;

  private constructor(table: Table, root: number) {
    const types = table.types;
    this.#table = table;
    this.#root = table.memory.bytes.slice(root, root + types.collectionRootBytes());
    this.#losses = types.collectionLosses();
    this.size = types.collectionSize() >>> 0;
  }

  /** Holds what is open; undefined where that cannot be, of a few long elements. */
  static hold(table: Table): HeldElements | undefined {
    const root = table.types.collectionHold() >>> 0;
    return root === 0 ? undefined : new HeldElements(table, root);
  }

  /**
   * Opens it until the next write or command; false: the kernel had to let go of it, since it
   * needed the room.
   */
  open(): boolean {
    const { pointer, length } = this.#table.place(this.#root);
    return this.#table.types.collectionReopen(pointer, length, this.#losses) !== 0;
  }

  release(): void {
    this.#table.types.collectionRelease(this.#losses);
  }
}

/**
 * Tells elements of the open collection, up to `count` from a rank on, as `what` says (TELL); how
 * many.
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

/** The same of the elements with the next few ranks that `ranks` has; there is one. */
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

/** Elements that one step looks up by their ranks. */
const STEP_RANKS = 500;
/** What the kernel may write without asking for room. */
const LEAST_ROOM = 512;

/** Has `write` write RESP to an area until it has written something. */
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
