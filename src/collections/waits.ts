/** Tracks the callers that wait for a condition on a collection. */

import { holding } from "../base/holding.ts";
import { offAbort, onAbort } from "../base/on-abort.ts";
import type { Hosted, WaitOptions } from "../group/state/hosted.ts";
import type { Machine } from "../group/state/machine.ts";
import { abortError } from "./collection-error.ts";

export class Waits {
  readonly #waiting = new Set<() => void>();
  readonly #hosted: Pick<Hosted<Machine>, "holdProcess">;
  #isClosed = false;

  constructor(hosted: Pick<Hosted<Machine>, "holdProcess">) {
    this.#hosted = hosted;
  }

  /**
   * Resolves with "met" as soon as `isMet` returns true, or with "closed" if the collection closes
   * first. Rejects with COLLECTION_ABORTED.
   */
  until(isMet: () => boolean, { signal }: WaitOptions = {}): Promise<"met" | "closed"> {
    const wait = new Promise<"met" | "closed">((resolve, reject) => {
      const end = () => {
        this.#waiting.delete(check);
        offAbort(signal, abort);
      };
      const abort = () => {
        end();
        reject(abortError({ cause: signal?.reason }));
      };
      const check = () => {
        try {
          if (!this.#isClosed && !isMet()) return;
        } catch (error) {
          end();
          reject(error);
          return;
        }
        end();
        resolve(this.#isClosed ? "closed" : "met");
      };
      if (signal?.aborted) return abort();
      onAbort(signal, abort);
      this.#waiting.add(check);
      check();
    });
    return holding(this.#hosted, wait);
  }

  /** Evaluates all conditions again. Call it whenever something may have changed. */
  check(): void {
    for (const check of [...this.#waiting]) check();
  }

  close(): void {
    this.#isClosed = true;
    this.check();
  }
}
