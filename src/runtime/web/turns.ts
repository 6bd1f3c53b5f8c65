/** Schedules work for a later turn of the event loop, on any runtime. */
import { afterTurn } from "../node/after-turn.ts";
import { realTimer } from "./real-time.ts";

/**
 * Returns an implementation of Runtime.nextTurn(). It uses no timers, which browsers delay in a
 * hidden tab by up to a minute.
 */
export function turnScheduler(): (task: () => void) => void {
  // An open MessageChannel would keep a Node.js process alive.
  if (typeof afterTurn === "function") return (task) => void afterTurn(task);
  const tasks: (() => void)[] = [];
  const channel = new MessageChannel();
  channel.port1.addEventListener("message", () => tasks.shift()!());
  channel.port1.start();
  return (task) => {
    tasks.push(task);
    channel.port2.postMessage(0);
  };
}

/** Resolves in a later turn of the event loop. */
export const laterTurn = (): Promise<void> => new Promise((resolve) => turnScheduler()(resolve));

/** Resolves after `delayMs` of real time. */
export const sleep = (delayMs: number): Promise<void> =>
  new Promise((resolve) => realTimer(delayMs, resolve));
