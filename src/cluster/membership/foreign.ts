/**
 * Deletes foreign records, which belong to ranges that this node no longer owns. If such a range
 * ever returned to the node, its old records would restore keys that were deleted in the meantime.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";

export interface ForeignRecordsParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly store: EmbeddedStore;
  /** Returns true if other members may still send records that this node no longer owns. */
  mayCome(): boolean;
}

/** The number of hash table slots scanned per tick, which takes about a millisecond. */
const SLOTS = 65_536;
/** The delay before the cleanup starts, in ms. It allows writes in transit to arrive. */
const QUIET_MS = 1000;

export class ForeignRecords {
  readonly #parts: ForeignRecordsParts;
  #isClean = true;
  #since = 0;
  #database = 0;
  #hash = 0;

  constructor(parts: ForeignRecordsParts) {
    this.#parts = parts;
  }

  /** True if this node has no foreign records. */
  get isClean(): boolean {
    return this.#isClean;
  }

  /** Schedules a cleanup, because there may now be foreign records. */
  expect(): void {
    this.#isClean = false;
    this.#since = this.#parts.runtime.monotonic();
    this.#database = 0;
    this.#hash = 0;
  }

  /** Runs one step of a pending cleanup. Returns true if that step completed the cleanup. */
  tick(): boolean {
    const { runtime, mayCome } = this.#parts;
    if (this.#isClean || runtime.monotonic() - this.#since < QUIET_MS || mayCome()) return false;
    this.#drop();
    return this.#isClean;
  }

  /** Completes a pending cleanup immediately. */
  dropAll(): void {
    while (!this.#isClean) this.#drop();
  }

  #isEmpty(database: number): boolean {
    const { kernel } = this.#parts.store;
    if (database === DATABASES) return false;
    return kernel.hostCount(database) === 0 && kernel.tombstoneCount(database) === 0;
  }

  #drop(): void {
    const { store } = this.#parts;
    const { kernel } = store;
    // While the kernel accepts writes for any key, it considers no record foreign.
    kernel.ringTakeAll(0);
    this.#hash = kernel.dropForeign(this.#database, this.#hash, SLOTS) >>> 0;
    kernel.ringTakeAll(1);
    store.afterCommand();
    // Skip empty databases, which are the majority.
    while (this.#hash === 0 && this.#isEmpty(++this.#database));
    this.#isClean = this.#database === DATABASES;
  }
}
