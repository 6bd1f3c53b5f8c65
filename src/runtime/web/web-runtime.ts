/** Implements Runtime (clocks, timers and randomness) with standard web APIs. */
import { afterAnyTime } from "../../base/long-timer.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";

export const webRuntime: Omit<Runtime, "endOfTurn"> = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  randomBytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  after: (delayMs, task) => afterAnyTime(start, delayMs, task),
  every: (periodMs, task) => {
    const timer = setInterval(task, periodMs);
    return { cancel: () => clearInterval(timer) };
  },
};

function start(delayMs: number, task: () => void): Timer {
  const timer = setTimeout(task, delayMs);
  return { cancel: () => clearTimeout(timer) };
}
