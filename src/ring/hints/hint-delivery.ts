/**
 * Brings hints to their members, one batch after the other for each: the next goes when the one
 * before is acknowledged, no faster than the rate that is set, and at a fraction of that while
 * clients wait for other members.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { HintStore } from "./hint-store.ts";

export interface HintDeliveryParts {
  readonly runtime: Pick<Runtime, "monotonic" | "after">;
  readonly log: Logger;
  readonly hints: HintStore;
  /** Whether a member can be sent hints now. */
  isFree(link: number): boolean;
  /** Whether clients wait for other members. */
  isBusy(): boolean;
  /** Bytes that one member is sent in a second, at most. */
  bytesPerSecond(): number;
  /**
   * Resolves when the member has applied the frames, or holds newer ones; rejects with
   * RingletError.
   */
  send(link: number, parts: readonly Uint8Array[]): Promise<unknown>;
  /** All that there was for a member is delivered. */
  delivered(link: number, hints: number): void;
}

/** Bytes of a batch, about: what is applied at a time, while clients of that member wait. */
const BATCH_BYTES = 256 * 1024;
/**
 * While clients wait for other members, so many times as long as a batch has taken none is sent.
 */
const BUSY_REST = 3;
/** How far a member may be ahead of its rate before it waits, in ms: timers are no finer. */
const RATE_SLACK_MS = 5;
/** How long a member that has not taken its hints is left alone, in ms. */
const RETRY_MS = 1000;

export class HintDelivery {
  readonly #parts: HintDeliveryParts;
  readonly #running = new Set<number>();
  /** When a member may be tried again, in ms of Runtime.monotonic(). */
  readonly #retryAt = new Map<number, number>();
  #stopped = false;

  constructor(parts: HintDeliveryParts) {
    this.#parts = parts;
  }

  /** Begins to bring a member its hints, where there are any and it can take them. */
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
