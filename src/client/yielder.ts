/**
 * Lets timers and I/O run during a loop of awaited calls. An in-process node answers in a microtask,
 * so such a loop would never return to the event loop, and heartbeats and lease renewals would stop.
 *
 * Only the settling of promises is delayed, never a command, so commands run in the same order.
 */
import type { Runtime } from "../base/runtime.ts";

/** After calls have held the event loop for this many ms, their results wait for its next turn. */
const SLICE_MS = 3;
/** Slices begin at most this often, in ms, so that calls that wait for I/O cause few extra turns. */
const MIN_GAP_MS = 1;

export class Yielder {
  readonly #runtime: Pick<Runtime, "monotonic" | "nextTurn">;
  /** The start of the latest slice, on the monotonic clock. */
  #since = Number.NEGATIVE_INFINITY;
  /** True if the event loop has not turned since then. */
  #isInSlice = false;
  #delayed: { readonly settle: (outcome: unknown) => void; readonly outcome: unknown }[] = [];

  /** The runtime must have nextTurn(), because after() may be a fake timer. */
  constructor(runtime: Pick<Runtime, "monotonic" | "nextTurn">) {
    this.#runtime = runtime;
  }

  /** Calls `settle` now or in the next turn, and in either case after those of earlier calls. */
  settle(settle: (outcome: unknown) => void, outcome: unknown): void {
    if (this.#delayed.length !== 0 || this.#isUsedUp()) this.#delayed.push({ settle, outcome });
    else settle(outcome);
  }

  #isUsedUp(): boolean {
    const now = this.#runtime.monotonic();
    // The clock steps back when a test installs or removes fake timers.
    const elapsedMs = Math.abs(now - this.#since);
    if (this.#isInSlice) return elapsedMs >= SLICE_MS;
    if (elapsedMs >= MIN_GAP_MS) {
      this.#since = now;
      this.#isInSlice = true;
      this.#runtime.nextTurn!(this.#turned);
    }
    return false;
  }

  readonly #turned = (): void => {
    const delayed = this.#delayed;
    this.#isInSlice = false;
    this.#delayed = [];
    for (const { settle, outcome } of delayed) settle(outcome);
  };
}
