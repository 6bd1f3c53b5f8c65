/**
 * Limits the bytes that copies, hints and repair together have in flight to and from one member.
 *
 * The window grows while pages return about as fast as on an idle link. When pages are delayed by a
 * queue, it shrinks enough to empty that queue. Heartbeats and live writes therefore wait only
 * briefly, and members that share a link adapt to each other because they all see the same queue.
 */
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";

export interface PageWindowParts {
  readonly runtime: Pick<Runtime, "monotonic" | "after">;
  /** True if the member is in this node's datacenter. */
  readonly isLocal: boolean;
  /** Returns the shortest round-trip time of recent pings, or undefined if there is none. */
  pingMs(): number | undefined;
  /** Returns the size of a page on a link that is wide enough. */
  maxPageBytes(): number;
  /** Returns the size of the send queue at which a link is closed. */
  maxQueueBytes(): number;
  /** Returns the size of the send queue to the member. */
  queuedBytes(): number;
}

const KIB = 1024;
/** The initial, the smallest and the largest size of a window. */
const FIRST_BYTES = 64 * KIB;
const MIN_BYTES = 4 * KIB;
const MAX_BYTES = 24 * KIB * KIB;
/** The largest share of the send queue. The windows of both members can fill the same queue. */
const QUEUE_SHARE = 3 / 8;
/** The interval at which a waiting answer checks the send queue, in ms. */
const QUEUE_CHECK_MS = 5;
/** A window holds at least this many pages, unless they would be smaller than MIN_PAGE_BYTES. */
const MIN_PAGES = 8;
export const MIN_PAGE_BYTES = 4 * KIB;
/** The round-trip time below which a member of the same datacenter needs no window, in ms. */
const NEAR_MS = 5;
/** The tolerated queueing delay is half of the round-trip time, within these bounds in ms. */
const MIN_QUEUE_MS = 100;
const MAX_QUEUE_MS = 1000;
/** The largest factor by which a window grows in one round trip. */
const MAX_GROWTH = 16;
/**
 * A window grows to slightly more than the tolerated delay, and shrinks to slightly less than the
 * link carries. A queue that never emptied would be mistaken for the link's round-trip time.
 */
const OVERSHOOT = 1.25;
const UNDERSHOOT = 0.85;
/**
 * A page with this share of its expected size counts as full, because it took that space in the
 * window. Otherwise, a transfer of partly filled pages could never enlarge its window.
 */
const LEAST_FILL = 0.25;
/** The growth of a window below its initial size with each timely page, even an empty page. */
const RECOVERY_BYTES = KIB;
/** How long a measured round-trip time, and the size of an unused window, stay valid, in ms. */
const VALID_MS = 10_000;

export class PageWindow {
  readonly #parts: PageWindowParts;
  #bytes = FIRST_BYTES;
  #inFlight = 0;
  #streams = 0;
  readonly #waiting: { readonly bytes: number; readonly start: () => void }[] = [];
  /** The size of the answers that are about to enter the send queue. */
  #answering = 0;
  /** The total size of the pages that have arrived. */
  #arrived = 0;
  /** The longest queueing delay since the window had its initial size, in ms. */
  #longestQueueMs = 0;
  /** The following times are in ms of Runtime.monotonic(). */
  #arrivedAt = Number.NEGATIVE_INFINITY;
  #shrunkAt = Number.NEGATIVE_INFINITY;
  #fastest = { ms: 0, at: Number.NEGATIVE_INFINITY };

  constructor(parts: PageWindowParts) {
    this.#parts = parts;
  }

  get runtime(): PageWindowParts["runtime"] {
    return this.#parts.runtime;
  }

  /** The round-trip time of the idle link in ms, or 0 if it is not known yet. */
  get roundTripMs(): number {
    const pingMs = this.#parts.pingMs();
    const { ms, at } = this.#fastest;
    if (pingMs === undefined) return ms;
    return this.runtime.monotonic() - at > VALID_MS ? pingMs : Math.min(ms, pingMs);
  }

  /** True if the member is so close that each transfer needs only one page at a time. */
  get isNear(): boolean {
    return this.#parts.isLocal && this.roundTripMs < NEAR_MS;
  }

  /** The size that a page should not exceed now. */
  get pageBytes(): number {
    const most = Math.min(this.#parts.maxPageBytes(), Math.floor(this.#maxBytes / MIN_PAGES));
    if (this.isNear) return most;
    return Math.min(most, Math.max(MIN_PAGE_BYTES, Math.floor(this.#currentBytes() / MIN_PAGES)));
  }

  /** Returns the bytes that a transfer with this rate limit should have in flight now. */
  bytesFor(bytesPerSecond: number): number {
    if (this.isNear) return 0;
    return Math.min(this.#currentBytes(), (2 * bytesPerSecond * this.roundTripMs) / 1000);
  }

  /** Returns a number that distinguishes a transfer from the others of this window. */
  newStream(): number {
    return this.#streams++;
  }

  /**
   * Calls `request` as soon as the window has space, in the order of the calls. `bytes` is the
   * expected size of the request and its result, and `sizeOf` returns the real size.
   */
  async send<Result>(
    bytes: number,
    request: () => Promise<Result>,
    sizeOf: (result: Result) => number,
  ): Promise<Result> {
    const { isNear } = this;
    if (isNear && this.#waiting.length === 0 && this.#inFlight < this.#maxBytes) {
      this.#inFlight += bytes;
    } else {
      await new Promise<void>((start) => {
        this.#waiting.push({ bytes, start });
        this.#startWaiting();
      });
    }
    const [sentAt, arrivedBefore] = [this.runtime.monotonic(), this.#arrived];
    try {
      const result = await request();
      if (isNear) return result;
      const size = sizeOf(result);
      this.#arrived += Math.max(size, Math.min(bytes, size / LEAST_FILL));
      this.#adapt(sentAt, this.#arrived - arrivedBefore);
      return result;
    } finally {
      this.#inFlight -= bytes;
      this.#startWaiting();
    }
  }

  /**
   * Resolves to the answer to a request of the member once the send queue has space for it. A value
   * is never split, so answers can be much larger than the member's own window expects.
   */
  async answer(page: Uint8Array): Promise<Uint8Array> {
    if (page.length <= MIN_PAGE_BYTES) return page;
    while (this.#answering + this.#parts.queuedBytes() > this.#maxBytes) {
      await sleep(this.runtime, QUEUE_CHECK_MS);
    }
    this.#answering += page.length;
    this.runtime.after(0, () => {
      this.#answering -= page.length;
    });
    return page;
  }

  /** The largest size of the window. It also limits the transfers with a near member. */
  get #maxBytes(): number {
    return Math.min(MAX_BYTES, QUEUE_SHARE * this.#parts.maxQueueBytes());
  }

  #startWaiting(): void {
    const limit = this.isNear ? this.#maxBytes : this.#currentBytes();
    // The last page may exceed the limit, or a window of one page could never grow to two.
    while (this.#waiting.length > 0 && this.#inFlight < limit) {
      const next = this.#waiting.shift()!;
      this.#inFlight += next.bytes;
      next.start();
    }
  }

  /** Returns the size of the window, which is reset after a time without use. */
  #currentBytes(): number {
    if (this.#inFlight === 0 && this.runtime.monotonic() - this.#arrivedAt > VALID_MS) {
      this.#bytes = FIRST_BYTES;
      this.#longestQueueMs = 0;
    }
    return this.#bytes;
  }

  /** Resizes the window after a page. `carried` is the bytes that arrived during its round trip. */
  #adapt(sentAt: number, carried: number): void {
    const now = this.runtime.monotonic();
    const tookMs = now - sentAt;
    this.#arrivedAt = now;
    if (tookMs <= this.#fastest.ms || now - this.#fastest.at > VALID_MS) {
      this.#fastest = { ms: tookMs, at: now };
    }
    // The page waited in a queue for which the window has already shrunk.
    if (sentAt < this.#shrunkAt) return;
    const idleMs = this.roundTripMs;
    const queueMs = tookMs - idleMs;
    const toleratedMs = Math.min(MAX_QUEUE_MS, Math.max(MIN_QUEUE_MS, idleMs / 2));
    this.#longestQueueMs = Math.max(this.#longestQueueMs, queueMs);
    if (queueMs > toleratedMs) {
      const fitting = (Math.min(this.#bytes, carried) * idleMs) / tookMs;
      this.#bytes = Math.max(MIN_BYTES, UNDERSHOOT * fitting);
      this.#shrunkAt = now;
      return;
    }
    if (this.#bytes < FIRST_BYTES) this.#bytes += RECOVERY_BYTES;
    // Each round trip covers half of the remaining distance, so that the window rarely shrinks.
    const steady = (1 + (idleMs + OVERSHOOT * toleratedMs) / tookMs) / 2;
    // The first pages leave in bursts, so their delay shows how much more the link can carry.
    const initial = toleratedMs / this.#longestQueueMs;
    const growth = Math.min(MAX_GROWTH, Math.max(steady, initial));
    this.#bytes = Math.min(this.#maxBytes, Math.max(this.#bytes, growth * carried));
  }
}
