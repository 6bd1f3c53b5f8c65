/** Implements Runtime (clocks, timers and randomness) for Node.js. */
import { randomFillSync } from "node:crypto";
import { afterAnyTime } from "../../base/long-timer.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { afterTurn } from "./after-turn.ts";

export const nodeRuntime: Runtime = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  randomBytes: (length) => randomFillSync(new Uint8Array(length)),
  after: (delayMs, task) => afterAnyTime(start, delayMs, task),
  every: (periodMs, task) => timer(setInterval(task, periodMs), clearInterval),
  endOfTurn: (task) => {
    afterTurn(task);
  },
  nextTurn: (task) => {
    afterTurn(task);
  },
  heap() {
    // Bun does not run on V8, and only imitates these statistics.
    if ("bun" in process.versions) return undefined;
    const heap = process.getBuiltinModule?.("node:v8").getHeapStatistics();
    return heap && { usedBytes: heap.used_heap_size, limitBytes: heap.heap_size_limit };
  },
};

const start = (delayMs: number, task: () => void): Timer =>
  timer(setTimeout(task, delayMs), clearTimeout);

function timer(handle: NodeJS.Timeout, clear: (handle: NodeJS.Timeout) => void): Timer {
  return { cancel: () => clear(handle) };
}
