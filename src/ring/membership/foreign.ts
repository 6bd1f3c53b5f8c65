/**
 * Lets go of records that this node holds no more: what was deleted meanwhile would be back if
 * their range ever came to it again.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";

export interface ForeignRecordsParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly store: EmbeddedStore;
  /** Others may still send what this node holds no more. */
  mayCome(): boolean;
}

/** Slots of the table that are looked through at a time: about a millisecond. */
const SLOTS = 65_536;
/** How long nothing may have come that could be foreign, in ms. */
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

  /** Whether there are none. */
  get isClean(): boolean {
    return this.#isClean;
  }

  /** There may be some from now on. */
  expect(): void {
    this.#isClean = false;
    this.#since = this.#parts.runtime.monotonic();
    this.#database = 0;
    this.#hash = 0;
  }

  /** Drops some of them; whether the last have just gone. */
  tick(): boolean {
    const { runtime, mayCome } = this.#parts;
    if (this.#isClean || runtime.monotonic() - this.#since < QUIET_MS || mayCome()) return false;
    this.#drop();
    return this.#isClean;
  }

  /** Drops all of them now. */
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
    // Where writes of any key are taken, none are foreign.
    kernel.ringTakeAll(0);
    this.#hash = kernel.dropForeign(this.#database, this.#hash, SLOTS) >>> 0;
    kernel.ringTakeAll(1);
    store.afterCommand();
    // Most databases are empty.
    while (this.#hash === 0 && this.#isEmpty(++this.#database));
    this.#isClean = this.#database === DATABASES;
  }
}
