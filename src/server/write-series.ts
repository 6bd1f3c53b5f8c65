// Series of numbered writes: what a client sends again over another connection is answered as it was, not run again.

import { toHex } from "../base/hex.ts";
import type { Runtime } from "../base/runtime.ts";
import { MAX_SERIES_WRITES } from "../edge/protocol.ts";
import { RememberedWrites } from "../ring/commands/remembered-writes.ts";

/** Bytes of replies that are remembered of one series. */
const MAX_SERIES_BYTES = 16 * 1024;
/** Series of a node; beyond them the one that was used least recently is forgotten. */
export const MAX_SERIES = 4096;
/** How long a series is remembered that nobody uses, in ms. */
export const SERIES_RETENTION_MS = 5 * 60_000;

/** The numbered writes of one client. */
export class WriteSeries {
  /** Nobody but its client knows it. */
  readonly name: string;
  readonly #writes = new RememberedWrites(() => MAX_SERIES_WRITES, MAX_SERIES_BYTES);
  /** In ms of Runtime.monotonic(). */
  usedAt = 0;

  constructor(name: string) {
    this.name = name;
  }

  /**
   * The reply to a write: of `run`, or as it was when the write of that number was run. Rejects with OUTCOME_UNKNOWN where that may have
   * been and is forgotten. Numbers ascend; a write that is sent again has the one that it had.
   */
  once(number: bigint, run: () => Promise<Uint8Array>): Promise<Uint8Array> {
    return this.#writes.once("", number, true, run);
  }
}

/** The series of all clients. */
export class WriteSeriesTable {
  readonly #runtime: Pick<Runtime, "monotonic" | "randomBytes">;
  /** The one that was used least recently first. */
  readonly #byName = new Map<string, WriteSeries>();

  constructor(runtime: Pick<Runtime, "monotonic" | "randomBytes">) {
    this.#runtime = runtime;
  }

  /** The series of that name, or another one that begins where this run of the node remembers none. */
  resume(name: string): WriteSeries {
    this.#forgetUnused();
    const series = this.#byName.get(name) ?? new WriteSeries(toHex(this.#runtime.randomBytes(16)));
    this.use(series);
    return series;
  }

  /** Notes that a series is in use: one that was forgotten meanwhile is known again. */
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
