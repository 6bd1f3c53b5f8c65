/**
 * Handshake timeouts that tolerate overload. A timeout spans several event loop turns, so a busy
 * process reads pending input before the timeout fires. This lets a large cluster start all at once
 * on a slow machine.
 */
import type { Runtime, Timer } from "../base/runtime.ts";

/** Minimum number of event loop turns in a timeout. */
const TURNS = 8;
/** Maximum timeout multiplier for a peer that is repeatedly too slow. */
const MOST = 4;

/** Runs `task` after `ms` milliseconds, but no sooner than eight event loop turns from now. */
export function afterTurns(runtime: Pick<Runtime, "after">, ms: number, task: () => void): Timer {
  let turns = 0;
  let timer: Timer;
  const wait = (): void => {
    timer = runtime.after(ms / TURNS, () => {
      if (++turns === TURNS) task();
      else wait();
    });
  };
  wait();
  return { cancel: () => timer.cancel() };
}

/** Returns the timeout multiplier for a peer's next attempt after it has timed out. */
export const longerTimeoutFactor = (timeoutFactor: number): number =>
  Math.min(MOST, timeoutFactor * 2);
