/**
 * Runs a task after the event loop has polled all sockets, even if an application's tests use fake
 * timers, which would otherwise stall replies to clients. Browsers and Workers can load this file
 * even without setImmediate().
 */
export const afterTurn: (task: () => void) => unknown = /* @__PURE__ */ realSetImmediate();

/** Captures setImmediate() before fake timers replace it, or returns a substitute if they have. */
function realSetImmediate(): (task: () => void) => unknown {
  const current = globalThis.setImmediate;
  if (typeof current !== "function" || !isFake(current)) return current;
  // Fake timers also replace the functions of node:timers, but not scheduler.yield().
  const scheduler = globalThis.process?.getBuiltinModule?.("node:timers/promises").scheduler;
  return scheduler === undefined ? current : (task) => scheduler.yield().then(task);
}

/** Recognizes the fakes of Vitest, Jest and Sinon, Jest's legacy fakes, and those of node:test. */
export function isFake(timer: { readonly name: string }): boolean {
  return "clock" in timer || "mock" in timer || timer.name.startsWith("bound #");
}
