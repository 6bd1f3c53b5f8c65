/** Implements Runtime (clocks, timers and randomness) for Node.js. */
import { randomFillSync } from "node:crypto";
import { memberTime } from "../../base/application-time.ts";
import { afterAnyTime } from "../../base/long-timer.ts";
import type { ApplicationTime, Runtime, Timer } from "../../base/runtime.ts";
import { afterTurn } from "./after-turn.ts";
import * as real from "./real-time.ts";

/** V8's heap limit includes the young generation, which cannot hold lasting data. */
const MAX_YOUNG_BYTES = 192 * 1024 * 1024;
const MAX_YOUNG_SHARE = 0.25;

const WATCH_CLOCK_MS = 1000;
/** The wall clock time at which monotonic() was 0. It is whole, so that fake durations are exact. */
const ORIGIN_MS = Math.floor(real.performance.timeOrigin);

const fakeNow = (): number | undefined => (real.isDateFake() ? Date.now() : undefined);

/** Reads the globals at each use, because fake timers replace them. */
const application: ApplicationTime = {
  after: (delayMs, task) => afterAnyTime(startGlobal, delayMs, task),
  every(periodMs, task) {
    const clear = globalThis.clearInterval;
    return timer(globalThis.setInterval(task, periodMs), (handle) => {
      clear(handle);
      // The mock timers of Node.js 20 restart an interval that is cleared by its own task.
      if (typeof handle === "object") Reflect.set(handle, "interval", undefined);
    });
  },
  realNow: real.realNow,
  fakeNow,
  fakeMonotonic: () => (real.isDateFake() ? Date.now() - ORIGIN_MS : undefined),
  members: memberTime(fakeNow),
};

export const nodeRuntime: Runtime = {
  now: () => Date.now(),
  monotonic: () => real.performance.now(),
  randomBytes: (length) => randomFillSync(new Uint8Array(length)),
  after: (delayMs, task) => afterAnyTime(start, delayMs, task),
  every,
  endOfTurn: (task) => {
    afterTurn(task);
  },
  nextTurn: (task) => {
    afterTurn(task);
  },
  watchClock: (task) => every(WATCH_CLOCK_MS, task),
  application,
  heap() {
    // Bun does not run on V8, and only imitates these statistics.
    if ("bun" in process.versions) return undefined;
    const heap = process.getBuiltinModule?.("node:v8").getHeapStatistics();
    if (heap === undefined) return undefined;
    const youngBytes = Math.min(heap.heap_size_limit * MAX_YOUNG_SHARE, MAX_YOUNG_BYTES);
    return { usedBytes: heap.used_heap_size, limitBytes: heap.heap_size_limit - youngBytes };
  },
  // The project's tests define this before they load the package.
  invariant: Reflect.get(globalThis, Symbol.for("ringlet.invariant")),
};

function every(periodMs: number, task: () => void): Timer {
  return timer(real.setInterval(task, periodMs), real.clearInterval);
}

const start = (delayMs: number, task: () => void): Timer =>
  timer(real.setTimeout(task, delayMs), real.clearTimeout);

const startGlobal = (delayMs: number, task: () => void): Timer =>
  timer(globalThis.setTimeout(task, delayMs), globalThis.clearTimeout);

function timer<Handle>(handle: Handle, clear: (handle: Handle) => void): Timer {
  return { cancel: () => clear(handle) };
}
