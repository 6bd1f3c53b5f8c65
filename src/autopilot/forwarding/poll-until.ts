/** Waits for a condition that depends on many connections. */
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";

const INTERVAL_MS = 10;

/** Resolves when `isDone` returns true, or after `timeoutMs`. */
export async function pollUntil(
  runtime: Runtime,
  timeoutMs: number,
  isDone: () => boolean,
): Promise<void> {
  const endsAt = runtime.monotonic() + timeoutMs;
  while (!isDone() && runtime.monotonic() < endsAt) {
    await sleep(runtime, INTERVAL_MS);
  }
}
