/** The table that a node begins with, as its disk has it, or as it can be had where that is damaged. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { DataDamage } from "../store/disk/damage.ts";
import type { Disk } from "../store/disk/disk.ts";
import type { LoadLimits } from "../store/disk/entry-taker.ts";
import { type Owner, setAside } from "../store/disk/files.ts";
import { type Restored, restoreTable } from "../store/disk/restore.ts";
import { salvageTable } from "../store/disk/salvage.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";

export interface TableParts {
  readonly disk: Disk;
  readonly owner: Owner;
  readonly runtime: Runtime;
  readonly log: Logger;
  /** Makes the store anew: what the last one held is gone. */
  makeStore(): EmbeddedStore;
  readonly limits: LoadLimits;
  /** Whether others hold all that this node holds: then it can copy that. */
  readonly isBackedUp: boolean;
  /** Whether the node shall go on with what can be read. */
  readonly acceptsLoss: boolean;
}

export interface RestoredTable {
  readonly store: EmbeddedStore;
  readonly restored: Restored;
}

/** Throws as restoreTable() does. */
export function restoredTable(parts: TableParts): RestoredTable {
  const { disk, owner, log, isBackedUp, acceptsLoss } = parts;
  const store = emptyStore(parts);
  try {
    return { store, restored: restoreTable(store, disk, owner, log, parts.limits) };
  } catch (error) {
    if (!(error instanceof DataDamage)) throw error;
    if (acceptsLoss) return salvagedTable(parts, error.what);
    if (!isBackedUp) throw error;
    setAside(disk);
    log.error(
      "The data of this node is damaged, so the node copies everything from the other members. The damaged files are now called *.damaged: remove them when the node is well again.",
      { reason: error.what },
    );
    return { store: emptyStore(parts), restored: NOTHING };
  }
}

function salvagedTable(parts: TableParts, reason: string): RestoredTable {
  const { disk, owner, limits } = parts;
  const { store, restored, losses } = salvageTable(() => emptyStore(parts), disk, owner, limits);
  const { records } = restored;
  const givenUp = losses.length === 0 ? "what is missing" : losses.join(", ");
  parts.log.error("The data is damaged. This node continues with the part that can be read.", {
    reason,
    records,
    givenUp,
  });
  return { store, restored };
}

function emptyStore({ makeStore, runtime }: TableParts): EmbeddedStore {
  const store = makeStore();
  store.setNow(runtime.now());
  return store;
}

const NOTHING: Restored = {
  facts: undefined,
  isWhole: false,
  number: 0,
  before: 0,
  unused: [],
  records: 0,
  tableBytes: 0,
  changedBytes: 0,
};
