/**
 * Connects the code of a test file with the nodes. Jest runs each file in a sandbox that cannot load
 * ES modules, and in jsdom it lacks many globals. The nodes therefore run outside the sandbox, where
 * their code is loaded once for all files. Only bytes and the test's clock pass between the two.
 */
import { createRequire } from "node:module";
import { runInThisContext } from "node:vm";
import { RingletError } from "../base/errors.ts";
import type { TestNodes } from "./test-nodes.ts";

/** The nodes belong to the file's global object, so that they survive jest.resetModules(). */
const NODES = Symbol.for("ringlet.testing.nodes");

/** Returns the nodes of the current test file. Throws RingletError TESTING_RUNTIME. */
export function nodesOfFile(): TestNodes {
  const holder = globalThis as { [NODES]?: () => TestNodes };
  if (holder[NODES] === undefined) {
    const loaded = requireOutside("./testing-nodes.js") as typeof import("./test-nodes.ts");
    const jest = jestOf(createRequire(import.meta.url));
    const nodes = new loaded.TestNodes(
      { globals: globalThis, isOver: () => jest?.isEnvironmentTornDown?.() === true },
      () => requireOutside("./testing-commands.js") as never,
    );
    Object.defineProperty(holder, NODES, { value: () => nodes, configurable: true });
  }
  return holder[NODES]!();
}

/**
 * Returns the path of a package's file, as the module `from` would find it. An alias for the name
 * of the package does not match a file in it.
 */
export function findFile(file: string, from = import.meta.url): string | undefined {
  try {
    return createRequire(from).resolve(file);
  } catch {
    return undefined;
  }
}

/** Loads a file of a real client package, even if the test has replaced the package. */
export function requireActual(path: string): unknown {
  const require = createRequire(import.meta.url);
  return (jestOf(require)?.requireActual ?? require)(path);
}

/** Throws RingletError TESTING_NO_CLIENT for the package `name`. */
export function noClient(name: string): never {
  throw new RingletError(
    "TESTING_NO_CLIENT",
    `ringlet/testing runs the real ${name}, version 4 or later, and cannot find it: npm install --save-dev ${name}`,
  );
}

interface Jest {
  requireActual(path: string): unknown;
  /** Since Jest 29.5. */
  isEnvironmentTornDown?(): boolean;
}

function jestOf(require: NodeJS.Require): Jest | undefined {
  if (outside() === globalThis) return undefined;
  try {
    // Jest provides this module itself, whether or not it is installed.
    return require("@jest/globals").jest;
  } catch {
    return undefined;
  }
}

/** Returns the global object of the process, which is not that of a sandbox. */
export const outside = (): typeof globalThis => runInThisContext("globalThis");

/** Loads a file of dist/lib/ with the loader of Node.js, instead of the runner's. */
function requireOutside(file: string): unknown {
  const { process } = outside();
  if (process.getBuiltinModule === undefined || process.features.require_module === false) {
    throw new RingletError(
      "TESTING_RUNTIME",
      `ringlet/testing needs require() for ES modules, which is off in this Node.js ${process.versions.node}: use 20.19, 22.12 or later, without --no-experimental-require-module`,
    );
  }
  return process.getBuiltinModule("node:module").createRequire(import.meta.url)(file);
}
