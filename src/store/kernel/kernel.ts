import type { DiskKernelExports } from "./kernel-disk.ts";
import type { MergeKernelExports } from "./kernel-merge.ts";
import type { RingKernelExports } from "./kernel-ring.ts";

/**
 * The typed face of `kernel.wasm`: its exports, the layout of a context, and the numbers that
 * assembly/kernel/ defines. Addresses are u32 in the module and come out signed: `>>> 0` them where
 * they may lie above 2 GiB.
 */
export interface KernelExports extends RingKernelExports, MergeKernelExports, DiskKernelExports {
  readonly memory: WebAssembly.Memory;
  reset(ceilingBytes: number, seedLow: bigint, seedHigh: bigint, tombstones: number): void;
  /** Throws if the kernel has trapped, also in a command that a script called without the host. */
  assertIntact(): void;
  setLimits(maxBulkBytes: number): void;
  setNow(milliseconds: number): void;
  setNodeIndex(index: number): void;
  holdStamp(held: number): bigint;
  setMaxMemory(bytes: number, policy: number): void;
  setCeiling(bytes: number, shared: number): void;
  isSharedFull(): number;
  makeRoom(bytes: number): number;
  /**
   * Evicts so many keys at most while the data takes more than the limit; whether there may be
   * more.
   */
  evictSome(most: number): number;
  makeRoomInPlace(bytes: number, growth: number): number;
  /**
   * Frees and compacts until the pages in use take at most `bytes`, and returns whether they do.
   */
  shrinkTo(bytes: number): number;
  refuseWrites(refused: number): void;
  /** Lets in what adds no more than so many bytes, at the limit, too; less than 0: no more. */
  holdRoom(bytes: number): void;
  heldBytes(): number;
  counter(index: number): number;
  volatileCount(database: number): number;
  /**
   * When the entries that expire do so in the mean, in ms since the epoch, as the last sweep found;
   * 0: not known.
   */
  meanExpiry(database: number): number;
  tombstoneCount(database: number): number;
  callsOf(command: number): number;
  failedOf(command: number): number;
  rejectedOf(command: number): number;

  takePages(count: number, align: number): number;
  freePages(address: number, count: number): void;
  contextOpen(): number;
  contextClose(context: number): void;
  inputReserve(context: number, bytes: number): number;
  connectionOpen(): number;
  connectionClose(connection: number): void;
  feed(context: number, connection: number, input: number, length: number): number;
  resume(context: number): number;
  scan(context: number, connection: number, input: number, length: number): number;

  hostFind(database: number, key: number, length: number, touch: number): number;
  hostWrite(
    database: number,
    key: number,
    length: number,
    valueLength: number,
    flags: number,
    expiry: number,
    slack: number,
  ): number;
  hostRemove(database: number, key: number, length: number): number;
  hostRename(
    database: number,
    key: number,
    length: number,
    toDatabase: number,
    toKey: number,
    toLength: number,
  ): number;
  hostSetExpiry(database: number, key: number, length: number, expiry: number): number;
  hostChanged(record: number): void;
  /**
   * Has one more watch a missing key (`by` 1), or one less (-1); how often it has been made
   * meanwhile, -1 at the ceiling.
   */
  hostWatch(database: number, key: number, length: number, by: number): number;
  /**
   * Begins a listing of a database's keys (assembly/kernel/table/listing.ts), the only one at a
   * time; 0 at the ceiling.
   */
  listingBegin(database: number): number;
  /**
   * Tells keys in `room` bytes at `out`, as LISTED says, until it has looked at about `most`
   * entries; a LISTING.
   */
  listingNext(out: number, room: number, most: number): number;
  hostWalk(database: number, cursor: number, out: number): number;
  walkedCount(): number;
  hostRandom(database: number, tries: number): number;
  randomBelow(bound: number): number;
  hostCount(database: number): number;
  hostFlush(database: number): void;
  hostFree(): number;
  hostMaintain(): void;
  hostPeek(database: number, key: number, length: number): number;
  hostObserve(stamp: bigint): number;
  hostNode(): number;
  /**
   * Prepares digests of so many ranges, 0: none, with 2^`bits` leaves each; digestsBuild() begins
   * to count.
   */
  digestsOpen(ranges: number, bits: number): void;
  /**
   * Brings the digests up to date for a look at them, about `slots` slots at a time: 1, 0 when not
   * all is counted yet, -1 when there is no memory. Writes are counted for a while afterwards, and
   * no more when counting anew is less work.
   */
  digestsBuild(slots: number): number;
  /**
   * Writes the sums of a range to `out`, 2^`bits` × u64, and returns the sum of them all. Two
   * replicas hold the same when, and but for chance only when, theirs are the same.
   */
  digestsRead(range: number, bits: number, out: number): bigint;
  /**
   * Writes element and stamp, u64 each, of entries of a range to `out`, with room for `room` of
   * them: of the leaves whose bits are set among the 2^`bits` at `leaves`. Returns the next cursor,
   * 0 at the end.
   */
  digestsList(
    database: number,
    cursor: number,
    range: number,
    leaves: number,
    bits: number,
    out: number,
    room: number,
  ): number;
  /** How many the last digestsList() wrote. */
  digestsListed(): number;
  /** Entries that digestsList() has looked at since the kernel began. */
  digestsVisited(): number;
  holdExpiry(held: number): void;
  tick(slots: number, bytes: number): number;
  /**
   * Keeps track of the tombstones of so many ranges; deletions older than `lateMs` are late when
   * they come. 0: no memory.
   */
  gravesOpen(ranges: number, lateMs: number): number;
  /** Up to this stamp what is dead in a range may go. */
  settleRange(range: number, stamp: bigint): void;
  /** That stamp. */
  horizonOf(range: number): bigint;
  /**
   * The newest stamp of what has gone: what is not newer and comes for a key that is not there is
   * refused.
   */
  graveOf(range: number): bigint;
  /** The same stamp of another replica: this one's is at least that. */
  noteGrave(range: number, stamp: bigint): void;
  /** When a deletion came late to a range, in ms since the epoch; 0: never. */
  lateAt(range: number): number;
  /**
   * Drops what is dead and may go, in `slots` slots of a database from `hash` on; returns the hash
   * to go on from, 0 at the end.
   */
  collectTombstones(database: number, hash: number, slots: number): number;
  collectedTombstones(): number;
  /**
   * From `on` = 1 to 0, what is applied comes from replicas that hold it, and no grave refuses it.
   */
  trustRecords(on: number): void;
  /** The grave that refuses a record of a key that is not there, 0 for none. */
  refusedBy(key: number, length: number, stamp: bigint): bigint;
}

/** Why feed() or resume() returned (assembly/kernel/feed.ts). */
export const STATUS = {
  done: 0,
  host: 1,
  outputFull: 2,
  large: 3,
  protocolError: 4,
  noMemory: 5,
  outboxFull: 6,
  ready: 7,
  forward: 8,
} as const;

/** What listingNext() says (assembly/kernel/table/listing.ts). */
export const LISTING = { more: 0, full: 1, end: 2, anew: 3 } as const;

/**
 * What it leaves at `out`, in words: the bytes of the bulk strings behind these, how many keys have
 * been told, and the record of the last one.
 */
export const LISTED = { bytes: 0, keys: 1, last: 2, strings: 3 } as const;

/** Fields of a context, as indexes of 32-bit words (assembly/kernel/context.ts). */
export const CONTEXT = {
  status: 0,
  consumed: 1,
  outLength: 2,
  argc: 3,
  argv: 4,
  wanted: 5,
  command: 6,
  large: 7,
  largeLength: 8,
  input: 10,
  inputBytes: 11,
  output: 12,
  outputBytes: 13,
  marksLeft: 28,
  taken: 29,
  runCommands: 32,
  runGroup: 33,
  runLevel: 34,
  runWrites: 35,
  marks: 1024,
} as const;

/**
 * Flags of a connection (assembly/kernel/connection.ts); word 0 of it, and word 1 is the database.
 */
export const CONNECTION = {
  host: 1,
  resp3: 2,
  noTouch: 4,
  unauthenticated: 8,
  unheard: 16,
} as const;

/**
 * Flags of a record, and its offsets in the kernel of rings (assembly/kernel/records/record.ts);
 * record-layout.ts has those of either.
 */
export const RECORD = {
  stamp: 8,
  expiry: 16,
  keyLength: 24,
  valueLength: 28,
  access: 32,
  key: 36,
  object: 0x10,
  tombstone: 0x20,
  raw: 0x40,
  /** Of a string: TAG_BYTES behind the value are its tag. */
  tagged: 0x80,
  /** The bits of the flags that are the number of the database. */
  database: 0x0f,
} as const;

/** Bytes of a tag. */
export const TAG_BYTES = 4;

/** Numbers of counter() (assembly/kernel.ts). */
export const COUNTER = {
  usedBytes: 0,
  liveBytes: 1,
  segments: 2,
  tablePages: 3,
  expired: 4,
  evicted: 5,
  hits: 6,
  misses: 7,
  moved: 8,
  plainErrors: 10,
  wrongTypeErrors: 11,
  outOfMemoryErrors: 12,
  changes: 13,
  /** What the entries take in the index, as usedBytes counts it. */
  indexBytes: 14,
  /** Fields of hashes that have expired. */
  expiredFields: 15,
  /** The number of element tombstones. Only the kernel of a ring has it. */
  removedElements: 16,
} as const;

/** What happens at the memory limit, by Redis's names (assembly/kernel/table/room.ts). */
export const POLICIES = {
  noeviction: 0,
  "allkeys-lru": 1,
  "volatile-lru": 2,
  "allkeys-random": 3,
  "volatile-random": 4,
  "volatile-ttl": 5,
} as const;

/** Name of a policy at the memory limit. */
export type MaxMemoryPolicy = keyof typeof POLICIES;

/** Databases of a table. */
export const DATABASES = 16;
/**
 * The number of the index for what nobody sees, of a node that is alone
 * (assembly/kernel/table/table.ts).
 */
export const STAGING = 96;
