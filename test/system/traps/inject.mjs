// Makes kernels trap on demand. Import it before a node starts, or preload it with --import.
//
// With TRAP_ON set, the export TRAP_IN traps when its input contains that text.

/** Decides before each call into a kernel whether that call traps. */
export const injection = { shouldTrap: (_name, _args, _kernel) => false };

const OUT_OF_BOUNDS = 0xfffffff0;
const { get } = Object.getOwnPropertyDescriptor(WebAssembly.Instance.prototype, "exports");

Object.defineProperty(WebAssembly.Instance.prototype, "exports", {
  get() {
    const kernel = get.call(this);
    if (!("hostChanged" in kernel)) return kernel;
    const inject =
      (name, call) =>
      (...args) => {
        if (injection.shouldTrap(name, args, kernel)) kernel.entryLength(OUT_OF_BOUNDS, 64);
        return call(...args);
      };
    // The Lua module imports the functions for nested commands, and needs the originals.
    const isInjected = (name, member) =>
      typeof member === "function" && !/^(nested|ranLength)/.test(name);
    return Object.fromEntries(
      Object.entries(kernel).map(([name, member]) => [
        name,
        isInjected(name, member) ? inject(name, member) : member,
      ]),
    );
  },
});

/** Returns the start and end of the input for each export. */
const INPUT = {
  feed: (_context, _connection, at, length) => [at, at + length],
  hostFind: (_database, at, length) => [at, at + length],
  restoreFrames: (at, end) => [at, end],
};

const { TRAP_ON, TRAP_IN } = process.env;
if (TRAP_ON !== undefined) {
  injection.shouldTrap = (name, args, { memory }) => {
    if (name !== TRAP_IN) return false;
    const [from, to] = INPUT[name](...args);
    return Buffer.from(memory.buffer, from, to - from).includes(TRAP_ON);
  };
}
