/** Loads a node's table from disk at startup, and persists it from then on. */

import type { Logger } from "../base/logger.ts";
import { type Pausable, runInSlices } from "../base/pausable.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { MemoryShare } from "../base/shared-memory.ts";
import { placeName } from "../cluster/placement/member.ts";
import type { Topology } from "../cluster/placement/topology.ts";
import type { RingMemory } from "../ring/ring-parts.ts";
import type { Disk } from "../store/disk/disk.ts";
import { denseWithin, loadLimits } from "../store/disk/entry-taker.ts";
import { FOUNDING_NODE, type Owner, STANDALONE_NODE } from "../store/disk/files.ts";
import { storedRingFormat } from "../store/disk/manifest.ts";
import { PersistedTable, type PersistedTableParts } from "../store/disk/persisted-table.ts";
import type { Restored } from "../store/disk/restore.ts";
import type { MemberFacts } from "../store/disk/table-files.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { MAX_DATABASES } from "../store/kernel/kernel.ts";
import { resultOf } from "../store/slices/computation.ts";
import { fitDatabases } from "./database-rule.ts";
import { restoredTable } from "./restored-table.ts";

/** The parts of a node that are needed to load and persist its table. */
export interface Keeping {
  /** Undefined on a standalone node. */
  readonly member:
    | { readonly topology: Topology; readonly isBackedUp: boolean; readonly isFounding?: boolean }
    | undefined;
  /** Creates an empty store, discarding the contents of the previous store. */
  makeStore(): EmbeddedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: Settings;
  /** The node's share of a memory budget that it has in common with other nodes. */
  readonly share?: MemoryShare | undefined;
  /** The memory above which loading compacts the table, if the ceiling allows more. It is no limit. */
  readonly denseBytes?: number | undefined;
}

/** The persisted table, and the ring state that a member saves with it. */
export interface Keeper {
  readonly table: PersistedTable;
  readonly memory: RingMemory;
}

/** The loaded store and the objects that persist it. */
export interface PersistedStore {
  readonly store: EmbeddedStore;
  readonly keeper: Keeper;
}

/**
 * Returns the factory for `NodeParts.table`. The factory throws the same errors as restoreTable()
 * and PersistedTable.
 */
export const persistOn =
  (disk: Disk) =>
  (node: Keeping): PersistedStore =>
    openTable(disk, node);

/** The choices of a runtime whose storage is not an ordinary directory. */
export interface TableOptions extends Pick<PersistedTableParts, "singleFile"> {
  /** The time by which expiry is judged while loading, in ms since the epoch. */
  readonly loadAt?: number | undefined;
  /** The memory that loading may take, in bytes. By default, it follows from the node's limits. */
  readonly maxLoadBytes?: number;
  /** The part of the shared memory that search indexes will need after loading, in bytes. */
  readonly indexBytes?: number | undefined;
  /**
   * A table to persist in place of the one on the disk, which makeStore() must then put into another
   * kernel. The disk has this table only after writeTable().
   */
  readonly replacement?: EmbeddedStore;
}

/** Loads the table, and persists it from then on. Throws as the factory of persistOn() does. */
export function openTable(disk: Disk, parts: Keeping, options: TableOptions = {}): PersistedStore {
  return resultOf(openingTable(disk, parts, options));
}

/** Like openTable(), but lets the event loop run while the table loads. */
export function openTableInSlices(disk: Disk, parts: Keeping): Promise<PersistedStore> {
  return runInSlices(parts.runtime, openingTable(disk, parts, {}));
}

function* openingTable(
  disk: Disk,
  parts: Keeping,
  options: TableOptions,
): Pausable<PersistedStore> {
  const { runtime, log, settings, share } = parts;
  // The files may have any database, whatever the setting is now.
  const makeStore = () => {
    const store = parts.makeStore();
    if (!store.hasRingKernel) store.setDatabaseCount(MAX_DATABASES);
    return store;
  };
  const { topology, isBackedUp = false, isFounding = false } = parts.member ?? {};
  const owner = ownerOf(topology, isFounding);
  const startedAt = runtime.monotonic();
  const sharedBytes = share && Math.max(0, share.linearBudget(0) - (options.indexBytes ?? 0));
  const limits = loadLimits(settings.get("ceilingBytes"), sharedBytes, options.maxLoadBytes);
  const { store: stored, restored } = yield* restoredTable({
    disk,
    owner,
    runtime,
    log,
    makeStore,
    isBackedUp,
    limits: denseWithin(limits, parts.denseBytes),
    loadAt: options.loadAt,
    acceptsLoss: settings.get("acceptDataLoss"),
  });
  const store = options.replacement ?? stored;
  fitDatabases(store, settings);
  const ms = Math.round(runtime.monotonic() - startedAt);
  const { records, tableBytes, changedBytes } = restored;
  const bytes = tableBytes + changedBytes;
  if (bytes !== 0) log.info("Loaded the data from disk.", { records, bytes, ms });
  const ranges = topology?.origin ?? topology?.digest;
  const member = memberFacts(restored, ranges);
  const format = storedRingFormat(disk);
  const table = new PersistedTable(
    {
      store,
      disk,
      runtime,
      log,
      owner,
      fsync: () => settings.get("fsync"),
      minChangedBytes: () => settings.get("rewriteMinBytes"),
      reserveBytes: settings.get("diskReserveBytes"),
      singleFile: options.singleFile,
    },
    restored,
    member,
  );
  return { store, keeper: { table, memory: memoryIn(table, member, ranges, format) } };
}

/**
 * Returns the saved ring state that a member may resume from. The state is discarded if data may
 * have been lost or the member's ranges have changed.
 */
function memberFacts({ facts, isWhole }: Restored, ranges: string | undefined): MemberFacts {
  return isWhole && facts !== undefined && facts.ranges === ranges ? facts : NOTHING;
}

const NOTHING: MemberFacts = { epoch: undefined, since: undefined, ranges: undefined };

function memoryIn(
  table: PersistedTable,
  { epoch, since }: MemberFacts,
  ranges: string | undefined,
  format: number,
): RingMemory {
  let lastSaved = `${epoch} ${since}`;
  return {
    state: epoch === undefined || since === undefined ? undefined : { epoch, since: BigInt(since) },
    format,
    storeFormat: (next) => table.storeRingFormat(next),
    remember(state) {
      const text = `${state?.epoch} ${state?.since}`;
      if (text === lastSaved) return;
      lastSaved = text;
      table.note(
        state === undefined ? NOTHING : { epoch: state.epoch, since: String(state.since), ranges },
      );
    },
  };
}

/** Returns the names that identify the owner of a data directory to an operator. */
function ownerOf(topology: Topology | undefined, isFounding: boolean): Owner {
  if (topology === undefined) return { cluster: "", node: STANDALONE_NODE };
  const { cluster, self } = topology;
  // No key moves in a switch of the hash function, so the files keep their owner.
  const hash = topology.formerHash ?? topology.hash;
  // Use the rack and token in the member's name, which no membership change alters.
  const name = placeName(self).replace(/\/([^/]*)$/, " with the token $1");
  return {
    cluster,
    node: isFounding ? FOUNDING_NODE : `the node ${name}`,
    hash: hash === "hsieh" ? hash : undefined,
  };
}
