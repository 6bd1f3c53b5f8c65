// Sets when V8 compiles a function with TurboFan, its last tier. The flag applies to the whole
// process, so an embedded node never sets it.

const FLAG = "--invocation-count-for-turbofan";
/** The calls of a function before it is compiled. V8's default is 16,000 in Node.js 26. */
const INVOCATIONS = {
  /**
   * A request passes few functions, which the tier below, Maglev, runs as fast unless the server is
   * saturated. A saturated server reaches this number within a second.
   */
  standalone: 40_000,
  /**
   * A write passes hundreds of short functions, which take a quarter less time once TurboFan has
   * inlined them. They are compiled in the background during the first seconds of load.
   */
  member: 2000,
} as const;
/** The first Node.js version with Maglev. Without it, a delay would leave hot code unoptimized. */
const FIRST_MAJOR = 24;

/** Leaves the flag as it is if the command line of Node.js sets it. */
export function scheduleOptimizingCompiler(server: keyof typeof INVOCATIONS): void {
  const { versions, execArgv } = process;
  if ("bun" in versions || "deno" in versions) return;
  if (Number.parseInt(versions.node, 10) < FIRST_MAJOR) return;
  if (execArgv.some((word) => word.replaceAll("_", "-").startsWith(FLAG))) return;
  process.getBuiltinModule("node:v8").setFlagsFromString(`${FLAG}=${INVOCATIONS[server]}`);
}
