// Yields to the event loop, so that clients are served while a snapshot is read, sent or applied.

import type { Runtime } from "../base/runtime.ts";
import { sleep } from "../base/sleep.ts";

/** Bytes to process before yielding. */
export const TURN_BYTES = 256 * 1024;

/** Resolves in a later turn of the event loop. */
export function nextTurn(runtime: Pick<Runtime, "after">): Promise<void> {
  return sleep(runtime, 0);
}
