// Serializes tasks that have a key in common, in the order of their arrival. All other tasks run
// concurrently.

import { latin1 } from "../../base/latin1.ts";

export class KeyOrder {
  /** The last unfinished task for each key. */
  readonly #last = new Map<string, Promise<unknown>>();

  /**
   * Runs `work` after all earlier tasks on any of its keys have finished. If there are none, `work`
   * starts within this call.
   */
  run<T>(keys: readonly Uint8Array[], work: () => Promise<T>): Promise<T> {
    const names = keys.map((key) => latin1(key));
    const before = names.flatMap((name) => this.#last.get(name) ?? []);
    const done = before.length === 0 ? work() : Promise.all(before).then(work);
    const over = done.then(
      () => {},
      () => {},
    );
    for (const name of names) this.#last.set(name, over);
    void over.then(() => {
      for (const name of names) if (this.#last.get(name) === over) this.#last.delete(name);
    });
    return done;
  }
}
