/**
 * The whole state on its way to a disk or another member while the log goes on: pages of the table, what has changed in it since the first one, and a head that says
 * what the state is when the last change is taken. Who reads the pages first and the changes behind them has the state of that moment.
 */
import { GrowingBytes } from "../base/growing-bytes.ts";
import { putValuesIn } from "../store/disk/host-values.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { ANY_LINK, LATEST_STAMP } from "../store/kernel/kernel-ring.ts";
import { type PagePlace, TablePages } from "../store/replication/table-pages.ts";

export interface StatePart {
  readonly kind: "page" | "change" | "head";
  /** There until the next part is asked for. */
  readonly bytes: Uint8Array;
}

/** Bytes of a page, unless a single record takes more: clients wait while one is read. */
const PAGE_BYTES = 32 * 1024;
/** Bytes of pages behind which changes are gathered: few parts with much cost less than many with little. */
const BYTES_BETWEEN = 128 * 1024;

export class MovingState {
  readonly #store: EmbeddedStore;
  readonly #head: () => Uint8Array | undefined;
  readonly #closed: () => void;
  readonly #changed = new GrowingBytes();
  #isWhole = true;

  /**
   * `head`: of the state as it is; undefined: another one has taken its place. `closed`: called by close(); until then, there is no other one of this
   * table. Throws OutOfMemory.
   */
  constructor(store: EmbeddedStore, head: () => Uint8Array | undefined, closed: () => void) {
    this.#store = store;
    this.#head = head;
    this.#closed = closed;
    if (!store.changes.keep()) throw store.outOfMemory();
  }

  /** Pages, and what changes meanwhile. Throws OutOfMemory. */
  *parts(): Generator<StatePart, void, void> {
    const pages = new TablePages(this.#store, PAGE_BYTES);
    const pageOptions = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes: PAGE_BYTES };
    try {
      let bytesSince = 0;
      for (let place: PagePlace = { database: 0, cursor: 0 }; place.database < DATABASES; ) {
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

  /** The last changes and the head, of the same moment; undefined: what was taken is no whole state. */
  end(): readonly StatePart[] | undefined {
    const changes = [...this.#changes()];
    const bytes = this.#head();
    if (bytes === undefined || !this.#isWhole) return undefined;
    return [...changes, { kind: "head", bytes }];
  }

  close(): void {
    this.#store.changes.release();
    this.#closed();
  }

  *#changes(): Generator<StatePart, void, void> {
    const { changes, kernel, memory } = this.#store;
    if (kernel.changesWait() === 0) return;
    changes.gather();
    if (kernel.changesLeftOut() !== -1) putValuesIn(this.#store);
    const length = kernel.changesGather() >>> 0;
    const address = kernel.changesFrames() >>> 0;
    this.#changed.length = 0;
    this.#changed.add(memory.bytes.subarray(address, address + length));
    if (!changes.forget()) this.#isWhole = false;
    if (length !== 0) yield { kind: "change", bytes: this.#changed.taken };
  }
}
