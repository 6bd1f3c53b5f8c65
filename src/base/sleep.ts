/** Waiting in runtime-neutral code. */
import type { Runtime } from "./runtime.ts";

/** Resolves after at least `delayMs`, on the timers of `runtime`. */
export const sleep = (runtime: Pick<Runtime, "after">, delayMs: number): Promise<void> =>
  new Promise((resolve) => runtime.after(delayMs, resolve));
