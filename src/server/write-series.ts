// Deduplicates numbered writes. If a client resends a write after reconnecting, it gets the
// original reply and the write does not run again.

import { toHex } from "../base/hex.ts";
import type { Runtime } from "../base/runtime.ts";
import { MAX_SERIES_WRITES } from "../edge/protocol.ts";
import { RememberedWrites } from "../ring/commands/remembered-writes.ts";

/** The maximum bytes of cached replies per series. */
const MAX_SERIES_BYTES = 16 * 1024;
/** The maximum number of series per node. Beyond it, the least recently used series is evicted. */
export const MAX_SERIES = 4096;
/** How long an unused series is retained, in ms. */
export const SERIES_RETENTION_MS = 5 * 60_000;

/** The numbered writes of one client. */
export class WriteSeries {
  /** A random name that only the client knows. */
  readonly name: string;
  readonly #writes = new RememberedWrites(() => MAX_SERIES_WRITES, MAX_SERIES_BYTES);
  /** The time of last use, in ms from Runtime.monotonic(). */
  usedAt = 0;

  constructor(name: string) {
    this.name = name;
  }

  /**
   * Calls `run`, or returns the cached reply if a write with this number has already run. Rejects
   * with OUTCOME_UNKNOWN if the write may have run but its reply was evicted. Numbers must
   * increase, and a resent write must reuse its original number.
   */
  once(number: bigint, run: () => Promise<Uint8Array>): Promise<Uint8Array> {
    return this.#writes.once("", number, true, run);
  }
}

/** The write series of all clients. */
export class WriteSeriesTable {
  readonly #runtime: Pick<Runtime, "monotonic" | "randomBytes">;
  /** Ordered from least to most recently used. */
  readonly #byName = new Map<string, WriteSeries>();

  constructor(runtime: Pick<Runtime, "monotonic" | "randomBytes">) {
    this.#runtime = runtime;
  }

  /** Returns the named series, or a new series with a new name if this node does not know it. */
  resume(name: string): WriteSeries {
    this.#forgetUnused();
    const series = this.#byName.get(name) ?? new WriteSeries(toHex(this.#runtime.randomBytes(16)));
    this.use(series);
    return series;
  }

  /** Marks a series as recently used, and restores it if it was evicted. */
  use(series: WriteSeries): void {
    series.usedAt = this.#runtime.monotonic();
    this.#byName.delete(series.name);
    this.#byName.set(series.name, series);
    const [first] = this.#byName.keys();
    if (this.#byName.size > MAX_SERIES) this.#byName.delete(first!);
  }

  #forgetUnused(): void {
    const before = this.#runtime.monotonic() - SERIES_RETENTION_MS;
    for (const [name, { usedAt }] of this.#byName) {
      if (usedAt > before) return;
      this.#byName.delete(name);
    }
  }
}
