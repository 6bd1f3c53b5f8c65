/** The exports of kernel.wasm for merge states. See assembly/kernel/merge/. */
export interface MergeKernelExports {
  /** With 1, tells the kernel that the ring has switched to all types. */
  setAllTypes(enabled: number): void;
  /** Starts to journal all writes. */
  effectsBegin(): void;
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
  /** Replaces a string with a tombstone that has the string's own stamp. */
  retireString(database: number, key: number, length: number): void;
}
