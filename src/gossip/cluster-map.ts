/**
 * One node's copy of the cluster-wide map: small named integers that every member stores in full,
 * with last-write-wins conflict resolution. This file has only the data and the merge rules. See
 * map-replication.ts and gossip-json-peer.ts for how entries are sent.
 */
import { RingletError } from "../base/errors.ts";
import { hash64 } from "./hash64.ts";
import {
  fitsMap,
  isNewer,
  MAX_MAP_KEY_BYTES,
  MAX_U64,
  type MapEntry,
  readU64,
} from "./map-entry.ts";
import { encodeEntry } from "./map-messages.ts";

/**
 * The result of merging an entry.
 *
 * - "merged": it is now the latest entry of its key.
 * - "equal": it was already the latest entry.
 * - "superseded": this node has a newer entry.
 * - "full": the map is full, and the entry was not stored.
 */
export type Merged = "merged" | "equal" | "superseded" | "full";

/**
 * Called when an entry becomes the latest of its key. `from` is the link that delivered it, or
 * undefined if it was written on this node or through gossip JSON.
 */
export type MapListener = (entry: MapEntry, from: number | undefined) => void;

export interface ClusterMapOptions {
  /** This node's name as a writer. It must be unique in the cluster. */
  readonly self: string;
  /** Returns the maximum number of keys, including deleted keys. Called on every use. */
  readonly maxEntries: () => number;
}

/** An entry and its contribution to the digest. */
interface Held {
  readonly entry: MapEntry;
  readonly hash: bigint;
}

export class ClusterMap {
  readonly self: string;
  readonly #maxEntries: () => number;
  readonly #held = new Map<string, Held>();
  readonly #listeners = new Set<MapListener>();
  /** A Lamport clock: the highest version that this node has assigned or seen. */
  #clock = 0n;
  #deleted = 0;
  #digest = 0n;

  constructor({ self, maxEntries }: ClusterMapOptions) {
    this.self = self;
    this.#maxEntries = maxEntries;
  }

  /** The number of keys that have a value. */
  get size(): number {
    return this.#held.size - this.#deleted;
  }

  /** The number of deleted keys that are retained as tombstones. */
  get deletedKeys(): number {
    return this.#deleted;
  }

  /** The highest version that this node has assigned or seen, or 0 if there is none. */
  get clock(): bigint {
    return this.#clock;
  }

  /** A 64-bit digest of all entries. Equal maps have equal digests, and an empty map has 0. */
  get digest(): bigint {
    return this.#digest;
  }

  get(key: string): bigint | undefined {
    const entry = this.newest(key);
    return entry === undefined || entry.isDeleted ? undefined : entry.value;
  }

  /** Returns the latest entry of a key, which may be a tombstone. */
  newest(key: string): MapEntry | undefined {
    return this.#held.get(key)?.entry;
  }

  /** Iterates over all entries, including tombstones. */
  *entries(): Generator<MapEntry, void> {
    for (const { entry } of this.#held.values()) yield entry;
  }

  /**
   * Writes a value with a version higher than any that this node has seen, and returns that
   * version. Throws BAD_MAP_KEY, BAD_MAP_VALUE, MAP_FULL or MAP_VERSIONS_ENDED without writing
   * anything.
   */
  set(key: string, value: number | bigint): bigint {
    const version = this.#nextVersion();
    this.#writeOwn({ key, value: readU64(value, "value"), version, isDeleted: false });
    return version;
  }

  /**
   * Writes a value with an explicit version. Returns true if it is now the latest entry on this
   * node. Otherwise nothing has changed. Throws like set(), and also BAD_MAP_VERSION.
   */
  setWithVersion(key: string, value: number | bigint, version: number | bigint): boolean {
    const outcome = this.#writeOwn({
      key,
      value: readU64(value, "value"),
      version: readU64(version, "version"),
      isDeleted: false,
    });
    return outcome !== "superseded";
  }

  /**
   * Deletes a key on all members. Returns true if the key had a value on this node. Throws like
   * set().
   */
  delete(key: string): boolean {
    const had = this.get(key) !== undefined;
    this.#writeOwn({ key, value: 0n, version: this.#nextVersion(), isDeleted: true });
    return had;
  }

  /**
   * Applies a write that enters the cluster at this node. The caller must have checked its size
   * limits. A writer can have only one value per version, and the first to arrive wins. merge()
   * cannot use this rule, because members may receive entries in different orders.
   */
  write(entry: MapEntry): Merged {
    const held = this.newest(entry.key);
    const isTaken = held?.version === entry.version && held.writer === entry.writer;
    if (isTaken && (held.value !== entry.value || held.isDeleted)) return "superseded";
    return this.merge(entry);
  }

  /** Merges an entry from another member. */
  merge(entry: MapEntry, from?: number): Merged {
    if (entry.version > this.#clock) this.#clock = entry.version;
    const held = this.#held.get(entry.key);
    if (held === undefined) {
      if (this.#held.size >= this.#maxEntries()) return "full";
    } else if (!isNewer(entry, held.entry)) {
      return isNewer(held.entry, entry) ? "superseded" : "equal";
    }
    const hash = hash64(encodeEntry(entry));
    this.#held.set(entry.key, { entry, hash });
    this.#digest = BigInt.asUintN(64, this.#digest - (held?.hash ?? 0n) + hash);
    this.#deleted += Number(entry.isDeleted) - Number(held?.entry.isDeleted ?? false);
    for (const listener of [...this.#listeners]) listener(entry, from);
    return "merged";
  }

  /**
   * Calls `listener` whenever an entry becomes the latest of its key. Returns a function that
   * unsubscribes.
   */
  onChange(listener: MapListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #nextVersion(): bigint {
    if (this.#clock < MAX_U64) return this.#clock + 1n;
    throw new RingletError(
      "MAP_VERSIONS_ENDED",
      "the map has reached the highest possible version; nothing was written. Restart all members to begin with an empty map",
    );
  }

  #writeOwn(write: Omit<MapEntry, "writer">): Merged {
    if (typeof write.key !== "string" || !fitsMap(write.key, MAX_MAP_KEY_BYTES)) {
      throw new RingletError(
        "BAD_MAP_KEY",
        `a map key must be a string of up to ${MAX_MAP_KEY_BYTES} bytes in UTF-8; nothing was written`,
      );
    }
    const outcome = this.write({ ...write, writer: this.self });
    if (outcome !== "full") return outcome;
    throw new RingletError(
      "MAP_FULL",
      `the map is full: it has ${this.#maxEntries()} keys, including deleted keys; nothing was written. Raise map-max-entries on all members`,
    );
  }
}
