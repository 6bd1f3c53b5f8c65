/** Reads the keys of a table as the parts of a state. */
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { ANY_LINK, LATEST_STAMP } from "../../store/kernel/kernel-ring.ts";
import { TablePages } from "../../store/replication/table-pages.ts";

/** The size of one part of the state, unless a single record is larger. */
const PART_BYTES = 256 * 1024;

/** Yields all keys in the format of the disk. Throws OutOfMemory. */
export function* pagesOf(store: EmbeddedStore): Generator<Uint8Array, void, void> {
  const pages = new TablePages(store, PART_BYTES);
  const pageOptions = { since: 0n, until: LATEST_STAMP, link: ANY_LINK, pageBytes: PART_BYTES };
  try {
    for (let place = { database: 0, cursor: 0 }; place.database < store.usedDatabases.length;) {
      const page = pages.read(place, { ...pageOptions, isForDisk: true });
      place = page.next;
      for (const part of page.parts) if (part.length !== 0) yield part;
    }
  } finally {
    pages.release();
  }
}
