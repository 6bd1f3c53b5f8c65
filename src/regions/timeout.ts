/** Limits the wait for another region. */
import type { Runtime } from "../base/runtime.ts";

/** Settles as `work` does, or rejects after `timeoutMs`. The work is not cancelled. */
export function withTimeout<T>(
  runtime: Pick<Runtime, "after">,
  timeoutMs: number,
  work: Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const expire = () => reject(new Error(`no answer within ${timeoutMs / 1000} s`));
    const timer = runtime.after(timeoutMs, expire);
    work.finally(() => timer.cancel()).then(resolve, reject);
  });
}
