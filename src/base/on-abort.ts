// Lets any number of operations wait for one AbortSignal. Node.js warns of a memory leak when a signal
// has more than ten listeners, so all operations share one.

/** The signal holds the operations' listeners, because a module may have no state. */
const LISTENERS = Symbol.for("ringlet.abortListeners");

type SharedSignal = AbortSignal & { [LISTENERS]?: Listeners | undefined };

class Listeners extends Set<() => void> {
  readonly callAll = (): void => {
    for (const listener of this) listener();
    this.clear();
  };
}

/** Like addEventListener(): calls `listener` when the signal is aborted, but not if it already is. */
export function onAbort(signal: SharedSignal | undefined, listener: () => void): void {
  if (signal === undefined || signal.aborted) return;
  if (signal[LISTENERS] === undefined) {
    Object.defineProperty(signal, LISTENERS, { value: new Listeners() });
  }
  const listeners = signal[LISTENERS]!;
  if (listeners.size === 0) signal.addEventListener("abort", listeners.callAll, { once: true });
  listeners.add(listener);
}

/** Removes a listener of onAbort(). */
export function offAbort(signal: SharedSignal | undefined, listener: () => void): void {
  const listeners = signal?.[LISTENERS];
  if (listeners?.delete(listener) && listeners.size === 0) {
    signal!.removeEventListener("abort", listeners.callAll);
  }
}
