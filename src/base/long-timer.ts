/**
 * Timers of any duration. Native timers hold only 31 bits of milliseconds, and fire immediately if
 * the delay is longer.
 */
import type { Timer } from "./runtime.ts";

/** The longest delay of a timer in browsers and Node.js, in ms (24.8 days). */
export const LONGEST_TIMER_MS = 2 ** 31 - 1;

/**
 * Calls `task` once after `delayMs`, by chaining timers from `start`. A delay of Infinity never
 * fires.
 */
export function afterAnyTime(
  start: (delayMs: number, task: () => void) => Timer,
  delayMs: number,
  task: () => void,
): Timer {
  if (delayMs === Number.POSITIVE_INFINITY) return NEVER;
  if (!(delayMs > LONGEST_TIMER_MS)) return start(delayMs, task);
  let leftMs = delayMs;
  let timer: Timer;
  const wait = (): void => {
    const partMs = Math.min(leftMs, LONGEST_TIMER_MS);
    leftMs -= partMs;
    timer = start(partMs, leftMs > 0 ? wait : task);
  };
  wait();
  return { cancel: () => timer.cancel() };
}

const NEVER: Timer = { cancel: () => {} };
