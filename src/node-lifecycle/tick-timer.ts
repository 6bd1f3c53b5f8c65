/**
 * Decides when a node runs its periodic maintenance: every TICK_MS while there is work, and
 * otherwise only at the next deadline.
 */
import type { PauseDetector } from "../base/pause-detector.ts";
import type { Runtime, Timer } from "../base/runtime.ts";

/** The interval of periodic maintenance (expiry, compaction, limits), in ms. */
export const TICK_MS = 100;
/** How often a sleeping node checks the clock, in ms, if the runtime has no watchClock(). */
const WATCH_MS = 60_000;

/** Returns how many ms may pass without a round of maintenance. This may be 0 or Infinity. */
export type IdleMs = () => number;

export interface TickTimerParts {
  readonly runtime: Runtime;
  /** Is notified when the regular rounds stop and start, because a sleep is not a pause. */
  readonly pauses: PauseDetector;
  readonly tick: () => void;
  /** Called after each round. If undefined, the node never sleeps. */
  readonly idleMs: IdleMs | undefined;
}

export class TickTimer {
  /** The number of times that the regular rounds have stopped. */
  sleeps = 0;
  readonly #parts: TickTimerParts;
  #timer: Timer | undefined;
  #watch: Timer | undefined;
  /** The end of the sleep, in ms since the epoch. Undefined while the node is awake. */
  #wakeAt: number | undefined;
  #hasTicked = false;
  #isClosed = false;

  constructor(parts: TickTimerParts) {
    // The rounds of a node that may sleep expire keys, so they follow fake timers. Those of a member
    // or a proxy also retry and time out requests.
    const { runtime, idleMs } = parts;
    const timers = idleMs && runtime.application;
    this.#parts = timers ? { ...parts, runtime: { ...runtime, ...timers } } : parts;
    this.#repeat();
    if (parts.idleMs !== undefined) this.#watch = parts.runtime.watchClock?.(() => this.#check());
  }

  /** Resumes the regular rounds, starting in TICK_MS. Returns true if the node was asleep. */
  wake(): boolean {
    if (this.#wakeAt === undefined || this.#isClosed) return false;
    this.#repeat();
    this.#parts.pauses.start(this.#parts.runtime.monotonic());
    return true;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#watch?.cancel();
  }

  #repeat(): void {
    this.#timer?.cancel();
    this.#wakeAt = undefined;
    this.#timer = this.#parts.runtime.every(TICK_MS, () => this.#round());
  }

  #round(): void {
    const { runtime, tick, idleMs } = this.#parts;
    this.#hasTicked = true;
    tick();
    const delayMs = idleMs?.() ?? 0;
    if (this.#isClosed) return;
    if (delayMs <= TICK_MS) {
      this.wake();
      return;
    }
    this.#timer?.cancel();
    this.sleeps++;
    this.#parts.pauses.stop();
    this.#wakeAt = runtime.now() + delayMs;
    this.#timer = runtime.after(delayMs, () => {
      this.#timer = undefined;
      this.#round();
    });
    this.#watch ??= runtime.every(WATCH_MS, () => this.#check());
  }

  /**
   * Runs a round that is overdue. Timers ignore a jump of the wall clock and may stop while the
   * machine is suspended. A fake timer is lost when a test returns to real timers.
   */
  #check(): void {
    const wakeAt = this.#wakeAt;
    const isOverdue = wakeAt === undefined ? !this.#hasTicked : this.#parts.runtime.now() >= wakeAt;
    if (isOverdue) {
      this.#repeat();
      this.#round();
    }
    this.#hasTicked = false;
  }
}
