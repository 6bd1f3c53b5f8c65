// Reads the records and tombstones of a store page by page, as WRITE and FLOOR frames, for range
// copies, repairs, snapshots and the table file. A large collection of a ring spans several pages,
// and so does a large Bloom filter of any node. The frames of a key are always consecutive.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import { decodeWrite, encodeFloor, encodeWriteHead, frameHead } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { ANY_NODE, AUX_LEFT_OUT } from "../kernel/kernel-ring.ts";
import { peekRecord } from "../records.ts";
import { filterFrames, isLargeFilter } from "./filter-frames.ts";
import { diskFrames, recordFrames, stringOrFrames } from "./record-frames.ts";
import { FIRST_SLICE, scanState } from "./state-scan.ts";

/**
 * The position at which a page starts: a database, and a cursor that is 0 at its beginning.
 * Database 16 marks the end.
 */
export interface PagePlace {
  readonly database: number;
  readonly cursor: number;
  /**
   * Set if the last page ended inside a collection. Without it, the place is still valid,
   * but repeats that collection.
   */
  readonly within?: Unfinished | undefined;
}

/** The collections that have been read in part. There are several only if their hashes are equal. */
interface Unfinished {
  readonly scans: readonly Scan[];
  /** The position at which the walk continues after this page. */
  readonly after: PagePlace;
}

type Frames = Generator<Uint8Array, void, void>;

interface Scan {
  readonly key: Uint8Array;
  readonly slice: Uint8Array;
  /** The remaining frames of a Bloom filter outside a ring. */
  readonly frames?: Frames;
  /** A slice that has been read, and follows the other records of its step. */
  pending?: Uint8Array | undefined;
}

export interface PageOptions {
  /**
   * The oldest and the newest stamp that are wanted. In a ring's collection, they select elements.
   */
  readonly since: bigint;
  readonly until: bigint;
  /**
   * The index of the node whose stamps are wanted. By default, all are. Collections are included
   * regardless.
   */
  readonly by?: number | undefined;
  /** The member of this datacenter whose records are wanted, or ANY_LINK for all records. */
  readonly link: number;
  /** True if only the keys that are moving to that member are wanted. */
  readonly isMoving?: boolean | undefined;
  /**
   * True if the page is for another replica, which will trust it. Keys that this node no longer
   * replicates are then left out, because they may have been deleted since.
   */
  readonly isForReplica?: boolean;
  /** The approximate size of a page. It ends after the record or slice that reaches this size. */
  readonly pageBytes: number;
  /**
   * True if a standalone node's collections should use the format of its disk. Otherwise, hashes
   * use the format that ring members read.
   */
  readonly isForDisk?: boolean;
  /**
   * With `isForDisk`, takes the parts of a page at once whenever a collection has filled it, so that a
   * large collection is never held whole. The page then has only the remaining parts.
   */
  readonly write?: ((part: Uint8Array) => void) | undefined;
  /** True if the parts are needed only until the next page is read. */
  readonly isBrief?: boolean;
  /**
   * Receives the keys of the collections above WHOLE_STATE_BYTES, which are then left out. On a
   * standalone node, it receives the keys of all records that the kernel's walk leaves to the host.
   */
  readonly onLarge?: (database: number, key: Uint8Array) => void;
  /** Supplies the frames of the records that the kernel's walk leaves to the host. */
  readonly framesOf?: (key: Uint8Array) => Iterable<Uint8Array>;
}

/** A page. Each part consists of complete frames. */
export interface TablePage {
  readonly parts: readonly Uint8Array[];
  readonly next: PagePlace;
}

const PAGE_BYTES = 65536;
/** The size up to which sending a whole collection is cheaper than finding its differences. */
export const WHOLE_STATE_BYTES = 16 * 1024;

export class TablePages {
  readonly #store: EmbeddedStore;
  readonly #brief = new GrowingBytes();
  /** The filters that are being read, whose elements the kernel holds. */
  readonly #filters = new Set<Frames>();
  /** The area into which the kernel encodes records. */
  #area: number;
  #areaBytes: number;

  /** `bytes` is the approximate size of a page. Throws OutOfMemory. */
  constructor(store: EmbeddedStore, bytes: number) {
    this.#store = store;
    const pages = Math.ceil(bytes / PAGE_BYTES);
    this.#areaBytes = pages * PAGE_BYTES;
    this.#area = store.kernel.takePages(pages, 1) >>> 0;
    if (this.#area === 0) throw store.outOfMemory();
  }

  /** Frees the kernel's memory. No page can be read afterwards. */
  release(): void {
    for (const frames of this.#filters) frames.return();
    this.#store.kernel.freePages(this.#area, this.#areaBytes / PAGE_BYTES);
  }

  /** Reads one page. Throws OutOfMemory. */
  read(place: PagePlace, pageOptions: PageOptions): TablePage {
    return this.#readPage(place, pageOptions, MAX_STEPS);
  }

  /** Like read(), but takes one step of the walk, so that the page has the keys of one database. */
  readStep(place: PagePlace, pageOptions: PageOptions): TablePage {
    return this.#readPage(place, pageOptions, 1);
  }

  #readPage(place: PagePlace, pageOptions: PageOptions, maxSteps: number): TablePage {
    const { kernel } = this.#store;
    kernel.copyOnlyBy(pageOptions.by ?? ANY_NODE);
    if (!this.#store.hasRingKernel)
      this.#store.types.copyCollections(pageOptions.isForDisk ? 1 : 0);
    if (pageOptions.isMoving) kernel.copyMoving(1);
    if (pageOptions.isForReplica) kernel.copySkipForeign(1);
    try {
      return this.#read(place, pageOptions, maxSteps);
    } finally {
      kernel.copyOnlyBy(ANY_NODE);
      if (pageOptions.isMoving) kernel.copyMoving(0);
      if (pageOptions.isForReplica) kernel.copySkipForeign(0);
    }
  }

  /**
   * Copies frames into a reused buffer. V8 would run a full collection for every few MB of new
   * buffers.
   */
  #briefCopy(frames: Uint8Array): Uint8Array {
    const at = this.#brief.length;
    this.#brief.add(frames);
    return this.#brief.bytes.subarray(at, this.#brief.length);
  }

  #read(from: PagePlace, pageOptions: PageOptions, maxSteps: number): TablePage {
    const page: Filling = { parts: [], bytes: 0, steps: 0 };
    this.#brief.length = 0;
    let place = from;
    while (
      place.database < this.#store.databases.length &&
      page.bytes < pageOptions.pageBytes &&
      page.steps < maxSteps
    ) {
      const { scans, after } =
        place.within === undefined
          ? this.#readRecords(place, page, pageOptions)
          : this.#resume(place.database, place.within, page, pageOptions);
      addPendingSlice(page, scans);
      const [first] = scans;
      const { database } = place;
      place = first
        ? { database, cursor: this.#hashOf(first.key), within: { scans, after } }
        : after;
      page.steps++;
    }
    return { parts: page.parts, next: place };
  }

  #readRecords({ database, cursor }: PagePlace, page: Filling, options: PageOptions): Unfinished {
    const { kernel, memory } = this.#store;
    if (cursor === 0) page.parts.push(...this.#floor(database));
    const next = this.#walk(database, cursor, options);
    const walked = memory.bytes.subarray(this.#area, this.#area + (kernel.copiedBytes() >>> 0));
    const frames = options.isBrief === true ? this.#briefCopy(walked) : walked.slice();
    const { scans, stoppedAt } = this.#fillIn(frames, page, options);
    if (stoppedAt !== undefined) return { scans, after: { database, cursor: stoppedAt } };
    return { scans, after: { database: next === 0 ? database + 1 : database, cursor: next } };
  }

  #resume(database: number, within: Unfinished, page: Filling, options: PageOptions): Unfinished {
    const [first, ...others] = within.scans;
    const scans = [...this.#readSlice(database, first!, page, options), ...others];
    return { scans, after: within.after };
  }

  /** Adds a record, or reads a slice of a ring's collection. Returns the scan if it is not finished. */
  #readSlice(
    database: number,
    { key, slice, frames }: Scan,
    page: Filling,
    options: PageOptions,
  ): Scan[] {
    if (frames !== undefined) return this.#readFilter(key, frames, page);
    if (options.framesOf !== undefined) {
      for (const part of options.framesOf(key)) add(page, part);
      return [];
    }
    const store = this.#store;
    const { until, onLarge, pageBytes } = options;
    const maxBytes = onLarge
      ? WHOLE_STATE_BYTES
      : Math.max(MIN_SLICE_BYTES, pageBytes - page.bytes);
    const since = options.since > BATCH_SPAN ? options.since - BATCH_SPAN : 0n;
    const read = store.hasRingKernel
      ? scanState(store, database, key, slice, { since, until, maxBytes })
      : undefined;
    if (onLarge !== undefined && (read?.next !== undefined || !store.hasRingKernel)) {
      onLarge(database, key.slice());
      page.bytes += WHOLE_STATE_BYTES;
      return [];
    }
    if (!store.hasRingKernel && isLargeFilter(store, database, key)) {
      // Its frames must be consecutive, so they follow the other records of this step.
      const name = key.slice();
      return [{ key: name, slice, frames: filterFrames(store, database, name) }];
    }
    if (options.isBrief && read === undefined && this.#addString(database, key, page)) return [];
    if (!store.hasRingKernel && options.isForDisk) {
      for (const part of diskFrames(store, database, key, pageBytes)) {
        add(page, part);
        if (options.write === undefined || page.bytes < pageBytes) continue;
        for (const full of page.parts.splice(0)) options.write(full);
      }
      return [];
    }
    if (read?.next === undefined) {
      for (const part of read ? [read.bytes] : recordFrames(store, database, key)) add(page, part);
      return [];
    }
    page.steps += SLICE_STEPS;
    return [{ key: key.slice(), slice: read.next, pending: read.bytes }];
  }

  /** Adds a long string to a brief page. Returns false for any other record. */
  #addString(database: number, key: Uint8Array, page: Filling): boolean {
    const store = this.#store;
    const entry = peekRecord(store, database, store.place(key));
    if (entry === 0 || store.databases[database]!.isObject(entry)) return false;
    const found = stringOrFrames(store, database, key);
    if (Array.isArray(found)) return false;
    const brief = this.#brief;
    const at = brief.length;
    brief.add(encodeWriteHead(found));
    brief.add(found.value);
    add(page, brief.bytes.subarray(at, brief.length));
    return true;
  }

  #readFilter(key: Uint8Array, frames: Frames, page: Filling): Scan[] {
    const next = frames.next();
    if (next.done) {
      this.#filters.delete(frames);
      return [];
    }
    this.#filters.add(frames);
    add(page, next.value);
    return [{ key, slice: FIRST_SLICE, frames }];
  }

  /**
   * Runs one step of the kernel's walk. Keys with the same hash are encoded together, which may
   * need more space than a page has.
   */
  #walk(database: number, cursor: number, { since, until, link, pageBytes }: PageOptions): number {
    const { kernel } = this.#store;
    let room = Math.min(pageBytes, this.#areaBytes);
    for (;;) {
      const next = kernel.copyWalk(database, cursor, since, until, link, this.#area, room) >>> 0;
      const needed = kernel.copyNeeds() >>> 0;
      if (needed === 0) return next;
      // The kernel could not allocate its own working memory.
      if (needed <= room) throw this.#store.outOfMemory();
      room = needed;
      this.#enlarge(room);
    }
  }

  #enlarge(bytes: number): void {
    if (bytes <= this.#areaBytes) return;
    const { kernel } = this.#store;
    const pages = Math.ceil(bytes / PAGE_BYTES);
    const larger = kernel.takePages(pages, 1) >>> 0;
    if (larger === 0) throw this.#store.outOfMemory();
    kernel.freePages(this.#area, this.#areaBytes / PAGE_BYTES);
    this.#area = larger;
    this.#areaBytes = pages * PAGE_BYTES;
  }

  #floor(database: number): Uint8Array[] {
    const { kernel } = this.#store;
    const stamp = BigInt.asUintN(64, kernel.floorOf(database));
    if (stamp === 0n) return [];
    return [encodeFloor({ database, stamp, node: kernel.floorNodeOf(database) })];
  }

  /**
   * Adds the frames of a step to a page, with the values that the kernel has left out: collections,
   * and records that are larger than a page. If those fill the page, it returns where it stopped.
   */
  #fillIn(
    frames: Uint8Array,
    page: Filling,
    options: PageOptions,
  ): { scans: Scan[]; stoppedAt?: number } {
    const scans: Scan[] = [];
    let start = 0;
    let at = 0;
    let hashBefore = -1;
    while (at < frames.length) {
      const { length, aux } = frameHead(frames, at);
      const begin = at;
      at += length;
      if (aux !== AUX_LEFT_OUT) continue;
      if (begin > start) add(page, frames.subarray(start, begin));
      start = at;
      const { database, key } = decodeWrite(frames.subarray(begin, at));
      const hash = this.#hashOf(key);
      // The cursor is a hash, so keys with the same hash must be in the same step.
      if ((page.bytes > options.pageBytes || scans.length > 0) && hash !== hashBefore) {
        return { scans, stoppedAt: hash };
      }
      hashBefore = hash;
      scans.push(...this.#readSlice(database, { key, slice: FIRST_SLICE }, page, options));
    }
    add(page, frames.subarray(start));
    return { scans };
  }

  /** Returns the cursor at which the walk meets a key. */
  #hashOf(key: Uint8Array): number {
    const { pointer, length } = this.#store.place(key);
    return this.#store.types.hashOfKey(pointer, length) >>> 0;
  }
}

/**
 * The maximum number of steps per page, so that a page with few records does not block the loop.
 */
const MAX_STEPS = 64;
/** The number of steps that a slice of a large collection counts as. */
const SLICE_STEPS = 16;
const MIN_SLICE_BYTES = 4096;
/**
 * The range of stamps in one frame of batched writes: a millisecond. A replica that has missed the
 * frame learns only its newest stamp.
 */
const BATCH_SPAN = 1n << 16n;

/** A page that is being filled. */
interface Filling {
  readonly parts: Uint8Array[];
  bytes: number;
  steps: number;
}

function add(page: Filling, part: Uint8Array): void {
  page.parts.push(part);
  page.bytes += part.length;
}

/** Adds the pending slice of the first scan. The other scans wait until the first has finished. */
function addPendingSlice(page: Filling, [first]: readonly Scan[]): void {
  if (first?.pending === undefined) return;
  add(page, first.pending);
  first.pending = undefined;
}
