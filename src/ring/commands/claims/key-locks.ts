// Locks the keys to which this node is applying a change in slices, as the executor or as a replica.
// Commands on these keys wait, so that no client sees a part of the change.

import { areEqualBytes } from "../../../base/compare-bytes.ts";
import type { Runtime, Timer } from "../../../base/runtime.ts";
import { FRAME_BYTES, frameLength, view } from "../../../link/frame.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { SLICE, sliceOf } from "../../quorum/executed-frames.ts";
import { runKernelOf } from "../batches/run-kernel.ts";
import type { PlacedKey } from "../requests/own-copy.ts";
import { keyAt } from "./key-lists.ts";

/** A replica unlocks a key if the executor sends no further slice for this many ms. */
const LEASE_MS = 3000;

interface Lock extends PlacedKey {
  readonly released: Promise<void>;
}

export class KeyLocks {
  readonly #store: EmbeddedStore;
  readonly #runtime: Runtime;
  readonly #locks = new Set<Lock>();
  /** The changes of other executors, by their node and stamp. */
  readonly #leases = new Map<string, { readonly unlock: () => void; readonly timer: Timer }>();

  constructor(store: EmbeddedStore, runtime: Runtime) {
    this.#store = store;
    this.#runtime = runtime;
  }

  get isEmpty(): boolean {
    return this.#locks.size === 0;
  }

  /** Locks a key, and returns the function that unlocks it. */
  lock({ database, key }: PlacedKey): () => void {
    const store = this.#store;
    const hash = store.types.hashOfKey(store.place(key).pointer, key.length);
    let release: () => void;
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const lock = { database, key: key.slice(), released };
    this.#locks.add(lock);
    runKernelOf(store).countLocked(hash, 1);
    return () => {
      this.#locks.delete(lock);
      runKernelOf(store).countLocked(hash, -1);
      release();
    };
  }

  /** Locks or unlocks the key of a BATCH that is a slice of another executor's change. */
  noteSlice(batch: Uint8Array): void {
    const id = `${view(batch).getUint16(16, true)} ${view(batch).getBigUint64(8, true)}`;
    const lease = this.#leases.get(id);
    lease?.timer.cancel();
    const unlock = lease?.unlock ?? this.lock(keyAt(batch, FRAME_BYTES.batch));
    const end = () => {
      this.#leases.delete(id);
      unlock();
    };
    if (sliceOf(batch) === SLICE.last) end();
    else this.#leases.set(id, { unlock, timer: this.#runtime.after(LEASE_MS, end) });
  }

  /** If a key of a key list is locked, returns a promise that resolves when that lock is released. */
  on(keys: Uint8Array): Promise<void> | undefined {
    if (this.isEmpty) return undefined;
    for (let at = 0; at < keys.length; at += frameLength(keys, at)) {
      const { database, key } = keyAt(keys, at);
      for (const lock of this.#locks) {
        if (lock.database === database && areEqualBytes(lock.key, key)) return lock.released;
      }
    }
    return undefined;
  }
}
