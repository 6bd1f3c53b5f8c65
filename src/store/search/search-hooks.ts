// The interface through which a store drives its search engine (src/search/engine.ts).

export interface SearchHooks {
  /** Schedules a slice of background work. */
  wake(): void;
  /** Returns how many ms may pass until the next wake(), if the table is not used before. */
  idleMs(): number;
  /** Rebuilds the indexes whose rules have changed with the log version. */
  followLogVersion(): void;
  readonly indexes: {
    /** Resolves when a client that writes in bulk may continue. */
    caughtUp(): Promise<void>;
    rebuild(): void;
  };
  /** True if a cursor of FT.AGGREGATE or FT.HYBRID is open. */
  readonly hasCursors: boolean;
  readonly cursorBytes: number;
  counters(): SearchCounters;
  /** Stops all indexing. */
  close(): void;
}

/** Totals over all indexes of a table. */
export interface SearchCounters {
  readonly indexes: number;
  readonly documents: number;
  /** The changed keys that have not been indexed yet. */
  readonly pendingKeys: number;
  /** The indexes that are still scanning the existing keys. */
  readonly buildingIndexes: number;
  /** The indexes of a Durable Object that have not been built since it woke. */
  readonly deferredIndexes: number;
  /** The vectors that are not in their HNSW graph yet. */
  readonly unlinkedVectors: number;
  readonly bytes: number;
}
