/**
 * Delivers hints to their members, one batch at a time per member. The next batch is sent when the
 * previous one is acknowledged. Delivery is limited to the configured rate, and slows down further
 * while client requests are waiting for other members.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { HintStore } from "./hint-store.ts";

export interface HintDeliveryParts {
  readonly runtime: Pick<Runtime, "monotonic" | "after">;
  readonly log: Logger;
  readonly hints: HintStore;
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
  /** Called when all hints for a member have been delivered. */
  delivered(link: number, hints: number): void;
}

/** The approximate size of a batch. The member's clients wait while it applies a batch. */
const BATCH_BYTES = 256 * 1024;
/** While the node is busy, the pause after a batch is this multiple of the batch's duration. */
const BUSY_REST = 3;
/**
 * How far delivery may run ahead of the rate limit before it pauses, in ms. Timers are not more
 * precise than this.
 */
const RATE_SLACK_MS = 5;
/** The delay before a failed delivery is retried, in ms. */
const RETRY_MS = 1000;

export class HintDelivery {
  readonly #parts: HintDeliveryParts;
  readonly #running = new Set<number>();
  /** The earliest time of the next attempt for each link, in ms of Runtime.monotonic(). */
  readonly #retryAt = new Map<number, number>();
  #stopped = false;

  constructor(parts: HintDeliveryParts) {
    this.#parts = parts;
  }

  /** Starts a delivery if a member has queued hints and can accept them. */
  consider(link: number): void {
    const { runtime, hints, isFree, log } = this.#parts;
    if (this.#stopped || this.#running.has(link) || !hints.isWaiting(link) || !isFree(link)) return;
    if (runtime.monotonic() < (this.#retryAt.get(link) ?? 0)) return;
    this.#running.add(link);
    this.#run(link)
      .catch((error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
        this.#retryAt.set(link, runtime.monotonic() + RETRY_MS);
        log.debug("Hint delivery failed and will be retried.", {
          link,
          reason: error.message,
        });
      })
      .finally(() => this.#running.delete(link));
  }

  stop(): void {
    this.#stopped = true;
  }

  async #run(link: number): Promise<void> {
    const { runtime, hints, isFree, isBusy, send, bytesPerSecond } = this.#parts;
    let count = 0;
    let aheadMs = 0;
    let before = runtime.monotonic();
    while (!this.#stopped && isFree(link)) {
      const batch = await hints.next(link, BATCH_BYTES);
      if (batch === undefined) {
        this.#parts.delivered(link, count);
        return;
      }
      const began = runtime.monotonic();
      await send(link, batch.parts);
      hints.deliver(batch);
      count += batch.hints;
      const now = runtime.monotonic();
      aheadMs = Math.max(0, aheadMs - (now - before)) + (1000 * batch.bytes) / bytesPerSecond();
      before = now;
      const rest = isBusy() ? BUSY_REST * (now - began) : 0;
      const pause = Math.max(rest, aheadMs > RATE_SLACK_MS ? aheadMs : 0);
      if (pause > 0) await this.#rest(pause);
    }
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.runtime.after(ms, resolve));
  }
}
