/**
 * Where a node keeps what must outlive its process: ordered entries of bytes, changed in batches
 * that are there whole or not at all. Records, hints, stamp ceilings and logs lie in it side by
 * side, each in its own area. Nothing is read back while a node serves but what it does not hold in
 * memory, so the interface is small enough for a file of LMDB, a Durable Object's storage and Deno
 * KV.
 */

export interface Persistence {
  /** The value of a key; undefined: there is none. */
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /**
   * Entries in the order of their keys (compareBytes()), from `from` on and below `to`: at most
   * `limits.entries`, and no more after those that come to `limits.bytes`; so at least one where
   * there is one. Their bytes stay as they are.
   */
  scan(from: Uint8Array, to: Uint8Array, limits?: ScanLimits): Promise<readonly Entry[]>;
  /**
   * Makes changes, all of them or none, behind those of earlier calls. Resolves when they outlive
   * the process; with `sync`, when they outlive a loss of power. The bytes must not change until
   * then. Rejects with RingletError DISK_FULL or DISK_FAILED: then nothing of them was done.
   */
  write(changes: readonly Change[], sync: boolean): Promise<void>;
  /**
   * Resolves when all that has been written outlives a loss of power. Rejects with RingletError
   * DISK_FAILED.
   */
  sync(): Promise<void>;
  /** Bytes that it takes where it is kept, about. */
  usedBytes(): Promise<number>;
  /** Ends it behind what was written. Nothing may be called any more. */
  close(): Promise<void>;
}

export interface ScanLimits {
  readonly entries?: number;
  readonly bytes?: number;
}

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** One change of a batch. */
export type Change =
  | { readonly kind: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly kind: "delete"; readonly key: Uint8Array }
  /** Everything from `from` on and below `to`. */
  | { readonly kind: "clear"; readonly from: Uint8Array; readonly to: Uint8Array };

/** The first byte of every key says whose it is. */
export const AREA = {
  /** Who this node is: cluster, id, store epoch, stamp ceiling, format. */
  identity: 0x01,
  /** What the members have said of themselves. */
  members: 0x02,
  /** Checksums of that. */
  memberSums: 0x03,
  /** Libraries of functions in Lua. */
  functions: 0x04,
  /**
   * Who the members are and what they own, where that has changed since they were configured, and
   * votes on it.
   */
  topology: 0x05,
  /** The table's records, and the journal of what has changed since they were written. */
  records: 0x10,
  journal: 0x11,
  /** What is kept for other members. */
  hints: 0x20,
  /** Logs, votes and snapshots of groups. */
  groups: 0x30,
} as const;

/** Longest key, in bytes: what LMDB takes. */
export const MAX_PERSISTED_KEY_BYTES = 1978;
