// Yields to the event loop.

import type { Runtime } from "./runtime.ts";

export type Turns = Pick<Runtime, "after" | "nextTurn">;

/** Calls `task` after all input received so far has been handled. */
export function inNextTurn(runtime: Turns, task: () => void): void {
  if (runtime.nextTurn === undefined) runtime.after(0, task);
  else runtime.nextTurn(task);
}

/** Resolves after all input received so far has been handled. */
export const nextTurn = (runtime: Turns): Promise<void> =>
  new Promise((resolve) => inNextTurn(runtime, resolve));
