/**
 * Calls a task when the event loop has looked at all sockets. It is setImmediate() as it was when the package was loaded: a test of the program may put
 * fake timers in its place later, and clients would wait for their replies until it moves these on. Browsers and Workers, which have none,
 * can load this file all the same.
 */
export const afterTurn: (task: () => void) => unknown = globalThis.setImmediate;
