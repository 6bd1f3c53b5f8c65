// Tracks the clients of a cluster that are blocked in XREADGROUP … CLAIM on one consumer group. A
// pending entry becomes idle without any write, so these clients also need a timer.

import { afterTimeout, type TimeoutRuntime } from "../base/application-time.ts";
import type { Timer } from "../base/runtime.ts";

export interface IdleClaimersParts<Waiter> {
  readonly runtime: TimeoutRuntime;
  /** Returns the longest idle time of a pending entry in ms, or -Infinity if there is no entry. */
  longestIdleMs(): number;
  /** Makes a client retry, unless it is retrying already. Returns false if it must be skipped. */
  wake(waiter: Waiter): boolean;
}

export class IdleClaimers<Waiter> {
  readonly #parts: IdleClaimersParts<Waiter>;
  /** The minimum idle time of each client, oldest client first. */
  readonly #waiters = new Map<Waiter, number>();
  #timer: Timer | undefined;

  constructor(parts: IdleClaimersParts<Waiter>) {
    this.#parts = parts;
  }

  add(waiter: Waiter, minIdleMs: number): void {
    this.#waiters.set(waiter, minIdleMs);
  }

  delete(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    if (this.#waiters.size === 0) this.stop();
  }

  /**
   * Wakes the oldest client that can claim an entry, now or when the time has come. Call this after
   * each write to the stream, after each attempt, and when a client has left.
   */
  check(): void {
    this.stop();
    if (this.#waiters.size === 0) return;
    const idleMs = this.#parts.longestIdleMs();
    let delayMs = Number.POSITIVE_INFINITY;
    for (const [waiter, minIdleMs] of this.#waiters) {
      if (minIdleMs > idleMs) delayMs = Math.min(delayMs, minIdleMs - idleMs);
      else if (this.#parts.wake(waiter)) return;
    }
    if (delayMs === Number.POSITIVE_INFINITY) return;
    this.#timer = afterTimeout(this.#parts.runtime, Math.ceil(delayMs), () => this.check());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
