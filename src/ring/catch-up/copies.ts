/**
 * Range copies: requests the records that CatchUp wants from other replicas, page by page, and
 * serves such pages. A page consists of WRITE and FLOOR frames. They are merged by stamp, so it is
 * safe to copy twice, or while clients write.
 *
 *   request    0 u8 database   1 u8 0, or see moving-request.ts
 *              2 u16 1 + index of the member whose stamps are wanted, or 0 for all   4 u32 cursor
 *              8 u64 oldest wanted stamp   16 u64 newest wanted stamp
 *   response   0 u8 next database (16: complete)   1 u8[3] 0   4 u32 cursor   8 frames
 */
import { RingletError } from "../../base/errors.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import { type Member, takersOf } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { decodeWrite, FRAME } from "../../link/frame.ts";
import { OutOfMemory } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import type { Applied } from "../../store/replication/apply.ts";
import type { WindowOf } from "../transfer/page-windows.ts";
import type { CatchUp, Copy } from "./catch-up.ts";
import { PAGE_FORMAT } from "./page-format.ts";
import { fetchPages, PageStreams } from "./page-streams.ts";

/** The source and destination of copied records: the embedded store, or a backend. */
export interface RecordPages {
  /**
   * Returns a page for the member `link`. The length of `body` has been checked. `maxBytes` lowers
   * the approximate size of the page.
   */
  serve(link: number, body: Uint8Array, maxBytes?: number): Uint8Array | Promise<Uint8Array>;
  /**
   * Merges frames in order and returns the result of each. Throws or rejects if there is no memory.
   */
  apply(frames: readonly Uint8Array[]): readonly Applied[] | Promise<readonly Applied[]>;
  /**
   * Merges consecutive frames from a replica in this datacenter, and returns only their number. It
   * also throws RingletError BAD_PAGE. If it is undefined, apply() is used.
   */
  applyRow?(row: Uint8Array): number;
  /**
   * Returns the oldest stamp of the elements that have been merged since the last call, or 2^64 - 1.
   * The stamp of a state frame is the newest of its key, so it says nothing about them.
   */
  takeOldestMerged?(): bigint;
}

export interface CopiesParts {
  readonly ring: RingPort;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly peers: Peers;
  readonly windowOf: WindowOf;
  readonly pages: RecordPages;
  readonly catchUp: CatchUp;
  readonly log: Logger;
  /** The timeout for one page. */
  readonly timeoutMs: number;
  /** Reports that new records with this stamp or later have come from another datacenter. */
  brought(oldest: bigint): void;
  /** Reports that a record was not applied because its stamp is too far ahead. */
  refused(stamp: bigint): void;
  /** Reports that a copy is complete, so the state of CatchUp may have changed. */
  changed(): void;
}

/** The rate for which pages are requested in advance. One member cannot apply them faster. */
const BYTES_PER_SECOND = 1024 ** 3;
/** The send queue above which large records wait. It is half of the smallest `maxLinkQueueBytes`. */
const QUEUE_BYTES = 512 * 1024;
/**
 * A copy that could not be stored starts again from its first page. The pause before that doubles
 * between these limits, in ms.
 */
const MIN_PAUSE_MS = 500;
const MAX_PAUSE_MS = 8000;

export class Copies {
  readonly #parts: CopiesParts;
  #stopped = false;
  /** The number of records applied, and of pages served. */
  records = 0;
  pagesServed = 0;
  /** True if a copy did not fit into memory, and none has completed since. */
  hasOverflowed = false;
  #pauseMs = MIN_PAUSE_MS;
  #pausedUntil = 0;

  constructor(parts: CopiesParts) {
    this.#parts = parts;
    const streams = new PageStreams(
      parts.runtime,
      (...request) => this.#serve(...request),
      (link) => (parts.peers.of(link)?.session?.bufferedBytes ?? 0) > QUEUE_BYTES,
    );
    parts.ring.onRequest(REQUEST_KIND.copy, ({ link, body }) => streams.answer(link, body));
  }

  /** True while no copy should start, because this node could not store the last one. */
  get isPaused(): boolean {
    return this.#parts.runtime.monotonic() < this.#pausedUntil;
  }

  /** Forgets that copies could not be stored. */
  resume(): void {
    this.hasOverflowed = false;
    this.#pauseMs = MIN_PAUSE_MS;
    this.#pausedUntil = 0;
  }

  #pause({ code }: OutOfMemory): void {
    this.hasOverflowed = code === "OOM";
    if (this.isPaused) return;
    this.#pausedUntil = this.#parts.runtime.monotonic() + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_PAUSE_MS);
  }

  /** Starts the copies that are due. */
  begin(): void {
    if (this.#stopped || this.isPaused) return;
    for (const copy of this.#parts.catchUp.begin()) this.#run(copy);
  }

  stop(): void {
    this.#stopped = true;
  }

  #run(copy: Copy): void {
    const { catchUp, log } = this.#parts;
    const { index } = copy.from;
    const isWhole = catchUp.remembers(index);
    this.#copy(copy).then(
      () => {
        catchUp.copied(index, isWhole);
        this.#parts.changed();
        this.begin();
      },
      (error: unknown) => {
        catchUp.failed(index);
        if (!(error instanceof RingletError)) throw error;
        log.debug("A range copy was interrupted and will be retried.", {
          from: index,
          reason: error.message,
        });
      },
    );
  }

  #copy({ from, since, until, by }: Copy): Promise<void> {
    const body = new Uint8Array(PAGE_FORMAT.request);
    const data = new DataView(body.buffer);
    data.setBigUint64(8, since, true);
    data.setBigUint64(16, until, true);
    data.setUint16(2, by === undefined ? 0 : by + 1, true);
    return this.fetch(from, body, this.#parts.brought);
  }

  /** Applies all pages from the request `first` on. For `brought`, see CopiesParts. */
  async fetch(from: Member, first: Uint8Array, brought?: CopiesParts["brought"]): Promise<void> {
    try {
      await this.#fetch(from, first, brought);
      this.resume();
    } catch (error) {
      if (error instanceof OutOfMemory) this.#pause(error);
      throw error;
    }
  }

  /** Passes the frames of this node's keys to `take`, for all pages from the request `first` on. */
  read(from: Member, first: Uint8Array, take: (frames: Uint8Array[]) => void): Promise<void> {
    return this.#eachPage(from, first, async (page) => take(this.#ownFramesOf(page)));
  }

  #fetch(from: Member, first: Uint8Array, brought?: CopiesParts["brought"]): Promise<void> {
    const { ring, pages } = this.#parts;
    const isLocal = from.datacenter === ring.topology.self.datacenter;
    return this.#eachPage(from, first, async (page) => {
      if (isLocal && pages.applyRow !== undefined) {
        this.records += pages.applyRow(page.subarray(PAGE_FORMAT.header));
      } else {
        const oldest = await this.#apply(page);
        if (oldest !== undefined && !isLocal) brought?.(oldest);
      }
    });
  }

  async #eachPage(
    from: Member,
    first: Uint8Array,
    take: (page: Uint8Array) => Promise<void>,
  ): Promise<void> {
    const { ring, peers, timeoutMs, windowOf } = this.#parts;
    const session = peers.of(from.index)?.session;
    await fetchPages(windowOf(from.index), {
      first,
      request: (request) =>
        // While a request waits for the window, its source may restart without data.
        peers.of(from.index)?.session === session
          ? ring.request(from, REQUEST_KIND.copy, request, timeoutMs)
          : Promise.reject(new RingletError("LINK_LOST", "the link broke during a range copy")),
      bytesPerSecond: () => BYTES_PER_SECOND,
      apply: async (page) => {
        this.#requireRunning();
        await take(page);
      },
    });
  }

  #requireRunning(): void {
    if (this.#stopped) throw new RingletError("CLOSED", "the node is closing");
  }

  /** Applies the frames of a page, and returns the oldest stamp that was new. */
  async #apply(page: Uint8Array): Promise<bigint | undefined> {
    const { pages } = this.#parts;
    const frames = this.#ownFramesOf(page);
    pages.takeOldestMerged?.();
    const applied = pages.apply(frames);
    const merged = pages.takeOldestMerged?.();
    const outcomes = applied instanceof Promise ? await applied : applied;
    let oldest = merged === NO_STAMP ? undefined : merged;
    this.records += frames.length;
    for (const [i, outcome] of outcomes.entries()) {
      const stamp = stampOf(frames[i]!);
      if (outcome === "refused") this.#parts.refused(stamp);
      else if (outcome === "equal" || outcome === "stale") continue;
      else if (oldest === undefined || stamp < oldest) oldest = stamp;
    }
    return oldest;
  }

  #ownFramesOf(page: Uint8Array): Uint8Array[] {
    return framesOf(page).filter((frame) => this.#isOurs(frame));
  }

  #isOurs(frame: Uint8Array): boolean {
    const { ring } = this.#parts;
    if (frame[FRAME_AT.type] !== FRAME.write) return frame[FRAME_AT.type] === FRAME.floor;
    return takersOf(ring.replicasOf(decodeWrite(frame).key)).includes(ring.topology.self);
  }

  #serve(link: number, body: Uint8Array, maxBytes?: number): Uint8Array | Promise<Uint8Array> {
    this.#requireRunning();
    const isWhole =
      body.length === PAGE_FORMAT.request || (body.length > PAGE_FORMAT.request && body[1] !== 0);
    if (!isWhole || body[0]! >= DATABASES) {
      throw new RingletError("BAD_REQUEST", "a request for a range copy is malformed");
    }
    this.pagesServed++;
    return this.#parts.pages.serve(link, body, maxBytes);
  }
}

/** Splits a page into frames, starting at the offset `first`. Throws RingletError BAD_PAGE. */
export function framesOf(page: Uint8Array, first: number = PAGE_FORMAT.header): Uint8Array[] {
  const data = new DataView(page.buffer, page.byteOffset, page.length);
  const frames: Uint8Array[] = [];
  let at = first;
  while (at < page.length) {
    const length = at + 4 <= page.length ? data.getUint32(at, true) : 0;
    if (length < MIN_FRAME_BYTES || at + length > page.length) {
      throw new RingletError("BAD_PAGE", "a page of a range copy has an invalid frame");
    }
    frames.push(page.subarray(at, at + length));
    at += length;
  }
  return frames;
}

function stampOf(frame: Uint8Array): bigint {
  return new DataView(frame.buffer, frame.byteOffset, frame.length).getBigUint64(
    FRAME_AT.stamp,
    true,
  );
}

/** The size of a FLOOR frame, which is the shortest in a page. */
const MIN_FRAME_BYTES = 24;
const NO_STAMP = 2n ** 64n - 1n;
