// Receives the changed keys from the kernel (assembly/kernel/table/dirty-keys.ts), and passes each
// to the indexes that cover it.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { DIRTY_KEY_AT } from "../../base/layouts/table.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { ByteString, IndexDefinition } from "../definition.ts";

export interface KeyFollower {
  readonly database: number;
  readonly definition: IndexDefinition;
  markDirty(key: ByteString): void;
  /** Called if any key of the database may have changed. */
  rebuild(): void;
}

/** An entry is a u32 length, followed by its name: the database as one byte, and the key. */
const LENGTH_BYTES = DIRTY_KEY_AT.database;
/** The number of databases in one mask of stale databases. */
const MASK_BITS = 32;
/** The kernel tests every write against all prefixes, so it gets shorter ones if there are more. */
const MAX_KERNEL_PREFIXES = 16;
const MAX_KERNEL_PREFIX_BYTES = 64;

export class DirtyKeys {
  readonly #store: EmbeddedStore;
  #followers: readonly KeyFollower[] = [];
  /** The followers by the database and prefix, in the form of an entry's name. */
  readonly #byPrefix = new Map<string, KeyFollower[]>();
  #prefixLengths: readonly number[] = [];

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  /** Replaces the followers. Call deliver() first. Throws OutOfMemory. */
  follow(followers: readonly KeyFollower[]): void {
    this.#followers = followers;
    this.#byPrefix.clear();
    for (const follower of followers) {
      for (const prefix of follower.definition.prefixes) {
        const name = String.fromCharCode(follower.database) + prefix;
        const others = this.#byPrefix.get(name);
        if (others === undefined) this.#byPrefix.set(name, [follower]);
        else others.push(follower);
      }
    }
    const names = [...this.#byPrefix.keys()];
    this.#prefixLengths = [...new Set(names.map(({ length }) => length))];
    this.#setKernelPrefixes(shortened(names));
  }

  /** Passes all changes since the last call to the followers. */
  deliver(): void {
    const { types, memory } = this.#store;
    const length = types.dirtyLength() >>> 0;
    const start = length === 0 ? 0 : types.dirtyTake() >>> 0;
    for (let at = start; at < start + length;) {
      const keyLength = memory.data.getUint32(at, true);
      at += LENGTH_BYTES;
      this.#deliverKey(memory.bytes[at]!, latin1(memory.bytes, at + 1, keyLength));
      at += 1 + keyLength;
    }
    for (let first = 0; first < this.#store.usedDatabases.length; first += MASK_BITS) {
      const stale = types.dirtyTakeStale(first);
      if (stale === 0) continue;
      for (const follower of this.#followers) {
        const bit = follower.database - first;
        if (bit >= 0 && bit < MASK_BITS && stale & (1 << bit)) follower.rebuild();
      }
    }
  }

  #deliverKey(database: number, key: ByteString): void {
    for (const length of this.#prefixLengths) {
      const name = String.fromCharCode(database) + key.slice(0, length - 1);
      for (const follower of this.#byPrefix.get(name) ?? []) follower.markDirty(key);
    }
  }

  #setKernelPrefixes(names: readonly string[]): void {
    const { types, memory } = this.#store;
    const bytes = names.reduce((sum, { length }) => sum + LENGTH_BYTES + length, 0);
    let at = types.dirtyPrefixes(bytes) >>> 0;
    if (at === 0) throw this.#store.outOfMemory();
    for (const name of names) {
      memory.data.setUint32(at, name.length - 1, true);
      memory.bytes.set(fromLatin1(name), at + LENGTH_BYTES);
      at += LENGTH_BYTES + name.length;
    }
  }
}

/** Cuts prefixes until few distinct ones remain. At the shortest, each is a whole database. */
function shortened(names: readonly string[]): readonly string[] {
  let distinct = names;
  let length = Math.min(
    names.reduce((longest, name) => Math.max(longest, name.length), 0),
    MAX_KERNEL_PREFIX_BYTES,
  );
  do {
    distinct = [...new Set(distinct.map((name) => name.slice(0, length)))];
    length--;
  } while (distinct.length > MAX_KERNEL_PREFIXES);
  return distinct;
}
