/** Implements Runtime (clocks, timers and randomness) for Node.js. */
import { randomFillSync } from "node:crypto";
import { memberTime } from "../../base/application-time.ts";
import type { Crc32 } from "../../base/crc32.ts";
import { afterAnyTime } from "../../base/long-timer.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { afterTurn } from "./after-turn.ts";
import { applicationTime, fakeNow, timerOf } from "./fake-timers.ts";
import { processBuffers } from "./process-buffers.ts";
import * as real from "./real-time.ts";

/** V8's heap limit includes the young generation, which cannot hold lasting data. */
const MAX_YOUNG_BYTES = 192 * 1024 * 1024;
const MAX_YOUNG_SHARE = 0.25;

export const WATCH_CLOCK_MS = 1000;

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
  application: { ...applicationTime(real.performance), members: memberTime(fakeNow) },
  heap() {
    // Bun does not run on V8, and only imitates these statistics.
    if ("bun" in process.versions) return undefined;
    const heap = process.getBuiltinModule("node:v8").getHeapStatistics();
    const youngBytes = Math.min(heap.heap_size_limit * MAX_YOUNG_SHARE, MAX_YOUNG_BYTES);
    return { usedBytes: heap.used_heap_size, limitBytes: heap.heap_size_limit - youngBytes };
  },
  crc32: crc32OnFirstUse(),
  buffers: processBuffers(),
  // The project's tests define this before they load the package.
  invariant: Reflect.get(globalThis, Symbol.for("ringlet.invariant")),
};

function crc32OnFirstUse(): Crc32 {
  let loaded: Crc32 | undefined;
  return (bytes, previous = 0) => {
    loaded ??= process.getBuiltinModule("node:zlib").crc32;
    return loaded(bytes, previous);
  };
}

function every(periodMs: number, task: () => void): Timer {
  return timerOf(real.setInterval(task, periodMs), real.clearInterval);
}

const start = (delayMs: number, task: () => void): Timer =>
  timerOf(real.setTimeout(task, delayMs), real.clearTimeout);
