// Updates the indexes of a table in the background, in one slice per event loop turn. A client that
// writes in bulk waits for the indexes. Other writers share the thread, so longer slices slow them
// down when the indexes fall behind.

import type { Settings } from "../../base/settings/settings.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { hasMemoryToBuild } from "./build-budget.ts";
import { DeferredBuilds } from "./deferred-builds.ts";
import { DirtyKeys } from "./dirty-keys.ts";
import { IndexHeap } from "./heap.ts";
import type { LiveIndex } from "./live-index.ts";
import type { SearchParts, SearchRuntime } from "./parts.ts";

const SLICE_MS = 2;
/** The length of a slice once the work has lasted for LAG_SLICES slices while keys were written. */
const LAGGING_SLICE_MS = 6;
const LAG_SLICES = 50;
/** Limits a slice in runtimes whose clock does not advance within a turn. */
const STEPS_PER_MS = 32;
/** The number of dirty keys that an index may accumulate before it must keep up with the writers. */
const MAX_PENDING_KEYS = 50_000;
/** Above this fraction of maxmemory, dirty keys may not accumulate, so that their memory counts. */
const SCARCE_MEMORY_SHARE = 1 / 8;

export class Indexer {
  readonly heap: IndexHeap;
  /** Undefined if restored indexes are built at once. */
  readonly deferred: DeferredBuilds | undefined;
  readonly #parts: SearchParts;
  readonly #store: EmbeddedStore;
  readonly #runtime: SearchRuntime;
  readonly #settings: Settings;
  readonly #dirtyKeys: DirtyKeys;
  #indexes: readonly LiveIndex[] = [];
  /** The position of the index that gets the next step. */
  #turn = 0;
  /** The number of consecutive slices that have left work undone. */
  #busySlices = 0;
  /** The functions that resume the bulk writers. */
  readonly #waitingWriters: (() => void)[] = [];
  /** The number of dirty keys after the last slice for which bulk writers waited. */
  #backlog = 0;
  #wordBytes = 0;
  /** The memory of the indexes and words at the last measure(), and that of their deferred parts. */
  #builtBytes = 0;
  #reservedBytes = 0;
  #isScheduled = false;
  #isClosed = false;

  constructor(parts: SearchParts) {
    const { store, runtime, settings, storedSizes } = parts;
    this.#parts = parts;
    this.deferred = storedSizes && new DeferredBuilds(parts, storedSizes);
    this.#settings = settings;
    this.#store = store;
    this.#runtime = runtime;
    this.heap = new IndexHeap(runtime);
    this.#dirtyKeys = new DirtyKeys(store);
    store.changes.onRelease(() => this.schedule());
  }

  get indexes(): readonly LiveIndex[] {
    return this.#indexes;
  }

  /** The memory of the dictionaries and synonyms. */
  get wordBytes(): number {
    return this.#wordBytes;
  }

  setWordBytes(bytes: number): void {
    if (bytes === this.#wordBytes) return;
    this.#wordBytes = bytes;
    this.schedule();
  }

  /** Replaces the indexes. Call collect() before creating or dropping any of them. */
  follow(indexes: readonly LiveIndex[]): void {
    this.#indexes = indexes;
    this.#dirtyKeys.follow(indexes);
    // The first write after a restart must not take the memory of a deferred index.
    if (indexes.some(({ isDeferred }) => isDeferred)) this.#chargeMemory();
    this.schedule();
  }

  /** Stops without calling the kernel, which may have trapped. */
  close(): void {
    this.#isClosed = true;
    this.#resumeWriters();
  }

  /** Resolves when no key is dirty, or when other writers keep the backlog from shrinking. */
  caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      this.#waitingWriters.push(resolve);
      this.#backlog = Number.POSITIVE_INFINITY;
      this.schedule();
    });
  }

  /** Moves the kernel's dirty keys to the indexes. */
  collect(): void {
    this.#dirtyKeys.deliver();
  }

  /** Updates the sizes by which mayBuild() decides. */
  measure(): void {
    const sum = (of: (live: LiveIndex) => number) => this.#indexes.reduce((n, i) => n + of(i), 0);
    this.heap.usedBytes = sum(({ index }) => index.heapBytes);
    this.#builtBytes = sum(({ index }) => index.bytes) + this.#wordBytes;
    this.#reservedBytes = sum((live) => this.deferred?.reservedBytes(live) ?? 0);
  }

  mayBuild(live: LiveIndex): boolean {
    if (!this.heap.hasSpace) return false;
    if (this.deferred === undefined) return hasMemoryToBuild(this.#parts, this.#store.searchBytes);
    return live.expectedBytes === undefined
      ? hasMemoryToBuild(this.#parts, this.#builtBytes + this.#reservedBytes)
      : this.deferred.mayRestore(this.#builtBytes);
  }

  /** Runs a slice in the next turn. */
  schedule(): void {
    const isUnused = this.#indexes.length === 0 && this.#store.searchBytes + this.#wordBytes === 0;
    if (this.#isScheduled || (isUnused && !this.#hasWaitingWriters)) return;
    this.#isScheduled = true;
    if (this.#runtime.nextTurn === undefined) this.#runtime.after(0, this.#slice);
    else this.#runtime.nextTurn(this.#slice);
  }

  readonly #slice = (): void => {
    this.#isScheduled = false;
    // While changes are held, the table has the partial writes of a script.
    if (this.#isClosed || this.#store.changes.isHeld) return;
    const isLagging = this.#busySlices >= LAG_SLICES && this.#store.types.dirtyLength() !== 0;
    const lengthMs = isLagging && !this.#hasWaitingWriters ? LAGGING_SLICE_MS : SLICE_MS;
    const end = this.#runtime.monotonic() + lengthMs;
    for (const live of this.#indexes) live.suspendIfIdle();
    this.collect();
    let hasMore = true;
    for (let steps = lengthMs * STEPS_PER_MS; hasMore && steps > 0; steps--) {
      hasMore = this.#step();
      if (this.#runtime.monotonic() >= end) break;
    }
    if (this.#hasWaitingWriters) this.#checkProgress();
    if (!this.#hasWaitingWriters) this.#limitBacklog();
    if (this.#chargeMemory()) hasMore = true;
    this.#busySlices = hasMore ? this.#busySlices + 1 : 0;
    if (hasMore) this.schedule();
  };

  /** Does one step for the next index that has work. Returns false if none has. */
  #step(): boolean {
    for (let left = this.#indexes.length; left > 0; left--) {
      this.#turn = (this.#turn + 1) % this.#indexes.length;
      const live = this.#indexes[this.#turn]!;
      const hasUpdated = live.update() !== 0;
      if (this.#hasWaitingWriters && live.pendingKeys !== 0) return true;
      // Continuous writes must not starve the scan or the linking of vectors.
      if (live.build() || live.index.maintain() || live.pendingKeys !== 0 || hasUpdated)
        return true;
    }
    return false;
  }

  get #hasWaitingWriters(): boolean {
    return this.#waitingWriters.length !== 0;
  }

  #checkProgress(): void {
    const before = this.#backlog;
    this.#backlog = this.#indexes.reduce((sum, { pendingKeys }) => sum + pendingKeys, 0);
    if (this.#backlog === 0 || this.#backlog >= before) this.#resumeWriters();
  }

  #resumeWriters(): void {
    for (const resume of this.#waitingWriters.splice(0)) resume();
  }

  #limitBacklog(): void {
    const usedBytes = this.#store.counter("usedBytes") + this.#store.searchBytes;
    const limitBytes = this.#settings.memoryLimitBytes;
    const isScarce = limitBytes !== 0 && usedBytes > limitBytes * SCARCE_MEMORY_SHARE;
    const maxKeys = isScarce || this.#store.isSmall ? 0 : MAX_PENDING_KEYS;
    for (const live of this.#indexes) live.reduceBacklog(maxKeys);
  }

  /** Returns true if the memory that is left has made a deferred build start. */
  #chargeMemory(): boolean {
    this.measure();
    this.#store.setSearchBytes(this.#builtBytes + this.#reservedBytes);
    return this.deferred?.review(this.#indexes) ?? false;
  }
}
