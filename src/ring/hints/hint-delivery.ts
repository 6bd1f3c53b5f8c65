/**
 * Delivers hints to their members in batches, through each member's window. A batch is deleted when
 * it is acknowledged. Delivery is limited to the configured rate. To a nearby member, it slows down
 * further while client requests are waiting for other members. A batch that the member cannot read
 * is dropped, and the member copies those writes instead.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { frameHead } from "../../link/frame.ts";
import type { WindowOf } from "../transfer/page-windows.ts";
import { runTransfer } from "../transfer/transfer.ts";
import type { Page } from "./hint-owner.ts";
import type { HintBatch, HintStore } from "./hint-store.ts";

export interface HintDeliveryParts {
  readonly runtime: Pick<Runtime, "monotonic" | "after">;
  readonly log: Logger;
  readonly hints: HintStore;
  readonly windowOf: WindowOf;
  /** Returns true if a member can accept hints now. */
  isFree(link: number): boolean;
  /** Returns true if client requests are waiting for other members. */
  isBusy(): boolean;
  /** Returns the maximum delivery rate for one member. */
  bytesPerSecond(): number;
  /**
   * Sends frames to a member. Resolves when the member has applied them or holds newer records.
   * Rejects with a RingletError.
   */
  send(link: number, parts: readonly Uint8Array[]): Promise<unknown>;
  /** Returns the name of a link's member, for log messages. */
  nameOf(link: number): string;
  /** Called when all hints for a member have been delivered. */
  delivered(link: number, hints: number): void;
}

/** The approximate size of a batch. The member's clients wait while it applies a batch. */
const BATCH_BYTES = 256 * 1024;
/** While the node is busy, the pause after a batch is this multiple of the batch's duration. */
const BUSY_REST = 3;
/** The delay before a failed delivery is retried, in ms. */
const RETRY_MS = 1000;
/** A warning is logged when this many deliveries to a member have failed in a row. */
const FAILURES_BEFORE_WARNING = 5;
/** The error codes with which a member refuses damaged hints. */
const UNREADABLE = ["BAD_HINTS", "BAD_FRAME"];

/** The frames of one request. On a narrow link, a batch takes several requests. */
interface Piece {
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  readonly batch: HintBatch;
  /** True for the last piece of the batch. */
  readonly isLast: boolean;
}

export class HintDelivery {
  readonly #parts: HintDeliveryParts;
  readonly #running = new Set<number>();
  /** The earliest time of the next attempt for each link, in ms of Runtime.monotonic(). */
  readonly #retryAt = new Map<number, number>();
  /** The number of attempts for each link that have failed since its member last answered. */
  readonly #failures = new Map<number, number>();
  #stopped = false;

  constructor(parts: HintDeliveryParts) {
    this.#parts = parts;
  }

  /** Starts a delivery if a member has queued hints and can accept them. */
  consider(link: number): void {
    const { runtime, hints, isFree } = this.#parts;
    if (this.#stopped || this.#running.has(link) || !hints.isWaiting(link) || !isFree(link)) return;
    if (runtime.monotonic() < (this.#retryAt.get(link) ?? 0)) return;
    this.#running.add(link);
    this.#run(link)
      .catch((error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
        this.#failed(link, error.message);
      })
      .finally(() => this.#running.delete(link));
  }

  stop(): void {
    this.#stopped = true;
  }

  #failed(link: number, reason: string): void {
    const { runtime, hints, log, nameOf } = this.#parts;
    this.#retryAt.set(link, runtime.monotonic() + RETRY_MS);
    const failures = (this.#failures.get(link) ?? 0) + 1;
    this.#failures.set(link, failures);
    if (failures !== FAILURES_BEFORE_WARNING || !hints.isWaiting(link)) {
      log.debug("Hint delivery failed and will be retried.", { link, reason });
      return;
    }
    log.warn(
      "The hints for a member cannot be delivered. They are kept and retried, and the member counts as catching up until it has them.",
      { node: nameOf(link), reason },
    );
  }

  /** Sends a piece. If the member cannot decode it, a retry would fail too, so its batch is dropped. */
  async #send(link: number, piece: Piece): Promise<Piece> {
    const { hints, log, nameOf, send } = this.#parts;
    try {
      await send(link, piece.parts);
    } catch (error) {
      if (!(error instanceof RingletError) || !UNREADABLE.includes(error.code)) throw error;
      const dropped = hints.abandon(piece.batch);
      if (dropped > 0) {
        log.warn("A member could not read some of its hints. It will copy those writes instead.", {
          node: nameOf(link),
          hints: dropped,
        });
      }
    }
    this.#failures.delete(link);
    return piece;
  }

  async #run(link: number): Promise<void> {
    const { runtime, hints, isFree, isBusy, bytesPerSecond } = this.#parts;
    const pageWindow = this.#parts.windowOf(link);
    const inFlight = new Set<Page>();
    let unsent: Piece[] = [];
    let count = 0;
    let sentAt = 0;
    await runTransfer<Piece>(pageWindow, {
      bytesPerSecond,
      next: async (maxBytes) => {
        if (this.#stopped || !isFree(link)) return undefined;
        if (unsent.length === 0) {
          const bytes = pageWindow.isNear ? BATCH_BYTES : Math.min(maxBytes, BATCH_BYTES);
          const batch = await hints.next(link, bytes, inFlight);
          if (batch === undefined) return undefined;
          for (const page of batch.pages) inFlight.add(page);
          unsent = piecesOf(batch, bytes);
        }
        const piece = unsent.shift()!;
        sentAt = runtime.monotonic();
        return { bytes: piece.bytes, send: () => this.#send(link, piece) };
      },
      sizeOf: ({ bytes }) => bytes,
      take: ({ batch, isLast }) => {
        if (isLast) {
          count += hints.deliver(batch);
          for (const page of batch.pages) inFlight.delete(page);
        }
        return true;
      },
      restMs: () =>
        pageWindow.isNear && isBusy() ? BUSY_REST * (runtime.monotonic() - sentAt) : 0,
    });
    if (!hints.isWaiting(link)) this.#parts.delivered(link, count);
  }
}

/** Splits a batch between frames into pieces of about `maxBytes`. */
function piecesOf(batch: HintBatch, maxBytes: number): Piece[] {
  if (batch.bytes <= maxBytes)
    return [{ parts: batch.parts, bytes: batch.bytes, batch, isLast: true }];
  const pieces: Piece[] = [];
  for (const part of batch.parts) {
    for (let start = 0, end = 0; start < part.length; start = end) {
      while (end < part.length && end - start < maxBytes) {
        // Pages of older releases have no checksum. The receiver rejects a damaged frame.
        end += frameHead(part, end).length || part.length;
      }
      const frames = part.subarray(start, end);
      pieces.push({ parts: [frames], bytes: frames.length, batch, isLast: false });
    }
  }
  const last = pieces.pop()!;
  return [...pieces, { ...last, isLast: true }];
}
