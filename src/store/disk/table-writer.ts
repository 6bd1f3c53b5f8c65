/**
 * Writes the whole table to a file, one page at a time, while the node continues to serve clients.
 */
import type { EmbeddedStore } from "../embedded-store.ts";
import { ANY_LINK, LATEST_STAMP } from "../kernel/kernel-ring.ts";
import { recordSlices } from "../replication/record-frames.ts";
import { type PageOptions, TablePages } from "../replication/table-pages.ts";
import { withoutCeiling } from "./ceiling.ts";
import type { Disk, DiskFile } from "./disk.ts";
import { EntryRoom } from "./entries.ts";
import { draftName, endFrame, fileName, HEAD, isTableDraft } from "./files.ts";

/** The size of a page, in bytes. */
export const PAGE_BYTES = 256 * 1024;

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
  /** Syncs the changes made during the pauses. The pages are valid only with those changes. */
  readonly syncChanges?: (() => Promise<void>) | undefined;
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
    // An earlier attempt may have been unable to remove its draft.
    for (const name of disk.names()) if (isTableDraft(name)) disk.remove(name);
    file = disk.create(draft);
    const bytes = await writePages(parts, file, room);
    await file.sync();
    await parts.syncChanges?.();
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
  file.append(new TextEncoder().encode(HEAD));
  write([facts]);
  const writePart = (part: Uint8Array) => {
    if (part.length !== 0) write([part]);
  };
  for (const parts of diskPages(store, "whole", writePart)) {
    for (const part of parts) writePart(part);
    if (pause === undefined) continue;
    // Free the buffer during the pause, because clients may need the memory of a long entry.
    room.release();
    await pause();
  }
  write([endFrame()]);
  return bytes + HEAD.length;
}

/**
 * Like tablePages(), with the records of the long writes in progress, which only a disk logs.
 * The parts of a page with "whole" collections are valid only until the next page is read.
 */
export function* diskPages(
  store: EmbeddedStore,
  collections: "whole" | "in slices",
  write?: PageOptions["write"],
): Generator<readonly Uint8Array[]> {
  if (store.sliceLog !== undefined) yield* store.sliceLog.snapshot();
  yield* tablePages(store, collections, undefined, { isBrief: collections === "whole", write });
}

/**
 * Reads the whole table, and yields the parts of one page at a time. Each part consists of complete
 * frames. If large `collections` are read "in slices", they take little memory, but with the default
 * `slicesOf` the table must not change between two pages. Throws OutOfMemory.
 */
export function* tablePages(
  store: EmbeddedStore,
  collections: "whole" | "in slices",
  slicesOf = (database: number, key: Uint8Array) => recordSlices(store, database, key, PAGE_BYTES),
  options: Pick<PageOptions, "isBrief" | "write"> = {},
): Generator<readonly Uint8Array[]> {
  // The records of offline devices are read in one step, and carry the revision that they include.
  if (store.devices !== undefined) yield store.devices.snapshot();
  if (store.indexCatalog?.isUsed === true) yield store.indexCatalog.snapshot();
  const { kernel } = store;
  const large: { database: number; key: Uint8Array }[] = [];
  const pageOptions: PageOptions = {
    since: 0n,
    until: LATEST_STAMP,
    link: ANY_LINK,
    pageBytes: PAGE_BYTES,
    isForDisk: true,
    ...options,
    // TablePages itself slices the collections of a ring.
    ...(collections === "in slices" &&
      !store.hasRingKernel && { onLarge: (database, key) => void large.push({ database, key }) }),
  };
  const pages = withoutCeiling(kernel, () => new TablePages(store, PAGE_BYTES));
  try {
    for (let place = { database: 0, cursor: 0 }; place.database < store.usedDatabases.length;) {
      const page = withoutCeiling(kernel, () => pages.read(place, pageOptions));
      place = page.next;
      yield page.parts;
      for (const { database, key } of large.splice(0)) {
        for (const slice of slicesOf(database, key)) yield [slice];
      }
    }
  } finally {
    pages.release();
  }
}
