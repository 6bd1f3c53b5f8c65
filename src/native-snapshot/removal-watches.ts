// Notes the keys that are removed while a stream is applied and read back. Most tables have no
// tombstones, so this is the only way to tell a client's deletion from a record that was never stored.

import { AUX } from "../base/layouts/frames.ts";
import type { Runtime } from "../base/runtime.ts";
import { FRAME, FRAME_FLAG, frameHead, frameKey, view } from "../link/frame.ts";
import type { FeedListener } from "../store/changes/feed.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KnownKeys } from "./commands/known-keys.ts";

type WatchRuntime = Pick<Runtime, "endOfTurn" | "randomBytes">;

/** After this many removed keys, which take up to 32 MiB, a watch assumes that any key was removed. */
const MAX_KEYS = 1_000_000;

/** The watches of all streams that a node is receiving. */
export class RemovalWatches {
  readonly #runtime: WatchRuntime;
  readonly #open = new Set<RemovalWatch>();

  constructor(runtime: WatchRuntime) {
    this.#runtime = runtime;
  }

  /** The caller must end the watch with close(). */
  async open(store: EmbeddedStore): Promise<RemovalWatch> {
    while (store.changes.isHeld) await store.changes.released();
    const watch = new RemovalWatch(store, this.#runtime);
    watch.start();
    this.#open.add(watch);
    return watch;
  }

  close(watch: RemovalWatch): void {
    this.#open.delete(watch);
    watch.stop();
  }

  /**
   * Stops the watches of a table until the result is called in the same step. The kernel then needs
   * no memory for a copy of the records that the snapshot applies.
   */
  suspend(store: EmbeddedStore): (() => void) | undefined {
    const watches = [...this.#open].filter((watch) => watch.store === store);
    if (watches.length === 0 || store.changes.isHeld) return undefined;
    store.changes.report();
    for (const watch of watches) watch.stop();
    return () => {
      for (const watch of watches) watch.start();
    };
  }
}

export class RemovalWatch implements FeedListener {
  readonly store: EmbeddedStore;
  readonly later: FeedListener["later"];
  readonly #seed: number;
  #keys: KnownKeys | undefined;
  #count = 0;
  readonly #flushed = new Set<number>();
  #hasMissed = false;

  constructor(store: EmbeddedStore, runtime: WatchRuntime) {
    this.store = store;
    this.later = (task) => runtime.endOfTurn(task);
    this.#seed = view(runtime.randomBytes(4)).getUint32(0);
  }

  start(): void {
    if (!this.store.changes.add(this)) this.missed();
  }

  stop(): void {
    this.store.changes.remove(this);
  }

  /** Resolves when all changes so far have been noted. */
  async catchUp(): Promise<void> {
    const { changes } = this.store;
    while (changes.isHeld) await changes.released();
    changes.report();
  }

  /** Returns true if a key may have been deleted or flushed, or has expired. An eviction does not count. */
  has(database: number, key: Uint8Array): boolean {
    return (
      this.#hasMissed || this.#flushed.has(database) || this.#keys?.has(database, key) === true
    );
  }

  changed(frames: Uint8Array): void {
    for (let at = 0; at < frames.length && !this.#hasMissed;) {
      const { length, type, database, flags, aux } = frameHead(frames, at);
      if (type === FRAME.floor) this.#flushed.add(database);
      else if (type === FRAME.write && flags & FRAME_FLAG.tombstone && aux !== AUX.evicted) {
        this.#keys ??= new KnownKeys(this.#seed);
        const isNew = this.#keys.add(database, frameKey(frames.subarray(at, at + length)));
        if (isNew && ++this.#count > MAX_KEYS) this.missed();
      }
      at += length;
    }
  }

  missed(): void {
    this.#hasMissed = true;
    this.#keys = undefined;
  }
}
