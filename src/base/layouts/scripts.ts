// How the host drives scripts.wasm (assembly/scripts/).

/** The kinds of code that start() runs. See run.ts. */
export const WAY = { script: 0, libraryFunction: 1, library: 2 } as const;

/** The flags of a command that a script calls. `ofHost` means that the host must run it. */
export const CALL_FLAG = { ofHost: 1, plain: 2, writes: 4, grows: 8, slow: 16 } as const;

/** The reasons for rejecting a function of a library. */
export const REFUSED = { known: 1, badName: 2 } as const;

/** The pseudo-indexes of Lua's C API. */
export const LUA_INDEX = { registry: -10000, globals: -10002 } as const;
