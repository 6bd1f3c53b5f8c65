/**
 * Sends the keys under some prefixes, and then their changes, to one receiver: an offline page or a
 * replica. KeyCopy (src/store/changes/key-copy.ts) is the other side.
 *
 * The feed stores the names of changed keys, and reads their values when it sends them. A key that
 * changes many times is therefore sent once. Of a large collection, it stores and sends the changed
 * elements instead. A receiver that does not acknowledge a push costs a bounded amount of memory.
 */
import { fromLatin1 } from "../../base/latin1.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { FollowedKeys } from "../../store/changes/followers.ts";
import type { FeedKey } from "../../store/changes/key-batch.ts";
import { digestOf, patchableDigestOf, sizeOf } from "../../store/changes/key-digests.ts";
import { imageOf } from "../../store/changes/key-image.ts";
import { joinPatches } from "../../store/changes/key-patch.ts";
import { CommandError } from "../../store/command.ts";
import { withoutCeiling } from "../../store/disk/ceiling.ts";
import { type EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import type { Slicer } from "../../store/slices/slicer.ts";
import type { PushedClient } from "../pushes/pushes.ts";
import { Comparison, type FeedShare } from "./catch-up.ts";
import { ChangedKeys } from "./changed-keys.ts";
import { type FedKeyspace, FeedSources, whileUnsettled } from "./feed-sources.ts";
import type { ReadKey, RecentKeys } from "./recent-keys.ts";

export type { FeedShare } from "./catch-up.ts";

/** The parts of the node that a feed uses. A CommandHost has them. */
export interface FeedHost {
  readonly runtime: Runtime;
  readonly slicer: Slicer;
  feedSources: FeedSources | undefined;
  readonly clients: {
    get(id: number): PushedClient | undefined;
    readonly budget?: { admitsState(bytes: number): boolean } | undefined;
  };
  readonly keyspaces: { of(database: number): FedKeyspace };
}

/** The parts of the connection's state that a feed uses. A ClientState has them. */
export interface FeedSession {
  readonly id: number;
  /** The feed adds its memory to this number, which counts in the account of the clients. */
  feedBytes: number;
}

/** The instant at which a receiver's keys equal those of the server. */
export interface FeedPosition {
  /** The number of commits that this feed has sent. The first commit has the number 1. */
  readonly commit: number;
  /**
   * The index of the last applied Raft entry. On a standalone node, a number that rises with its
   * writes for as long as its process runs.
   */
  readonly index: number;
  /** The database's time, by which its keys expire, in ms since the epoch. */
  readonly time: number;
}

/**
 * Why a feed has ended. The receiver needs a new feed, and a new catch-up.
 *
 * - "flushed": the database was flushed.
 * - "gap": changes were lost, or more keys changed than the feed or the clients' budget can store.
 * - "replaced": the member has replaced its table, for example with a snapshot.
 * - "forbidden": FeedReceiver.isAllowed() returned false.
 * - "tooLarge": the keys of one push exceed FeedShare.maxBytes.
 */
export type FeedEnd = "flushed" | "gap" | "replaced" | "forbidden" | "tooLarge";

/** Writes the messages of a feed to the connection. The feed calls it only between two commands. */
export interface FeedReceiver {
  /** The minimum time between two commits, in ms. PrefixFeed.flush() and hasNews() override it. */
  readonly paceMs: number;
  /** True if each key must have its digest. A KeyCopy computes the digests itself. */
  readonly needsDigests?: boolean;
  /** True if the receiver cannot apply patches (key-patch.ts). A KeyCopy can. */
  readonly needsWholeKeys?: boolean;
  /** Called before each push and by flush(). False ends the feed. */
  isAllowed(): boolean;
  /** Returns true if a commit is due although no key has changed. See PrefixFeed.wake(). */
  hasNews?(): boolean;
  /** Sends a part of a large commit. Encode the keys with packKeys(). */
  part(keys: readonly FeedKey[]): void;
  /** Sends the last keys of a commit, which is the state between two transactions or Raft entries. */
  commit(keys: readonly FeedKey[], position: FeedPosition): void;
  /** Called once, without waiting for an acknowledgement. Not called after stop() or a disconnect. */
  ended(reason: FeedEnd): void;
}

/** The size after which a push ends, and the size that a key is counted with besides its data. */
const PART_BYTES = 256 * 1024;
const KEY_BYTES = 64;
/** The estimated memory of a prefix besides its bytes, and the number of copies of those. */
const PREFIX_BYTES = 350;
const PREFIX_COPIES = 3;
/** A feed asks the clients' budget each time that its memory has grown by this much. */
const BUDGET_STEP_BYTES = 64 * 1024;
/** The rate at which changes are sent to one receiver, and how long an unused allowance lasts. */
const BYTES_PER_MS = 1024;
const BURST_MS = 1000;
/** The delay before another attempt if there was no memory to read a key, in ms. */
const RETRY_MS = 1000;

/**
 * Call catchUp() once, send its result, and call acknowledge() for each acknowledgement. Each
 * acknowledgement allows one push. The first commit is sent even if nothing differs.
 */
export class PrefixFeed {
  readonly #host: FeedHost;
  readonly #sources: FeedSources;
  readonly #keyspace: FedKeyspace;
  readonly #store: EmbeddedStore;
  readonly #share: FeedShare;
  readonly #receiver: FeedReceiver;
  readonly #session: FeedSession;
  readonly #keys: FollowedKeys;
  readonly #leaveClient: () => void;
  readonly #leaveChanges: () => void;
  /** The keys that the catch-up has found and that have not been sent yet. */
  #missing: string[] = [];
  readonly #changed = new ChangedKeys();
  /** The memory of the prefixes and of the catch-up. */
  readonly #prefixBytes: number;
  #catchUpBytes = 0;
  /** The memory that the session counts for this feed, and how much of it the budget has allowed. */
  #countedBytes = 0;
  #admittedBytes = 0;
  #isActive = true;
  /** How many more changed keys the open commit may send in parts. Undefined if none is open. */
  #keysInParts: number | undefined;
  #commits = 0;
  #isScanning = true;
  /** True until the first commit, which is not rate limited. */
  #isFirst = true;
  /** True if the receiver has acknowledged the last push. */
  #isAwaited = false;
  #isScheduled = false;
  #isStopped = false;
  #timer: Timer | undefined;
  /** The monotonic times before which the rate limit and the pace allow no commit. */
  #notBefore = Number.NEGATIVE_INFINITY;
  #pacedUntil = Number.NEGATIVE_INFINITY;

  /**
   * Starts following changes. The connection must be open, and the database must have a table and
   * must not be in a ring. The feed stops when the connection closes. Throws OutOfMemory.
   */
  constructor(host: FeedHost, session: FeedSession, share: FeedShare, receiver: FeedReceiver) {
    const { database, prefixes } = share;
    host.feedSources ??= new FeedSources(host.slicer);
    this.#host = host;
    this.#sources = host.feedSources;
    this.#keyspace = host.keyspaces.of(database);
    this.#store = this.#keyspace.store!;
    this.#share = share;
    this.#receiver = receiver;
    this.#session = session;
    const followed = withoutCovered(prefixes).map((one) => fromLatin1(one));
    this.#keys = { database, keys: [], prefixes: followed };
    this.#leaveChanges = this.#sources.follow(this.#keyspace, this.#keys, {
      changed: (name, patch) => this.#noteChanged(name, patch),
      interrupted: (reason) => this.#end(this.#isReplaced ? "replaced" : reason),
    });
    const sizes = prefixes.map(({ length }) => PREFIX_BYTES + PREFIX_COPIES * length);
    this.#prefixBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
    this.#count();
    const client = host.clients.get(session.id)!;
    this.#leaveClient = client.addPusher({ drained: () => {}, closed: () => this.stop() });
  }

  /** False once the feed has ended or stopped. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** True if no push is due. */
  get isIdle(): boolean {
    return !this.#isScheduled && this.#timer === undefined;
  }

  /** The database's time, in ms since the epoch. */
  get time(): number {
    return Math.floor(this.#keyspace.group?.time ?? this.#host.runtime.now());
  }

  /**
   * Compares the receiver's digests with the database in time slices, and queues the keys that
   * differ. Nothing is pushed before the next turn after it resolves, so the caller can send the
   * result first. Resolves to the digests that match no key, or to no digests if the feed is no
   * longer active. Rejects with CommandError TOOLARGE or OOM, and stops the feed.
   */
  async catchUp(digests: Uint8Array): Promise<Uint8Array> {
    const comparison: Comparison = new Comparison({
      keys: this.#keys,
      maxBytes: this.#share.maxBytes,
      digests,
      takesPatches: this.#receiver.needsWholeKeys !== true,
      isWanted: () => {
        if (this.isActive) this.#requireBudget(comparison.digests.bytes + comparison.missingBytes);
        return this.isActive;
      },
    });
    try {
      this.#requireBudget(comparison.digests.bytes);
      this.#sources.compare(this.#keyspace, this.#store, comparison);
      await comparison.done;
      if (!this.isActive) return new Uint8Array(0);
      this.#requireBudget(comparison.missingBytes);
      this.#missing = comparison.missing;
      this.#isScanning = false;
      if (this.#isAwaited) this.#sendAfter(0);
      return comparison.digests.unmatched();
    } catch (error) {
      this.stop();
      throw error;
    }
  }

  /** Replaces catchUp() for a receiver that has all keys and waits for a push. It sends nothing. */
  resume(): void {
    this.#isScanning = false;
    this.#isFirst = false;
    this.#isAwaited = true;
  }

  /** Allows the next push. */
  acknowledge(): void {
    this.#isAwaited = true;
    this.#schedule();
  }

  /** Sends the next push soon, if one is due and allowed. Call it when hasNews() becomes true. */
  wake(): void {
    if (!this.#isFirst) this.#cancelTimer();
    this.#schedule();
  }

  /**
   * The barrier: sends all pending changes as one commit, regardless of pace and acknowledgements.
   * It waits only while a script or a Raft entry is in progress. Resolves to a position that includes
   * every write that this node had applied at the call. The receiver has reached that position when
   * it has applied the commit with that number, which may be an earlier one.
   *
   * Resolves to undefined before the first commit, if the feed is not active or ends now, or if there
   * is no memory to read the keys.
   */
  flush(): Promise<FeedPosition | undefined> {
    return new Promise((resolve, reject) =>
      this.#whenSettled(() => {
        try {
          resolve(this.#flush());
        } catch (error) {
          if (error instanceof OutOfMemory) resolve(undefined);
          else reject(error);
        }
      }),
    );
  }

  /** Ends the feed without notifying the receiver. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#release();
    this.#leaveChanges();
    this.#leaveClient();
  }

  #release(): void {
    this.#isActive = false;
    this.#cancelTimer();
    this.#missing = [];
    this.#changed.clear();
    this.#count();
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Updates the session's count of memory. Returns false if the budget does not allow its growth. */
  #count(): boolean {
    const held = this.#prefixBytes + this.#catchUpBytes + this.#changed.bytes;
    const bytes = this.isActive ? Math.ceil(held) : 0;
    this.#session.feedBytes += bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    this.#admittedBytes = Math.min(this.#admittedBytes, bytes);
    const growth = bytes - this.#admittedBytes;
    if (growth < BUDGET_STEP_BYTES) return true;
    if (this.#host.clients.budget?.admitsState(growth) === false) return false;
    this.#admittedBytes = bytes;
    return true;
  }

  #requireBudget(catchUpBytes: number): void {
    this.#catchUpBytes = catchUpBytes;
    if (this.#count()) return;
    throw new CommandError(
      "OOM the state of all clients fills their budget (in-flight-budget); no key was sent. Try again later, or raise the budget",
    );
  }

  #end(reason: FeedEnd): void {
    if (!this.isActive) return;
    this.#release();
    // The kernel may report a change while a command writes its reply.
    this.#host.runtime.endOfTurn(() => {
      if (this.#isStopped) return;
      this.stop();
      this.#receiver.ended(reason);
    });
  }

  get #isReplaced(): boolean {
    return this.#keyspace.store !== this.#store;
  }

  #noteChanged(name: string, patch: Uint8Array | undefined): void {
    if (!this.isActive) return;
    // Before the first commit, the receiver may lack the state that the patch applies to.
    const isWhole = this.#isFirst || this.#receiver.needsWholeKeys === true;
    this.#changed.add(name, isWhole ? undefined : patch);
    if (this.#changed.isOverfull || !this.#count()) this.#end("gap");
    else this.#schedule();
  }

  #schedule(): void {
    if (!this.#isAwaited || !this.isIdle || this.#isScanning || !this.isActive) return;
    this.#isScheduled = true;
    const send = () =>
      this.#whenSettled(() => {
        try {
          this.#send();
        } catch (error) {
          if (!(error instanceof OutOfMemory)) throw error;
          this.#sendAfter(RETRY_MS);
        } finally {
          this.#isScheduled = false;
        }
      });
    const { runtime, slicer } = this.#host;
    // Receivers that load take turns, so that other clients wait for only one part at a time.
    if (this.#missing.length === 0) runtime.endOfTurn(send);
    else void slicer.turn().then(() => runtime.endOfTurn(send));
  }

  #sendAfter(delayMs: number): void {
    this.#timer = this.#host.runtime.after(delayMs, () => {
      this.#timer = undefined;
      this.#schedule();
    });
  }

  /** Runs `task` when no script or Raft entry is half done, or when the feed is no longer active. */
  #whenSettled(task: () => void): void {
    const wait = this.isActive ? whileUnsettled(this.#keyspace, this.#store) : undefined;
    if (wait === undefined) task();
    else void wait.then(() => this.#whenSettled(task));
  }

  /** Collects the latest changes. Returns false if the feed has ended. */
  #prepare(): boolean {
    if (this.#isReplaced) this.#end("replaced");
    if (this.isActive) this.#store.changes.gather();
    if (this.isActive && !this.#receiver.isAllowed()) this.#end("forbidden");
    return this.isActive;
  }

  get #isDue(): boolean {
    if (this.#changed.size !== 0 || this.#keysInParts !== undefined) return true;
    return this.#receiver.hasNews?.() === true;
  }

  #send(): void {
    if (!this.#isAwaited || !this.#prepare()) return;
    if (this.#isFirst || this.#keysInParts !== undefined) this.#push(false);
    else if (this.#isDue) {
      const pacedUntil = this.#receiver.hasNews?.() ? this.#notBefore : this.#pacedUntil;
      const early = Math.max(this.#notBefore, pacedUntil) - this.#host.runtime.monotonic();
      if (early > 0) this.#sendAfter(early);
      else this.#push(false);
    }
  }

  #flush(): FeedPosition | undefined {
    if (!this.#prepare() || this.#isFirst) return undefined;
    if (this.#isDue) this.#push(true);
    return this.isActive ? this.#position : undefined;
  }

  get #position(): FeedPosition {
    // Feeds bypass the change log, so the end of that log cannot serve as the index.
    const index = this.#keyspace.machine?.index ?? this.#sources.version;
    return { commit: this.#commits, index, time: this.time };
  }

  #push(isAtOnce: boolean): void {
    // A receiver must be able to read the keys of a full table.
    const keys = withoutCeiling(this.#store.kernel, () => this.#takeKeys(isAtOnce));
    this.#isAwaited = false;
    if (keys === undefined) this.#end("tooLarge");
    else if (this.#missing.length + this.#changed.size !== 0) this.#receiver.part(keys);
    else {
      this.#keysInParts = undefined;
      this.#isFirst = false;
      this.#commits++;
      this.#pacedUntil = this.#host.runtime.monotonic() + this.#receiver.paceMs;
      this.#receiver.commit(keys, this.#position);
    }
  }

  /**
   * Reads the keys of the next push, and removes them from the queues. Returns undefined if they
   * exceed the receiver's limit. Throws OutOfMemory, and leaves the queues unchanged.
   */
  #takeKeys(isAtOnce: boolean): FeedKey[] | undefined {
    const recent = this.#sources.recentKeys(this.#keyspace);
    // If keys change faster than the receiver reads, only a single push can complete the commit.
    const inParts = isAtOnce ? 0 : (this.#keysInParts ?? 2 * this.#changed.size);
    const pushBytes = inParts > 0 || this.#missing.length !== 0 ? PART_BYTES : Infinity;
    const keys: FeedKey[] = [];
    let [bytes, memory] = [0, 0];
    for (const name of this.#queuedNames()) {
      const key = this.#read(name, this.#share.maxBytes - memory, recent);
      if (key === undefined) return undefined;
      memory += key.memory;
      keys.push(key);
      bytes += KEY_BYTES + name.length + (key.image?.length ?? 0);
      if (bytes >= pushBytes) break;
    }
    const ofMissing = Math.min(keys.length, this.#missing.length);
    this.#catchUpBytes *= 1 - ofMissing / Math.max(1, this.#missing.length);
    this.#missing.length -= ofMissing;
    if (this.#changed.size !== 0) for (const { name } of keys) this.#changed.delete(name);
    this.#count();
    this.#keysInParts = ofMissing === 0 ? inParts - keys.length : 2 * this.#changed.size;
    if (!this.#isFirst && !isAtOnce) {
      const earliest = this.#host.runtime.monotonic() - BURST_MS;
      this.#notBefore = Math.max(this.#notBefore, earliest) + bytes / BYTES_PER_MS;
    }
    return keys;
  }

  /** Returns the patch of a key, or else its image. Returns undefined if it exceeds `maxMemory`. */
  #read(name: string, maxMemory: number, recent: RecentKeys | undefined): ReadKey | undefined {
    const { needsDigests = false, needsWholeKeys } = this.#receiver;
    const patches = this.#changed.patchesOf(name);
    const known = patches === undefined ? recent?.get(this.#share.database, name) : undefined;
    if (known !== undefined && (known.digest !== undefined || !needsDigests)) {
      return known.memory > maxMemory ? undefined : known;
    }
    const store = this.#store;
    const database = store.databases[this.#share.database]!;
    const entry = database.peek(store.place(fromLatin1(name)));
    if (entry === 0) return { name, image: undefined, memory: 0 };
    const memory = sizeOf(database, entry);
    if (memory > maxMemory) return undefined;
    const patch = patches && joinPatches(patches.list);
    if (patch !== undefined && patch.length < memory) return { name, image: patch, memory };
    const image = imageOf(store, database, entry);
    let digest: bigint | undefined;
    if (needsDigests) {
      digest = needsWholeKeys ? digestOf(store, entry) : patchableDigestOf(store, database, entry);
    }
    const key = { name, image, digest, memory };
    // The digest of a large list depends on the receiver.
    if (!database.isLargeList(entry)) recent?.add(database.index, key);
    return key;
  }

  *#queuedNames(): Generator<string, void, void> {
    for (let at = this.#missing.length - 1; at >= 0; at--) yield this.#missing[at]!;
    yield* this.#changed.names();
  }
}

/** Omits the prefixes that start with another prefix, so that no change is reported twice. */
function withoutCovered(prefixes: readonly string[]): string[] {
  const result: string[] = [];
  for (const prefix of prefixes.toSorted()) {
    if (result.length === 0 || !prefix.startsWith(result.at(-1)!)) result.push(prefix);
  }
  return result;
}
