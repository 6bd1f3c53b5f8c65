/**
 * Sends the keys under some prefixes, and then their changes, to one receiver: an offline page or a
 * replica. KeyCopy (src/store/changes/key-copy.ts) is the other side.
 *
 * The feed stores only the names of changed keys, and reads their values when it sends them. A key
 * that changes many times is therefore sent once, and a receiver that does not acknowledge a push
 * costs only a bounded set of names.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Timer } from "../../base/runtime.ts";
import type { Keyspace } from "../../engine/keyspace.ts";
import { readChange } from "../../store/changes/change.ts";
import type { FeedKey } from "../../store/changes/key-batch.ts";
import { digestOf, sizeOf } from "../../store/changes/key-digests.ts";
import { imageOf } from "../../store/changes/key-image.ts";
import { ChangeReader } from "../../store/changes/reader.ts";
import { withoutCeiling } from "../../store/disk/ceiling.ts";
import { type EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import type { PushedClient } from "../pushes/pushes.ts";
import { type FeedShare, findDifferences, type ScanHost } from "./catch-up.ts";

export type { FeedShare } from "./catch-up.ts";

type FedKeyspace = Pick<Keyspace, "changes" | "store" | "group" | "machine">;

/** The parts of the node that a feed uses. A CommandHost has them. */
export interface FeedHost extends ScanHost {
  readonly clients: { get(id: number): PushedClient | undefined };
  readonly keyspaces: { of(database: number): FedKeyspace };
}

/** The parts of the connection's state that a feed uses. A ClientState has them. */
export interface FeedSession {
  readonly id: number;
}

/** The instant at which a receiver's keys equal those of the server. */
export interface FeedPosition {
  /** The number of commits that this feed has sent. The first commit has the number 1. */
  readonly commit: number;
  /** The index of the last applied Raft entry, or 0 on a standalone node. */
  readonly index: number;
  /** The database's time, by which its keys expire, in ms since the epoch. */
  readonly time: number;
}

/**
 * Why a feed has ended. The receiver needs a new feed, and a new catch-up.
 *
 * - "flushed": the database was flushed.
 * - "gap": changes were lost, or more keys changed than the feed stores for one receiver.
 * - "replaced": the member has replaced its table, for example with a snapshot.
 * - "forbidden": FeedReceiver.isAllowed() returned false.
 * - "tooLarge": the keys of one push exceed FeedShare.maxBytes.
 */
export type FeedEnd = "flushed" | "gap" | "replaced" | "forbidden" | "tooLarge";

/** Writes the messages of a feed to the connection. The feed calls it only between two commands. */
export interface FeedReceiver {
  /** The minimum time between two commits, in ms. PrefixFeed.flush() ignores it. */
  readonly paceMs: number;
  /** True if each key must have its digest. A KeyCopy computes the digests itself. */
  readonly needsDigests?: boolean;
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
/** The number of changed keys, and the size of their names, above which the feed ends. */
const MAX_CHANGED_KEYS = 10_000;
const MAX_CHANGED_BYTES = 1024 * 1024;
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
  readonly #keyspace: FedKeyspace;
  readonly #store: EmbeddedStore;
  readonly #share: FeedShare;
  readonly #receiver: FeedReceiver;
  readonly #leaveClient: () => void;
  /** Undefined once the feed has ended or stopped. */
  #reader: ChangeReader | undefined;
  /** The keys that the catch-up has found and that have not been sent yet. */
  #missing: string[] = [];
  /** The keys that have changed since they were sent, oldest first, and the size of the names. */
  readonly #changed = new Set<string>();
  #changedBytes = 0;
  /** How many more changed keys the open commit may send in parts. Undefined if none is open. */
  #keysInParts: number | undefined;
  #commits = 0;
  #isScanning = false;
  /** True from catchUp() to the first commit, which is not rate limited. */
  #isFirst = false;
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
    this.#host = host;
    this.#keyspace = host.keyspaces.of(database);
    this.#store = this.#keyspace.store!;
    this.#share = share;
    this.#receiver = receiver;
    const { changes } = this.#keyspace;
    const followed = { database, keys: [], prefixes: prefixes.map((one) => fromLatin1(one)) };
    this.#reader = new ChangeReader(changes, [followed], { from: undefined }, () => this.#read());
    const client = host.clients.get(session.id)!;
    this.#leaveClient = client.addPusher({ drained: () => {}, closed: () => this.stop() });
  }

  /** False once the feed has ended or stopped. */
  get isActive(): boolean {
    return this.#reader !== undefined;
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
   * longer active. Rejects with CommandError TOOLARGE, and stops the feed.
   */
  async catchUp(digests: Uint8Array): Promise<Uint8Array> {
    this.#isFirst = true;
    this.#isScanning = true;
    const isWanted = () => this.isActive;
    try {
      const found = await findDifferences(this.#host, this.#store, this.#share, digests, isWanted);
      if (!this.isActive) return new Uint8Array(0);
      this.#missing = found.keys;
      this.#isScanning = false;
      if (this.#isAwaited) this.#sendAfter(0);
      return found.obsolete;
    } catch (error) {
      this.stop();
      throw error;
    }
  }

  /** Replaces catchUp() for a receiver that has all keys and waits for a push. It sends nothing. */
  resume(): void {
    this.#isAwaited = true;
  }

  /** Allows the next push. */
  acknowledge(): void {
    this.#isAwaited = true;
    this.wake();
  }

  /** Sends the next push soon, if one is due and allowed. Call it when hasNews() becomes true. */
  wake(): void {
    if (!this.#isAwaited || !this.isIdle || this.#isScanning || !this.isActive) return;
    this.#isScheduled = true;
    this.#host.runtime.endOfTurn(() =>
      this.#whenSettled(() => {
        try {
          this.#send();
        } catch (error) {
          if (!(error instanceof OutOfMemory)) throw error;
          this.#sendAfter(RETRY_MS);
        } finally {
          this.#isScheduled = false;
        }
      }),
    );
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
    this.#leaveClient();
  }

  #release(): void {
    this.#reader?.stop();
    this.#reader = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#missing = [];
    this.#changed.clear();
  }

  #end(reason: FeedEnd): void {
    if (!this.isActive) return;
    this.#release();
    // The change log may report a change while a command writes its reply.
    this.#host.runtime.endOfTurn(() => {
      if (this.#isStopped) return;
      this.stop();
      this.#receiver.ended(reason);
    });
  }

  /** Takes the names of changed keys from the change log. */
  #read(): void {
    for (let frame = this.#reader?.next(); frame !== undefined; frame = this.#reader?.next()) {
      const change = frame === "gap" ? undefined : readChange(frame);
      if (change === undefined) this.#end(this.#isReplaced ? "replaced" : "gap");
      else if (change.kind === "flushed") this.#end("flushed");
      else this.#noteChanged(latin1(change.key));
    }
    this.wake();
  }

  get #isReplaced(): boolean {
    return this.#keyspace.store !== this.#store;
  }

  #noteChanged(name: string): void {
    if (this.#changed.has(name)) return;
    this.#changed.add(name);
    this.#changedBytes += name.length;
    if (this.#changed.size > MAX_CHANGED_KEYS || this.#changedBytes > MAX_CHANGED_BYTES) {
      this.#end("gap");
    }
  }

  #sendAfter(delayMs: number): void {
    this.#timer = this.#host.runtime.after(delayMs, () => {
      this.#timer = undefined;
      this.wake();
    });
  }

  /** Runs `task` when no script or Raft entry is half done, or when the feed is no longer active. */
  #whenSettled(task: () => void): void {
    const { machine } = this.#keyspace;
    const { changes } = this.#store;
    const again = () => this.#whenSettled(task);
    if (!this.isActive) task();
    else if (machine?.isSettled === false) void machine.nextChance().then(again);
    else if (changes.isHeld && !this.#isReplaced) void changes.released().then(again);
    else task();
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
      const early = Math.max(this.#notBefore, this.#pacedUntil) - this.#host.runtime.monotonic();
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
    return { commit: this.#commits, index: this.#keyspace.machine?.index ?? 0, time: this.time };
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
    const store = this.#store;
    const database = store.databases[this.#share.database]!;
    // If keys change faster than the receiver reads, only a single push can complete the commit.
    const inParts = isAtOnce ? 0 : (this.#keysInParts ?? 2 * this.#changed.size);
    const pushBytes = inParts > 0 || this.#missing.length !== 0 ? PART_BYTES : Infinity;
    const keys: FeedKey[] = [];
    let [bytes, memory] = [0, 0];
    for (const name of this.#queuedNames()) {
      const entry = database.peek(store.place(fromLatin1(name)));
      memory += entry === 0 ? 0 : sizeOf(database, entry);
      if (memory > this.#share.maxBytes) return undefined;
      const hasDigest = entry !== 0 && this.#receiver.needsDigests === true;
      const digest = hasDigest ? digestOf(store, entry) : undefined;
      const image = entry === 0 ? undefined : imageOf(store, database, entry);
      keys.push({ name, image, digest });
      bytes += KEY_BYTES + name.length + (image?.length ?? 0);
      if (bytes >= pushBytes) break;
    }
    const ofMissing = Math.min(keys.length, this.#missing.length);
    this.#missing.length -= ofMissing;
    for (const { name } of keys) if (this.#changed.delete(name)) this.#changedBytes -= name.length;
    this.#keysInParts = ofMissing === 0 ? inParts - keys.length : 2 * this.#changed.size;
    if (!this.#isFirst && !isAtOnce) {
      const earliest = this.#host.runtime.monotonic() - BURST_MS;
      this.#notBefore = Math.max(this.#notBefore, earliest) + bytes / BYTES_PER_MS;
    }
    return keys;
  }

  *#queuedNames(): Generator<string, void, void> {
    for (let at = this.#missing.length - 1; at >= 0; at--) yield this.#missing[at]!;
    yield* this.#changed;
  }
}
