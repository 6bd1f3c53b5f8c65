// The records of a store's own table, tombstones too, page by page as WRITE and FLOOR frames: for
// range copies and snapshots.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import { decodeWrite, encodeFloor, frameHead } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { DATABASES } from "../kernel/kernel.ts";
import { ANY_NODE, AUX_LEFT_OUT } from "../kernel/kernel-ring.ts";
import { recordFrames } from "./record-frames.ts";
import { stateFrames } from "./state-frames.ts";

/**
 * Where a page begins: a database, and a cursor of its walk, 0 for its beginning. From `database`
 * 16 on there is nothing more.
 */
export interface PagePlace {
  readonly database: number;
  readonly cursor: number;
}

export interface PageOptions {
  /**
   * The oldest stamp that is wanted, and the latest: of a hash the fields with stamps between them.
   */
  readonly since: bigint;
  readonly until: bigint;
  /**
   * The node whose stamps are wanted, by its number in them; undefined: all. Hashes are wanted
   * whoever has written to them.
   */
  readonly by?: number | undefined;
  /** The member of the own datacenter whose records are wanted; ANY_LINK: all. */
  readonly link: number;
  /** Only what that member takes beside the replicas, while ranges move. */
  readonly isMoving?: boolean | undefined;
  /** Bytes of frames, about: a page ends behind the first record that reaches it. */
  readonly pageBytes: number;
  /**
   * Whether it is for a disk of this release: collections are told by element then, else hashes as
   * other nodes know them.
   */
  readonly isForDisk?: boolean;
  /** The parts are needed only until the next page is read. */
  readonly isBrief?: boolean;
}

/** Frames of records, whole ones in each part, and where the next page begins. */
export interface TablePage {
  readonly parts: readonly Uint8Array[];
  readonly next: PagePlace;
}

const PAGE_BYTES = 65536;

export class TablePages {
  readonly #store: EmbeddedStore;
  readonly #brief = new GrowingBytes();
  /** Where the kernel writes what it copies. */
  #area: number;
  #areaBytes: number;

  /** `bytes`: of a page, about. Throws OutOfMemory. */
  constructor(store: EmbeddedStore, bytes: number) {
    this.#store = store;
    const pages = Math.ceil(bytes / PAGE_BYTES);
    this.#areaBytes = pages * PAGE_BYTES;
    this.#area = store.kernel.takePages(pages, 1) >>> 0;
    if (this.#area === 0) throw store.outOfMemory();
  }

  /** Gives back the memory of the kernel; no page can be read any more. */
  release(): void {
    this.#store.kernel.freePages(this.#area, this.#areaBytes / PAGE_BYTES);
  }

  /** One page. Throws OutOfMemory. */
  read(place: PagePlace, pageOptions: PageOptions): TablePage {
    const { kernel } = this.#store;
    kernel.copyOnlyBy(pageOptions.by ?? ANY_NODE);
    if (!this.#store.hasRingKernel)
      this.#store.types.copyCollections(pageOptions.isForDisk ? 1 : 0);
    if (pageOptions.isMoving) kernel.copyMoving(1);
    try {
      return this.#read(place, pageOptions);
    } finally {
      kernel.copyOnlyBy(ANY_NODE);
      if (pageOptions.isMoving) kernel.copyMoving(0);
    }
  }

  /** V8 collects all garbage for each few MB of fresh buffers, and clients wait meanwhile. */
  #briefCopy(frames: Uint8Array): Uint8Array {
    const at = this.#brief.length;
    this.#brief.add(frames);
    return this.#brief.bytes.subarray(at, this.#brief.length);
  }

  #read({ database, cursor }: PagePlace, pageOptions: PageOptions): TablePage {
    const { pageBytes } = pageOptions;
    const { kernel, memory } = this.#store;
    const parts: Uint8Array[] = [];
    this.#brief.length = 0;
    let bytes = 0;
    for (let steps = 0; steps < MAX_STEPS && database < DATABASES && bytes < pageBytes; steps++) {
      if (cursor === 0) parts.push(...this.#floor(database));
      cursor = this.#walk(database, cursor, pageOptions);
      const length = kernel.copiedBytes() >>> 0;
      const walked = memory.bytes.subarray(this.#area, this.#area + length);
      const frames = pageOptions.isBrief === true ? this.#briefCopy(walked) : walked.slice();
      const filled = this.#fillIn(frames, parts, pageOptions);
      bytes += filled.bytes;
      if (filled.stoppedAt !== undefined) {
        cursor = filled.stoppedAt;
        break;
      }
      if (cursor === 0) database++;
    }
    return { parts, next: { database, cursor } };
  }

  /**
   * One step of the kernel's walk; keys of one hash go together, so it may need more room than a
   * page has.
   */
  #walk(database: number, cursor: number, { since, until, link, pageBytes }: PageOptions): number {
    const { kernel } = this.#store;
    let room = Math.min(pageBytes, this.#areaBytes);
    for (;;) {
      const next = kernel.copyWalk(database, cursor, since, until, link, this.#area, room) >>> 0;
      const needed = kernel.copyNeeds() >>> 0;
      if (needed === 0) return next;
      // It could not be had what it needs for itself.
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
   * Puts frames into `parts`, and what the kernel leaves out: the values of host objects, and of
   * what is larger than a page. They may be long: where there are `pageBytes`, it stops, and says
   * from which cursor to go on.
   */
  #fillIn(
    frames: Uint8Array,
    parts: Uint8Array[],
    pageOptions: PageOptions,
  ): { bytes: number; stoppedAt?: number } {
    let bytes = 0;
    let start = 0;
    let at = 0;
    let hashBefore = -1;
    const take = (part: Uint8Array) => {
      parts.push(part);
      bytes += part.length;
    };
    while (at < frames.length) {
      const { length, aux } = frameHead(frames, at);
      const begin = at;
      at += length;
      if (aux === AUX_LEFT_OUT) {
        take(frames.subarray(start, begin));
        start = at;
        const { database, key } = decodeWrite(frames.subarray(begin, at));
        const hash = this.#hashOf(database, key);
        // Keys of one hash go together: the cursor is a hash.
        if (bytes > pageOptions.pageBytes && hash !== undefined && hash !== hashBefore) {
          return { bytes, stoppedAt: hash };
        }
        hashBefore = hash ?? hashBefore;
        for (const whole of this.#framesOf(database, key, pageOptions)) take(whole);
      }
    }
    take(frames.subarray(start));
    return { bytes };
  }

  /**
   * What is wanted of a record whose value the kernel leaves out: of a hash the kernel knows the
   * newest stamp alone.
   */
  #framesOf(database: number, key: Uint8Array, { since, until }: PageOptions): Uint8Array[] {
    const store = this.#store;
    return (
      stateFrames(store, database, key, { since, until }) ?? recordFrames(store, database, key)
    );
  }

  /** Where the walk meets a key; undefined when it is gone. */
  #hashOf(database: number, key: Uint8Array): number | undefined {
    const { kernel, types } = this.#store;
    const { pointer, length } = this.#store.place(key);
    if (kernel.hostPeek(database, pointer, length) === 0) return undefined;
    return types.hashOfKey(pointer, length) >>> 0;
  }
}

/**
 * Steps through the table for one page at most: a page of few records must not hold the others up.
 */
const MAX_STEPS = 64;
