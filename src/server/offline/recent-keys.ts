/** The keys that feeds have just read, so that the receivers of a key encode it only once. */
import type { FeedKey } from "../../store/changes/key-batch.ts";

/** A key with its serialized value. `memory` is the size counted against a receiver's limit. */
export interface ReadKey extends FeedKey {
  readonly memory: number;
}

/** The limit for all keys, and the estimated memory of a key besides its name and its image. */
const MAX_BYTES = 2 * 1024 * 1024;
const KEY_BYTES = 256;

/** The owner must call forget() for each change, before the next call of get(). */
export class RecentKeys {
  #byDatabase: (Map<string, ReadKey> | undefined)[] = [];
  /** The memory of the keys that were added since the last clear(). */
  #bytes = 0;

  get(database: number, name: string): ReadKey | undefined {
    return this.#byDatabase[database]?.get(name);
  }

  add(database: number, key: ReadKey): void {
    const bytes = KEY_BYTES + key.name.length + (key.image?.length ?? 0);
    if (bytes > MAX_BYTES) return;
    if (this.#bytes + bytes > MAX_BYTES) this.clear();
    this.#bytes += bytes;
    this.#byDatabase[database] ??= new Map();
    this.#byDatabase[database].set(key.name, key);
  }

  forget(database: number, name: string): void {
    this.#byDatabase[database]?.delete(name);
  }

  clear(): void {
    this.#byDatabase = [];
    this.#bytes = 0;
  }
}
