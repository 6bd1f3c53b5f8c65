// Defers the build of a restored index until its first use, in a node that restarts all the time: a
// Durable Object. Meanwhile the stored size of the index counts as used memory, so that writes
// cannot take the memory that the build will need.
//
// A deferred index does not scan the existing keys, but it indexes the keys that are written. Their
// size is added to the stored size, which therefore only grows until a build measures it again.

import { MIN_CLIENT_BYTES } from "../../base/shared-memory.ts";
import { pageCapacity } from "../../store/capacity.ts";
import type { LiveIndex } from "./live-index.ts";
import type { SearchParts, StoredSizes } from "./parts.ts";

/** Sizes are stored in multiples of this, because each change is a billed row. */
const STEP_BYTES = 64 * 1024;
/** A stored size may exceed the real size by this much. That part must not cause evictions. */
const SLACK_BYTES = 2 * STEP_BYTES;
/** Above this fraction of a memory limit, an estimate that is too high could soon refuse writes. */
const SCARCE_SHARE = 7 / 8;

export class DeferredBuilds {
  readonly #parts: SearchParts;
  readonly #stored: StoredSizes;
  /** Rounding at a random point lets the small writes of many short runs add up correctly. */
  readonly #roundingBytes: number;
  #usedAtStart: number | undefined;

  constructor(parts: SearchParts, stored: StoredSizes) {
    this.#parts = parts;
    this.#stored = stored;
    this.#roundingBytes = parts.store.randomBelow(STEP_BYTES);
  }

  /** Defers the build of an index whose definition is from before the restart. */
  defer(live: LiveIndex): void {
    live.defer(this.#stored.sizes.get(nameOf(live)));
  }

  /** Deletes the size of an index that has been dropped or changed. */
  forget(live: LiveIndex): void {
    this.#storeSize(live, undefined);
  }

  /** Returns the memory that an index needs in addition to its current size. */
  reservedBytes({ expectedBytes = 0, index }: LiveIndex): number {
    return Math.max(0, expectedBytes - SLACK_BYTES - index.bytes);
  }

  /**
   * Returns true if an index that was complete before the restart may grow. The usual limits do not
   * apply, because writes are indexed after they were accepted.
   */
  mayRestore(builtBytes: number): boolean {
    return this.#parts.store.counter("usedBytes") + builtBytes <= this.#stored.maxBytes;
  }

  /**
   * Stores the sizes that have changed. If writes depend on the real size of a deferred index,
   * starts its build and returns true.
   */
  review(indexes: readonly LiveIndex[]): boolean {
    const usedBytes = this.#parts.store.counter("usedBytes");
    this.#usedAtStart ??= usedBytes;
    let hasStarted = false;
    for (const live of indexes) {
      this.#storeSize(live, live.expectedBytes);
      if (!live.isDeferred || (!live.wasWritten && usedBytes <= this.#usedAtStart)) continue;
      if (live.expectedBytes !== undefined && !this.#isScarce(usedBytes)) continue;
      live.isDeferred = false;
      hasStarted = true;
    }
    return hasStarted;
  }

  #isScarce(usedBytes: number): boolean {
    const { store, settings } = this.#parts;
    const { searchBytes, sharedLimitBytes = Number.POSITIVE_INFINITY, hasRingKernel } = store;
    const limitBytes = settings.memoryLimitBytes || Number.POSITIVE_INFINITY;
    const table = { hasReserve: true, isRing: hasRingKernel };
    const tableBytes = pageCapacity(sharedLimitBytes - searchBytes, table);
    return (
      usedBytes + searchBytes > SCARCE_SHARE * limitBytes ||
      store.kernel.compactedBytes() + MIN_CLIENT_BYTES > SCARCE_SHARE * tableBytes
    );
  }

  #storeSize(live: LiveIndex, bytes: number | undefined): void {
    const name = nameOf(live);
    const stored = this.#stored.sizes.get(name);
    if (bytes === undefined) {
      if (stored !== undefined) this.#stored.store(name, undefined);
      return;
    }
    const rounded = Math.floor((bytes + this.#roundingBytes) / STEP_BYTES) * STEP_BYTES;
    if (stored === undefined || rounded > stored || bytes < stored - SLACK_BYTES) {
      this.#stored.store(name, rounded);
    }
  }
}

const nameOf = ({ database, definition }: LiveIndex): string =>
  JSON.stringify([database, definition.name]);
