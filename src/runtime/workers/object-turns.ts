/**
 * Schedules the tasks that a node defers to a later turn, such as storing a batch of writes.
 *
 * blockConcurrencyWhile() holds back the timers that were set before it began, and workerd runs
 * timers in order, so it can hold back all later timers too. A command in its callback would wait
 * until the platform resets the object. During that callback, tasks therefore run as microtasks.
 */
import { unfaked } from "../web/real-time.ts";
import type { ObjectState } from "./platform.ts";

export type Defer = (task: () => void) => void;

export const deferWithTimer: Defer = (task) => void unfaked("setImmediate")(task);

/** Wraps blockConcurrencyWhile() of `state`, because the platform does not report its calls. */
export function objectTurns(state: ObjectState): Defer {
  const block = state.blockConcurrencyWhile?.bind(state);
  if (block === undefined) return deferWithTimer;
  const pending = new Set<() => void>();
  let blockingCallbacks = 0;
  const value = (callback: () => unknown) =>
    block(async () => {
      blockingCallbacks++;
      for (const run of pending) deferWithMicrotask(run);
      try {
        return await callback();
      } finally {
        blockingCallbacks--;
      }
    });
  Reflect.defineProperty(state, "blockConcurrencyWhile", {
    value,
    configurable: true,
    writable: true,
  });
  return (task) => {
    if (blockingCallbacks > 0) return deferWithMicrotask(task);
    const run = () => {
      if (pending.delete(run)) task();
    };
    pending.add(run);
    deferWithTimer(run);
  };
}

/** Fake timers can replace queueMicrotask(). */
const deferWithMicrotask: Defer = (task) => void Promise.resolve().then(task);
