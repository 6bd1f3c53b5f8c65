/**
 * Follows the runs of an application's own alarm(). The platform reports no alarm during a run, and an
 * alarm that is set then replaces the retry of that run, should it fail. In a region, each run also
 * does Ringlet's work, whether or not the application calls `super`.
 */
import type { ObjectStorage } from "./platform.ts";

/** The platform gives up after this many retries. */
const MAX_RETRIES = 6;

type Handler = (info?: { readonly retryCount?: number }) => unknown;

export type Alarms = Pick<ObjectStorage, "getAlarm" | "setAlarm" | "deleteAlarm">;

/** The side of Ringlet in an object whose alarm serves both Ringlet and the application. */
export interface AlarmSharer {
  /** Does Ringlet's work for an alarm, if it has any. */
  alarmIfNeeded(): Promise<void>;
  /** The application's view of the alarm. */
  readonly ofApplication: Alarms;
  /** Resolves to false if the application's alarm is set for later. */
  beginRun(): Promise<boolean>;
  endRun(): Promise<void>;
}

export interface Sharing {
  readonly storage: Alarms;
  readonly sharer: () => AlarmSharer;
}

export class AlarmHandler {
  /** Called once after the current run, unless the platform will retry that run. */
  afterRun: (() => Promise<void>) | undefined;
  /** The platform's own methods, once the application calls those of the AlarmSharer instead. */
  platform: Alarms | undefined;
  readonly #sharing: Sharing | undefined;
  #runs = 0;
  #hasCalledSuper = false;

  constructor(sharing?: Sharing) {
    this.#sharing = sharing;
  }

  /** Records that Ringlet's alarm() was called during the current run. */
  noteSuperCall(): void {
    this.#hasCalledSuper = true;
  }

  get isRunning(): boolean {
    return this.#runs !== 0;
  }

  /** Puts a wrapper around the method alarm() of `instance`. */
  follow(instance: object): void {
    const prototype: { alarm: Handler } = Object.getPrototypeOf(instance);
    const alarm = this.wrap(function (this: unknown, ...args) {
      return prototype.alarm.apply(this, args);
    });
    Object.defineProperty(instance, "alarm", { value: alarm, writable: true, configurable: true });
  }

  /** Returns the function that the platform calls instead of the application's handler. */
  wrap(own: Handler): Handler {
    const handler = this;
    if (this.#sharing !== undefined) this.platform ??= share(this.#sharing);
    return function (this: unknown, ...args) {
      const isLastTry = (args[0]?.retryCount ?? 0) >= MAX_RETRIES;
      const task = () => own.apply(this, args);
      const sharing = handler.#sharing;
      // A handler that replaces another one may call it.
      if (sharing === undefined || handler.isRunning) return handler.#run(task, isLastTry);
      return handler.#runShared(sharing, task, isLastTry);
    };
  }

  async #runShared({ sharer }: Sharing, task: () => unknown, isLastTry: boolean): Promise<unknown> {
    const isDue = await sharer().beginRun();
    this.#hasCalledSuper = false;
    const both = async () => {
      try {
        return isDue ? await task() : undefined;
      } finally {
        try {
          if (!this.#hasCalledSuper) await sharer().alarmIfNeeded();
        } finally {
          await sharer().endRun();
        }
      }
    };
    return isDue ? this.#run(both, isLastTry) : both();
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

/** Redirects the application's calls of the alarm methods. Returns the original methods. */
function share({ storage, sharer }: Sharing): Alarms {
  const platform: Record<string, unknown> = {};
  for (const name of ["getAlarm", "setAlarm", "deleteAlarm"] as const) {
    platform[name] = storage[name].bind(storage);
    Reflect.set(storage, name, (time: number) => sharer().ofApplication[name](time));
  }
  return platform as Alarms;
}
