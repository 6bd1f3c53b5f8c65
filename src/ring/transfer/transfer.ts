/** Moves a sequence of pages through a member's window, within a rate limit. */
import { RingletError } from "../../base/errors.ts";
import { sleep } from "../../base/sleep.ts";
import { MIN_PAGE_BYTES, type PageWindow } from "./page-window.ts";

/** A request that carries or fetches one page. */
export interface PageRequest<Page> {
  /** The expected size of the page. */
  readonly bytes: number;
  send(): Promise<Page>;
}

export interface Transfer<Page> {
  /**
   * Returns the request for the next page, of about `maxBytes` at most, or undefined if there is none
   * now. The transfer is complete if no page is in flight either.
   */
  next(maxBytes: number): PageRequest<Page> | undefined | Promise<PageRequest<Page> | undefined>;
  sizeOf(page: Page): number;
  /** Handles the pages in the order of their requests. Returns false to end the transfer. */
  take(page: Page): boolean | Promise<boolean>;
  bytesPerSecond(): number;
  /** Returns true if the next page may be requested before take() is called for this page. */
  prefetches?(page: Page): boolean;
  /** Returns the pause that is left for clients after a page, given the time that take() took. */
  restMs?(page: Page, tookMs: number): number;
}

/** How far a transfer may run ahead of its rate limit, in ms. Timers are not more precise. */
const RATE_SLACK_MS = 5;

/** Runs a transfer to its end. Rejects with the first error, and ignores the pages after it. */
export async function runTransfer<Page>(link: PageWindow, transfer: Transfer<Page>): Promise<void> {
  const { runtime } = link;
  /** The pages that were requested and not yet taken. Their size bounds the memory in use. */
  const pending: { readonly bytes: number; readonly page: Promise<Page> }[] = [];
  let pendingBytes = 0;
  let isOver = false;
  const fill = async () => {
    while (pending.length === 0 || pendingBytes < link.bytesFor(transfer.bytesPerSecond())) {
      const next = transfer.next(link.pageBytes);
      const request = next instanceof Promise ? await next : next;
      if (request === undefined) return;
      const bytes = Math.max(MIN_PAGE_BYTES, request.bytes);
      const send = () => (isOver ? Promise.reject(ended()) : request.send());
      const page = link.send(bytes, send, transfer.sizeOf);
      // The request may fail before its turn, or after the transfer has ended.
      page.catch(() => {});
      pending.push({ bytes, page });
      pendingBytes += bytes;
    }
  };
  let dueAt = runtime.monotonic();
  try {
    for (await fill(); pending.length > 0; await fill()) {
      const first = pending.shift()!;
      const page = await first.page;
      pendingBytes -= first.bytes;
      const began = runtime.monotonic();
      const allowedMs = (1000 * transfer.sizeOf(page)) / transfer.bytesPerSecond();
      dueAt = Math.max(dueAt + allowedMs, began);
      if (allowedMs < RATE_SLACK_MS && transfer.prefetches?.(page)) await fill();
      if (!(await transfer.take(page))) return;
      const now = runtime.monotonic();
      const aheadMs = dueAt - now > RATE_SLACK_MS ? dueAt - now : 0;
      const pauseMs = Math.max(aheadMs, transfer.restMs?.(page, now - began) ?? 0);
      if (pauseMs > 0) await sleep(runtime, pauseMs);
    }
  } finally {
    isOver = true;
  }
}

const ended = (): RingletError => new RingletError("CLOSED", "the transfer has ended");
