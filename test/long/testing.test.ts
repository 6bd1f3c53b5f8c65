// Runs the behaviour of ringlet/testing, in test/long/testing/, in Jest.
// testing-examples.test.ts runs the manual's tests in Vitest and in the test runner of Node.js.
import { expect, it } from "vitest";
import { FIXTURES, type JestCase, runNode, testInJest } from "./testing/runners.ts";

it.for<JestCase>([{ jest: 30, environment: "jsdom", ioredis: 5 }])(
  "ringlet/testing works in Jest $jest, in $environment, with ioredis $ioredis",
  testInJest,
);

it("ringlet/testing names the flag that stops it from loading", async () => {
  const args = ["--no-experimental-require-module", "-e", 'require("ringlet/testing")'];
  await expect(runNode(FIXTURES, args)).rejects.toThrow(/without --no-exp[\s\S]*TESTING_RUNTIME/);
});
