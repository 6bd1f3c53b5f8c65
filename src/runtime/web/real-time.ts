/**
 * Timers and a clock that ignore the fake timers of an application's tests, on any runtime. Use them
 * instead of the globals. Without fake timers, they are the globals.
 */
import type { Timer } from "../../base/runtime.ts";
import { isFake } from "../node/after-turn.ts";
import { schedulerTimer, timerOf } from "../node/fake-timers.ts";

type Globals = typeof globalThis;

/** Returns a global, or the original that the fakes of Vitest, Jest and Sinon store on their clock. */
export function unfaked<Name extends keyof Globals>(name: Name): Globals[Name] {
  const current = Reflect.get(globalThis, name) as { clock?: Record<string, unknown> } | undefined;
  return (current?.clock?.[`_${name}`] ?? current) as Globals[Name];
}

/** Fake timers replace the global, but leave this object unchanged. */
export const performance: Globals["performance"] = /* @__PURE__ */ unfaked("performance");

/** Like setTimeout(), or like setInterval() if `repeats` is true. */
export function realTimer(delayMs: number, task: () => void, repeats = false): Timer {
  const set = unfaked(repeats ? "setInterval" : "setTimeout");
  // The mock timers of node:test and Jest's legacy fakes do not expose the original.
  const scheduler =
    isFake(set) && globalThis.process?.getBuiltinModule?.("node:timers/promises").scheduler;
  if (scheduler) return schedulerTimer(scheduler, delayMs, task, repeats);
  return timerOf(set(task, delayMs), unfaked(repeats ? "clearInterval" : "clearTimeout"));
}
