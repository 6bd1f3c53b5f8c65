/** Runs the background work of a standalone node's table, and finds out when it is next needed. */
import { type EmbeddedStore, TICK_SLOTS } from "./embedded-store.ts";
import { PAGE_SLOTS } from "./sweep-statistics.ts";

/**
 * The largest index that is searched for the next expiry, in slots. The search cannot be
 * interrupted, and takes about 10 ms at this size. A larger index is swept continuously.
 */
const MAX_SEARCH_SLOTS = 2 ** 20;
/** Enough bytes for compaction to move a record or free a segment, if it has any work. */
const PROBE_BYTES = 2 ** 20 + 1;

export class IdleWork {
  readonly #store: EmbeddedStore;
  readonly #onUse: () => void;
  #wasUsed = true;
  /** The slots that were swept since the table was last used or searched. */
  #swept = 0;
  /** No key or field expires before this time, in ms since the epoch. 0 if that is unknown. */
  #nextExpiry = 0;

  /** `wake` is called when the table is used, at most once between two calls of idleMs(). */
  constructor(store: EmbeddedStore, wake: () => void) {
    this.#store = store;
    this.#onUse = () => {
      this.#wasUsed = true;
      this.#nextExpiry = 0;
      wake();
    };
  }

  /** Sets the clock to `now`, and does a bounded amount of work. This does not count as a use. */
  tick(now: number, expiring: boolean): void {
    const store = this.#store;
    store.onNextUse = undefined;
    store.setNow(now);
    store.onNextUse = this.#onUse;
    // An unused table is swept at the full pace, because the node sleeps only after a whole sweep.
    const pace = this.#wasUsed ? store.sweepSlots : TICK_SLOTS;
    const slots = now < this.#nextExpiry ? 0 : Math.min(pace, this.#slots);
    store.tick(expiring, slots);
    this.#swept = this.#wasUsed ? 0 : this.#swept + slots;
  }

  /** Returns how many ms may pass until the next tick(), unless the table is used before. */
  idleMs(expiring: boolean): number {
    const store = this.#store;
    const wasUsed = this.#wasUsed;
    this.#wasUsed = false;
    store.onNextUse = this.#onUse;
    if (wasUsed || store.changes.isHeld || this.#compacts()) return 0;
    const { kernel, types, usedDatabases, now } = store;
    if (now < this.#nextExpiry) return this.#nextExpiry - now;
    const volatile = usedDatabases.filter(
      ({ index }) => kernel.volatileCount(index) + types.withFieldsCount(index) !== 0,
    );
    if (!expiring || volatile.length === 0) return Number.POSITIVE_INFINITY;
    // One search per complete sweep bounds its cost, and the sweep updates the average TTL.
    const slots = this.#slots;
    if (this.#swept < slots || slots > MAX_SEARCH_SLOTS) return 0;
    this.#swept = 0;
    this.#nextExpiry = Math.min(...volatile.map(({ index }) => types.earliestExpiry(index)));
    return this.#nextExpiry - now;
  }

  /** An upper bound for the number of slots in all databases. */
  get #slots(): number {
    return this.#store.counter("tablePages") * PAGE_SLOTS;
  }

  /** Compacts a little, and returns true if there was something to compact. */
  #compacts(): boolean {
    const store = this.#store;
    if (store.types.hasSparseBlocks() !== 0) return true;
    const moved = store.counter("moved");
    const segments = store.counter("segments");
    store.kernel.tick(0, PROBE_BYTES);
    return store.counter("moved") !== moved || store.counter("segments") !== segments;
  }
}
