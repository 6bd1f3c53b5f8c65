// Locks the keys to which this node is applying a change in slices, as the executor or as a replica.
// Commands on these keys wait, so that no client sees a part of the change.

import { areEqualBytes } from "../../../base/compare-bytes.ts";
import { frameLength } from "../../../link/frame.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { runKernelOf } from "../batches/run-kernel.ts";
import type { PlacedKey } from "../requests/own-copy.ts";
import { keyAt } from "./key-lists.ts";

export interface KeyLock extends PlacedKey {
  /** Set once this node is bound to merge the change. The looks of other members then wait too. */
  isMerging: boolean;
  readonly released: Promise<void>;
  release(): void;
}

export class KeyLocks {
  readonly #store: EmbeddedStore;
  readonly #locks = new Set<KeyLock>();

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  get isEmpty(): boolean {
    return this.#locks.size === 0;
  }

  lock({ database, key }: PlacedKey): KeyLock {
    const store = this.#store;
    const hash = store.types.hashOfKey(store.place(key).pointer, key.length);
    let wake: () => void;
    const released = new Promise<void>((resolve) => {
      wake = resolve;
    });
    const release = () => {
      this.#locks.delete(lock);
      runKernelOf(store).countLocked(hash, -1);
      wake();
    };
    const lock = { database, key: new Uint8Array(key), isMerging: false, released, release };
    this.#locks.add(lock);
    runKernelOf(store).countLocked(hash, 1);
    return lock;
  }

  /**
   * If a key of a key list is locked, returns a promise that resolves when that lock is released. With
   * `usesOthers`, the locks of all keys count.
   */
  on(keys: Uint8Array, usesOthers = false): Promise<void> | undefined {
    if (this.isEmpty) return undefined;
    return [...this.#locks].find((lock) => usesOthers || includes(keys, lock))?.released;
  }

  /** Like on(), but only for changes that are being merged. */
  merging(keys: Uint8Array): Promise<void> | undefined {
    if (this.isEmpty) return undefined;
    return [...this.#locks].find((lock) => lock.isMerging && includes(keys, lock))?.released;
  }

  /** Calls `work` as soon as on() finds no lock. */
  whenFree<T>(keys: Uint8Array, usesOthers: boolean, work: () => T | Promise<T>): T | Promise<T> {
    return this.on(keys, usesOthers)?.then(() => this.whenFree(keys, usesOthers, work)) ?? work();
  }
}

function includes(keys: Uint8Array, wanted: PlacedKey): boolean {
  for (let at = 0; at < keys.length; at += frameLength(keys, at)) {
    const { database, key } = keyAt(keys, at);
    if (wanted.database === database && areEqualBytes(wanted.key, key)) return true;
  }
  return false;
}
