/**
 * Timers and clocks that ignore the fake timers of an application's tests, whether these were
 * installed before or after this module was loaded. Use them instead of the globals.
 */
import { performance } from "node:perf_hooks";
import * as timers from "node:timers";
import { scheduler } from "node:timers/promises";
import { afterTurn, isFake } from "./after-turn.ts";

/** Fake timers replace the global, but leave this object unchanged. */
export { performance };

export interface RealTimer {
  /** Lets the process exit before the timer has fired. Call it right after starting the timer. */
  unref(): RealTimer;
}

interface RealTimers {
  setTimeout(task: () => void, delayMs: number): RealTimer;
  setInterval(task: () => void, periodMs: number): RealTimer;
  clearTimeout(timer: RealTimer | undefined): void;
  clearInterval(timer: RealTimer | undefined): void;
}

interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
  readonly ref?: boolean;
}

export const { setTimeout, setInterval, clearTimeout, clearInterval } = realTimers();

/** Like setTimeout() of node:timers/promises. */
export async function sleep<T = void>(ms: number, value?: T, options?: WaitOptions): Promise<T> {
  // The mock timers of node:test hide this method with a property of the instance.
  const { wait = scheduler.wait } = Object.getPrototypeOf(scheduler);
  await wait.call(scheduler, ms, options);
  return value as T;
}

/** Resolves after the event loop has polled all sockets. */
export const nextTurn = (): Promise<void> => new Promise((resolve) => afterTurn(resolve));

/** Recognizes the Date of Vitest, Jest and Sinon, of node:test, and of vi.setSystemTime() alone. */
const looksFake = (): boolean => "clock" in Date || "isMock" in Date || Date.name === "MockDate";
const realDate = looksFake() ? undefined : Date;

export const isDateFake = (): boolean => Date !== realDate && looksFake();

/** Returns the real time in ms since the Unix epoch. */
export const realNow = (): number =>
  isDateFake() ? Math.floor(performance.timeOrigin + performance.now()) : Date.now();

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

/** A timer that is built on sleep(). */
class SleepTimer implements RealTimer {
  readonly #task: () => void;
  readonly #delayMs: number;
  readonly #repeats: boolean;
  #aborter = new AbortController();

  constructor(task: () => void, delayMs: number, repeats: boolean) {
    this.#task = task;
    this.#delayMs = delayMs;
    this.#repeats = repeats;
    this.#start({ signal: this.#aborter.signal });
  }

  unref(): this {
    this.cancel();
    this.#aborter = new AbortController();
    this.#start({ signal: this.#aborter.signal, ref: false });
    return this;
  }

  cancel(): void {
    this.#aborter.abort();
  }

  #start(options: WaitOptions): void {
    const fire = () => {
      if (options.signal!.aborted) return;
      if (this.#repeats) this.#start(options);
      this.#task();
    };
    sleep(this.#delayMs, undefined, options).then(fire, () => {});
  }
}
