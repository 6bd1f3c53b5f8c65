// Measures active expiry, which sweeps the index for expired keys, for INFO stats.

import type { Database } from "./database.ts";

interface SweptTable {
  readonly usedDatabases: readonly Database[];
  counter(name: "tablePages"): number;
}

/** The slots in one page of the index. */
export const PAGE_SLOTS = 8192;
/** The share of expired keys above which a partial sweep counts as too short, as in Redis. */
const ACCEPTABLE_SHARE = 0.1;
/** The time in which the weight of a measurement falls to 1/e, in ms. */
const DECAY_MS = 2000;
/** The weight of the newest measurement, at ten sweeps per second. */
const WEIGHT = 100 / DECAY_MS;

export class SweepStatistics {
  /** The total duration of the sweeps, in ms. */
  ms = 0;
  /** The sweeps that reached their limit of work while they were finding many expired keys. */
  capped = 0;
  readonly #monotonic: () => number;
  #share = 0;
  #measuredAt = 0;

  constructor(monotonic: () => number) {
    this.#monotonic = monotonic;
  }

  /** The recent share of the keys with an expiry that had expired when a sweep reached them. */
  get staleShare(): number {
    return this.#share * Math.exp((this.#measuredAt - this.#monotonic()) / DECAY_MS);
  }

  /** Calls `sweep`, which checks `slots` slots of `store` and returns the number of expired keys. */
  measure(store: SweptTable, slots: number, sweep: () => number): void {
    let volatile = 0;
    for (const database of store.usedDatabases) {
      volatile += database.volatileSize + database.withFieldsSize;
    }
    const start = this.#monotonic();
    const expired = sweep();
    if (volatile === 0) return;
    const end = this.#monotonic();
    this.ms += end - start;
    if (expired === 0) return;
    const covered = Math.min(1, slots / (store.counter("tablePages") * PAGE_SLOTS));
    const share = Math.min(1, expired / (volatile * covered));
    if (covered < 1 && share > ACCEPTABLE_SHARE) this.capped++;
    this.#share = Math.min(1, this.staleShare + WEIGHT * share);
    this.#measuredAt = end;
  }
}
