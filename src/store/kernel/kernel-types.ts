// The TypeScript view of the kernel's data types: exports, constants and encoding names.

import type { FilterKernelExports } from "./kernel-filters.ts";
import type { StreamKernelExports } from "./kernel-streams.ts";

export { COLLECTION, KIND, TAKE_RESULT as TAKEN } from "../../base/layouts/collections.ts";

/**
 * The kernel's exports for data types (assembly/kernel/collections/ and types/). Those that serve
 * only standalone nodes and strict databases are missing from `kernel.wasm`.
 */
export interface TypesKernelExports extends StreamKernelExports, FilterKernelExports {
  /** Selects small buffers and small steps of memory growth. Call it before reset(). */
  startSmall(): void;
  /** Marks the start (1) or the end (0) of a script's write command for the undo log. */
  undoWriting(writes: number): void;
  /** Makes the writes of the running script final. If there are any, it can no longer be undone. */
  undoStop(): void;
  /** Suspends (1) or resumes (0) expiry. */
  setLoading(loading: number): void;
  /** Selects the rules that commands follow, one of LOG_VERSION. */
  setLogVersion(version: number): void;
  /** Seeds the replicated generator, on which writes depend (assembly/kernel/random.ts). */
  randomSeed(seed: bigint): void;
  /** Returns the seed with which the replicated generator continues from its current state. */
  randomState(): bigint;
  /** Returns a number from 0 to `bound` - 1 from the replicated generator. */
  replicatedRandomBelow(bound: number): number;
  /** Starts (1) or stops (0) counting and reporting removed keys as evicted. */
  setEvicting(evicting: number): void;
  /** Starts (1) or stops (0) omitting the elements of whole large collections from the change feed. */
  setOmitsElements(omits: number): void;
  /**
   * Returns the record that a policy (POLICIES) would evict next, chosen by sampling, or 0 if it
   * may evict none.
   */
  leastLikedRecord(policy: number): number;
  /** See EmbeddedStore.setAccessTime(). */
  setAccessTime(milliseconds: number): void;
  /** The lists of accesses that strict members exchange. See assembly/kernel/table/accesses.ts. */
  accessesList(isOn: number): number;
  accessesPause(pauses: number): void;
  accessesTake(): number;
  accessesLoading(): void;
  accessesWalk(database: number, cursor: number, out: number): number;
  accessesMerge(start: number, length: number): void;
  /**
   * Makes the next stamp follow this one, as it would on the node that the table was copied from.
   */
  followStamp(stamp: bigint): void;
  /**
   * Splits the index segment that a hash belongs to, even though it is not full. Returns 0 at the
   * ceiling.
   */
  tableDeepen(database: number, hash: number): number;
  /** See assembly/kernel/read-expiry.ts. */
  skipUnexpiring(
    database: number,
    start: number,
    end: number,
    hasManyKeys: number,
    time: number,
  ): number;
  /** See assembly/kernel/handed.ts. */
  handedCommand(context: number): number;
  runHanded(context: number): number;
  scanTransaction(context: number): number;
  scanOn(context: number): number;
  scannedArgv(): number;
  scannedArgc(): number;
  scannedEnd(): number;
  /** Runs a command for the host and writes its reply to `out`. Returns one of RAN. */
  runFor(
    database: number,
    flags: number,
    argv: number,
    argc: number,
    out: number,
    room: number,
  ): number;
  /**
   * Return the length of that reply, and the location of the value that stands in for a large
   * reply.
   */
  ranLength(): number;
  ranLarge(): number;
  ranLargeLength(): number;

  /**
   * After RAN.host, return the address of a number that the host must parse (or 0), and its kind,
   * one of UNREAD.
   */
  unreadNumber(): number;
  unreadKind(): number;

  /** Swaps the contents of two databases. Returns 0, and changes no key, if there is no memory. */
  hostExchange(one: number, other: number): number;
  /** Returns the first database from which none has ever had a key or a frame, but at least 16. */
  usedDatabases(): number;

  /**
   * Opens the value at a key, and returns its KIND, or 0 if the key is missing. It stays open until
   * the next command or write.
   */
  collectionOpen(database: number, key: number, length: number): number;
  collectionSize(): number;
  /**
   * Writes up to `count` elements from a rank on, and returns how many. With `inOrder` 1, an intset
   * is read in ascending order.
   */
  collectionRead(rank: number, count: number, to: number, room: number, inOrder: number): number;
  /** Returns the number of members of the open sorted set that have a lower score. */
  collectionBelow(score: number): number;
  /** These two are described in assembly/kernel/types/host.ts. */
  listLeafAt(rank: number): number;
  listLeafNumber(): bigint;
  /** These six are described in assembly/kernel/types/logical-digest.ts. */
  digestElements(rank: number, work: number): bigint;
  digestFieldExpiry(): number;
  digestKeys(
    database: number,
    argv: number,
    index: number,
    end: number,
    to: number,
    work: number,
    protocol: number,
  ): number;
  digestReached(): number;
  digestWorkLeft(): number;
  storeDigest(record: number, to: number): number;
  /**
   * Moves some, but not all, elements of the open large collection to a staging key. For a set,
   * they are chosen at random. Returns 0 if there is no memory.
   */
  collectionTakeOut(rank: number, count: number, key: number, length: number): number;
  /** Drops some scores of removed members from the open sorted set. Returns 0 if none are left. */
  collectionForget(): number;
  /** Writes the element with a name. Returns 0 if it is missing or does not fit. */
  collectionFind(name: number, length: number, to: number, room: number): number;
  /** Accepts arguments of any length. The limit that setLimits() set for values still applies. */
  readAnyLength(): void;
  /** Returns the bytes that the next element needs, or 0 if all elements fitted. */
  collectionNeeds(): number;
  /** Writes the next few elements of a scan. Returns the next cursor, or 0 at the end. */
  collectionStep(cursor: number, to: number, room: number): number;
  /** Returns the number of elements that collectionStep() wrote. */
  collectionStepped(): number;
  /**
   * Preserves the current contents of the open collection for an incremental reader. Returns the
   * address of its root, or 0 if that is not possible.
   */
  collectionHold(): number;
  collectionRootBytes(): number;
  /** Returns 1 while tick() has blocks of collections to compact. */
  hasSparseBlocks(): number;
  /**
   * Does about `bytes` of work to move the blocks on sparse pages, or all blocks if `all` is 1.
   * Returns 1 after the last collection.
   */
  walkBlocks(bytes: number, all: number): number;
  /** Returns how often incremental readers have lost their preserved contents. */
  collectionLosses(): number;
  /**
   * Opens a copy of a held root for reading. `after` is collectionLosses() at the time it was held.
   * Returns 0 if the contents are lost.
   */
  collectionReopen(root: number, bytes: number, after: number): number;
  collectionRelease(after: number): void;
  /** Changes how many bytes the kernel may retain for its current readers. */
  collectionAllow(bytes: number): void;
  /**
   * Encodes the elements of the open collection from a rank on that fit in `room` bytes, for a state
   * frame (1) or a plain frame (0). Returns their number.
   */
  collectionPart(rank: number, asState: number, to: number, room: number): number;
  /** Returns the length of that part, or the space that its first element would have needed. */
  collectionPartBytes(): number;
  /** Completes a change to the open collection. */
  collectionSettle(): void;
  /** Returns the address of the value of a module type's element, or 0 if it is missing. */
  moduleFind(entry: number, name: number, length: number): number;
  /** Returns the length of the value that moduleFind() has found. */
  moduleFoundLength(): number;
  /** Writes an element to the open key, which may be missing. Returns 0 if there is no memory. */
  modulePut(kind: number, name: number, length: number, value: number, bytes: number): number;
  /** Removes an element from the open collection. Returns 0 if it is missing. */
  moduleRemove(name: number, length: number): number;
  /**
   * Returns the expiry time of a field of the open hash, in ms since the epoch. Returns 0 if it
   * never expires, and -1 if the field is missing.
   */
  fieldExpiry(name: number, length: number): number;
  /**
   * Sets the expiry time of an existing field, or removes it with 0. Returns 0 if there is no
   * memory.
   */
  fieldExpire(name: number, length: number, expiry: number): number;
  /** The queue of hashes whose fields have expired: see field-events.ts. */
  fieldEventsEnable(enabled: number): void;
  fieldEventsLength(): number;
  fieldEventsTake(): number;
  /** The queue of changed keys for search indexes. See assembly/kernel/table/dirty-keys.ts. */
  dirtyPrefixes(bytes: number): number;
  dirtyLength(): number;
  dirtyTake(): number;
  /** Takes the bits of the 32 databases from `first` on. */
  dirtyTakeStale(first: number): number;
  /** Returns the earliest expiry of a field of a hash, in ms since the epoch, or Infinity. */
  firstFieldExpiry(entry: number): number;
  /**
   * Returns the earliest expiry of a key or hash field in a standalone node's database, in ms since
   * the epoch, or Infinity.
   */
  earliestExpiry(database: number): number;
  /** Returns the number of hashes in a database that have fields with an expiry. */
  withFieldsCount(database: number): number;
  /** Returns the number of hashes that volatileCount() includes although only fields expire. */
  fieldsOnlyCount(database: number): number;
  /**
   * Searches up to `most` elements of the open list for a value, forwards or backwards from a rank.
   * Returns the rank of the match, or -1.
   */
  listSearch(rank: number, isBackwards: number, most: number, at: number, length: number): number;
  /**
   * Inserts an element before the one at a rank, or at the end. Returns 0 if there is no memory.
   */
  listInsert(rank: number, at: number, length: number): number;
  listRemove(rank: number): void;
  /**
   * Creates an empty stream at the open key, which must be missing. Returns 0 if there is no
   * memory.
   */
  streamMake(bytes: number): number;
  /**
   * Adds or replaces an element of the open stream. Names have at least 16 bytes. Returns 0 if
   * there is no memory.
   */
  streamPut(name: number, length: number, value: number, bytes: number): number;
  /** Returns the number of elements before a name. */
  streamRank(name: number, length: number): number;
  /** Removes `count` existing elements, starting at a name. */
  streamRemove(name: number, length: number, count: number): void;
  /**
   * Writes elements of the open collection as RESP while they fit, and returns their number.
   * toldEnd() returns the end of the output.
   */
  collectionTell(rank: number, count: number, what: number, to: number, room: number): number;
  toldEnd(): number;
  /**
   * Describes a reply that was too long. Index 0 is the rank of its first element, 1 the number of
   * elements, and 2 the parts of each element to send.
   */
  tellingOf(index: number): number;
  /** Returns the bytes that a record's collection takes outside the record. */
  collectionBytes(record: number): number;
  /**
   * Copies a collection with its expiry. Returns 1, 0 if the source is missing, or -1 if there is
   * no memory.
   */
  collectionCopy(
    database: number,
    key: number,
    length: number,
    toDatabase: number,
    toKey: number,
    toLength: number,
  ): number;
  /**
   * Starts an incremental copy of the open, held collection, by copying the inner nodes of its
   * element tree (0) or score tree (1). Returns the top node, or 0 if there is no memory.
   */
  copyNodes(tree: number): number;
  /** Copies some leaves, starting at a rank. Returns the next rank, or 0 if there is no memory. */
  copyLeaves(tree: number, top: number, rank: number, most: number): number;
  /**
   * Stores the copied trees at a key, with the source's other properties. The result is as for
   * collectionCopy().
   */
  copyEnd(
    database: number,
    key: number,
    length: number,
    toDatabase: number,
    toKey: number,
    toLength: number,
    elements: number,
    scores: number,
  ): number;
  /** Frees an unfinished copy. */
  copyDrop(top: number): void;
  /** Applies a WRITE frame with elements, and returns one of TAKEN. */
  collectionTake(frame: number): number;
  /**
   * With 1, copyWalk() writes whole collections in this release's disk format. With 0, the host
   * writes them.
   */
  copyCollections(whole: number): void;
  /** Measure and write the frame that holds a record's whole collection. */
  collectionFrameBytes(record: number): number;
  collectionFrame(to: number, bytes: number, record: number): void;
  /**
   * Measure and write a frame with the leaves of a collection from number `leaf` on, until it has
   * `enough` bytes. The size is 0 after the last leaf. Writing returns the number of the next leaf.
   */
  collectionSliceBytes(record: number, leaf: number, enough: number): number;
  collectionSlice(to: number, bytes: number, record: number, leaf: number): number;
  /**
   * Between these calls, large collections are loaded even if their expiry has passed, because a
   * later frame may extend it. The second call drops those that are still expired.
   */
  deferExpiry(): void;
  /** Covers a few slots from `cursor`. Returns the next cursor, or 0 at the end of the database. */
  dropDeferred(database: number, cursor: number): number;
  /**
   * Returns the last position of a slice that takes about `work`: see
   * assembly/kernel/types/content-digest.ts.
   */
  contentPlan(database: number, first: bigint, since: bigint, work: number, area: number): bigint;
  /** Returns the work that contentPlan() has not used. */
  contentWorkLeft(): number;
  /** Returns the digest of the key, value and expiry of an entry, without its stamp. */
  recordDigest(entry: number): bigint;
  /** Returns the digest of the keys in a range of hashes: see assembly/kernel/types/range-digest.ts. */
  rangeDigest(database: number, first: number, last: number, time: number, area: number): bigint;
  /** Returns the work that the last rangeDigest() has taken, in bytes. */
  rangeWork(): number;
  /** Returns the digest of the keys and values in a slice. */
  contentDigest(database: number, first: bigint, last: bigint, since: bigint, area: number): bigint;
  /** Returns the 64-bit XXH3 hash of a string, as a signed number. */
  xxh3(input: number, length: number): bigint;
  /** Returns the hash of a key, for awaitHash(). */
  hashOfKey(key: number, length: number): number;
  /**
   * Adds (`by` 1) or removes (-1) a blocked key with this hash. Writes to such keys are recorded
   * (assembly/kernel/table/awaited.ts).
   */
  awaitHash(hash: number, by: number): void;
  /**
   * Returns the number of such writes since the last call. If it exceeds READY.room, any key may
   * have been written.
   */
  takeReady(): number;
  /** Returns the address of the recorded writes, each a u32 database and a u32 hash. */
  readyKeys(): number;
  /**
   * Sets the largest collection of a kind that reports the "listpack" encoding. Kind 0 stands for
   * "intset".
   */
  setPacked(kind: number, elements: number, bytes: number): void;
}

/** The sizes in bytes for which list-max-listpack-size uses -1, -2 and so on. */
const LIST_BYTES = [4096, 8192, 16384, 32768, 65536];

/**
 * Returns Redis's name for the encoding of a list with this many elements and about this many
 * bytes.
 */
export function listEncoding(elements: number, bytes: number, limit: number): string {
  const isCount = limit >= 0;
  const most = LIST_BYTES[isCount ? 1 : Math.min(-limit, LIST_BYTES.length) - 1]!;
  return bytes > most || (isCount && elements > Math.max(1, limit)) ? "quicklist" : "listpack";
}
