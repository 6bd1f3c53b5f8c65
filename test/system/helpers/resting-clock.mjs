// Saves the processor time of Lua scripts that only pass the time. A script reads the clock all the
// time, so the clock sleeps now and then. The script blocks the event loop for just as long.
import { performance } from "node:perf_hooks";

/** The clock rests only after this many readings in one synchronous run. */
const MIN_READINGS = 200;
/** A node takes a gap of 20 ms in a script for a stall, so the rests are short. */
const [WORK_MS, REST_MS] = [0.5, 5];
const PRELOAD = "?preload";

/** The options of a process whose clock rests. */
export const WITH_RESTING_CLOCK = { nodeFlags: ["--import", import.meta.url + PRELOAD] };

/** Makes the clock of this process rest. Returns a function that ends that. */
export function restClock() {
  const now = performance.now.bind(performance);
  const cell = new Int32Array(new SharedArrayBuffer(4));
  let readings = 0;
  let restedAt = 0;
  const reset = () => {
    readings = 0;
  };
  performance.now = () => {
    if (readings++ === 0) queueMicrotask(reset);
    if (readings > MIN_READINGS && now() - restedAt > WORK_MS) {
      Atomics.wait(cell, 0, 0, REST_MS);
      restedAt = now();
    }
    return now();
  };
  return () => void delete performance.now;
}

if (import.meta.url.endsWith(PRELOAD)) restClock();
