// Deduplicates numbered writes. If a client resends a write after reconnecting, it gets the
// original reply and the write does not run again.

import { toHex } from "../base/hex.ts";
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Runtime } from "../base/runtime.ts";
import { MAX_SERIES_WRITES } from "../edge/protocol.ts";
import { RememberedWrites } from "../ring/commands/requests/remembered-writes.ts";

/** The maximum bytes of cached replies per series. */
const MAX_SERIES_BYTES = 16 * 1024;
/** The maximum number of series per node. Beyond it, the least recently used series is evicted. */
export const MAX_SERIES = 4096;
/** How long an unused series is retained, in ms. */
export const SERIES_RETENTION_MS = 5 * 60_000;

/** The maximum bytes of replies in a saved series. */
const MAX_SAVED_BYTES = 1024;

/** A series as plain data. Numbers are decimal, and replies are latin1 strings. */
export interface SavedSeries {
  readonly name: string;
  readonly replies: readonly (readonly [number: string, reply: string])[];
  /** The highest number of a write whose reply is not saved. */
  readonly forgotten: string;
}

/** The numbered writes of one client. */
export class WriteSeries {
  /** A random name that only the client knows. */
  readonly name: string;
  /** Created on first use, because a wake restores many series and uses few of them. */
  #writes: RememberedWrites | undefined;
  readonly #saved: SavedSeries | undefined;
  /** The number of calls of once(). */
  uses = 0;
  /** The time of last use, in ms from Runtime.monotonic(). */
  usedAt = 0;

  constructor(name: string, saved?: SavedSeries) {
    this.#saved = saved;
    this.name = name;
  }

  /**
   * Calls `run`, or returns the cached reply if a write with this number has already run. Rejects
   * with OUTCOME_UNKNOWN if the write may have run but its reply was evicted. Numbers must
   * increase, and a resent write must reuse its original number.
   */
  once(number: bigint, run: () => Promise<Uint8Array>): Promise<Uint8Array> {
    this.uses++;
    return this.#remembered().once("", number, true, run);
  }

  /** Returns the state that keeps a write from running again in a later run of the node. */
  save(): SavedSeries {
    if (this.uses === 0 && this.#saved !== undefined) return this.#saved;
    const { replies, forgotten } = this.#remembered().recent("", MAX_SAVED_BYTES);
    return {
      name: this.name,
      replies: replies.map(([number, reply]) => [String(number), latin1(reply)]),
      forgotten: String(forgotten),
    };
  }

  #remembered(): RememberedWrites {
    if (this.#writes !== undefined) return this.#writes;
    this.#writes = new RememberedWrites(() => MAX_SERIES_WRITES, MAX_SERIES_BYTES);
    if (this.#saved !== undefined) {
      this.#writes.restore("", {
        replies: this.#saved.replies.map(([number, reply]) => [BigInt(number), fromLatin1(reply)]),
        forgotten: BigInt(this.#saved.forgotten),
      });
    }
    return this.#writes;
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
    this.forgetUnused();
    const series = this.#byName.get(name) ?? new WriteSeries(toHex(this.#runtime.randomBytes(16)));
    this.use(series);
    return series;
  }

  /** Returns the series that WriteSeries.save() has described. */
  restore(saved: SavedSeries): WriteSeries {
    const series = this.#byName.get(saved.name) ?? new WriteSeries(saved.name, saved);
    this.use(series);
    return series;
  }

  /** Marks a series as recently used, and restores it if it was evicted. */
  use(series: WriteSeries): void {
    series.usedAt = this.#runtime.monotonic();
    this.#byName.delete(series.name);
    this.#byName.set(series.name, series);
    if (this.#byName.size <= MAX_SERIES) return;
    const [first] = this.#byName.keys();
    this.#byName.delete(first!);
  }

  /** Evicts the series that have not been used for SERIES_RETENTION_MS. */
  forgetUnused(): void {
    const before = this.#runtime.monotonic() - SERIES_RETENTION_MS;
    for (const [name, { usedAt }] of this.#byName) {
      if (usedAt > before) return;
      this.#byName.delete(name);
    }
  }
}
