// The kernel's functions for streams that several members of a ring write to. All of them refer to
// the open stream. See assembly/kernel/types/stream-origins.ts and streams.ts.

export interface StreamKernelExports {
  /** Returns the writer that this node's entries carry, or 0 outside a ring. */
  streamWriter(): number;
  /** Returns the u32 at an offset in the origin of the entry with a rank. */
  streamOrigin(rank: number, offset: number): number;
  /** Returns the first rank from `first` on whose entry has another writer, or `end`. */
  streamSkip(first: number, end: number, writer: number): number;
  /** Returns the lowest ms among the entries merged since the last reset, or -1 for none. */
  streamMergedFrom(resets: number): bigint;
  /** Returns 1 if the stream is stored as a tree. */
  streamIsLarge(): number;
  /** Returns the stamp of the last known deletion of a missing element, or 0. */
  streamRemovedAt(name: number, length: number): bigint;
  /** In a ring, returns a digest of the stamps of the stream's creation, expiry and one entry. */
  streamStamps(id: number): bigint;
}
