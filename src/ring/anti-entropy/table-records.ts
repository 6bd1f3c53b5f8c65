/** Implements ReplicaRecords for this node's embedded table, and frees its tombstones. */
import { RingletError } from "../../base/errors.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import type { LeafSet } from "../../cluster/placement/leaf-set.ts";
import { leafBitsFor } from "../../cluster/placement/ranges.ts";
import { concat } from "../../codec/concat.ts";
import { decodeWrite, FRAME, FRAME_FLAG } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { ANY_LINK } from "../../store/kernel/kernel-ring.ts";
import { splitFrames, takeEncoded } from "../../store/replication/state-frames.ts";
import { TablePages } from "../../store/replication/table-pages.ts";
import { framesOf, type RecordPages } from "../catch-up/copies.ts";
import {
  type AppliedRecords,
  isLargeKeyFrame,
  largeKeyFrame,
  NEVER,
  type Place,
  type RangeSums,
  type RecordsPage,
  type ReplicaRecords,
} from "./replica-records.ts";

export interface TableRecordsParts {
  readonly store: EmbeddedStore;
  readonly runtime: Pick<Runtime, "after">;
  /** The number of ranges. */
  readonly ranges: number;
  /** The age in ms at which a write is assumed to have reached all replicas. */
  readonly settleMs: number;
  /** True if keys may be evicted. No graves are then recorded, which would refuse their repair. */
  readonly isCache?: boolean;
  /** Returns the approximate size of a page of frames. */
  readonly pageBytes: () => number;
  /** Returns true if this node is a replica of a key. */
  holds(key: Uint8Array): boolean;
  /** Reports that a record was not applied because its stamp is too far ahead. */
  refused(stamp: bigint): void;
  readonly pages: Pick<RecordPages, "apply">;
}

const PAGE_BYTES = 65_536;
/** The number of entries that are listed at a time. The kernel needs space for a whole segment. */
const LIST_ENTRIES = 16_384;
const ENTRY_BYTES = 16;
/** The number of index slots that are counted at a time. It takes about a millisecond. */
const BUILD_SLOTS = 32_768;
/** The number of slots that are searched for the tombstones of keys at a time. */
const COLLECT_SLOTS = 65_536;
/** The same for element tombstones, for which each record is loaded. */
const FREE_SLOTS = 16_384;
/** The number of element tombstones from which they are freed more often. */
const MANY_ELEMENTS = 50_000;
/** A deletion is late if it takes longer than this share of `settleMs` to arrive. */
const LATE_SHARE = 0.5;
/** The share of `settleMs` by which clocks may differ. */
const CLOCK_SHARE = 0.25;

export class TableRecords implements ReplicaRecords {
  readonly #parts: TableRecordsParts;
  readonly #bits: number;
  #counting: Promise<boolean> | undefined;
  #collecting: Promise<void> | undefined;
  #isOver = false;
  #pages: TablePages | undefined;

  constructor(parts: TableRecordsParts) {
    this.#parts = parts;
    this.#bits = leafBitsFor(parts.ranges);
    parts.store.kernel.digestsOpen(parts.ranges, this.#bits);
    parts.store.kernel.gravesOpen(parts.ranges, parts.settleMs * LATE_SHARE, parts.isCache);
  }

  /**
   * Makes all operations in progress fail, because the ranges have changed or the node is closing.
   */
  end(): void {
    this.#isOver = true;
  }

  #requireRanges(): void {
    if (this.#isOver) throw new RingletError("MOVED", "the ranges of this node have changed");
  }

  get isCache(): boolean {
    return this.#parts.isCache === true;
  }

  get leafBits(): number {
    return this.#bits;
  }

  async count(): Promise<boolean> {
    if (this.#countSome()) return true;
    this.#counting ??= this.#countOn().finally(() => {
      this.#counting = undefined;
    });
    return this.#counting;
  }

  async #countOn(): Promise<boolean> {
    do {
      await this.#pause();
      this.#requireRanges();
    } while (!this.#countSome());
    return false;
  }

  /** Counts a slice of the table, and returns true if all of it is counted. Throws OutOfMemory. */
  #countSome(): boolean {
    const { store } = this.#parts;
    const done = store.kernel.digestsBuild(BUILD_SLOTS);
    if (done < 0) throw store.outOfMemory();
    return done !== 0;
  }

  /** The number of entries that comparisons have examined. */
  get visited(): number {
    return this.#parts.store.kernel.digestsVisited();
  }

  /** True if there are tombstones to free, or keys that will expire. */
  get hasDead(): boolean {
    const { store } = this.#parts;
    const { kernel, databases } = store;
    if (store.counter("removedElements") !== 0) return true;
    return databases.some(
      ({ index }) => kernel.tombstoneCount(index) !== 0 || kernel.volatileCount(index) !== 0,
    );
  }

  /**
   * The least distance between two horizons, in ms. Each horizon costs a walk through the table, so
   * they are closer only if that frees much memory.
   */
  get stepMs(): number {
    const { store, settleMs } = this.#parts;
    return store.counter("removedElements") < MANY_ELEMENTS ? settleMs : Math.ceil(settleMs / 4);
  }

  /** The number of tombstones that have been freed. */
  get collected(): number {
    return this.#parts.store.kernel.collectedTombstones();
  }

  horizon(range: number): bigint {
    return BigInt.asUintN(64, this.#parts.store.kernel.horizonOf(range));
  }

  async follow(horizons: ReadonlyMap<number, bigint>): Promise<void> {
    this.#requireRanges();
    const { store, settleMs } = this.#parts;
    const { kernel } = store;
    let isBehind = false;
    for (const [range, horizon] of horizons) {
      if (horizon <= this.horizon(range)) continue;
      // Replicas that were compared before a late deletion arrived may lack it, so it must remain
      // for the next comparisons.
      const comparedMs = Number(horizon >> 16n) + settleMs;
      if (kernel.lateAt(range) >= comparedMs - settleMs * CLOCK_SHARE) continue;
      kernel.settleRange(range, horizon);
      isBehind = true;
    }
    if (isBehind) {
      const collect = () => this.#collect();
      const collecting = (this.#collecting?.then(collect, collect) ?? collect()).finally(() => {
        if (this.#collecting === collecting) this.#collecting = undefined;
      });
      this.#collecting = collecting;
    }
    await this.#collecting;
  }

  async #collect(): Promise<void> {
    this.#requireRanges();
    for (let database = 0; database < DATABASES; database++) {
      await this.#collectKeys(database);
      await this.#collectElements(database);
    }
  }

  async #collectKeys(database: number): Promise<void> {
    const { store } = this.#parts;
    for (let hash = 0; ; await this.#pause()) {
      this.#requireRanges();
      hash = store.kernel.collectTombstones(database, hash, COLLECT_SLOTS) >>> 0;
      store.afterCommand();
      if (hash === 0) return;
    }
  }

  async #collectElements(database: number): Promise<void> {
    const { store, isCache } = this.#parts;
    const keepsGraves = isCache ? 0 : 1;
    for (let hash = 0; ; await this.#pause()) {
      this.#requireRanges();
      hash = store.kernel.freeRemoved(database, hash, FREE_SLOTS, keepsGraves) >>> 0;
      for (const frame of splitFrames(takeEncoded(store))) {
        const { key } = decodeWrite(frame);
        let from = 0n;
        do {
          await this.#pause();
          this.#requireRanges();
          const { pointer, length } = store.place(key);
          from = store.kernel.freeRemovedAt(database, pointer, length, from, keepsGraves);
          store.afterCommand();
        } while (from !== 0n);
      }
      if (hash === 0) return;
    }
  }

  sums(range: number, bits: number): RangeSums {
    this.#requireRanges();
    const bytes = 8 << bits;
    return this.#inKernel(bytes, (area) => {
      const { kernel, memory } = this.#parts.store;
      const all = BigInt.asUintN(64, kernel.digestsRead(range, bits, area));
      return { all, leaves: new Int32Array(memory.bytes.slice(area, area + bytes).buffer) };
    });
  }

  async list(range: number, leaves: LeafSet): Promise<Int32Array> {
    const parts: Uint8Array[] = [];
    for (let database = 0; database < DATABASES; database++) {
      let cursor = 0;
      do {
        const listed = this.#list(range, leaves, { database, cursor });
        if (listed.entries.length > 0) parts.push(listed.entries);
        cursor = listed.cursor;
        if (cursor !== 0) await this.#pause();
      } while (cursor !== 0);
    }
    return new Int32Array(concat(parts).buffer);
  }

  async read(
    leaves: LeafSet,
    elements: BigUint64Array | undefined,
    from: Place,
    maxBytes = Number.POSITIVE_INFINITY,
  ): Promise<RecordsPage> {
    const parts: Uint8Array[] = [];
    const pageBytes = Math.min(maxBytes, this.#parts.pageBytes());
    let place = from;
    let bytes = 0;
    while (place.database < DATABASES && bytes < pageBytes) {
      const page = this.#read(leaves, elements, place, pageBytes - bytes, (database, key) => {
        parts.push(largeKeyFrame(database, key));
        bytes += parts.at(-1)!.length;
      });
      for (const part of page.parts) {
        parts.push(part);
        bytes += part.length;
      }
      place = page.next;
      await this.#pause();
    }
    return { frames: concat(parts), next: place.database < DATABASES ? place : undefined };
  }

  apply(frames: Uint8Array): AppliedRecords {
    if (frames.length === 0) return { count: 0, oldest: NEVER };
    const { store, pages, refused } = this.#parts;
    let count = 0;
    let oldest = NEVER;
    store.kernel.takeOldestMerged();
    for (const frame of framesOf(frames, 0)) {
      if (isLargeKeyFrame(frame) || !this.#isOurs(frame)) continue;
      // The embedded table applies synchronously.
      const [outcome] = pages.apply([frame]) as readonly string[];
      const merged = BigInt.asUintN(64, store.kernel.takeOldestMerged());
      if (frame[FRAME_AT.type] !== FRAME.write) continue;
      const { stamp, flags } = decodeWrite(frame);
      const isState = (flags & FRAME_FLAG.object) !== 0;
      if (outcome === "refused") {
        refused(stamp);
        // The state may have elements of any age that this replica still lacks.
        if (isState) oldest = 0n;
      } else if (outcome === "applied" || merged !== NEVER) {
        count++;
        if (merged < oldest) oldest = merged;
        if (stamp < oldest) oldest = stamp;
      }
    }
    return { count, oldest };
  }

  #isOurs(frame: Uint8Array): boolean {
    if (frame[FRAME_AT.type] !== FRAME.write) return frame[FRAME_AT.type] === FRAME.floor;
    return this.#parts.holds(decodeWrite(frame).key);
  }

  #list(
    range: number,
    leaves: LeafSet,
    { database, cursor }: Place,
  ): { entries: Uint8Array; cursor: number } {
    this.#requireRanges();
    const { bitmap, bits } = leaves;
    const bytes = PAGE_BYTES + LIST_ENTRIES * ENTRY_BYTES;
    return this.#inKernel(bytes, (area) => {
      const { kernel, memory } = this.#parts.store;
      memory.bytes.set(bitmap, area);
      const out = area + PAGE_BYTES;
      const next = kernel.digestsList(database, cursor, range, area, bits, out, LIST_ENTRIES) >>> 0;
      const end = out + kernel.digestsListed() * ENTRY_BYTES;
      return { entries: memory.bytes.slice(out, end), cursor: next };
    });
  }

  #read(
    { bitmap, bits }: LeafSet,
    elements: BigUint64Array | undefined,
    from: Place,
    pageBytes: number,
    onLarge: (database: number, key: Uint8Array) => void,
  ): ReturnType<TablePages["read"]> {
    const { store } = this.#parts;
    this.#pages ??= new TablePages(store, this.#parts.pageBytes());
    const pages = this.#pages;
    const count = elements?.length ?? 0;
    return this.#inKernel(PAGE_BYTES + count * 8, (area) => {
      const { kernel, memory } = store;
      const wanted = area + PAGE_BYTES;
      memory.bytes.set(bitmap, area);
      if (elements !== undefined) {
        memory.bytes.set(new Uint8Array(elements.buffer, elements.byteOffset, 8 * count), wanted);
      }
      kernel.copyChoose(area, bits, elements === undefined ? 0 : wanted, count);
      try {
        return pages.read(from, {
          since: 0n,
          until: NEVER,
          link: ANY_LINK,
          pageBytes,
          onLarge,
          isForReplica: true,
        });
      } finally {
        kernel.copyChoose(0, 0, 0, 0);
      }
    });
  }

  /** Calls `use` with a temporary area of the kernel's memory. Throws OutOfMemory. */
  #inKernel<T>(bytes: number, use: (area: number) => T): T {
    const { store } = this.#parts;
    const pages = Math.ceil(bytes / PAGE_BYTES);
    const area = store.kernel.takePages(pages, 1) >>> 0;
    if (area === 0) throw store.outOfMemory();
    try {
      return use(area);
    } finally {
      store.kernel.freePages(area, pages);
    }
  }

  /** Yields to the event loop. */
  #pause(): Promise<void> {
    return sleep(this.#parts.runtime, 0);
  }
}
