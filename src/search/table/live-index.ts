// An index that follows the keys of one database.

import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Computation } from "../../store/slices/computation.ts";
import type { ByteString, IndexDefinition } from "../definition.ts";
import { SearchIndex } from "../index/search-index.ts";
import type { IndexView, Scope } from "../index/view.ts";
import { QueryMemory, type QueryMemoryPool } from "../query-memory.ts";
import type { Stemmers } from "../text/stems.ts";
import type { VectorMemory } from "../vector/vector-memory.ts";
import type { KeyFollower } from "./dirty-keys.ts";
import { PrefixScan, readDocument } from "./documents.ts";
import type { IndexHeap } from "./heap.ts";

/** What the indexes of one table share. */
export interface IndexedTable {
  readonly store: EmbeddedStore;
  readonly vectors: VectorMemory;
  readonly stemmers: Stemmers;
  readonly heap: IndexHeap;
  readonly queryMemory: QueryMemoryPool;
  /** Returns the ring token of a key. */
  tokenOf(key: ByteString): number;
  /** Returns false while an index's scan of the existing keys must wait for free memory. */
  mayBuild(live: LiveIndex): boolean;
}

/** The bytes of documents that one step indexes. Each key adds KEY_BYTES. */
const STEP_BYTES = 8192;
const KEY_BYTES = 512;
/** The number of keys that are indexed for each write while the backlog is too large. */
const KEYS_PER_WRITE = 2;
/** The progress that is reported between the end of the scan and the indexing of its last keys. */
const ALMOST_DONE = 0.999;
const MIN_SAMPLE_DOCUMENTS = 1000;

export class LiveIndex implements KeyFollower {
  readonly database: number;
  readonly definition: IndexDefinition;
  /**
   * True if no client can have seen this index complete. Only then may FT.INFO report a partial
   * count, because some applications derive new keys from the number of documents.
   */
  isFirstBuild = false;
  /** True while the scan of the existing keys waits for the first use of the index. */
  isDeferred = false;
  /** True if a key of the index may have changed since the index was created or restored. */
  wasWritten = false;
  readonly #table: IndexedTable;
  /** The index with its number of references: one from this object, and one from each query. */
  #current: { readonly index: SearchIndex; references: number };
  /** The scan of the existing keys. Undefined once all of them have been indexed. */
  #scan: PrefixScan | undefined;
  /** The keys that the scan has found and that have not been indexed yet. */
  #scanned: ByteString[] = [];
  readonly #dirty = new Set<ByteString>();
  /** Yields the oldest dirty key. A new iterator would have to skip all deleted keys each time. */
  readonly #oldest = this.#dirty.values();
  #recentWrites = 0;
  /** The time of the last query or of the creation, in ms since the epoch. */
  #usedAt: number;
  /** True while an idle TEMPORARY index is empty and ignores writes. */
  #isSuspended = false;
  /** The size of the complete index before a restart or rebuild, in bytes, if it is known. */
  #formerBytes: number | undefined;
  /** The size of the documents that were indexed while the scan was deferred, in bytes. */
  #addedBytes = 0;

  constructor(table: IndexedTable, database: number, definition: IndexDefinition) {
    this.#table = table;
    this.database = database;
    this.definition = definition;
    this.#usedAt = table.store.now;
    this.#current = this.#begin();
  }

  get index(): SearchIndex {
    return this.#current.index;
  }

  get pendingKeys(): number {
    return this.#dirty.size;
  }

  get isBuilding(): boolean {
    return this.#scan !== undefined;
  }

  /** The fraction of the existing keys that have been indexed. */
  get progress(): number {
    return this.#scan === undefined ? 1 : Math.min(this.#scan.progress, ALMOST_DONE);
  }

  /** Estimates the documents that the scan has yet to find. Returns 0 while it has found too few. */
  get unscannedDocuments(): number {
    const { size } = this.index;
    return size < MIN_SAMPLE_DOCUMENTS ? 0 : size / this.progress - size;
  }

  /** Estimates the size of the complete index. Undefined if its size has never been measured. */
  get expectedBytes(): number | undefined {
    if (this.#isSuspended) return undefined;
    if (!this.isBuilding) return this.index.bytes;
    return this.#formerBytes === undefined ? undefined : this.#formerBytes + this.#addedBytes;
  }

  /** Defers the scan until markUsed(). `bytes` is the size of the index before the restart. */
  defer(bytes: number | undefined): void {
    this.isDeferred = this.isBuilding;
    if (this.isDeferred) this.#formerBytes = bytes;
  }

  markDirty(key: ByteString): void {
    this.#recentWrites++;
    this.wasWritten = true;
    if (!this.#isSuspended) this.#dirty.add(key);
  }

  /** Restarts the idle time, and builds the index if it is deferred or suspended. */
  markUsed(): void {
    this.isDeferred = false;
    this.#usedAt = this.#table.store.now;
    if (!this.#isSuspended) return;
    this.#isSuspended = false;
    this.rebuild();
    // No memory was reserved for the documents that were written meanwhile.
    this.#formerBytes = undefined;
  }

  /**
   * Frees a TEMPORARY index that is idle. Its definition and its documents remain, because other
   * members may still receive queries for it.
   */
  suspendIfIdle(): void {
    if ((this.isBuilding && !this.isDeferred) || this.msUntilIdle >= 0) return;
    this.#isSuspended = true;
    this.rebuild();
  }

  /** The time after which a TEMPORARY index is freed, in ms. Infinity if there is none to free. */
  get msUntilIdle(): number {
    const { idleSeconds } = this.definition;
    if (idleSeconds === undefined || this.#isSuspended) return Number.POSITIVE_INFINITY;
    return this.#usedAt + idleSeconds * 1000 - this.#table.store.now;
  }

  /** Marks the documents whose key or field has expired. The table removes those only later. */
  markExpired(): void {
    for (const key of this.index.expiredKeys(this.#table.store.expiredUpTo)) this.#dirty.add(key);
  }

  rebuild(): void {
    this.isFirstBuild = false;
    this.wasWritten = true;
    this.#formerBytes = this.expectedBytes;
    this.#addedBytes = 0;
    this.drop();
    this.#current = this.#begin();
    this.isDeferred &&= this.isBuilding;
  }

  /** Frees the index as soon as no query reads it. */
  drop(): void {
    this.#dirty.clear();
    this.#scan = undefined;
    this.#scanned = [];
    release(this.#current);
  }

  /** Indexes a few dirty keys, and returns their number. */
  update(): number {
    const before = this.#dirty.size;
    for (let bytes = this.#resume(); bytes < STEP_BYTES && this.#dirty.size !== 0;) {
      const key = this.#oldest.next().value!;
      this.#dirty.delete(key);
      bytes += this.#indexKey(key);
    }
    if (this.isDeferred) this.#addedBytes = this.index.bytes;
    return before - this.#dirty.size;
  }

  /**
   * Indexes the dirty keys beyond `maxKeys`. The work is proportional to the writes since the last
   * call, so that a large backlog shrinks without a long pause.
   */
  reduceBacklog(maxKeys: number): void {
    const target = Math.max(maxKeys, this.pendingKeys - this.#recentWrites * KEYS_PER_WRITE);
    this.#recentWrites = 0;
    while (this.pendingKeys > target) this.update();
  }

  /** Does one step of the initial scan. Returns false if the scan is complete, deferred or paused. */
  build(): boolean {
    if (this.#scan === undefined || this.isDeferred || !this.#table.mayBuild(this)) return false;
    if (this.#scanned.length === 0) this.#scanned = this.#scan.next();
    for (let bytes = this.#resume(); bytes < STEP_BYTES && this.#scanned.length !== 0;) {
      bytes += this.#indexKey(this.#scanned.pop()!);
    }
    if (this.#scanned.length === 0 && this.#scan.isDone) this.#scan = undefined;
    return true;
  }

  /** Runs a computation on the documents that are indexed now. */
  *read<Result>(
    scope: Scope | undefined,
    compute: (view: IndexView) => Computation<Result>,
  ): Computation<Result> {
    const { store } = this.#table;
    const current = this.#current;
    const read = (key: ByteString) => readDocument(store, this.database, key);
    const memory = new QueryMemory(this.#table.queryMemory);
    const view = current.index.open({ now: store.expiredUpTo, scope, read, memory });
    current.references++;
    try {
      return yield* compute(view);
    } finally {
      memory.release();
      view.close();
      release(current);
    }
  }

  #begin() {
    const scan = new PrefixScan(this.#table.store, this.database, this.definition);
    this.#scan = scan.isDone || this.#isSuspended ? undefined : scan;
    const { vectors, stemmers } = this.#table;
    const index = new SearchIndex(this.definition, vectors, () => this.#admit(), stemmers);
    return { index, references: 1 };
  }

  /**
   * Returns false if the heap has no space for a document. The index is then incomplete, like a
   * paused build, until a new scan has found the documents that were left out.
   */
  #admit(): boolean {
    if (this.#table.heap.hasSpace) return true;
    this.isFirstBuild &&= this.isBuilding;
    this.#scan = new PrefixScan(this.#table.store, this.database, this.definition);
    return false;
  }

  /** Continues with a document that is too large for one step. Returns the work, in bytes. */
  #resume(): number {
    if (!this.index.isBusy) return 0;
    this.index.maintain();
    return STEP_BYTES;
  }

  /** Makes the index reflect the current value of a key. Returns the work that it took, in bytes. */
  #indexKey(key: ByteString): number {
    const token = this.#table.tokenOf(key);
    let bytes = KEY_BYTES;
    const document = readDocument(this.#table.store, this.database, key, (read) => {
      bytes += read;
    });
    if (document?.kind === this.definition.on) this.index.put(key, document, token);
    else this.index.remove(key);
    return bytes;
  }
}

function release(counted: { readonly index: SearchIndex; references: number }): void {
  if (--counted.references === 0) counted.index.free();
}
