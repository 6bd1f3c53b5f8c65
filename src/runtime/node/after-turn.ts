/**
 * Runs a task after the event loop has polled all sockets. setImmediate() is captured at load time,
 * because an application's tests may install fake timers later, which would stall replies to
 * clients. Browsers and Workers can load this file even without setImmediate().
 */
export const afterTurn: (task: () => void) => unknown = globalThis.setImmediate;
