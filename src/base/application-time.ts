/**
 * Supports applications that use fake timers in their tests. Fake time applies to key expiry, to
 * reported times such as TIME and the uptime, and to timeouts that the application has set. All other
 * timers and durations are real, so that no call waits for a fake timer, and no lease is measured
 * with a clock that only this process has.
 */
import type { Follower, MemberTime, Runtime, Timer } from "./runtime.ts";

export type TimeoutRuntime = Pick<Runtime, "after" | "application">;

/** Like Runtime.after(), for a time that a client has given. */
export const afterTimeout = (runtime: TimeoutRuntime, delayMs: number, task: () => void): Timer =>
  (runtime.application ?? runtime).after(delayMs, task);

/** Like afterTimeout(), for a caller that checks the real time itself. Needs fake timers. */
export const afterFakeTime = (
  { application }: Pick<Runtime, "application">,
  delayMs: number,
  task: () => void,
): Timer | undefined =>
  application?.fakeNow() === undefined ? undefined : application.after(delayMs, task);

/** Like Runtime.now(), for comparisons with another process, which does not have the fake time. */
export const realNowOf = (runtime: Pick<Runtime, "now" | "application">): number =>
  runtime.application?.realNow() ?? runtime.now();

/** Like Runtime.monotonic(), but fake under fake timers, so it can go back. */
export const applicationMs = (runtime: Pick<Runtime, "monotonic" | "application">): number =>
  runtime.application?.fakeMonotonic() ?? runtime.monotonic();

/** Returns the uptime of a node in ms. `startedAt` is from applicationMs(). */
export const uptimeMs = (host: { readonly runtime: Runtime; readonly startedAt: number }): number =>
  Math.max(0, applicationMs(host.runtime) - host.startedAt);

/** Returns a follower of the fake monotonic clock. */
export const followFakeTime = ({ application }: Pick<Runtime, "application">): Follower =>
  application === undefined ? (realMs) => realMs : follower(application.fakeMonotonic);

/** Creates the time that the members of one process share. `fakeNow` reads the fake wall clock. */
export function memberTime(fakeNow: () => number | undefined): MemberTime {
  const running = new Set<object>();
  let follow = follower(fakeNow);
  return {
    running,
    join() {
      // A new cluster does not inherit the time of an earlier test.
      if (running.size === 0) follow = follower(fakeNow);
      return (realMs) => follow(realMs);
    },
  };
}

/**
 * Returns a follower of the fake clock `read`. Its time does not go back when a test installs,
 * rewinds or removes fake timers, because stamps and logs are ordered by it.
 */
function follower(read: () => number | undefined): Follower {
  let wasFake = false;
  let lastMs = Number.NEGATIVE_INFINITY;
  let aheadMs = 0;
  return (realMs) => {
    const fakeMs = read();
    const isFake = fakeMs !== undefined;
    const ms = fakeMs ?? realMs;
    if (isFake !== wasFake) aheadMs = 0;
    // The lead is whole, so that fake durations are exact.
    if (isFake || wasFake) aheadMs = Math.max(aheadMs, Math.ceil(lastMs - ms));
    wasFake = isFake;
    lastMs = ms + aheadMs;
    return lastMs;
  };
}
