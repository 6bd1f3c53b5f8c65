/** Sends the keys of a prefix feed to an offline page, with the number of its device's last write. */
import type { RespWriter } from "../../codec/resp-writer.ts";
import { type Device, devicesOf } from "../../store/changes/devices.ts";
import type { FeedKey } from "../../store/changes/key-batch.ts";
import { encodeDigests } from "../../store/changes/key-digests.ts";
import { DIGEST_BYTES, SYNC_TOPIC } from "../../store/changes/sync-protocol.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { PushedClient } from "../pushes/pushes.ts";
import type { Ticket } from "../tickets/tickets.ts";
import { type FeedHost, type FeedSession, type FeedShare, PrefixFeed } from "./prefix-feed.ts";

/** The state of a feed that has nothing to send. It is plain JSON. */
export interface SavedFeed extends FeedShare {
  readonly device: string;
  /** The last write whose outcome the page has been sent. */
  readonly reported: number;
  /** True if the page takes the changed elements of a large collection instead of its image. */
  readonly takesPatches?: boolean | undefined;
  /** "ready": the page waits for a push. "stale": the next acknowledgement gets a resync. */
  readonly state: "ready" | "stale";
}

/** The parts of the connection's state that the feed of a page uses. */
interface PageSession extends FeedSession {
  readonly authenticated: boolean;
  readonly login: Ticket | string;
  pageFeed: PageFeed | undefined;
}

/** The minimum time between two commits that confirm no write of the page, in ms. */
const PACE_MS = 50;

export class PageFeed {
  readonly #host: FeedHost;
  readonly #session: PageSession;
  readonly #client: PushedClient;
  readonly #login: Ticket | string;
  readonly #store: EmbeddedStore;
  readonly #share: FeedShare;
  readonly #device: string;
  readonly #feed: PrefixFeed;
  readonly #unwatch: () => void;
  readonly #leaveClient: () => void;
  readonly #leaveGroup: () => void;
  readonly #takesPatches: boolean | undefined;
  #reported: number;
  /** True if the page has acknowledged the last push. */
  #isAwaited = false;

  /** Replaces the session's feed, and starts following changes. Throws OutOfMemory. */
  constructor(
    host: FeedHost,
    session: PageSession,
    { database, prefixes, maxBytes, device, reported, takesPatches }: Omit<SavedFeed, "state">,
  ) {
    const { store, group } = host.keyspaces.of(database);
    this.#host = host;
    this.#session = session;
    this.#client = host.clients.get(session.id)!;
    this.#login = session.login;
    this.#store = store!;
    this.#share = { database, prefixes, maxBytes };
    this.#device = device;
    this.#reported = reported;
    this.#takesPatches = takesPatches;
    this.#feed = new PrefixFeed(host, session, this.#share, {
      paceMs: PACE_MS,
      needsWholeKeys: takesPatches !== true,
      needsDigests: true,
      isAllowed: () => this.#isAllowed && this.#record !== undefined,
      hasNews: () => this.applied !== this.#reported,
      part: (keys) => this.#push((push) => writeKeys(push, "keys", 3, keys)),
      commit: (keys, { time }) => this.#commit(keys, time),
      ended: () => this.#invalidate(),
    });
    this.#unwatch = devicesOf(this.#store).watch(device, () => this.#feed.wake());
    this.#leaveClient = this.#client.addPusher({ drained: () => {}, closed: () => this.stop() });
    // A member that is cut off still answers pings, so its page would not notice the missing pushes.
    const onOutage = () => this.#invalidate();
    group?.outageListeners.add(onOutage);
    this.#leaveGroup = () => group?.outageListeners.delete(onOutage);
    session.pageFeed?.stop();
    session.pageFeed = this;
  }

  /**
   * Continues a feed from the result of save(), without sending anything. No key may have changed
   * in between. Throws OutOfMemory.
   */
  static revive(host: FeedHost, session: PageSession, saved: SavedFeed): void {
    const feed = new PageFeed(host, session, saved);
    if (saved.state === "stale") feed.#invalidate();
    else {
      feed.#isAwaited = true;
      feed.#feed.resume();
    }
  }

  /**
   * Returns the state for revive(), or undefined while a push is due. The state stays valid until
   * the connection receives or sends something.
   */
  save(): SavedFeed | undefined {
    if (!this.#feed.isIdle) return undefined;
    // Keys may change before the page acknowledges, and their names would not be saved.
    const state = this.#isAwaited && this.#isAllowed && this.#feed.isActive ? "ready" : "stale";
    if (state === "stale" && this.#isAwaited) return undefined;
    const page = { device: this.#device, takesPatches: this.#takesPatches };
    return { ...this.#share, ...page, reported: this.#reported, state };
  }

  /** The number of sources of pushes that this feed has registered with its client. */
  get pusherCount(): number {
    return this.#feed.isActive ? 2 : 1;
  }

  /** The number of the device's last write. */
  get applied(): number {
    return this.#record?.applied ?? this.#reported;
  }

  /** The database's time, in ms since the epoch. */
  get time(): number {
    return this.#feed.time;
  }

  /** See PrefixFeed.catchUp(). */
  catchUp(digests: Uint8Array): Promise<Uint8Array> {
    return this.#feed.catchUp(digests);
  }

  /** Allows the next push. */
  acknowledge(): void {
    this.#isAwaited = true;
    if (this.#feed.isActive) this.#feed.acknowledge();
    else this.#host.runtime.endOfTurn(() => this.#invalidate());
  }

  stop(): void {
    this.#isAwaited = false;
    this.#invalidate();
    this.#leaveClient();
    if (this.#session.pageFeed === this) this.#session.pageFeed = undefined;
  }

  /** Stops following changes. The next push is a resync. */
  #invalidate(): void {
    this.#feed.stop();
    this.#unwatch();
    this.#leaveGroup();
    if (!this.#isAwaited) return;
    this.stop();
    this.#client.push((push) => writeHead(push, "resync", 2));
  }

  get #record(): Device | undefined {
    return devicesOf(this.#store).get(this.#device);
  }

  /** False if the connection no longer has the permissions with which the feed was started. */
  get #isAllowed(): boolean {
    const { authenticated, login } = this.#session;
    if (!authenticated || login !== this.#login) return false;
    return typeof login === "string" || this.#host.runtime.now() < login.expiresAt;
  }

  #push(write: (push: RespWriter) => void): void {
    this.#isAwaited = false;
    this.#client.push(write);
  }

  #commit(keys: readonly FeedKey[], time: number): void {
    const { applied, rejections } = this.#record!;
    const unreported = rejections.filter(({ number }) => number > this.#reported);
    this.#reported = applied;
    this.#push((push) => {
      writeKeys(push, "commit", 6, keys);
      push.integer(applied);
      push.array(3 * unreported.length);
      for (const { number, error, succeeded } of unreported) {
        push.integer(number);
        push.bulk(error);
        push.integer(succeeded);
      }
      push.integer(time);
    });
  }
}

function writeHead(push: RespWriter, kind: string, items: number): void {
  push.push(items);
  push.bulk(SYNC_TOPIC);
  push.bulk(kind);
}

function writeKeys(push: RespWriter, kind: string, items: number, keys: readonly FeedKey[]): void {
  writeHead(push, kind, items);
  push.array(3 * keys.length);
  const digests = encodeDigests(keys.map(({ digest }) => digest ?? 0n));
  for (const [at, { name, image, digest }] of keys.entries()) {
    push.latin1(name);
    if (digest === undefined) push.null();
    else push.bulkFrom(digests, at * DIGEST_BYTES, (at + 1) * DIGEST_BYTES);
    if (image === undefined) push.null();
    else push.bulk(image);
  }
}
