/** Implements Runtime (clocks, timers and randomness) with standard web APIs. */
import { afterAnyTime } from "../../base/long-timer.ts";
import type { ApplicationTime, Runtime } from "../../base/runtime.ts";
import { applicationTime } from "../node/fake-timers.ts";
import { performance, realTimer } from "./real-time.ts";

export const webRuntime: Omit<Runtime, "endOfTurn"> & { readonly application: ApplicationTime } = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  randomBytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  after: (delayMs, task) => afterAnyTime(realTimer, delayMs, task),
  every: (periodMs, task) => realTimer(periodMs, task, true),
  application: /* @__PURE__ */ applicationTime(performance),
};
