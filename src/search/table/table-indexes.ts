// All search indexes of one table. Runs the table's part of each query, in every mode.

import { CommandError } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { SearchCounters } from "../../store/search/search-hooks.ts";
import type { ByteString, IndexDefinition } from "../definition.ts";
import type { Scope } from "../index/view.ts";
import { QueryMemoryPool } from "../query-memory.ts";
import type { Clock, Operation, Work } from "../source.ts";
import { needsStemmers } from "../text/analyzer.ts";
import type { Stemmers } from "../text/stems.ts";
import type { VectorMemory } from "../vector/vector-memory.ts";
import { buildPaused } from "./build-budget.ts";
import type { Deadline } from "./deadline.ts";
import type { IndexHeap } from "./heap.ts";
import { Indexer } from "./indexer.ts";
import { type IndexedTable, LiveIndex } from "./live-index.ts";
import type { SearchParts } from "./parts.ts";

export interface RunOptions {
  readonly scope?: Scope | undefined;
  /** The time that the operation waits for indexing is exempted from this deadline. */
  readonly deadline?: Deadline | undefined;
}

/** The steps of the initial scan for which FT.INFO waits, so that small indexes are complete. */
const PARTIAL_BUILD_STEPS = 256;
const STEPS_PER_MEASUREMENT = 16;
/** The most documents of a build that a transaction or a script waits for. */
const MAX_BLOCKING_DOCUMENTS = 50_000;

export class TableIndexes implements IndexedTable {
  readonly store: EmbeddedStore;
  readonly vectors: VectorMemory;
  readonly stemmers: Stemmers;
  readonly heap: IndexHeap;
  readonly queryMemory: QueryMemoryPool;
  /** See SearchParts.tokenOf. */
  readonly tokenOf: (key: ByteString) => number;
  readonly #indexer: Indexer;
  readonly #clock: Clock;
  /** The indexes by database and name. */
  readonly #databases = new Map<number, ReadonlyMap<ByteString, LiveIndex>>();

  constructor(parts: SearchParts, vectors: VectorMemory, stemmers: Stemmers) {
    this.stemmers = stemmers;
    this.store = parts.store;
    this.vectors = vectors;
    this.tokenOf = parts.tokenOf ?? (() => 0);
    this.queryMemory = new QueryMemoryPool(parts.store.workBytes);
    this.#clock = parts.runtime;
    this.#indexer = new Indexer(parts);
    this.heap = this.#indexer.heap;
  }

  /**
   * Sets all indexes of a database. New and changed indexes are built in the background.
   * `areRestored` is true for definitions from before a restart.
   */
  define(database: number, definitions: readonly IndexDefinition[], areRestored = false): void {
    const before = this.#databases.get(database);
    if (before === undefined && definitions.length === 0) return;
    this.#indexer.collect();
    const after = new Map<ByteString, LiveIndex>();
    for (const definition of definitions) {
      const live = this.#find(database, definition) ?? new LiveIndex(this, database, definition);
      if (before?.has(definition.name) !== true) {
        if (areRestored) this.#indexer.deferred?.defer(live);
        else live.isFirstBuild = true;
      }
      after.set(definition.name, live);
    }
    for (const [name, live] of before ?? []) {
      if (after.get(name) === live) continue;
      live.drop();
      this.#indexer.deferred?.forget(live);
    }
    this.#databases.set(database, after);
    this.#indexer.follow([...this.#databases.values()].flatMap((named) => [...named.values()]));
  }

  /** Builds all indexes again, because the tokens of keys have changed or hidden keys have returned. */
  rebuild(): void {
    this.#indexer.collect();
    for (const live of this.#indexer.indexes) live.rebuild();
    this.#indexer.schedule();
  }

  mayBuild(live: LiveIndex): boolean {
    return this.#indexer.mayBuild(live);
  }

  definitionOf(database: number, name: ByteString): IndexDefinition | undefined {
    return this.#databases.get(database)?.get(name)?.definition;
  }

  /**
   * Runs an operation on an index that reflects all writes so far. Throws CommandError if the
   * database no longer has an index with this definition.
   */
  *run<Request, Result>(
    database: number,
    definition: IndexDefinition,
    operation: Operation<Request, Result>,
    request: Request,
    { scope, deadline }: RunOptions = {},
  ): Work<Result> {
    const live = this.#require(database, definition);
    // Without its stemmer, the index has left documents out.
    if (needsStemmers(definition)) this.stemmers.require();
    const buildSteps =
      operation.acceptsPartialIndex && live.isFirstBuild
        ? PARTIAL_BUILD_STEPS
        : Number.POSITIVE_INFINITY;
    const catchingUp = this.#catchUp(live, buildSteps);
    yield* deadline?.exempt(catchingUp) ?? catchingUp;
    if (live.isBuilding && buildSteps !== PARTIAL_BUILD_STEPS) {
      // The other indexes may need less memory than is reserved for them.
      for (const other of this.#indexer.indexes) other.isDeferred = false;
      this.#indexer.schedule();
      throw buildPaused(this.heap, this.store.advice);
    }
    const shown = scope ?? this.store.hidden?.ownsSlot;
    return yield* live.read(shown, (view) =>
      operation.run(view, request, live.progress, this.#clock),
    );
  }

  /** Sets the memory of the dictionaries and synonyms. */
  setWordBytes(bytes: number): void {
    this.#indexer.setWordBytes(bytes);
  }

  /** Schedules background work. */
  wake(): void {
    this.#indexer.schedule();
  }

  idleMs(): number {
    return Math.min(...this.#indexer.indexes.map((live) => live.msUntilIdle));
  }

  caughtUp(): Promise<void> {
    return this.#indexer.caughtUp();
  }

  counters(): SearchCounters {
    const { indexes, deferred } = this.#indexer;
    const sum = (of: (live: LiveIndex) => number) => indexes.reduce((n, live) => n + of(live), 0);
    return {
      indexes: indexes.length,
      documents: sum(({ index }) => index.size),
      pendingKeys: sum(({ pendingKeys }) => pendingKeys),
      buildingIndexes: sum(({ isBuilding, isDeferred }) => Number(isBuilding && !isDeferred)),
      deferredIndexes: sum(({ isDeferred }) => Number(isDeferred)),
      unlinkedVectors: sum(({ index }) => index.unlinkedVectors),
      bytes:
        sum((live) => live.index.bytes + (deferred?.reservedBytes(live) ?? 0)) +
        this.#indexer.wordBytes,
    };
  }

  close(): void {
    this.#databases.clear();
    this.#indexer.close();
  }

  /**
   * Ends at a moment when no key is dirty, so that a query never sees a part of a transaction. If
   * writers keep up with it, each round does twice as much between pauses as the round before.
   */
  *#catchUp(live: LiveIndex, buildSteps: number): Work<void> {
    let buildStepsLeft = buildSteps;
    // A deferred build has had no chance to run in the background, and its size is limited.
    let mayWait = buildSteps === PARTIAL_BUILD_STEPS || live.isDeferred;
    for (let stride = 1; ; stride *= 2) {
      if (this.#find(live.database, live.definition) !== live) throw indexChanged();
      this.#indexer.collect();
      live.markUsed();
      live.markExpired();
      // The previous round may have removed documents, so that a paused build can continue.
      if (live.isBuilding) this.#indexer.measure();
      let steps = 0;
      for (; buildStepsLeft > 0 && live.build(); buildStepsLeft--) {
        if (++steps % stride === 0) yield;
        if (steps % STEPS_PER_MEASUREMENT !== 0) continue;
        // No slice of the indexer runs during a transaction or a script.
        this.#indexer.measure();
        if (mayWait || live.unscannedDocuments <= MAX_BLOCKING_DOCUMENTS) continue;
        this.#indexer.schedule();
        if (yield* blocksOthers()) throw stillBuilding(live);
        mayWait = true;
      }
      for (
        let left = live.pendingKeys;
        (left > 0 && live.pendingKeys !== 0) || live.index.isBusy;
      ) {
        left -= live.update();
        if (++steps % stride === 0) yield;
      }
      if (steps !== 0) this.#indexer.schedule();
      // Without a pause, nothing has been written since this round began.
      if (steps < stride) return;
    }
  }

  #find(database: number, definition: IndexDefinition): LiveIndex | undefined {
    const live = this.#databases.get(database)?.get(definition.name);
    if (live === undefined || live.definition === definition) return live;
    return JSON.stringify(live.definition) === JSON.stringify(definition) ? live : undefined;
  }

  #require(database: number, definition: IndexDefinition): LiveIndex {
    const live = this.#find(database, definition);
    if (live === undefined) throw indexChanged();
    return live;
  }
}

/** Returns true if the steps run without interruption, because only then is finish() called. */
function* blocksOthers(): Work<boolean> {
  let isBlocking = false;
  yield {
    over: Promise.resolve(),
    finish() {
      isBlocking = true;
    },
  };
  return isBlocking;
}

const stillBuilding = ({ progress }: LiveIndex): CommandError =>
  new CommandError(
    `TRYAGAIN the index is being built (${Math.floor(progress * 100)}% done), and waiting for it in a transaction or a script would block all other clients. This query was not run. Send it again later, or on its own, so that it can wait`,
  );

const indexChanged = (): CommandError =>
  new CommandError(
    "TRYAGAIN the index was changed or dropped while the query ran. Send the query again",
  );
