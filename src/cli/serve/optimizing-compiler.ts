// Delays TurboFan, the last tier of V8's compilers, on a standalone server. Its requests pass few
// functions, which the tier below, Maglev, runs as fast unless the server is saturated. Compiling them
// again would add a third to the processor time after a start. A cluster member runs much more code
// for a request, and gains more from TurboFan than it costs. The flag applies to the whole process, so
// embedded nodes never set it.

const FLAG = "--invocation-count-for-turbofan";
/** V8's default is 3,000. A saturated server reaches this number within a second. */
const INVOCATIONS = 40_000;
/** The first Node.js version with Maglev. Without it, the delay would leave hot code unoptimized. */
const FIRST_MAJOR = 24;

/** Leaves the flag as it is if the command line of Node.js sets it. */
export function delayOptimizingCompiler(): void {
  const { versions, execArgv } = process;
  if ("bun" in versions || "deno" in versions) return;
  if (Number.parseInt(versions.node, 10) < FIRST_MAJOR) return;
  if (execArgv.some((word) => word.replaceAll("_", "-").startsWith(FLAG))) return;
  process.getBuiltinModule("node:v8").setFlagsFromString(`${FLAG}=${INVOCATIONS}`);
}
