// Serves and applies the pages of range copies for this node's embedded table.

import { RingletError } from "../../base/errors.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { LeafSet } from "../../cluster/placement/leaf-set.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import { takersOf } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import { concat } from "../../codec/concat.ts";
import { decodeFloor, decodeWrite, FRAME, FRAME_BYTES } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { ANY_LINK, RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import { type Applied, applyFrame } from "../../store/replication/apply.ts";
import { RecordFeed } from "../../store/replication/record-feed.ts";
import { type PagePlace, type TablePage, TablePages } from "../../store/replication/table-pages.ts";
import { framesOf, type RecordPages } from "./copies.ts";
import { leavesIn, PAGE_FLAG, WANTED_KEYS } from "./moving-request.ts";
import { PAGE_FORMAT } from "./page-format.ts";

export interface EmbeddedPagesParts {
  readonly ring: Pick<RingPort, "topology" | "sets" | "replicasOf">;
  readonly store: EmbeddedStore;
  /** Returns the approximate size of a page. */
  readonly pageBytes: () => number;
  /** Reports a refused stamp that the kernel has not counted. */
  refused(stamp: bigint): void;
}

/** The size of a page of moving ranges while clients are active. It takes half a millisecond. */
const BUSY_PAGE_BYTES = 64 * 1024;
/** The number of pages that may be read to fill half of a page for another datacenter. */
const MAX_READS = 4;
/** The counters that change when clients use this node, directly or through another member. */
const TRAFFIC = [
  RING_COUNTER.acksSent,
  RING_COUNTER.framesIn + FRAME.read - 0x10,
  RING_COUNTER.commandsCoordinated,
] as const;

/**
 * A copy whose last page ended inside a collection. The cursor in a request is too short for such a
 * place, so the place stays here.
 */
interface OpenCopy {
  /** The request that continues it, without the bytes that do not affect the place. */
  readonly request: string;
  readonly place: PagePlace;
}

/** The number of different cursors that stand for places in the same collection. */
const OPEN_CURSORS = 1024;

export class EmbeddedPages implements RecordPages {
  readonly #parts: EmbeddedPagesParts;
  readonly #pages: TablePages;
  readonly #feed: RecordFeed;
  /** The copies that have stopped inside a collection, by link and by the wanted keys. */
  readonly #open = new Map<string, OpenCopy>();
  #openCount = 0;
  #traffic = 0;
  /** The kernel's copy of the wanted leaves, or 0 before the first use. */
  #leaves = 0;

  constructor(parts: EmbeddedPagesParts) {
    this.#parts = parts;
    this.#pages = new TablePages(parts.store, parts.pageBytes());
    this.#feed = new RecordFeed(parts.store, (stamp) => parts.refused(stamp));
  }

  apply(frames: readonly Uint8Array[]): readonly Applied[] {
    const { store } = this.#parts;
    // A replica holds these records, so graves do not apply.
    store.kernel.trustRecords(1);
    try {
      return frames.map((frame) => {
        const outcome = applyFrame(store, frame);
        if (outcome === "noMemory") throw store.outOfMemory();
        return outcome;
      });
    } finally {
      store.kernel.trustRecords(0);
      store.afterCommand();
    }
  }

  takeOldestMerged(): bigint {
    return BigInt.asUintN(64, this.#parts.store.kernel.takeOldestMerged());
  }

  applyRow(row: Uint8Array): number {
    const { store } = this.#parts;
    const data = new DataView(row.buffer, row.byteOffset, row.length);
    let [count, start, at] = [0, 0, 0];
    store.kernel.trustRecords(1);
    try {
      while (at + FRAME_BYTES.header <= row.length) {
        const end = at + Math.max(data.getUint32(at, true), FRAME_BYTES.header);
        if (row[at + FRAME_AT.type] === FRAME.floor) {
          this.#feedRow(row.subarray(start, at));
          this.#applyFloor(row.slice(at, end));
          start = end;
        }
        at = end;
        count++;
      }
      this.#feedRow(row.subarray(start));
    } finally {
      store.kernel.trustRecords(0);
    }
    return count;
  }

  #feedRow(writes: Uint8Array): void {
    if (writes.length === 0 || this.#feed.applyOwn(writes)) return;
    throw new RingletError("BAD_PAGE", "a page of a range copy has an invalid frame");
  }

  #applyFloor(frame: Uint8Array): void {
    const outcome = applyFrame(this.#parts.store, frame);
    if (outcome === "refused") this.#parts.refused(decodeFloor(frame).stamp);
  }

  serve(link: number, body: Uint8Array, maxBytes = Number.POSITIVE_INFINITY): Uint8Array {
    const { store } = this.#parts;
    const leaves = leavesIn(body);
    if (leaves === undefined) return this.#page(link, body, maxBytes);
    this.#choose(leaves);
    try {
      return this.#page(link, body, maxBytes);
    } finally {
      store.kernel.copyChoose(0, 0, 0, 0);
    }
  }

  #page(link: number, body: Uint8Array, maxBytes: number): Uint8Array {
    const { topology } = this.#parts.ring;
    const data = new DataView(body.buffer, body.byteOffset, body.length);
    const isMoving = body[1] === WANTED_KEYS.moving;
    // A page ends with the step that reaches its size, and each step may be nearly as large.
    const pageBytes = Math.min(Math.ceil(maxBytes / 2), this.#parts.pageBytes());
    const asker = topology.memberAt(link);
    const isLocal = asker?.datacenter === topology.self.datacenter;
    // Small pages keep the latency of clients low.
    const isBusy = body[1] !== 0 && isLocal && this.#isUsed();
    const by = data.getUint16(2, true);
    const name = `${link} ${body[1]}`;
    const requestAt = ({ database, cursor }: PagePlace) =>
      `${database} ${cursor} ${by} ${body.subarray(PAGE_FORMAT.header, PAGE_FORMAT.request).join()}`;
    const asked = { database: body[0]!, cursor: data.getUint32(4, true) };
    const open = this.#open.get(name);
    this.#open.delete(name);
    const read = (place: PagePlace) =>
      this.#pages.read(place, {
        since: data.getBigUint64(8, true),
        until: data.getBigUint64(16, true),
        by: by === 0 ? undefined : by - 1,
        isMoving,
        isForReplica: true,
        link: isLocal ? link : ANY_LINK,
        pageBytes: isBusy ? Math.min(pageBytes, BUSY_PAGE_BYTES) : pageBytes,
      });
    const from = open?.request === requestAt(asked) ? open.place : asked;
    const { parts, next } =
      isLocal || asker === undefined ? read(from) : this.#readFor(asker, from, read);
    let { cursor } = next;
    if (next.within !== undefined) {
      // A lower cursor only repeats records if the place is lost, and no other copy will ask for it.
      cursor = Math.max(Math.min(cursor, 1), cursor - 1 - (this.#openCount++ % OPEN_CURSORS));
      this.#open.set(name, { request: requestAt({ ...next, cursor }), place: next });
    }
    const header = new Uint8Array(PAGE_FORMAT.header);
    header.set([next.database, isBusy ? PAGE_FLAG.busy : 0]);
    new DataView(header.buffer).setUint32(4, cursor, true);
    return concat([header, ...parts]);
  }

  /**
   * Reads a page without the records that a member of another datacenter does not replicate. The
   * kernel leaves them out only for members of this datacenter.
   */
  #readFor(member: Member, from: PagePlace, read: (place: PagePlace) => TablePage): TablePage {
    const { ring } = this.#parts;
    const isIn = (members: readonly Member[]) => members.includes(member);
    const holds = ({ remote, beside = [] }: ReplicaSet) => remote.some(isIn) || beside.some(isIn);
    if (ring.sets.every((set) => holds(set) || !takersOf(set).includes(ring.topology.self))) {
      return read(from);
    }
    const parts: Uint8Array[] = [];
    let next = from;
    for (let reads = 0; reads < MAX_READS && next.database < DATABASES; reads++) {
      const page = read(next);
      const frames = page.parts.flatMap((part) => framesOf(part, 0));
      for (const frame of frames) {
        if (frame[FRAME_AT.type] !== FRAME.write || holds(ring.replicasOf(decodeWrite(frame).key)))
          parts.push(frame);
      }
      next = page.next;
      if (2 * parts.length >= frames.length) break;
    }
    return { parts, next };
  }

  /** Returns true if this node has handled client traffic since the last call. */
  #isUsed(): boolean {
    const { kernel } = this.#parts.store;
    const before = this.#traffic;
    this.#traffic = TRAFFIC.reduce((sum, counter) => sum + kernel.ringCounter(counter), 0);
    return this.#traffic !== before || kernel.ringCounter(RING_COUNTER.pendingSlots) > 0;
  }

  #choose({ bitmap, bits }: LeafSet): void {
    const { kernel, memory } = this.#parts.store;
    // The bitmap of 2^14 leaves takes 2 KiB.
    if (this.#leaves === 0) this.#leaves = kernel.takePages(1, 1) >>> 0;
    if (this.#leaves === 0) throw this.#parts.store.outOfMemory();
    memory.bytes.set(bitmap, this.#leaves);
    kernel.copyChoose(this.#leaves, bits, 0, 0);
  }
}
