/** A Runtime whose timers let the process exit. Only its holds keep the process alive. */
import { afterAnyTime, LONGEST_TIMER_MS } from "../../base/long-timer.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { isFake } from "./after-turn.ts";
import { timerOf } from "./fake-timers.ts";
import { nodeRuntime, WATCH_CLOCK_MS } from "./node-runtime.ts";
import * as real from "./real-time.ts";

/** Keeps the process alive while at least one hold is open. */
export class Holds {
  /** The number of holds that have ever been taken. */
  taken = 0;
  #open = 0;
  readonly #timer = real.setInterval(() => {}, LONGEST_TIMER_MS).unref();

  get isEmpty(): boolean {
    return this.#open === 0;
  }

  /** See Runtime.holdProcess(). */
  readonly take = (): Timer => {
    let isOpen = true;
    this.taken++;
    if (this.#open++ === 0) this.#timer.ref();
    return {
      cancel: () => {
        if (isOpen && --this.#open === 0) this.#timer.unref();
        isOpen = false;
      },
    };
  };
}

export function backgroundRuntime(holds: Holds): Runtime {
  const application = nodeRuntime.application!;
  return {
    ...nodeRuntime,
    after,
    every,
    watchClock: (task) => every(WATCH_CLOCK_MS, task),
    holdProcess: holds.take,
    application: {
      ...application,
      // Fake timers never keep a process alive.
      after: (delayMs, task) => (areTimersFake() ? application.after : after)(delayMs, task),
      every: (periodMs, task) => (areTimersFake() ? application.every : every)(periodMs, task),
    },
  };
}

const areTimersFake = (): boolean => [globalThis.setTimeout, globalThis.setInterval].some(isFake);

const after: Runtime["after"] = (delayMs, task) => afterAnyTime(start, delayMs, task);

const start = (delayMs: number, task: () => void): Timer =>
  timerOf(real.setTimeout(task, delayMs).unref(), real.clearTimeout);

const every = (periodMs: number, task: () => void): Timer =>
  timerOf(real.setInterval(task, periodMs).unref(), real.clearInterval);
