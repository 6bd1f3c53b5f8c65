/**
 * Recognizes and follows the fake timers of an application's tests. The runtimes of Node.js and the
 * web share this file, so it imports no `node:` module.
 */
import { afterAnyTime } from "../../base/long-timer.ts";
import type { ApplicationTime, Timer } from "../../base/runtime.ts";

interface RealClock {
  readonly timeOrigin: number;
  now(): number;
}

/** Returns the application's time. It reads the globals at each use, because fakes replace them. */
export const applicationTime = (clock: RealClock): ApplicationTime => ({
  after: afterApplicationTime,
  every(periodMs, task) {
    const clear = clearWith("clearInterval");
    return timerOf(globalThis.setInterval(task, periodMs), (handle) => {
      clear(handle);
      // The mock timers of Node.js 20 restart an interval that is cleared by its own task.
      if (typeof handle === "object") Reflect.set(handle, "interval", undefined);
    });
  },
  realNow: () => realTimeOf(clock),
  fakeNow,
  // The origin is whole, so that fake durations are exact.
  fakeMonotonic: () => (isDateFake() ? Date.now() - Math.floor(clock.timeOrigin) : undefined),
});

/** Returns the fake time in ms since the Unix epoch, or undefined while the time is real. */
export const fakeNow = (): number | undefined => (isDateFake() ? Date.now() : undefined);

/** Returns the real time in ms since the Unix epoch. */
export const realTimeOf = (clock: RealClock): number =>
  isDateFake() ? Math.floor(clock.timeOrigin + clock.now()) : Date.now();

export const timerOf = <Handle>(handle: Handle, clear: (handle: Handle) => void): Timer => ({
  cancel: () => clear(handle),
});

export interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
  readonly ref?: boolean;
}

/** The `scheduler` of node:timers/promises, which is real even if the timers of Node.js are not. */
interface Scheduler {
  wait(ms: number): Promise<void>;
}

export function waitWith(scheduler: Scheduler, ms: number, options?: WaitOptions): Promise<void> {
  // The mock timers of node:test hide this method with a property of the instance.
  const { wait = scheduler.wait } = Object.getPrototypeOf(scheduler);
  return wait.call(scheduler, ms, options);
}

/** Starts a timer that is built on waitWith(). If `ref` is false, it lets the process exit. */
export function schedulerTimer(
  scheduler: Scheduler,
  delayMs: number,
  task: () => void,
  repeats: boolean,
  ref = true,
): Timer {
  const aborter = new AbortController();
  const { signal } = aborter;
  const start = () => waitWith(scheduler, delayMs, { signal, ref }).then(fire, () => {});
  const fire = (): void => {
    if (signal.aborted) return;
    if (repeats) start();
    task();
  };
  start();
  return { cancel: () => aborter.abort() };
}

const startGlobal = (delayMs: number, task: () => void): Timer =>
  timerOf(globalThis.setTimeout(task, delayMs), clearWith("clearTimeout"));

/** Returns a function that clears a timer of the present globals, also after they are replaced. */
function clearWith(name: "clearTimeout" | "clearInterval") {
  const clear = globalThis[name];
  return (handle: ReturnType<typeof globalThis.setTimeout>): void => {
    // After a reset, the mock timers of node:test would lose another timer instead of this one.
    if (clear === globalThis[name] || !clear.name.startsWith("bound #")) clear(handle);
  };
}

/** Recognizes the Date of Vitest, Jest and Sinon, of node:test, and of vi.setSystemTime() alone. */
const looksFake = (): boolean => "clock" in Date || "isMock" in Date || Date.name === "MockDate";
const realDate = /* @__PURE__ */ looksFake() ? undefined : Date;

const isDateFake = (): boolean => Date !== realDate && looksFake();

/** Starts a timer of the application, which is fake under fake timers. */
export function afterApplicationTime(delayMs: number, task: () => void): Timer {
  return afterAnyTime(startGlobal, delayMs, task);
}
