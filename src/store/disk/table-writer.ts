/**
 * Writes the whole table to a file, one page at a time, while the node continues to serve clients.
 */
import type { EmbeddedStore } from "../embedded-store.ts";
import { DATABASES } from "../kernel/kernel.ts";
import { ANY_LINK, LATEST_STAMP } from "../kernel/kernel-ring.ts";
import { TablePages } from "../replication/table-pages.ts";
import { withoutCeiling } from "./ceiling.ts";
import type { Disk, DiskFile } from "./disk.ts";
import { EntryRoom } from "./entries.ts";
import { draftName, endFrame, fileName, HEAD } from "./files.ts";

/** The size of a page, in bytes. */
const PAGE_BYTES = 256 * 1024;

export interface TableWriterParts {
  readonly store: EmbeddedStore;
  readonly disk: Disk;
  /** The file's metadata frame. */
  readonly facts: Uint8Array;
  /**
   * Awaited after each page, so that clients are served in between; a rejection cancels the file.
   * Undefined: all pages are written before writeWholeTable() returns its promise.
   */
  readonly pause: (() => Promise<void>) | undefined;
}

/**
 * Writes the file table-`number` and returns its size. The file gets its name only once it is
 * complete. Rejects with OutOfMemory, RingletError DISK_FULL or DISK_FAILED, or the error from
 * `pause`. No file is left in that case.
 */
export async function writeWholeTable(parts: TableWriterParts, number: number): Promise<number> {
  const { disk, store } = parts;
  const draft = draftName(number);
  const room = new EntryRoom(store);
  let file: DiskFile | undefined;
  try {
    file = disk.create(draft);
    const bytes = await writePages(parts, file, room);
    await file.sync();
    disk.rename(draft, fileName("table", number));
    await disk.syncNames();
    return bytes;
  } catch (error) {
    if (disk.names().includes(draft)) disk.remove(draft);
    throw error;
  } finally {
    file?.close();
    room.release();
  }
}

async function writePages(
  { store, facts, pause }: TableWriterParts,
  file: DiskFile,
  room: EntryRoom,
): Promise<number> {
  const { kernel } = store;
  let bytes = 0;
  const write = (frames: readonly Uint8Array[]) => {
    const entry = withoutCeiling(kernel, () => room.seal(frames));
    file.append(entry);
    bytes += entry.length;
  };
  const pages = withoutCeiling(kernel, () => new TablePages(store, PAGE_BYTES));
  try {
    file.append(new TextEncoder().encode(HEAD));
    write([facts]);
    const pageOptions = {
      since: 0n,
      until: LATEST_STAMP,
      link: ANY_LINK,
      pageBytes: PAGE_BYTES,
      isForDisk: true,
    };
    for (let place = { database: 0, cursor: 0 }; place.database < DATABASES; ) {
      const page = withoutCeiling(kernel, () => pages.read(place, pageOptions));
      place = page.next;
      for (const part of page.parts) if (part.length !== 0) write([part]);
      if (pause === undefined) continue;
      // Free the buffer during the pause, because clients may need the memory of a long entry.
      room.release();
      await pause();
    }
    write([endFrame()]);
  } finally {
    pages.release();
  }
  return bytes + HEAD.length;
}
