// Collections at keys that clients cannot see (STAGING in assembly/kernel/table/table.ts). A
// staging key holds either a result that is built in steps and then moved to its key atomically, or
// removed elements that are returned in steps.

import { fromLatin1 } from "../../base/latin1.ts";
import type { Database } from "../database.ts";
import { Elements } from "../elements.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import type { Key } from "../table.ts";

export class StagingKey {
  readonly #store: EmbeddedStore;
  /** The key in the staging index. */
  readonly name: Uint8Array<ArrayBuffer>;

  /** Allocates an unused staging key. Any value written to it must be moved or released. */
  constructor(store: EmbeddedStore) {
    this.#store = store;
    this.name = fromLatin1(String(store.stagingKeys++));
  }

  /**
   * Atomically moves `count` elements, starting at `rank`, from the collection at a key to a new
   * staging key. From a set, random elements are taken. The collection must have that many
   * elements, and must not be a small collection. Throws OutOfMemory without changing anything.
   */
  static take(
    store: EmbeddedStore,
    database: Database,
    from: Uint8Array,
    rank: number,
    count: number,
  ): StagingKey {
    const taken = new StagingKey(store);
    const [key, to] = placeBoth(store, from, taken.name);
    const { size } = new Elements(store, database.index, key);
    if (size === count) {
      database.rename(key, to, store.staging);
      store.staging.setExpiry(taken.key, 0);
    } else if (store.types.collectionTakeOut(rank, count, to.pointer, to.length) === 0) {
      taken.release();
      throw store.outOfMemory();
    }
    return taken;
  }

  /** The key in linear memory, valid until another key is placed there. */
  get key(): Key {
    return this.#store.place(this.name);
  }

  /** Opens the staged collection. */
  open(): Elements {
    return new Elements(this.#store, this.#store.staging.index, this.key);
  }

  /**
   * Moves the staged value to a key, replacing any value there. Throws OutOfMemory without changing
   * anything.
   */
  moveTo(database: Database, key: Uint8Array): void {
    const [from, to] = placeBoth(this.#store, this.name, key);
    this.#store.staging.rename(from, to, database);
  }

  /** Frees the staged value, unless it was moved. */
  release(): void {
    this.#store.staging.remove(this.key);
  }
}

/** Places two keys in linear memory. They are valid until other keys are placed there. */
export function placeBoth(
  store: Pick<EmbeddedStore, "memory" | "reserveScratch">,
  one: Uint8Array,
  other: Uint8Array,
): [Key, Key] {
  const pointer = store.reserveScratch(one.length + other.length);
  store.memory.bytes.set(one, pointer);
  store.memory.bytes.set(other, pointer + one.length);
  return [
    { pointer, length: one.length },
    { pointer: pointer + one.length, length: other.length },
  ];
}
