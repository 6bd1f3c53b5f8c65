// Runs works on keys one after the other where they have a key in common, in the order in which
// they came, and all others at once.

import { latin1 } from "../../base/latin1.ts";

export class KeyOrder {
  /** The last work on each key that is under way. */
  readonly #last = new Map<string, Promise<unknown>>();

  /**
   * Runs `work` when all that came before on some of its keys is over: at once, within this call,
   * where nothing is.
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
