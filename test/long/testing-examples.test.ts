// Runs the examples of docs/library/testing.md with their test runners.
import { join } from "node:path";
import { expect, it } from "vitest";
import { jestArgs, ROOT, runNode, VITEST } from "./testing/runners.ts";

const EXAMPLES = join(ROOT, "examples/testing");

it("docs/library/testing.md: a test with the runner of Node.js", async () => {
  expect(await runNode(EXAMPLES, ["--test", "node.test.mjs"])).toMatch(/^(#|ℹ) pass 1$/m);
});

it("docs/library/testing.md: a test with a node on a port", async () => {
  const output = await runNode(EXAMPLES, ["--test", "port.test.mjs"], { mayConnect: true });
  expect(output).toMatch(/^(#|ℹ) pass 1$/m);
});

it("docs/library/testing.md: tests with Vitest", async () => {
  // The configuration of this repository is for its own tests.
  const args = [...VITEST, "--config", "vitest.config.mjs"];
  expect(await runNode(EXAMPLES, args)).toMatch(/Tests .*2 passed/);
});

it("docs/library/testing.md: tests with Jest", async (context) => {
  expect(await runNode(join(EXAMPLES, "jest"), jestArgs(context, 30))).toMatch(/Tests: +2 passed/);
});
