/**
 * Durable storage for a node: an ordered map of byte strings that is changed in atomic batches.
 * Records, hints, stamp ceilings and logs each have their own key area.
 *
 * A running node reads back only what it does not hold in memory, so the interface is small enough
 * to implement on an append-only file or Durable Object storage.
 */

export interface Persistence {
  /** Returns the value of a key, or undefined if there is none. */
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /**
   * Returns the entries from `from` (inclusive) to `to` (exclusive) in key order (compareBytes()).
   * Stops after `limits.entries` entries, or once their size reaches `limits.bytes`, so the byte
   * limit never prevents the first entry. The returned bytes do not change afterwards.
   */
  scan(from: Uint8Array, to: Uint8Array, limits?: ScanLimits): Promise<readonly Entry[]>;
  /**
   * Applies changes atomically, after the changes of earlier calls. Resolves when the changes will
   * survive a process crash or, with `sync`, a power loss. The bytes must not change until then.
   * Rejects with RingletError DISK_FULL or DISK_FAILED, in which case no change was applied.
   */
  write(changes: readonly Change[], sync: boolean): Promise<void>;
  /**
   * Resolves when all previous writes will survive a power loss. Rejects with RingletError
   * DISK_FAILED.
   */
  sync(): Promise<void>;
  /** Returns the approximate storage size in bytes. */
  usedBytes(): Promise<number>;
  /** Closes the storage after the pending writes. No method may be called afterwards. */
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

/** One change in a batch. */
export type Change =
  | { readonly kind: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly kind: "delete"; readonly key: Uint8Array }
  /** Deletes the keys from `from` (inclusive) to `to` (exclusive). */
  | { readonly kind: "clear"; readonly from: Uint8Array; readonly to: Uint8Array };

/** The first byte of every key identifies its area. */
export const AREA = {
  /** This node's identity: cluster, ID, store epoch, stamp ceiling and format. */
  identity: 0x01,
  /** The records that members have announced about themselves. */
  members: 0x02,
  /** The checksums of the member records. */
  memberSums: 0x03,
  /** Lua function libraries, and the script cache of a Durable Object. */
  functions: 0x04,
  /**
   * The members and their ranges, if they have changed since the initial configuration, and the
   * votes on topology changes.
   */
  topology: 0x05,
  /** The definitions, aliases, synonyms and dictionaries of a ring's search indexes. */
  indexes: 0x06,
  /** The ACL users, and this member's vote on them. */
  users: 0x07,
  /** The values that CONFIG SET has given to cluster-wide settings. */
  settings: 0x08,
  /** The id under which a standalone node's data is backed up to a bucket. */
  bucket: 0x09,
  /** The state that a Durable Object needs after hibernation, apart from its table. */
  hibernation: 0x0a,
  /** The marks by which members recognize a data directory that has gone back in time. */
  marks: 0x0b,
  /** The table's records, and the journal of changes since the records were written. */
  records: 0x10,
  journal: 0x11,
  /** Writes stored for other members. */
  hints: 0x20,
  /** The logs, votes and snapshots of Raft groups. */
  groups: 0x30,
} as const;
