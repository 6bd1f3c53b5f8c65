/**
 * Decides what follows the fake timers of an application's tests: expiry, and the timeouts that a
 * client has given with a command. All other timers and durations are real, so that no call waits
 * for a fake timer, and no lease is measured with a clock that only this process has.
 */
import type { Runtime, Timer } from "./runtime.ts";

export type TimeoutRuntime = Pick<Runtime, "after" | "application">;

/** Like Runtime.after(), for a time that a client has given. */
export const afterTimeout = (runtime: TimeoutRuntime, delayMs: number, task: () => void): Timer =>
  (runtime.application ?? runtime).after(delayMs, task);

/** Converts the reading of a real clock to the time that the application expects. */
export type Follower = (realMs: number) => number;

/**
 * Returns a follower of the fake wall clock or monotonic clock. Its time does not go back when a
 * test installs, rewinds or removes fake timers, because stamps and logs are ordered by it.
 */
export function followFakeTime(
  { application }: Pick<Runtime, "application">,
  clock: "fakeNow" | "fakeMonotonic",
): Follower {
  if (application === undefined) return (realMs) => realMs;
  const read = application[clock];
  let wasFake = false;
  let lastMs = Number.NEGATIVE_INFINITY;
  let aheadMs = 0;
  return (realMs) => {
    const fakeMs = read();
    const isFake = fakeMs !== undefined;
    const ms = fakeMs ?? realMs;
    if (isFake !== wasFake) aheadMs = 0;
    if (isFake || wasFake) aheadMs = Math.max(aheadMs, lastMs - ms);
    wasFake = isFake;
    lastMs = ms + aheadMs;
    return lastMs;
  };
}
