/** Implements Runtime (clocks, timers and randomness) with standard web APIs. */
import type { ApplicationTime, Runtime } from "../../base/runtime.ts";
import { applicationTime } from "../node/fake-timers.ts";
import { performance } from "./real-time.ts";
import { webTimers } from "./web-timers.ts";

type WebRuntime = Omit<Runtime, "endOfTurn"> & { readonly application: ApplicationTime };

export const webRuntime: WebRuntime = /* @__PURE__ */ createRuntime();

function createRuntime(): WebRuntime {
  return {
    ...webTimers,
    now: () => Date.now(),
    randomBytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
    application: applicationTime(performance),
  };
}
