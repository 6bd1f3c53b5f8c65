import { RingletError } from "../base/errors.ts";
import { LATEST_LOG_VERSION, LOG_VERSION } from "../base/log-version.ts";
import { UNKNOWN } from "../base/outcome-texts.ts";
import type { MemoryShare } from "../base/shared-memory.ts";
import { ChangeFeed } from "./changes/feed.ts";
import type { CommandWatch } from "./command-watch.ts";
import type { CounterKeys } from "./counter-keys.ts";
import { Database, type Key, type Table } from "./database.ts";
import { FieldEvents } from "./field-events.ts";
import {
  COUNTER,
  DATABASES,
  type KernelExports,
  type MaxMemoryPolicy,
  POLICIES,
  STAGING,
} from "./kernel/kernel.ts";
import { KIND, type TypesKernelExports } from "./kernel/kernel-types.ts";
import { KernelMemory } from "./kernel/memory.ts";
import { LONE_RECORDS, type RecordLayout, RING_RECORDS } from "./kernel/record-layout.ts";
import type { Effect } from "./replication/effect.ts";
import { effectOf } from "./replication/effect.ts";
import { splitFrames, takeEncoded } from "./replication/state-frames.ts";
import { MAX_REPLY_BYTES } from "./reply.ts";
import type { Unfinished } from "./slices/steps.ts";
import { KeyWaits } from "./waits/key-waits.ts";
import { Walker } from "./walker.ts";

/** Limits of the embedded store; each has a default. */
export interface EmbeddedStoreOptions {
  /** Bytes the data may take, 0 for no limit but the ceiling. */
  readonly maxMemoryBytes?: number;
  /** What happens at maxMemoryBytes: "noeviction" refuses writes. */
  readonly maxMemoryPolicy?: MaxMemoryPolicy;
  /** Bytes of linear memory, all told: at most 4,293,918,720 (wasm32). */
  readonly ceilingBytes?: number;
  /** Memory that it has together with other nodes. */
  readonly share?: MemoryShare | undefined;
  /** Longest argument and longest string value, in bytes. */
  readonly maxBulkBytes?: number;
  /** Whether removals leave tombstones: a replicated table needs them, a single node does not. */
  readonly tombstones?: boolean;
}

/** The largest collection for which OBJECT ENCODING reports a packed encoding. */
export interface PackedLimits {
  readonly entries: number;
  readonly valueBytes: number;
}

/** Most bytes of linear memory by default: nearly all that wasm32 can address. */
export const DEFAULT_CEILING_BYTES = 4_293_918_720;
/** Longest argument and string value by default, in bytes. */
export const DEFAULT_MAX_BULK_BYTES = 64 * 1024 * 1024;

/** A write that was refused for want of memory; nothing was changed. */
export class OutOfMemory extends RingletError {}

/**
 * The embedded store: the kernel's table, with the objects of the host that its entries point to.
 * One instance of `kernel.wasm` belongs to it alone.
 */
export class EmbeddedStore implements Table {
  readonly kernel: KernelExports;
  readonly memory: KernelMemory;
  readonly records: RecordLayout;
  readonly types: TypesKernelExports;
  readonly hasRingKernel: boolean;
  readonly replicated: boolean;
  /** What changes in the table, for its disk and for those who follow it. */
  readonly changes: ChangeFeed;
  readonly fieldEvents = new FieldEvents(this);
  /** The keys that are declared counters; undefined: none. */
  counters: CounterKeys | undefined;
  /**
   * What runs scripts, a ScriptRunner (commands/scripting/script-runner.ts); undefined: nothing
   * does.
   */
  scripts: unknown;
  /**
   * What reads and writes values in Redis's own format, a ValueFormat (rdb/value-format.ts);
   * undefined: nothing does.
   */
  valueFormat: unknown;
  /** See packedLimits(). */
  readonly #packed = new Map<number, PackedLimits>();
  /** Who wants to know what commands do to keys; undefined: nobody. */
  watch: CommandWatch<EmbeddedStore> | undefined;

  /** Up to which size lists are "listpack": list-max-listpack-size of Redis. */
  listListpackSize = -2;
  /** Up to how many bytes a HyperLogLog is sparse. */
  sparseSketchBytes = 3000;
  /** Most bytes of a reply with several values: client-output-buffer-limit. */
  replyLimitBytes = MAX_REPLY_BYTES;
  /** Whether Database.find() counts as an access (CLIENT NO-TOUCH). */
  countsAccesses = true;
  /**
   * Whether look-ups count as hits and misses of the keyspace: while a command that reads runs on
   * the host.
   */
  countsHits = false;
  /** Those that were counted on the host. */
  hostHits = 0;
  hostMisses = 0;
  readonly databases: readonly Database[];
  /**
   * What nobody sees yet, or any more: see slices/staging-key.ts. Only a node that is alone has it.
   */
  readonly staging: Database;
  /** Keys that there have been in it. */
  stagingKeys = 0;
  /** Who waits until a key has something. */
  readonly waits = new KeyWaits(this);
  /** The listing of keys that is under way in the kernel, which has one at a time. */
  listing: Unfinished | undefined;
  #walker: Walker | undefined;
  /** Where Database.walk() has the kernel write. */
  readonly walkArea: number;
  #scratch = 0;
  #scratchPages = 0;
  #now = 0;
  #logVersion = LATEST_LOG_VERSION;
  #isLoading = false;
  #isHeld = false;
  #hasAllTypes: boolean;
  readonly #onAllTypes: (() => void)[] = [];
  #maxMemoryBytes = 0;
  #maxMemoryPolicy: MaxMemoryPolicy = "noeviction";
  #maxBulkBytes = 0;
  #refusal: string | undefined;
  readonly #ceilingBytes: number;
  readonly #share: MemoryShare | undefined;
  readonly #onRefusal: (() => void)[] = [];

  /** `secret`: 16 random bytes for the hash of the table. */
  constructor(kernel: KernelExports, secret: Uint8Array, options: EmbeddedStoreOptions = {}) {
    this.kernel = kernel;
    this.types = kernel as unknown as TypesKernelExports;
    this.hasRingKernel = "ringInstall" in kernel;
    this.#hasAllTypes = !this.hasRingKernel;
    this.records = this.hasRingKernel ? RING_RECORDS : LONE_RECORDS;
    this.#ceilingBytes = options.ceilingBytes ?? DEFAULT_CEILING_BYTES;
    this.#share = options.share;
    this.replicated = options.tombstones === true;
    const seed = new DataView(secret.buffer, secret.byteOffset, 16);
    kernel.reset(
      this.#ceilingBytes,
      seed.getBigUint64(0, true),
      seed.getBigUint64(8, true),
      options.tombstones ? 1 : 0,
    );
    this.#share?.begin(() => kernel.memory.buffer.byteLength);
    if (this.#share !== undefined) this.#takeShare(this.#share);
    this.memory = new KernelMemory(kernel.memory);
    this.changes = new ChangeFeed(this);
    this.setPacked(KIND.hash, 512, 64);
    this.setPacked(KIND.set, 128, 64);
    this.setPacked(KIND.zset, 128, 64);
    this.setPacked(0, 512, 0);
    this.setMaxMemory(options.maxMemoryBytes ?? 0, options.maxMemoryPolicy ?? "noeviction");
    this.setMaxBulk(options.maxBulkBytes ?? DEFAULT_MAX_BULK_BYTES);
    this.walkArea = kernel.takePages(1, 1) >>> 0;
    this.databases = Array.from({ length: DATABASES }, (_, index) => new Database(this, index));
    this.staging = new Database(this, STAGING);
  }

  /** The rules that commands follow, one of LOG_VERSION. Strict databases set it from their log. */
  get logVersion(): number {
    return this.#logVersion;
  }

  set logVersion(version: number) {
    this.#logVersion = version;
    this.types.setLogVersion(version);
  }

  /** Who leads clients through this store; of a member of a ring, see joinRing(). */
  get walker(): Walker {
    this.#walker ??= new Walker(this.randomBelow(RUNS));
    this.#walker.usesLongName = this.logVersion < LOG_VERSION.deterministicScripts;
    return this.#walker;
  }

  /**
   * It is that of a member of a ring: one of `members`, by its number. `isNameless`: see Walker.
   */
  joinRing(member: number, members: number, isNameless?: () => boolean): void {
    this.#walker = new Walker(this.randomBelow(RUNS), member, members, isNameless);
  }

  /** False for a ring until all of its members understand every type. */
  get hasAllTypes(): boolean {
    return this.#hasAllTypes;
  }

  /** Switches a ring member to all types. This cannot be undone. */
  enableAllTypes(): void {
    if (this.#hasAllTypes) return;
    this.#hasAllTypes = true;
    this.kernel.setAllTypes(1);
    for (const listener of this.#onAllTypes) listener();
  }

  /** Set by the ring. Switches to all types if the cluster allows it, or else returns the reason. */
  switchToAllTypes: (() => string | undefined) | undefined;

  /** Returns true if all types are available to a command, after switching if that is possible. */
  tryAllTypes(): boolean {
    if (!this.#hasAllTypes) this.switchToAllTypes?.();
    return this.#hasAllTypes;
  }

  /** Calls `listener` when enableAllTypes() makes the switch. */
  onAllTypes(listener: () => void): void {
    this.#onAllTypes.push(listener);
  }

  /** The time the kernel works with, in ms since the epoch. */
  get now(): number {
    return this.#now;
  }

  /**
   * Lets time pass: sets the clock of expiry, stamps and access. To be called before anything runs.
   */
  setNow(milliseconds: number): void {
    this.changes.expect();
    if (this.#share !== undefined) this.#takeShare(this.#share);
    // Many clients are heard within a millisecond.
    if (milliseconds === this.#now) return;
    this.#now = milliseconds;
    this.kernel.setNow(milliseconds);
  }

  /** Keys and fields with an expiry up to this time, in ms since the epoch, have expired. */
  get expiredUpTo(): number {
    return this.#isLoading ? 0 : this.#now;
  }

  /**
   * Turns expiry off while an append-only file is replayed, as Redis does: a later command may
   * change or remove an expiry that has passed since the file was written. Needs types.wasm.
   */
  setLoading(isLoading: boolean): void {
    this.#isLoading = isLoading;
    this.types.setLoading(isLoading ? 1 : 0);
  }

  /** Takes no more than the others leave. */
  #takeShare(share: MemoryShare): void {
    const valueBytes =
      this.counter("usedBytes") - this.counter("liveBytes") - this.counter("indexBytes");
    // The kernel has a page more than it takes.
    const room = share.linearBudget(valueBytes) - PAGE_BYTES;
    this.kernel.setCeiling(
      Math.max(0, Math.min(room, this.#ceilingBytes)),
      room < this.#ceilingBytes ? 1 : 0,
    );
  }

  /** The newest stamp that was minted here, or seen in what came from others. */
  get newestStamp(): bigint {
    return BigInt.asUintN(64, this.kernel.lastStampSeen());
  }

  get maxMemoryBytes(): number {
    return this.#maxMemoryBytes;
  }

  get maxMemoryPolicy(): MaxMemoryPolicy {
    return this.#maxMemoryPolicy;
  }

  /** Sets the limit in bytes (0: none but the ceiling) and what happens at it. */
  setMaxMemory(bytes: number, policy: MaxMemoryPolicy): void {
    this.#maxMemoryBytes = bytes;
    this.#maxMemoryPolicy = policy;
    this.kernel.setMaxMemory(bytes, POLICIES[policy]);
  }

  get maxBulkBytes(): number {
    return this.#maxBulkBytes;
  }

  /** Sets the longest argument and string value, in bytes. */
  setMaxBulk(bytes: number): void {
    this.#maxBulkBytes = bytes;
    this.kernel.setLimits(bytes);
  }

  /**
   * Up to which size a kind of collection (KIND) calls itself "listpack"; 0: how many elements an
   * "intset" has.
   */
  packedLimits(kind: number): PackedLimits {
    return this.#packed.get(kind)!;
  }

  /** Sets that, on a node that has them in the kernel. */
  setPacked(kind: number, entries: number, valueBytes: number): void {
    this.#packed.set(kind, { entries, valueBytes });
    this.types.setPacked(kind, entries, valueBytes);
  }

  /** One figure of the kernel; hits and misses are those of the host too. */
  counter(name: keyof typeof COUNTER): number {
    const counter = this.kernel.counter(COUNTER[name]);
    if (name === "hits") return counter + this.hostHits;
    return name === "misses" ? counter + this.hostMisses : counter;
  }

  /**
   * Makes sure that `bytes` more can be written, evicting as the policy says; false: the write must
   * be refused.
   */
  makeRoom(bytes: number): boolean {
    return this.kernel.makeRoom(bytes) !== 0;
  }

  /** Why nothing may be written now, as an error reply; undefined: it may. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /** Refuses all writes with this error reply, or, undefined, takes them again. */
  refuseWrites(refusal: string | undefined): void {
    this.#refusal = refusal;
    this.kernel.refuseWrites(refusal === undefined ? 0 : 1);
    for (const listener of this.#onRefusal) listener();
  }

  /** Calls `listener` when writes are refused, and when they are taken again. */
  onRefusal(listener: () => void): void {
    this.#onRefusal.push(listener);
  }

  /** A whole number from 0 to `bound` - 1 at random, `bound` at most 2^32 - 1; not for secrets. */
  randomBelow(bound: number): number {
    return this.kernel.randomBelow(bound) >>> 0;
  }

  /** The error of a write that did not fit. */
  outOfMemory(): OutOfMemory {
    if (this.#refusal !== undefined) {
      const [code = "", ...words] = this.#refusal.split(" ");
      return new OutOfMemory(code, words.join(" "));
    }
    const what =
      this.kernel.isSharedFull() === 0
        ? "used memory > 'maxmemory'"
        : "the nodes of this isolate use more memory than 'isolateMemoryBytes' together";
    return new OutOfMemory("OOM", `command not allowed when ${what}.`);
  }

  /**
   * Has all that is written from now on, until this is called with false, be one change to the
   * disk, to those who follow changes and to those who wait for keys, though it goes over several
   * turns.
   */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.waits.hold(isHeld);
    this.changes.hold(isHeld);
  }

  /**
   * Writes bytes that did not come with the command into linear memory, as a key. Valid until the
   * next place().
   */
  place(bytes: Uint8Array): Key {
    this.reserveScratch(bytes.length);
    this.memory.bytes.set(bytes, this.#scratch);
    return { pointer: this.#scratch, length: bytes.length };
  }

  /**
   * Room for `length` bytes in linear memory, valid until the next place(): its address. Throws
   * OutOfMemory.
   */
  reserveScratch(length: number): number {
    const pages = Math.max(1, Math.ceil(length / PAGE_BYTES));
    if (pages > this.#scratchPages) {
      if (this.#scratch !== 0) this.kernel.freePages(this.#scratch, this.#scratchPages);
      this.#scratch = this.kernel.takePages(pages, 1) >>> 0;
      this.#scratchPages = this.#scratch === 0 ? 0 : pages;
      if (this.#scratch === 0) throw this.outOfMemory();
    }
    return this.#scratch;
  }

  /**
   * Starts to record what commands write, so that it can be sent to other replicas. With
   * `oneStamp`, all writes get the same stamp. Nothing else may run until endFrames() or
   * endEffects(), one of which must be called even if a command fails.
   */
  beginEffects(oneStamp = true): void {
    this.kernel.effectsBegin();
    if (oneStamp) this.kernel.holdStamp(1);
  }

  /**
   * Returns the final state of everything written since beginEffects(), as consecutive FLOOR and
   * WRITE frames. Throws RingletError OUTCOME_UNKNOWN if there was no memory for them.
   */
  endFrames(): Uint8Array {
    const isComplete = this.kernel.effectsEnd() !== 0;
    this.kernel.holdStamp(0);
    const frames = takeEncoded(this);
    if (isComplete) return frames;
    throw new RingletError(
      "OUTCOME_UNKNOWN",
      `there is no memory left to replicate the write${UNKNOWN}`,
    );
  }

  /** Like endFrames(), but returns one effect per frame. */
  endEffects(): Effect[] {
    return splitFrames(this.endFrames()).map(effectOf);
  }

  /**
   * Runs after each command of the host. Compacts in proportion to the command's writes, and serves
   * the blocked clients whose keys it has written.
   */
  afterCommand(): void {
    this.kernel.hostMaintain();
    this.fieldEvents.deliver();
    if (!this.waits.isEmpty) this.waits.serve();
  }

  /**
   * The work of a quiet moment: compacts a bounded part, frees one of what was flushed, and removes
   * what has expired in another, if `expiring`. Call it several times a second.
   */
  tick(expiring = true): void {
    this.kernel.tick(expiring ? TICK_SLOTS : 0, TICK_COMPACT_BYTES);

    this.fieldEvents.deliver();
    if (!this.waits.isEmpty) this.waits.serve();
  }

  /**
   * Frees a bounded part of what was flushed, or evicts one of what is over the limit; whether
   * there is more.
   */
  free(): boolean {
    const { kernel } = this;
    return kernel.hostFree() !== 0 || (!this.#isHeld && kernel.evictSome(FREE_KEYS) !== 0);
  }

  /**
   * Sets the floor of a database: all that was written at or before this stamp is gone, also what
   * comes later.
   */
  setFloor(database: number, stamp: bigint, node: number): void {
    this.kernel.setFloor(database, stamp, node);
  }

  /** Removes every entry of every database. */
  flushAll(): void {
    for (const database of this.databases) database.flush();
  }
}

const PAGE_BYTES = 65536;
/** More than a cursor can tell apart. */
const RUNS = 2 ** 31;
/**
 * Slots of the index that one tick() looks at for entries that have expired: well under a
 * millisecond.
 */
const TICK_SLOTS = 65536;
/** Bytes of records that one tick() compacts at most. */
const TICK_COMPACT_BYTES = 256 * 1024;
/** Keys that one free() evicts at most: about a millisecond. */
const FREE_KEYS = 1000;
