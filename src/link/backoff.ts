/** Exponential backoff with full jitter for reconnect attempts. */
import type { Runtime } from "../base/runtime.ts";
import type { LinkLimits } from "./limits.ts";

export type Waits = Pick<LinkLimits, "reconnectMinMs" | "reconnectMaxMs">;

/** A connection that was online for longer than this has proven stable, in ms. */
const STABLE_AFTER_MS = 5000;

export class Backoff {
  readonly #waits: Waits;
  #failures = 0;

  /** The first delay is at most `reconnectMinMs`, and no delay exceeds `reconnectMaxMs`. */
  constructor(waits: Waits) {
    this.#waits = waits;
  }

  /** Returns the next delay, in ms. */
  next(runtime: Pick<Runtime, "randomBytes">): number {
    const { reconnectMinMs, reconnectMaxMs } = this.#waits;
    const most = Math.min(reconnectMaxMs, reconnectMinMs * 2 ** this.#failures);
    if (most < reconnectMaxMs) this.#failures++;
    const data = runtime.randomBytes(4);
    const random = new DataView(data.buffer, data.byteOffset).getUint32(0, true) / 2 ** 32;
    return Math.floor(random * (most + 1));
  }

  /** Restarts from the shortest delay. Call this after a connection has proven stable. */
  reset(): void {
    this.#failures = 0;
  }

  /** Calls reset() and returns true if a connection that was online for `onlineMs` was stable. */
  resetIfStable(onlineMs: number): boolean {
    const wasStable = onlineMs > STABLE_AFTER_MS;
    if (wasStable) this.reset();
    return wasStable;
  }
}
