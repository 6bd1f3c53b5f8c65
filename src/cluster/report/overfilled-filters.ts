/**
 * Logs the Bloom filters that a merge has filled beyond their capacity. No command fails then, so
 * an operator would not otherwise learn of the higher error rate.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { listedKeys } from "../../store/listed-keys.ts";

const LOG_INTERVAL_MS = 600_000;
const MAX_SHOWN_KEY_BYTES = 128;

export interface OverfilledFiltersParts {
  readonly log: Logger;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly store: EmbeddedStore;
}

export class OverfilledFilters {
  readonly #parts: OverfilledFiltersParts;
  #logAt = 0;

  constructor(parts: OverfilledFiltersParts) {
    this.#parts = parts;
  }

  tick(): void {
    const { log, runtime, store } = this.#parts;
    const now = runtime.monotonic();
    if (now < this.#logAt) return;
    const length = store.kernel.overfilledTake();
    if (length === 0) return;
    this.#logAt = now + LOG_INTERVAL_MS;
    const filters = listedKeys(store, store.kernel.overfilledStart() >>> 0, length);
    const { database, key } = filters[0]!;
    log.warn(
      "A merge has filled a Bloom filter beyond its capacity, so it can report many more false positives. Add the items to a new filter, with the capacity for all sides of a partition.",
      {
        database,
        key: decodeUtf8(key.subarray(0, MAX_SHOWN_KEY_BYTES)),
        filters: filters.length,
      },
    );
  }
}
