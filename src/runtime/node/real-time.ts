/**
 * Timers and clocks that ignore the fake timers of an application's tests, whether these were
 * installed before or after this module was loaded. Use them instead of the globals.
 */
import { performance } from "node:perf_hooks";
import * as timers from "node:timers";
import { scheduler } from "node:timers/promises";
import type { Timer } from "../../base/runtime.ts";
import { afterTurn, isFake } from "./after-turn.ts";
import { realTimeOf, schedulerTimer, type WaitOptions, waitWith } from "./fake-timers.ts";

/** Fake timers replace the global, but leave this object unchanged. */
export { performance };

export interface RealTimer {
  /** Lets the process exit before the timer has fired. Call it right after starting the timer. */
  unref(): RealTimer;
  /** Reverses unref(), and may start the timer again. */
  ref(): RealTimer;
}

interface RealTimers {
  setTimeout(task: () => void, delayMs: number): RealTimer;
  setInterval(task: () => void, periodMs: number): RealTimer;
  clearTimeout(timer: RealTimer | undefined): void;
  clearInterval(timer: RealTimer | undefined): void;
}

export const { setTimeout, setInterval, clearTimeout, clearInterval } = realTimers();

/** Like setTimeout() of node:timers/promises. */
export async function sleep<T = void>(ms: number, value?: T, options?: WaitOptions): Promise<T> {
  await waitWith(scheduler, ms, options);
  return value as T;
}

/** Resolves after the event loop has polled all sockets. */
export const nextTurn = (): Promise<void> => new Promise((resolve) => afterTurn(resolve));

/** Returns the real time in ms since the Unix epoch. */
export const realNow = (): number => realTimeOf(performance);

/** Returns the functions of node:timers, or substitutes if these are already fake. */
function realTimers(): RealTimers {
  const all = [timers.setTimeout, timers.setInterval, timers.clearTimeout, timers.clearInterval];
  if (!all.some(isFake)) return timers as RealTimers;
  const clear = (timer: RealTimer | undefined) => (timer as SleepTimer | undefined)?.cancel();
  return {
    setTimeout: (task, delayMs) => new SleepTimer(task, delayMs, false),
    setInterval: (task, periodMs) => new SleepTimer(task, periodMs, true),
    clearTimeout: clear,
    clearInterval: clear,
  };
}

/** A timer that is built on the scheduler. */
class SleepTimer implements RealTimer {
  readonly #start: (ref: boolean) => Timer;
  #timer: Timer;

  constructor(task: () => void, delayMs: number, repeats: boolean) {
    this.#start = (ref) => schedulerTimer(scheduler, delayMs, task, repeats, ref);
    this.#timer = this.#start(true);
  }

  unref(): this {
    return this.#restart(false);
  }

  ref(): this {
    return this.#restart(true);
  }

  #restart(ref: boolean): this {
    this.cancel();
    this.#timer = this.#start(ref);
    return this;
  }

  cancel(): void {
    this.#timer.cancel();
  }
}
