/**
 * Loads the readable parts of a table whose files are damaged, for a node that continues without
 * the rest.
 */
import type { Pausable } from "../../base/pausable.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { loadingWithoutCeiling } from "./ceiling.ts";
import type { Disk } from "./disk.ts";
import { EntryReader, EntryRoom } from "./entries.ts";
import { EntryTaker, EntryTrap, type LoadLimits } from "./entry-taker.ts";
import { type Owner, persistedFiles, requireOwner } from "./files.ts";
import type { Restored } from "./restore.ts";

export interface Salvaged {
  readonly store: EmbeddedStore;
  readonly restored: Restored;
  /** A description of each byte range that could not be loaded. */
  readonly losses: readonly string[];
}

/**
 * Loads every whole entry of every file into a store from `makeStore`, except for entries that make
 * the kernel trap. Throws RingletError DATA_FOREIGN (the files are another node's), DATA_HASH,
 * DISK_FAILED, and OutOfMemory.
 */
export function* salvageTable(
  makeStore: () => EmbeddedStore,
  disk: Disk,
  own: Owner,
  limits?: LoadLimits,
): Pausable<Salvaged> {
  const trapping = new Map<string, readonly number[]>();
  for (;;) {
    const store = makeStore();
    const salvaged = yield* loadingWithoutCeiling(
      store.kernel,
      loadReadable(store, disk, own, limits, trapping),
    );
    if (salvaged !== undefined) return salvaged;
  }
}

/**
 * `trapping`: offsets of entries to skip, by file. After a trap, adds the entry there and returns
 * undefined.
 */
function* loadReadable(
  store: EmbeddedStore,
  disk: Disk,
  own: Owner,
  limits: LoadLimits | undefined,
  trapping: Map<string, readonly number[]>,
): Pausable<Salvaged | undefined> {
  const room = new EntryRoom(store);
  const taker = new EntryTaker(store, limits);
  taker.beginFiles();
  const losses: string[] = [];
  const files = persistedFiles(disk.names());
  let changedBytes = 0;
  for (const { name } of files) {
    const reader = new EntryReader(store, disk, name, room);
    const skipped = trapping.get(name) ?? [];
    changedBytes += reader.size;
    try {
      for (let isThere = true; isThere;) {
        const broken = yield* taker.takeAll(reader, skipped);
        if (taker.facts !== undefined)
          requireOwner(`${disk.place}/${name}`, taker.facts, own, store.advice);
        const from = broken ?? reader.position;
        isThere = broken !== undefined || reader.skip();
        const to = isThere ? reader.position : reader.size;
        if (from < to) losses.push(`${name}: bytes ${from} to ${to}`);
      }
    } catch (error) {
      if (!(error instanceof EntryTrap)) throw error;
      trapping.set(name, [...skipped, error.from]);
      return undefined;
    }
  }
  yield* taker.endFiles();
  room.release();
  const last = files.at(-1);
  const restored: Restored = {
    facts: undefined,
    isWhole: false,
    unused: [],
    // Record the full size, so that the damage is detected again if the node restarts before the
    // table has been rewritten.
    number: last?.number ?? 0,
    before: last === undefined ? 0 : disk.size(last.name),
    records: store.kernel.restoredRecords(),
    tableBytes: 0,
    changedBytes,
    isDamaged: true,
  };
  return { store, restored, losses };
}
