/** The receiving side of a prefix feed (src/server/offline/prefix-feed.ts). */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Database } from "../database.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { unpackKeys } from "./key-batch.ts";
import { decodeDigests, encodeDigests, patchableDigestOf, sizeOf } from "./key-digests.ts";
import { putImage } from "./key-image.ts";

/** Receives the name of a key that has been changed or deleted, with one character per byte. */
export type KeyListener = (name: string) => void;

/**
 * Keeps database 0 of a store equal to the keys of a feed.
 *
 * 1. Send digests() to PrefixFeed.catchUp(), and pass its result to removeObsolete().
 * 2. Pass every batch to apply(), in order. The copy equals the server's keys only after the batch of
 *    a commit. While the copy is being read, hold back the parts and apply them with their commit.
 *
 * Only the server deletes keys and fields, so the copy stops the store's clock. The caller must not
 * set that clock or write to the database, and must itself check expiry times before a read.
 */
export class KeyCopy {
  readonly #store: EmbeddedStore;
  readonly #database: Database;
  /** The names of the keys by digest, between digests() and removeObsolete(). */
  #names: Map<bigint, string> | undefined;
  #bytes = 0;

  /** `store` is a new store of types.wasm. */
  constructor(store: EmbeddedStore) {
    this.#store = store;
    this.#database = store.databases[0]!;
    store.setNow(1);
  }

  /** The number of keys. */
  get size(): number {
    return this.#database.size;
  }

  /** The memory of the keys, counted like FeedShare.maxBytes. The receiver checks growth with it. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the concatenated digests of all keys. It reads every element. */
  digests(): Uint8Array {
    const names = new Map<bigint, string>();
    const database = this.#database;
    let cursor = 0;
    do {
      const { entries, next } = database.walk(cursor);
      for (const entry of entries) {
        names.set(patchableDigestOf(this.#store, database, entry), database.keyText(entry));
      }
      cursor = next;
    } while (cursor !== 0);
    this.#names = names;
    return encodeDigests([...names.keys()]);
  }

  /** Deletes the keys whose digests, from the last call of digests(), the server does not have. */
  removeObsolete(digests: Uint8Array, changed?: KeyListener): void {
    for (const digest of decodeDigests(digests)) {
      const name = this.#names?.get(digest);
      if (name === undefined) continue;
      this.#put(fromLatin1(name), undefined);
      changed?.(name);
    }
    this.#names = undefined;
  }

  /**
   * Applies the result of packKeys(). Throws OutOfMemory or BAD_FRAME, after which the copy is
   * incomplete and must catch up again.
   */
  apply(batch: Uint8Array, changed?: KeyListener): void {
    unpackKeys(batch, (key, image) => {
      this.#put(key, image);
      changed?.(latin1(key));
    });
    this.#store.afterCommand();
  }

  /** Deletes all keys. */
  clear(): void {
    this.removeObsolete(this.digests());
  }

  #put(key: Uint8Array, image: Uint8Array | undefined): void {
    this.#bytes -= this.#sizeOf(key);
    try {
      putImage(this.#store, this.#database, key, image);
    } finally {
      this.#bytes += this.#sizeOf(key);
    }
  }

  #sizeOf(key: Uint8Array): number {
    const entry = this.#database.peek(this.#store.place(key));
    return entry === 0 ? 0 : sizeOf(this.#database, entry);
  }
}
