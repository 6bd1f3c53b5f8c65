/** Has a node begin with what its disk holds, and keep its table there from then on. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { MemoryShare } from "../base/shared-memory.ts";
import { placeName } from "../ring/placement/member.ts";
import type { Topology } from "../ring/placement/topology.ts";
import type { RingMemory } from "../ring/ring-parts.ts";
import type { Disk } from "../store/disk/disk.ts";
import type { LoadLimits } from "../store/disk/entry-taker.ts";
import type { Owner } from "../store/disk/files.ts";
import { PersistedTable } from "../store/disk/persisted-table.ts";
import type { Restored } from "../store/disk/restore.ts";
import type { MemberFacts } from "../store/disk/table-files.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { restoredTable } from "./restored-table.ts";

/** What a node gives for that. */
export interface Keeping {
  /** Undefined for a node that is alone. */
  readonly member: { readonly topology: Topology; readonly isBackedUp: boolean } | undefined;
  /** Makes the store anew: what the last one held is gone. */
  makeStore(): EmbeddedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: Settings;
  /** Memory that the node shares with other nodes. */
  readonly share?: MemoryShare | undefined;
}

/** What keeps the table, and what a member of a ring remembers with it. */
export interface Keeper {
  readonly table: PersistedTable;
  readonly memory: RingMemory;
}

/** The store with what the disk held, and what keeps it there. */
export interface PersistedStore {
  readonly store: EmbeddedStore;
  readonly keeper: Keeper;
}

/** Has a node keep its table on a disk: see `NodeParts`. What it returns throws as restoreTable() and PersistedTable do. */
export const keptOn =
  (disk: Disk) =>
  (node: Keeping): PersistedStore =>
    openTable(disk, node);

function openTable(disk: Disk, parts: Keeping): PersistedStore {
  const { runtime, log, settings, makeStore } = parts;
  const { topology, isBackedUp = false } = parts.member ?? {};
  const owner = ownerOf(topology);
  const startedAt = runtime.monotonic();
  const { store, restored } = restoredTable({
    disk,
    owner,
    runtime,
    log,
    makeStore,
    isBackedUp,
    limits: loadLimits(parts),
    acceptsLoss: settings.get("acceptDataLoss"),
  });
  const ms = Math.round(runtime.monotonic() - startedAt);
  const { records, tableBytes, changedBytes } = restored;
  const bytes = tableBytes + changedBytes;
  if (bytes !== 0) log.info("The data was read from the disk.", { records, bytes, ms });
  const ranges = topology?.origin ?? topology?.digest;
  const member = memberFacts(restored, ranges);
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
    },
    restored,
    member,
  );
  return { store, keeper: { table, memory: memoryIn(table, member, ranges) } };
}

/**
 * Data that fitted below the ceiling can take more while it is loaded: the table file and the changes
 * after it overlap in time, and memory is laid out differently. Only data that cannot have been
 * written with these limits is refused.
 */
function loadLimits({ settings, share }: Keeping): LoadLimits {
  const ceilingBytes = settings.get("ceilingBytes");
  const sharedBytes = share?.linearRoom(0) ?? Number.POSITIVE_INFINITY;
  return {
    usualBytes: 0.875 * Math.min(ceilingBytes, sharedBytes),
    maxBytes: Math.min(3 * ceilingBytes, 1.25 * sharedBytes),
  };
}

/** What a member goes on with: nothing where some of what it held may be gone, or it has other ranges now. */
function memberFacts({ facts, isWhole }: Restored, ranges: string | undefined): MemberFacts {
  return isWhole && facts !== undefined && facts.ranges === ranges ? facts : NOTHING;
}

const NOTHING: MemberFacts = { epoch: undefined, since: undefined, ranges: undefined };

function memoryIn(
  table: PersistedTable,
  { epoch, since }: MemberFacts,
  ranges: string | undefined,
): RingMemory {
  let told = `${epoch} ${since}`;
  return {
    state: epoch === undefined || since === undefined ? undefined : { epoch, since: BigInt(since) },
    remember(state) {
      const text = `${state?.epoch} ${state?.since}`;
      if (text === told) return;
      told = text;
      table.note(
        state === undefined ? NOTHING : { epoch: state.epoch, since: String(state.since), ranges },
      );
    },
  };
}

/** Names that tell an operator whose directory it is. */
function ownerOf(topology: Topology | undefined): Owner {
  if (topology === undefined) return { cluster: "", node: "a node that is alone" };
  const { cluster, self, hash } = topology;
  const { datacenter, rack } = self;
  // Its tokens change when others join and leave, its name does not.
  const first = placeName(self).slice(datacenter.length + rack.length + 2);
  return {
    cluster,
    node: `the node ${datacenter}/${rack} with the token ${first}`,
    hash: hash === "hsieh" ? hash : undefined,
  };
}
