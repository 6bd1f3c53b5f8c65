/** Calls application listeners so that an exception in one listener does not affect the others. */

/**
 * Calls every listener that is currently in `listeners`. An exception surfaces as an unhandled
 * rejection after all listeners have run.
 */
export function callEach<Args extends readonly unknown[]>(
  listeners: Iterable<(...args: Args) => void>,
  ...args: Args
): void {
  for (const listener of [...listeners]) {
    try {
      listener(...args);
    } catch (error) {
      throwLater(error);
    }
  }
}

/** Reports an error as an unhandled rejection, without interrupting the caller. */
export function throwLater(error: unknown): void {
  void Promise.reject(error);
}
