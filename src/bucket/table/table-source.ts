/** Describes where an archive finds its table, and when the table is between two transactions. */
import type { EmbeddedStore } from "../../store/embedded-store.ts";

export interface TableSource {
  /** The current table. Undefined while a strict member has none. */
  readonly store: EmbeddedStore | undefined;
  /** False while a script or a Raft entry is partly applied, across turns of the event loop. */
  readonly isWhole: boolean;
  /** True if only a script can make `isWhole` false, and FeedListener.beforeScript precedes it. */
  readonly announcesScripts?: boolean;
  /** Resolves when `store` or `isWhole` should be checked again. */
  nextChance(): Promise<void>;
  /** Calls `listener` when the table may have been replaced. */
  onStore?(listener: () => void): void;
  /** The index of the last Raft entry that has been applied. */
  readonly raftIndex?: number;
}

/** Returns the source for the table of a standalone node, with or without a disk. */
export function standaloneSource(store: EmbeddedStore): TableSource {
  const { changes } = store;
  return {
    store,
    get isWhole() {
      return !changes.isHeld;
    },
    announcesScripts: true,
    nextChance: () => changes.released(),
  };
}
