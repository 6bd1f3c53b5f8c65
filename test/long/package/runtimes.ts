// Locates the runtimes in which the package is tested: those in test/packages/runtimes, if
// installed, and the one that runs this test.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";
import { breadth } from "../../breadth.ts";
import type { RunOptions } from "../../system/helpers/harness.ts";
import { requireFound, requirePackages } from "../../system/helpers/programs.ts";

/** The folder in which the runtimes are installed. */
export const RUNTIMES = fileURLToPath(new URL("../../packages/runtimes", import.meta.url));

/** The Node.js versions that the package supports. */
export const NODE_MAJORS = [20, 22, 24, 26] as const;

export type NodeMajor = (typeof NODE_MAJORS)[number];

/** The versions in RUNTIMES. Only the full run installs the others. */
const DEFAULT_MAJORS: readonly NodeMajor[] = [20, 26];

/** A runtime's executable, flags and environment. */
export type Runtime = Required<Pick<RunOptions, "node" | "nodeFlags" | "env">>;

/** Returns the executable of a Node.js version, using the current one if its version matches. */
export function requireNode(context: TestContext, major: NodeMajor): string {
  const running = Number(process.versions.node.split(".")[0]) === major;
  if (running) return process.execPath;
  const path = `node${major}/bin/node`;
  if (DEFAULT_MAJORS.includes(major)) return requireRuntime(context, path);
  return join(requirePackages(context, "runtimes-full"), "node_modules", path);
}

/** Less optimization saves processor time (see test/v8-flags.ts). Breadth runs use the defaults. */
const BUN_ENGINE = breadth<Runtime["env"]>({ BUN_JSC_useFTLJIT: "0", BUN_JSC_useOMGJIT: "0" }, {});

/** The Deno permissions that a node needs, without and with persistence. */
export const NODE_RIGHTS = ["--allow-net", "--allow-read", "--allow-env", "--allow-sys"];
export const DATA_RIGHTS = [...NODE_RIGHTS, "--allow-write"];

/**
 * Returns a runtime that runs a program in Deno with the permissions in `rights` and no remote
 * lookups. `folder` holds Deno's compilation cache.
 */
export function inDeno(context: TestContext, folder: string, rights: readonly string[]): Runtime {
  return {
    node: requireRuntime(context, "@deno/linux-x64-glibc/deno"),
    nodeFlags: ["run", "--no-prompt", "--no-remote", "--cached-only", ...rights],
    env: { DENO_DIR: join(folder, ".deno"), DENO_NO_UPDATE_CHECK: "1" },
  };
}

/** Returns a runtime that runs a program in Bun. */
export function inBun(context: TestContext): Runtime {
  return {
    node: requireRuntime(context, "@oven/bun-linux-x64/bin/bun"),
    nodeFlags: ["--no-install"],
    env: { DO_NOT_TRACK: "1", ...BUN_ENGINE },
  };
}

/** Returns the full path of a file or folder in the runtimes' node_modules. */
export function requireRuntime(context: TestContext, path: string): string {
  const file = join(RUNTIMES, "node_modules", path);
  const advice = `${path} is missing: npm ci --prefix test/packages/runtimes`;
  return requireFound(context, existsSync(file) ? file : undefined, advice);
}
