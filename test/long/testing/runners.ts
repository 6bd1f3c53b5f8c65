// Starts test runners in child processes. Each must exit by itself, and fails if it opens a socket.
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, type TestContext } from "vitest";
import { requirePackages } from "../../system/helpers/programs.ts";
import { CHILD_FLAGS } from "../../v8-flags.ts";
import { requireRuntime } from "../package/runtimes.ts";

export const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
export const FIXTURES = join(ROOT, "test/long/testing");
export const VITEST = [join(ROOT, "node_modules/vitest/vitest.mjs"), "run"];

/** A runner that hangs is stopped before the test times out, so that its output is shown. */
const RUNNER_TIMEOUT_MS = 110_000;

/** Runs Node.js, and resolves to its output. Rejects with the output if the exit code is not 0. */
export async function runNode(
  cwd: string,
  args: readonly string[],
  { mayConnect = false, node = process.execPath } = {},
): Promise<string> {
  // Pass on nothing of the runner that runs this test.
  const env = {
    PATH: process.env.PATH,
    HOME: process.env.HOME,
    NO_COLOR: "1",
    NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
    NODE_OPTIONS: mayConnect ? "" : `--require ${JSON.stringify(join(FIXTURES, "no-sockets.cjs"))}`,
  };
  const flags = node === process.execPath ? CHILD_FLAGS : [];
  const { stdout, stderr } = await promisify(execFile)(node, [...flags, ...args], {
    cwd,
    env,
    timeout: RUNNER_TIMEOUT_MS,
  }).catch((error) => {
    throw new Error(error.stdout + error.stderr);
  });
  return stdout + stderr;
}

/** Returns the node_modules with the current packages, or with Jest 29 and ioredis 4. */
const packagesOf = (context: TestContext, areOld: boolean): string =>
  join(requirePackages(context, areOld ? "test-runners-full" : "test-runners"), "node_modules");

/** Returns the arguments that start a version of Jest. */
export function jestArgs(context: TestContext, version: 29 | 30): string[] {
  const jest =
    version === 30
      ? requireRuntime(context, "jest/bin/jest.js")
      : join(packagesOf(context, true), "jest/bin/jest.js");
  const cache = mkdtempSync(join(tmpdir(), "ringlet-jest-"));
  context.onTestFinished(() => rmSync(cache, { recursive: true, force: true }));
  return [jest, "--runInBand", "--cacheDirectory", cache, "--testTimeout", "120000"];
}

/** Returns the folder with the packages of node-redis 4. */
const nodeRedis4 = (context: TestContext): string =>
  join(requirePackages(context, "redis-libraries"), "node_modules/redis-om/node_modules");

export interface JestCase {
  readonly jest: 29 | 30;
  readonly environment: "node" | "jsdom";
  /** With ioredis 4, node-redis is version 4 too. */
  readonly ioredis: 4 | 5 | 6;
}

/** Runs the Jest files of this folder without transforms. */
export async function testInJest({ jest, environment, ioredis }: JestCase, context: TestContext) {
  const jsdom = join(
    packagesOf(context, jest === 29),
    `jest-environment-jsdom${jest === 30 ? 30 : ""}`,
  );
  const other = join(
    packagesOf(context, ioredis === 4),
    `ioredis${ioredis === 4 ? 4 : ""}`,
    "built/index.js",
  );
  const config = {
    rootDir: FIXTURES,
    testMatch: ["**/*.jest.cjs"],
    transform: {},
    testEnvironment: environment === "jsdom" ? jsdom : "node",
    moduleNameMapper: {
      ...(ioredis !== 6 && { "^ioredis/built/index.js$": other }),
      ...(ioredis === 4 && { "^(redis|@redis/client)(/.*)?$": join(nodeRedis4(context), "$1$2") }),
    },
  };
  const args = [...jestArgs(context, jest), "--config", JSON.stringify(config)];
  const output = await runNode(FIXTURES, args);
  expect(output).toMatch(/Tests: +(\d+) passed, \1 total/);
  expect(output).toMatch(/Test Suites: 4 passed/);
  expect(output).not.toMatch(/console\.|Warning/);
}
