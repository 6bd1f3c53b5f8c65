// Preserves the order of writes when some of them wait for an asynchronous schema.

/**
 * Starts operations in the order of their calls, even if some of them must wait for their input.
 */
export class CallOrder {
  /** Settles when all queued operations have started. Undefined if the queue is empty. */
  #last: Promise<void> | undefined;

  /**
   * Calls `start` with the resolved value of `needed`. The call is synchronous if there is nothing
   * to wait for.
   */
  run<T, R>(needed: T | Promise<T>, start: (needed: T) => Promise<R>): Promise<R> {
    if (!(needed instanceof Promise) && this.#last === undefined) return start(needed);
    // Avoid an unhandled rejection. An early rejection is reported when the operation's turn comes.
    if (needed instanceof Promise) needed.catch(() => {});
    // The result is wrapped in an object, so that the queue does not wait for the operation to
    // finish.
    const started = this.#start(this.#last, needed, start);
    const settle = () => {
      if (this.#last === last) this.#last = undefined;
    };
    const last = started.then(settle, settle);
    this.#last = last;
    return started.then(({ result }) => result);
  }

  async #start<T, R>(
    before: Promise<void> | undefined,
    needed: T | Promise<T>,
    start: (needed: T) => Promise<R>,
  ): Promise<{ readonly result: Promise<R> }> {
    await before;
    return { result: start(await needed) };
  }
}
