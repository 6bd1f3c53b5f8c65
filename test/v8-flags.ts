// V8 flags that save processor time in tests. Test processes run much code for a short time, so with
// the defaults they spend up to a quarter of their time in the optimizing compiler.
import { breadth } from "./breadth.ts";

const MAJOR = Number.parseInt(process.versions.node, 10);
const IS_NODE_20 = MAJOR === 20;

/**
 * Makes V8 optimize a function only after it has run this many bytes of bytecode. Later versions of
 * Node.js do not have the flag.
 */
const optimizeAfter = (bytes: number) => (IS_NODE_20 ? [`--interrupt-budget=${bytes}`] : []);

/**
 * Without these flags, the memory of each new kernel causes a full garbage collection. Node.js does
 * not start with an unknown flag, so they are listed for each version.
 */
const FEWER_COLLECTIONS: Record<string, readonly string[]> = {
  24: ["--external-memory-accounted-in-global-limit"],
  26: ["--external-memory-accounted-in-global-limit", "--external-memory-max-growing-factor=4"],
};

/** The tests use all cores, so the garbage collector's threads would only add work. */
const NO_COLLECTOR_THREADS = "--single-threaded-gc";

const COMMON = [NO_COLLECTOR_THREADS, "--no-turbo-inlining", "--no-flush-bytecode"];

/** The flags of Vitest's workers. */
export const WORKER_FLAGS = [
  ...COMMON,
  ...optimizeAfter(200_000),
  "--min-semi-space-size=32",
  "--max-semi-space-size=32",
  "--initial-old-space-size=256",
  "--no-memory-reducer",
  ...(FEWER_COLLECTIONS[MAJOR] ?? []),
];

/**
 * Makes full collections rare in Vitest's workers, which retain much from earlier files. It is set
 * before each file, because a server that runs in the worker may have changed it.
 */
export const WORKER_HEAP_GROWTH = "--heap-growing-percent=400";

/**
 * The flags of processes that tests start with process.execPath. They keep the default heap sizes,
 * because tests measure their memory. Breadth runs use no flags, as users do.
 *
 * With a flag for the compiler, V8 rejects the compiled code that Node.js ships for its own modules,
 * which slows down every start. That is worth it only on Node.js 20, which has no cheaper tier below
 * the optimizing compiler.
 */
export const CHILD_FLAGS = breadth(
  IS_NODE_20 ? [...COMMON, ...optimizeAfter(1_000_000)] : [NO_COLLECTOR_THREADS],
  [],
);
