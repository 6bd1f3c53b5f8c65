/** Keeps the process alive while the application waits for a promise. See Runtime.holdProcess(). */
import type { Runtime } from "./runtime.ts";

/** Returns a promise that settles like `work`. */
export function holding<T>(runtime: Pick<Runtime, "holdProcess">, work: Promise<T>): Promise<T> {
  const hold = runtime.holdProcess?.();
  return hold === undefined ? work : work.finally(() => hold.cancel());
}
