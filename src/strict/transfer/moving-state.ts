/**
 * Reads the whole state, for a disk or another member, while entries continue to be applied. The
 * result consists of table pages, the changes made since the first page, and a header that
 * describes the state at the time of the last change. Loading all pages and then all changes gives
 * the state at that time.
 */
import { GrowingBytes } from "../../base/growing-bytes.ts";
import { putValuesIn } from "../../store/disk/host-values.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { ANY_LINK, LATEST_STAMP } from "../../store/kernel/kernel-ring.ts";
import { type PagePlace, TablePages } from "../../store/replication/table-pages.ts";

export interface StatePart {
  readonly kind: "page" | "change" | "head";
  /** Valid until the next part is requested. */
  readonly bytes: Uint8Array;
}

/** The size of a page, unless a single record is larger. Clients wait while a page is read. */
const PAGE_BYTES = 32 * 1024;
/**
 * Changes are collected after this many bytes of pages. A few large parts cost less than many small
 * parts.
 */
const BYTES_BETWEEN = 128 * 1024;

export class MovingState {
  readonly store: EmbeddedStore;
  readonly #head: () => Uint8Array | undefined;
  readonly #closed: () => void;
  readonly #changed = new GrowingBytes();
  #isWhole = true;

  /**
   * `head` returns the current header, or undefined if the table has been replaced. `closed` is
   * called by close(), and until then the table must not have another MovingState. Throws
   * OutOfMemory.
   */
  constructor(store: EmbeddedStore, head: () => Uint8Array | undefined, closed: () => void) {
    this.store = store;
    this.#head = head;
    this.#closed = closed;
    if (!store.changes.keep()) throw store.outOfMemory();
  }

  /** Yields the pages, interleaved with the changes made in the meantime. Throws OutOfMemory. */
  *parts(): Generator<StatePart, void, void> {
    const pages = new TablePages(this.store, PAGE_BYTES);
    const pageOptions = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes: PAGE_BYTES };
    try {
      let bytesSince = 0;
      for (
        let place: PagePlace = { database: 0, cursor: 0 };
        place.database < this.store.usedDatabases.length;
      ) {
        const page = pages.read(place, { ...pageOptions, isForDisk: true, isBrief: true });
        place = page.next;
        for (const bytes of page.parts) {
          if (bytes.length === 0) continue;
          bytesSince += bytes.length;
          yield { kind: "page", bytes };
        }
        if (bytesSince < BYTES_BETWEEN) continue;
        bytesSince = 0;
        yield* this.#changes();
      }
    } finally {
      pages.release();
    }
  }

  /**
   * Returns the last changes and the matching header, or undefined if the parts are not a whole
   * state.
   */
  end(): readonly StatePart[] | undefined {
    const changes = [...this.#changes()];
    const bytes = this.#head();
    if (bytes === undefined || !this.#isWhole) return undefined;
    return [...changes, { kind: "head", bytes }];
  }

  close(): void {
    this.store.changes.release();
    this.#closed();
  }

  *#changes(): Generator<StatePart, void, void> {
    const { changes, kernel, memory } = this.store;
    if (kernel.changesWait() === 0) return;
    changes.gather();
    if (kernel.changesLeftOut() !== -1) putValuesIn(this.store);
    const length = kernel.changesGather() >>> 0;
    const address = kernel.changesFrames() >>> 0;
    this.#changed.length = 0;
    this.#changed.add(memory.bytes.subarray(address, address + length));
    if (!changes.forget()) this.#isWhole = false;
    if (length !== 0) yield { kind: "change", bytes: this.#changed.taken };
  }
}
