/**
 * Tracks missing keys that clients of any member WATCH. Every member counts how often each key is
 * created, so that a transaction detects a key that was created and deleted again. Watched streams
 * are tracked as well (store/watched-streams.ts). Both are part of the replicated state.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

export interface PlacedKey {
  readonly database: number;
  readonly key: Uint8Array;
}

interface Watch {
  clients: number;
  /** The number of times that the key was created before this member loaded the state. */
  madeBefore: number;
  /** The log's time at the latest WATCH of the key. */
  since: number;
}

/**
 * The maximum lifetime of a watch, needed because a member that has stopped never releases its
 * keys. A transaction whose watch has expired fails as if the key had changed.
 */
const MAX_MS = 3_600_000;
/** Expired watches are removed only once there are this many watches. */
const MANY = 1024;

export class Watches {
  readonly #store: EmbeddedStore;
  readonly #watched = new Map<string, Watch>();
  /**
   * No watch is older than this time, so most calls of begin() need not look for expired watches.
   */
  #oldest = Number.POSITIVE_INFINITY;

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  begin(placed: PlacedKey): void {
    const name = nameOf(placed);
    const { now } = this.#store;
    if (this.#watched.size >= MANY) this.#forgetBefore(now - MAX_MS);
    this.#oldest = Math.min(this.#oldest, now);
    const watch = this.#watched.get(name);
    if (watch !== undefined) {
      watch.clients++;
      watch.since = now;
      return;
    }
    if (this.#made(name, 1) < 0) throw this.#store.outOfMemory();
    this.#watched.set(name, { clients: 1, madeBefore: 0, since: now });
    this.#store.watchedStreams.begin(name);
  }

  end(placed: PlacedKey): void {
    const name = nameOf(placed);
    const watch = this.#watched.get(name);
    if (watch !== undefined && --watch.clients === 0) this.#forget(name);
  }

  /** Returns how often a key has been created while watched, or undefined if it is not watched. */
  madeOf(placed: PlacedKey): number | undefined {
    const name = nameOf(placed);
    const watch = this.#watched.get(name);
    return watch && watch.madeBefore + this.#made(name, 0);
  }

  /** Returns the version of a stream that has this stamp. */
  streamVersionOf(placed: PlacedKey, stamp: bigint): bigint {
    return this.#store.watchedStreams.versionOf(nameOf(placed), stamp);
  }

  encode(): Uint8Array {
    const writer = new FieldWriter().u32(this.#watched.size);
    for (const [name, { clients, madeBefore, since }] of this.#watched) {
      writer.text(name).u32(clients).integer(since);
      writer.u32(madeBefore + this.#made(name, 0));
    }
    // There are no aliases before log version 7.
    for (const [name, { stamp, version }] of this.#store.watchedStreams.aliases) {
      writer.text(name).u64(stamp).u64(version);
    }
    return writer.done();
  }

  /** Loads the output of encode(). */
  restore(bytes: Uint8Array): void {
    const { watchedStreams } = this.#store;
    const reader = new FieldReader(bytes);
    for (let left = reader.u32(); left > 0; left--) {
      const name = reader.text();
      const watch = { clients: reader.u32(), since: reader.integer(), madeBefore: reader.u32() };
      this.#oldest = Math.min(this.#oldest, watch.since);
      this.#made(name, 1);
      this.#watched.set(name, watch);
      watchedStreams.begin(name);
    }
    while (!reader.isAtEnd) {
      watchedStreams.aliases.set(reader.text(), { stamp: reader.u64(), version: reader.u64() });
    }
  }

  #forgetBefore(time: number): void {
    if (this.#oldest >= time) return;
    this.#oldest = Number.POSITIVE_INFINITY;
    for (const [name, { since }] of this.#watched) {
      if (since < time) this.#forget(name);
      else this.#oldest = Math.min(this.#oldest, since);
    }
  }

  #forget(name: string): void {
    this.#watched.delete(name);
    this.#store.watchedStreams.end(name);
    this.#made(name, -1);
  }

  /** See the kernel's hostWatch(). */
  #made(name: string, by: -1 | 0 | 1): number {
    const colon = name.indexOf(":");
    const { pointer, length } = this.#store.place(fromLatin1(name.slice(colon + 1)));
    return this.#store.kernel.hostWatch(Number(name.slice(0, colon)), pointer, length, by);
  }
}

const nameOf = ({ database, key }: PlacedKey): string => `${database}:${latin1(key)}`;
