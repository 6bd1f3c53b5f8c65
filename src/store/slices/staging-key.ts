// Collections at keys that nobody sees (STAGING in assembly/kernel/table/table.ts): what is made in
// steps and comes to its key at once, and what has left its key and is told in steps.

import { fromLatin1 } from "../../base/latin1.ts";
import type { Database } from "../database.ts";
import { Elements } from "../elements.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import type { Key } from "../table.ts";

export class StagingKey {
  readonly #store: EmbeddedStore;
  /** Its key. */
  readonly name: Uint8Array<ArrayBuffer>;

  /** A key of its own, where nothing is yet. What comes there must be moved or released. */
  constructor(store: EmbeddedStore) {
    this.#store = store;
    this.name = fromLatin1(String(store.stagingKeys++));
  }

  /**
   * Takes `count` elements from a rank on out of the collection at a key, which has so many, and
   * more than a small one: others find it without them at once. Of a set these are random ones.
   * Throws OutOfMemory, with nothing changed.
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

  /** The same in linear memory, until another one is placed there. */
  get key(): Key {
    return this.#store.place(this.name);
  }

  /** Opens it. */
  open(): Elements {
    return new Elements(this.#store, this.#store.staging.index, this.key);
  }

  /** Has it be at a key, whatever was there. Throws OutOfMemory, with nothing changed. */
  moveTo(database: Database, key: Uint8Array): void {
    const [from, to] = placeBoth(this.#store, this.name, key);
    this.#store.staging.rename(from, to, database);
  }

  /** Frees it, unless it has moved. */
  release(): void {
    this.#store.staging.remove(this.key);
  }
}

/** Two keys in linear memory, until others are placed there. */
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
