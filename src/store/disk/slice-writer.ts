// The interfaces through which a ring logs its long removals. slice-log.ts implements them.

export interface SliceWriters {
  /** Starts a removal, given the stamp of its BATCH frames and the index of its executor. */
  begin(stamp: bigint, node: number): SliceWriter;
  /** Yields the records of the running removals, for a table file that replaces earlier changes. */
  snapshot(): Generator<Uint8Array[]>;
}

export interface SliceWriter {
  /** Logs RemovalEncoder.trimRange(). It must be called in the same step as the command. */
  addTrim(range: Uint8Array): void;
  /** Logs the next slices. Throws OutOfMemory if the disk accepts no writes. */
  addSlices(slices: readonly Uint8Array[], isComplete: boolean): void;
  /** Must be called after the last slice has been merged, or when the removal is abandoned. */
  end(): void;
}
