/**
 * How long the other side of a connection may take before there is a session, in turns of this process: where that has too much to do, what has come
 * is read before its time is over. So a large cluster that starts at once on a slow machine comes up.
 */
import type { Runtime, Timer } from "../base/runtime.ts";

/** Turns that a time has at least. */
const TURNS = 8;
/** How much longer the time of a peer gets at most that has been too slow again and again. */
const MOST = 4;

/** Runs `task` after so many ms, and no sooner than in the eighth turn from now. */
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

/** How many times as long as the limits say a peer gets the next time, when it was too slow with `patience` times. */
export const longerTimeoutFactor = (timeoutFactor: number): number =>
  Math.min(MOST, timeoutFactor * 2);
