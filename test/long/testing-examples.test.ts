// Runs the examples of docs/testing.md with their test runners. Each must exit by itself, which
// shows that the node released everything.
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { RUNTIMES, requireRuntime } from "./package/runtimes.ts";

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const EXAMPLES = join(ROOT, "examples/testing");

async function runTests(folder: string, args: readonly string[]): Promise<string> {
  // Nothing of the runner that runs this test.
  const env = { PATH: process.env.PATH, HOME: process.env.HOME };
  const { stdout, stderr } = await run(process.execPath, args, { cwd: folder, env });
  return stdout + stderr;
}

it("docs/testing.md: a test with the runner of Node.js", async () => {
  expect(await runTests(EXAMPLES, ["--test", "node.test.mjs"])).toMatch(/^(#|ℹ) pass 1$/m);
});

it("docs/testing.md: a test with Vitest", async () => {
  const vitest = join(ROOT, "node_modules/vitest/vitest.mjs");
  // The configuration of this repository is for its own tests.
  const args = [vitest, "run", "--config", "vitest.config.mjs"];
  expect(await runTests(EXAMPLES, args)).toMatch(/Tests .*1 passed/);
});

it("docs/testing.md: tests with Jest", async (context) => {
  requireRuntime(context, "jest");
  const cache = mkdtempSync(join(tmpdir(), "ringlet-jest-"));
  onTestFinished(() => rmSync(cache, { recursive: true, force: true }));
  const jest = join(RUNTIMES, "node_modules/jest/bin/jest.js");
  const args = [jest, "--runInBand", "--cacheDirectory", cache];
  expect(await runTests(join(EXAMPLES, "jest"), args)).toMatch(/Tests: +1 passed/);
});
