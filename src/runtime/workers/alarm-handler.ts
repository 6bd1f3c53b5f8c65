/**
 * Follows the runs of an application's own alarm(). The platform reports no alarm during a run, and an
 * alarm that is set then replaces the retry of that run, should it fail.
 */

/** The platform gives up after this many retries. */
const MAX_RETRIES = 6;

type Handler = (info?: { readonly retryCount?: number }) => unknown;

export class AlarmHandler {
  /** Called once after the current run, unless the platform will retry that run. */
  afterRun: (() => Promise<void>) | undefined;
  #runs = 0;

  get isRunning(): boolean {
    return this.#runs !== 0;
  }

  /** Puts a wrapper around the method alarm() of `instance`. */
  follow(instance: object): void {
    const handler = this;
    const prototype: { alarm: Handler } = Object.getPrototypeOf(instance);
    function alarm(this: unknown, ...args: Parameters<Handler>): Promise<unknown> {
      const isLastTry = (args[0]?.retryCount ?? 0) >= MAX_RETRIES;
      return handler.#run(() => prototype.alarm.apply(this, args), isLastTry);
    }
    Object.defineProperty(instance, "alarm", { value: alarm, writable: true, configurable: true });
  }

  async #run(task: () => unknown, isLastTry: boolean): Promise<unknown> {
    let isOver = isLastTry;
    this.#runs++;
    try {
      const result = await task();
      isOver = true;
      return result;
    } finally {
      this.#runs--;
      const { afterRun } = this;
      this.afterRun = undefined;
      if (isOver) await afterRun?.();
    }
  }
}
