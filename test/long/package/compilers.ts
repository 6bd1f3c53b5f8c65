// The supported TypeScript compilers, which test/packages/compilers pins.
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { requirePackages } from "../../system/helpers/programs.ts";
import { WORKER_FLAGS } from "../../v8-flags.ts";
import { TSC } from "./tsc.ts";

export const COMPILERS = ["oldest", "newest"] as const;

/** Version 7.0 is the last one that uses src/runtime/workers/inherited-before-7-1.ts. */
export type Compiler = (typeof COMPILERS)[number] | "7.0";

/** Returns the folder of a package in test/packages/compilers. */
export function compilersPackage(context: TestContext, name: string): string {
  return join(requirePackages(context, "compilers"), "node_modules", name);
}

/** Runs a compiler in `cwd`, and returns its errors. */
export function typeErrors(
  context: TestContext,
  compiler: Compiler,
  cwd: string,
  args: readonly string[],
): string {
  const [, ...nativeFlags] = TSC;
  const tsc = compilersPackage(context, `typescript-${compiler}/bin/tsc`);
  const start = compiler === "oldest" ? [...WORKER_FLAGS, tsc] : [tsc, ...nativeFlags];
  // This skips only the declarations that come with the compiler.
  const flags = ["--noEmit", "--strict", "--skipDefaultLibCheck"];
  const result = spawnSync(process.execPath, [...start, ...flags, ...args], { cwd });
  return result.status === 0 ? "" : `tsc failed:\n${result.stdout}${result.stderr}`;
}
