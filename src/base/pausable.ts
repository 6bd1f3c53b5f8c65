// Runs long synchronous work in slices between which the event loop runs.

import { nextTurn } from "./next-turn.ts";
import type { Runtime } from "./runtime.ts";

/** Work that yields wherever it may pause, about every millisecond. */
export type Pausable<Result> = Generator<void, Result, void>;

const SLICE_MS = 15;

/** Pauses after each slice. Work that fits into one slice does not wait for the event loop. */
export async function runInSlices<Result>(
  runtime: Pick<Runtime, "after" | "monotonic" | "nextTurn">,
  work: Pausable<Result>,
): Promise<Result> {
  for (;;) {
    const end = runtime.monotonic() + SLICE_MS;
    do {
      const step = work.next();
      if (step.done) return step.value;
    } while (runtime.monotonic() < end);
    await nextTurn(runtime);
  }
}
