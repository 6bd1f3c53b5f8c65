/** Restores a node's table from disk, and decides how to recover if the files are damaged. */

import type { Logger } from "../base/logger.ts";
import type { Pausable } from "../base/pausable.ts";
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
  /** Creates an empty store, discarding the contents of the previous store. */
  makeStore(): EmbeddedStore;
  readonly limits: LoadLimits;
  /** True if other members hold replicas of all of this node's data, so the node can copy it. */
  readonly isBackedUp: boolean;
  /** True if the node should start with whatever data is still readable. */
  readonly acceptsLoss: boolean;
  /** The time by which expiry is judged, in ms since the epoch. Default: the present. */
  readonly loadAt?: number | undefined;
}

export interface RestoredTable {
  readonly store: EmbeddedStore;
  readonly restored: Restored;
}

/** Loads the table. Throws the same errors as restoreTable() if it cannot recover. */
export function* restoredTable(parts: TableParts): Pausable<RestoredTable> {
  const { disk, owner, log, isBackedUp, acceptsLoss } = parts;
  const store = emptyStore(parts);
  try {
    return { store, restored: yield* restoreTable(store, disk, owner, log, parts.limits) };
  } catch (error) {
    if (!(error instanceof DataDamage)) throw error;
    if (acceptsLoss) return yield* salvagedTable(parts, error.what);
    if (!isBackedUp) throw error;
    setAside(disk);
    log.error(
      "The data of this node is damaged, so the node copies everything from the other members. The damaged files were renamed to *.damaged. Delete them after the node has recovered.",
      { reason: error.what },
    );
    return { store: emptyStore(parts), restored: NOTHING };
  }
}

function* salvagedTable(parts: TableParts, reason: string): Pausable<RestoredTable> {
  const { disk, owner, limits } = parts;
  const { store, restored, losses } = yield* salvageTable(
    () => emptyStore(parts),
    disk,
    owner,
    limits,
  );
  const { records } = restored;
  const givenUp = losses.length === 0 ? "what is missing" : losses.join(", ");
  parts.log.error("The data is damaged. This node continues with the part that can be read.", {
    reason,
    records,
    givenUp,
  });
  return { store, restored };
}

function emptyStore({ makeStore, runtime, loadAt }: TableParts): EmbeddedStore {
  const store = makeStore();
  store.setNow(Math.min(runtime.now(), loadAt ?? Number.POSITIVE_INFINITY));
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
