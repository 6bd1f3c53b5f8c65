/** The timers of webRuntime, for clients, whose bundles should not include the rest of it. */
import { afterAnyTime } from "../../base/long-timer.ts";
import type { Runtime } from "../../base/runtime.ts";
import { performance, realTimer } from "./real-time.ts";

export const webTimers: Pick<Runtime, "monotonic" | "after" | "every"> = {
  monotonic: () => performance.now(),
  after: (delayMs, task) => afterAnyTime(realTimer, delayMs, task),
  every: (periodMs, task) => realTimer(periodMs, task, true),
};
