// Runs the behaviour of ringlet/testing in Vitest, and in further versions of Jest, ioredis and Node.js.
import { expect, it } from "vitest";
import { requireNode } from "./package/runtimes.ts";
import { FIXTURES, type JestCase, runNode, testInJest, VITEST } from "./testing/runners.ts";

it.for<JestCase>([
  { jest: 30, environment: "node", ioredis: 6 },
  { jest: 29, environment: "node", ioredis: 4 },
  { jest: 30, environment: "jsdom", ioredis: 6 },
  { jest: 29, environment: "jsdom", ioredis: 5 },
])("ringlet/testing works in Jest $jest, in $environment, with ioredis $ioredis", testInJest);

it("ringlet/testing works in Vitest", async () => {
  const output = await runNode(FIXTURES, [...VITEST, "--config", "vitest.config.mjs"]);
  expect(output).toMatch(/Tests +(\d+) passed \(\1\)/);
});

it.for([22, 24, 26] as const)("ringlet/testing works in Node.js %i", async (major, context) => {
  const node = requireNode(context, major);
  const output = await runNode(FIXTURES, ["--test", "behaviour.node.mjs"], { node });
  expect(output).toMatch(/^(#|ℹ) pass \d\d$/m);
});
