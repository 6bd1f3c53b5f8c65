// The interfaces through which a long write logs its slices. slice-log.ts implements them.

export interface SliceWriters {
  /** Starts a change, which the stamp and the index of its executor identify. */
  begin(stamp: bigint, node: number): SliceWriter;
  /** Yields the records of the running changes, for a table file that replaces earlier changes. */
  snapshot(): Generator<Uint8Array[]>;
}

export interface SliceWriter {
  /** Logs RemovalEncoder.trimRange(). It must be called in the same step as the command. */
  addTrim(range: Uint8Array): void;
  /** Logs the next slices. Throws OutOfMemory if the disk accepts no writes. */
  addSlices(slices: readonly Uint8Array[], isComplete: boolean): void;
  /** Completes slices that were logged before their stamp was known. */
  commitAs(stamp: bigint): void;
  /** Must be called after the last slice has been merged, or when the change is abandoned. */
  end(): void;
}
