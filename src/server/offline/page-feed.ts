/**
 * Sends the changed keys of an offline page, together with the number of its device's last write.
 *
 * The feed stores only the names of changed keys, and reads their values when it sends them. A key
 * that changes many times is therefore sent once, and a page that does not acknowledge a push costs
 * only a bounded set of names.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Timer } from "../../base/runtime.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { Keyspace } from "../../engine/keyspace.ts";
import { readChange } from "../../store/changes/change.ts";
import { type Device, devicesOf } from "../../store/changes/devices.ts";
import { imageOf } from "../../store/changes/key-image.ts";
import { ChangeReader } from "../../store/changes/reader.ts";
import { SYNC_TOPIC } from "../../store/changes/sync-protocol.ts";
import { withoutCeiling } from "../../store/disk/ceiling.ts";
import { type EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import type { PushedClient } from "../pushes/pushes.ts";
import type { Ticket } from "../tickets/tickets.ts";
import {
  digestOf,
  encodeDigests,
  findDifferences,
  HELD_MS,
  type PageShare,
  type ScanHost,
  sizeOf,
} from "./catch-up.ts";

/** The state of a feed that has nothing to send. It is plain JSON. */
export interface SavedFeed extends PageShare {
  readonly device: string;
  /** The last write whose outcome the page has been sent. */
  readonly reported: number;
  /** "ready": the page waits for a push. "stale": the next acknowledgement gets a resync. */
  readonly state: "ready" | "stale";
}

/** The parts of the node that a feed uses. */
interface FeedHost extends ScanHost {
  readonly clients: { get(id: number): PushedClient | undefined };
  readonly keyspaces: { of(database: number): Pick<Keyspace, "changes" | "store" | "group"> };
}

/** The parts of the connection's state that a feed uses. */
interface FeedSession {
  readonly id: number;
  readonly authenticated: boolean;
  readonly login: Ticket | string;
  pageFeed: PageFeed | undefined;
}

/** A key in a push. A deleted key has no contents. */
interface SentKey {
  readonly name: string;
  readonly contents: { readonly digest: bigint; readonly image: Uint8Array } | undefined;
}

/** The size after which a push ends, and the size that a key is counted with besides its data. */
const PART_BYTES = 256 * 1024;
const KEY_BYTES = 64;
/** The number of changed keys, and the size of their names, above which the page must resync. */
const MAX_CHANGED_KEYS = 10_000;
const MAX_CHANGED_BYTES = 1024 * 1024;
/** The rate at which changes are sent to one page, and how long an unused allowance lasts. */
const BYTES_PER_MS = 1024;
const BURST_MS = 1000;
/** The delay before another attempt if there was no memory to read a key, in ms. */
const RETRY_MS = 1000;
/** The interval at which the feed of a strict database checks for an outage, in ms. */
const OUTAGE_CHECK_MS = 2000;

export class PageFeed {
  readonly #host: FeedHost;
  readonly #session: FeedSession;
  readonly #client: PushedClient;
  readonly #login: Ticket | string;
  readonly #store: EmbeddedStore;
  readonly #share: PageShare;
  readonly #device: string;
  readonly #unwatch: () => void;
  readonly #leaveClient: () => void;
  readonly #outageCheck: Timer | undefined;
  /** Undefined once the page must resync, and after stop(). */
  #reader: ChangeReader | undefined;
  /** The keys that the catch-up has found and that have not been sent yet. */
  #missing: string[] = [];
  /** The keys that have changed since they were sent, oldest first, and the size of the names. */
  readonly #changed = new Set<string>();
  #changedBytes = 0;
  /** How many more changed keys the open commit may send in parts. Undefined if none is open. */
  #keysInParts: number | undefined;
  #reported: number;
  /** True until the first commit, which is sent even if it is empty, and is not rate limited. */
  #isFirst = false;
  /** True if the page has acknowledged the last push. */
  #isAwaited = false;
  #isScheduled = false;
  #timer: Timer | undefined;
  /** The monotonic time before which no commit starts. */
  #notBefore = Number.NEGATIVE_INFINITY;

  /** Replaces the session's feed, and starts following changes. Throws OutOfMemory. */
  constructor(
    host: FeedHost,
    session: FeedSession,
    { database, prefixes, maxBytes, device, reported }: Omit<SavedFeed, "state">,
  ) {
    const { changes, store, group } = host.keyspaces.of(database);
    this.#host = host;
    this.#session = session;
    this.#client = host.clients.get(session.id)!;
    this.#login = session.login;
    this.#store = store!;
    this.#share = { database, prefixes, maxBytes };
    this.#device = device;
    this.#reported = reported;
    const followed = { database, keys: [], prefixes: prefixes.map((one) => fromLatin1(one)) };
    this.#reader = new ChangeReader(changes, [followed], { from: undefined }, () => this.#read());
    this.#unwatch = devicesOf(this.#store).watch(device, () => this.#schedule());
    this.#leaveClient = this.#client.addPusher({ drained: () => {}, closed: () => this.stop() });
    // A member that is cut off still answers pings, so its page would not notice the missing pushes.
    this.#outageCheck =
      group &&
      host.runtime.every(OUTAGE_CHECK_MS, () => {
        if (group.outageReason === undefined) return;
        this.#invalidate();
        this.#schedule();
      });
    session.pageFeed?.stop();
    session.pageFeed = this;
  }

  /**
   * Continues a feed from the result of save(), without sending anything. No key may have changed
   * in between. Throws OutOfMemory.
   */
  static revive(host: FeedHost, session: FeedSession, saved: SavedFeed): void {
    const feed = new PageFeed(host, session, saved);
    if (saved.state === "ready") feed.#isAwaited = true;
    else feed.#invalidate();
  }

  /**
   * Returns the state for revive(), or undefined while a push is due. The state stays valid until
   * the connection receives or sends something.
   */
  save(): SavedFeed | undefined {
    if (this.#isScheduled || this.#timer !== undefined) return undefined;
    // Keys may change before the page acknowledges, and their names would not be saved.
    const state = this.#isAwaited && this.#isAllowed ? "ready" : "stale";
    if (state === "stale" && this.#isAwaited) return undefined;
    return { ...this.#share, device: this.#device, reported: this.#reported, state };
  }

  /** The number of the device's last write. */
  get applied(): number {
    return devicesOf(this.#store).get(this.#device)?.applied ?? this.#reported;
  }

  /**
   * Queues the keys that differ from the page's digests. Resolves to the digests that match no key.
   * Rejects with CommandError TOOLARGE.
   */
  async catchUp(digests: Uint8Array): Promise<Uint8Array> {
    this.#isFirst = true;
    const isWanted = () => this.#reader !== undefined;
    const found = await findDifferences(this.#host, this.#store, this.#share, digests, isWanted);
    if (!isWanted()) return new Uint8Array(0);
    this.#missing = found.keys;
    return found.obsolete;
  }

  /** Allows the next push. */
  acknowledge(): void {
    this.#isAwaited = true;
    this.#schedule();
  }

  stop(): void {
    this.#invalidate();
    this.#isAwaited = false;
    this.#timer?.cancel();
    this.#leaveClient();
    if (this.#session.pageFeed === this) this.#session.pageFeed = undefined;
  }

  /** Stops following changes. The next push is a resync. */
  #invalidate(): void {
    this.#reader?.stop();
    this.#reader = undefined;
    this.#unwatch();
    this.#outageCheck?.cancel();
    this.#missing = [];
    this.#changed.clear();
  }

  /** False if the connection no longer has the permissions with which the feed was started. */
  get #isAllowed(): boolean {
    const { authenticated, login } = this.#session;
    if (!authenticated || login !== this.#login) return false;
    return typeof login === "string" || this.#host.runtime.now() < login.expiresAt;
  }

  /** Takes the names of changed keys from the change log. */
  #read(): void {
    for (let frame = this.#reader?.next(); frame !== undefined; frame = this.#reader?.next()) {
      const change = frame === "gap" ? undefined : readChange(frame);
      if (change === undefined || change.kind === "flushed") this.#invalidate();
      else this.#noteChanged(latin1(change.key));
    }
    this.#schedule();
  }

  #noteChanged(name: string): void {
    if (this.#changed.has(name)) return;
    this.#changed.add(name);
    this.#changedBytes += name.length;
    if (this.#changed.size > MAX_CHANGED_KEYS || this.#changedBytes > MAX_CHANGED_BYTES) {
      this.#invalidate();
    }
  }

  /** Sends the next push between two commands, when no write is half done. */
  #schedule(): void {
    if (!this.#isAwaited || this.#isScheduled || this.#timer !== undefined) return;
    this.#isScheduled = true;
    this.#host.runtime.endOfTurn(() => {
      try {
        if (this.#isAwaited) this.#send();
      } catch (error) {
        if (!(error instanceof OutOfMemory)) throw error;
        this.#sendAfter(RETRY_MS);
      } finally {
        this.#isScheduled = false;
      }
    });
  }

  #sendAfter(delayMs: number): void {
    this.#timer = this.#host.runtime.after(delayMs, () => {
      this.#timer = undefined;
      this.#schedule();
    });
  }

  #send(): void {
    const { changes } = this.#store;
    if (this.#reader !== undefined && changes.isHeld) {
      this.#sendAfter(HELD_MS);
      return;
    }
    // The names must include every change that the device's number accounts for.
    if (this.#reader !== undefined) changes.gather();
    const device = devicesOf(this.#store).get(this.#device);
    if (device === undefined || this.#reader === undefined || !this.#isAllowed) this.#resync();
    else if (this.#isFirst || this.#keysInParts !== undefined) this.#push(device);
    else if (this.#changed.size !== 0 || device.applied !== this.#reported) {
      const early = this.#notBefore - this.#host.runtime.monotonic();
      if (early > 0) this.#sendAfter(early);
      else this.#push(device);
    }
  }

  #push(device: Device): void {
    // A page must be able to read the keys of a full table.
    const keys = withoutCeiling(this.#store.kernel, () => this.#takeKeys());
    this.#isAwaited = false;
    if (keys === undefined) this.#resync();
    else if (this.#missing.length + this.#changed.size === 0) this.#commit(keys, device);
    else this.#client.push((push) => writeKeys(push, "keys", 3, keys));
  }

  /**
   * Reads the keys of the next push, and removes them from the queues. Returns undefined if they
   * exceed the page's limit. Throws OutOfMemory, and leaves the queues unchanged.
   */
  #takeKeys(): SentKey[] | undefined {
    const store = this.#store;
    const database = store.databases[this.#share.database]!;
    // If keys change faster than the page reads, only a single push can complete the commit.
    const inParts = this.#keysInParts ?? 2 * this.#changed.size;
    const pushBytes = inParts > 0 || this.#missing.length !== 0 ? PART_BYTES : Infinity;
    const keys: SentKey[] = [];
    let [bytes, memory] = [0, 0];
    for (const name of this.#queuedNames()) {
      const entry = database.peek(store.place(fromLatin1(name)));
      memory += entry === 0 ? 0 : sizeOf(database, entry);
      if (memory > this.#share.maxBytes) return undefined;
      const contents =
        entry === 0
          ? undefined
          : { digest: digestOf(store, entry), image: imageOf(store, database, entry) };
      keys.push({ name, contents });
      bytes += KEY_BYTES + name.length + (contents?.image.length ?? 0);
      if (bytes >= pushBytes) break;
    }
    const ofMissing = Math.min(keys.length, this.#missing.length);
    this.#missing.length -= ofMissing;
    for (const { name } of keys) if (this.#changed.delete(name)) this.#changedBytes -= name.length;
    this.#keysInParts = ofMissing === 0 ? inParts - keys.length : 2 * this.#changed.size;
    if (!this.#isFirst) {
      const earliest = this.#host.runtime.monotonic() - BURST_MS;
      this.#notBefore = Math.max(this.#notBefore, earliest) + bytes / BYTES_PER_MS;
    }
    return keys;
  }

  *#queuedNames(): Generator<string, void, void> {
    for (let at = this.#missing.length - 1; at >= 0; at--) yield this.#missing[at]!;
    yield* this.#changed;
  }

  #commit(keys: readonly SentKey[], { applied, rejections }: Device): void {
    const unreported = rejections.filter(({ number }) => number > this.#reported);
    this.#reported = applied;
    this.#keysInParts = undefined;
    this.#isFirst = false;
    this.#client.push((push) => {
      writeKeys(push, "commit", 6, keys);
      push.integer(applied);
      push.array(3 * unreported.length);
      for (const { number, error, succeeded } of unreported) {
        push.integer(number);
        push.bulk(error);
        push.integer(succeeded);
      }
      push.integer(Math.floor(this.#host.runtime.now()));
    });
  }

  #resync(): void {
    this.stop();
    this.#client.push((push) => writeHead(push, "resync", 2));
  }
}

function writeHead(push: RespWriter, kind: string, items: number): void {
  push.push(items);
  push.bulk(SYNC_TOPIC);
  push.bulk(kind);
}

function writeKeys(push: RespWriter, kind: string, items: number, keys: readonly SentKey[]): void {
  writeHead(push, kind, items);
  push.array(3 * keys.length);
  for (const { name, contents } of keys) {
    push.latin1(name);
    if (contents === undefined) {
      push.null();
      push.null();
    } else {
      push.bulk(encodeDigests([contents.digest]));
      push.bulk(contents.image);
    }
  }
}
