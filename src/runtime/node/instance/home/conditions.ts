/** Waits for conditions without polling. */
import { nodeRuntime } from "../../node-runtime.ts";

export class Conditions {
  readonly #checks = new Set<() => void>();

  /** Call this after every change that a condition may depend on. */
  check(): void {
    for (const check of this.#checks) check();
  }

  /** Resolves when `isMet` returns true, or after `timeoutMs`. */
  until(isMet: () => boolean, timeoutMs?: number): Promise<void> {
    if (isMet()) return Promise.resolve();
    return new Promise((resolve) => {
      const end = () => {
        timer?.cancel();
        this.#checks.delete(check);
        resolve();
      };
      const check = () => isMet() && end();
      const timer = timeoutMs === undefined ? undefined : nodeRuntime.after(timeoutMs, end);
      this.#checks.add(check);
    });
  }
}
