/** The exports of kernel.wasm for merge states. See assembly/kernel/merge/. */
export interface MergeKernelExports {
  /** Sets the format that the ring has switched to, one of RING_FORMAT. */
  setRingFormat(format: number): void;
  /** Keeps the clock from advancing new stamps beyond `limit`. 0n removes the limit. */
  limitStamps(limit: bigint): void;
  /** See EmbeddedStore.suspendExpiry(). */
  suspendExpiry(isSuspended: number): void;
  /**
   * Expired keys with a stamp below `stamp` are hidden from now on, but stay in the table until they
   * are written. 0n retains none.
   */
  retainExpired(stamp: bigint): void;
  /** Sets whether the new expiry of a string or a field is stamped separately (1) or not (0). */
  setSeparateExpiry(enabled: number): void;
  /** Returns the memcached flags of a record with a merge state, or 0. */
  counterTag(record: number): number;
  /** Starts to journal all writes. */
  effectsBegin(): void;
  /** Returns the size of the writes since effectsBegin() if it exceeds `limit`, and otherwise 0. */
  effectsAbove(limit: number): number;
  /** Encodes the writes since effectsBegin(). Returns 0 if there was no memory for some of them. */
  effectsEnd(): number;
  /** The address and the length of the frames that have been encoded. */
  encodedStart(): number;
  encodedLength(): number;
  /** Returns 1 if the frames are incomplete because there was no memory. */
  encodingFailed(): number;
  /** Discards the encoded frames. This must be called before the kernel is used for anything else. */
  encodedClear(): void;
  /**
   * Starts state frames of about `frameBytes` each for a key. Returns the number of its elements and
   * tombstones, or -1 if it has no merge state.
   */
  encodeState(database: number, key: number, length: number, frameBytes: number): number;
  /** Appends the elements among `count` ranks whose stamps are in a range. */
  encodeStamped(first: number, count: number, since: bigint, until: bigint): void;
  /** Appends the element or the tombstone with a name, if there is one. */
  encodeNamed(name: number, length: number): void;
  /**
   * Returns 64 bits that are equal on two replicas if they hold the same live data at a key. With
   * `withRemoved` 1, they must also know of the same deletions.
   */
  keyVersion(database: number, key: number, length: number, withRemoved: number): bigint;
  /**
   * Selects what scanState() encodes: the elements between two stamps, without the tombstones up to
   * `horizon`. Unless `count` is 0, an element must have one of the ascending u64 at `words`.
   */
  scanSelect(since: bigint, until: bigint, horizon: bigint, words: number, count: number): void;
  /**
   * Encodes a slice of the state that encodeState() has opened, as frames or as words, followed by
   * the next cursor. Returns the length of that cursor, or 0 at the end.
   */
  scanState(cursor: number, length: number, maxBytes: number, asWords: number): number;
  /** Like scanState(), for the tombstones from a hash on. Returns the next hash, or 0 at the end. */
  scanRemoved(from: bigint, maxBytes: number): bigint;
  /** Appends the tombstones up to `horizon` of the elements that are live in a received state. */
  encodeBuried(value: number, length: number, horizon: bigint): void;
  /** Sets whether copyWalk() skips the keys that this node no longer replicates (1) or not (0). */
  copySkipForeign(skips: number): void;
  /** Keeps a sole replica from freeing the next tombstones of a watched key early. */
  holdTombstone(key: number, length: number): void;
  /** Allows the key tombstones of a range up to this stamp to be freed at the memory limit. */
  noteDelivered(range: number, stamp: bigint): void;
  /** Like noteDelivered(), if some replicas have applied only the removals and expiries. */
  noteRemovalsDelivered(range: number, stamp: bigint): void;
  /** Starts (1) or stops (0) applying the removals of records that do not fit into memory. */
  insistOnRemovals(on: number): void;
  /** Returns the stamp up to which the tombstones of a key may be freed. */
  horizonAt(key: number, length: number): bigint;
  /** Returns the oldest stamp that merges have brought since the last call, or 2^64 - 1. */
  takeOldestMerged(): bigint;
  /**
   * Frees element tombstones in some slots, and encodes an empty state frame for each key that has
   * too many for that. Returns the hash at which to continue, or 0 at the end.
   */
  freeRemoved(database: number, hash: number, slots: number, keepsGraves: number): number;
  /** Frees a slice of a key's element tombstones. Returns where to continue, or 0 at the end. */
  freeRemovedAt(
    database: number,
    key: number,
    length: number,
    from: bigint,
    keepsGraves: number,
  ): bigint;
  /** The address and the length of the list in assembly/kernel/merge/revived.ts, which is emptied. */
  revivedStart(): number;
  revivedTake(): number;
  /** The address of the keys of Bloom filters that a merge has filled beyond their capacity. */
  overfilledStart(): number;
  /** Returns the length of that list in bytes, and empties it. */
  overfilledTake(): number;
  /** Assumes that any key that has been written so far may have been evicted. */
  assumeEvictions(): void;
  /** Sets the two flags, 0 or 1, of assembly/kernel/table/evictions.ts. */
  setEvictionRole(isOnlyWriter: number, isRegion: number): void;
  /** Raises the stamp up to which the other regions have confirmed this region's writes. See Ledger.evicted. */
  noteConfirmed(stamp: bigint, evicted: bigint): void;
  /** Returns the newest stamp of the unconfirmed writes that were evicted since the last call, or 0. */
  takeEvictedUnconfirmed(): bigint;
  /** Evicts all keys that the policy allows, except those with unconfirmed writes. */
  evictConfirmed(database: number): void;
  /** Starts (1) or stops (0) listing the keys that read commands find. */
  listReads(enabled: number): void;
  /** Adds the key of a record to that list, if it is enabled. */
  noteRead(record: number): void;
  /** The address and the length of that list, which is emptied. */
  readKeysStart(): number;
  readKeysTake(): number;
  /** Replaces a string with a tombstone that has the string's own stamp. */
  retireString(database: number, key: number, length: number): void;
}
