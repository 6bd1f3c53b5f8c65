// Tests the memory warning of a node whose policy can evict only the keys that have an expiry.
import { expect, it, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";

const LARGE = "x".repeat(40_000);
const WARNING = /has used (8|9)\d% .*--maxmemory .* for keys without an expiry, and cannot evict/;

// The kind of key that takes the memory is always the one with fewer keys.
it.each([
  { options: {}, large: [], small: ["EX", 1000], warns: true },
  { options: { strict: "all" }, large: [], small: ["EX", 1000], warns: true },
  { options: {}, large: ["EX", 1000], small: [], warns: false },
])("counts the memory of the keys without an expiry: %j", async ({ options, ...keys }) => {
  const warn = vi.fn();
  await using node = await createNode({
    ...options,
    listen: false,
    maxmemory: "8mb",
    maxmemoryPolicy: "volatile-lru",
    log: { ...SILENT, warn },
  });
  const field = async (name: string) =>
    new RegExp(`^${name}:(.*)`, "m").exec(await node.execute(["INFO"], { as: "text" }))?.[1];
  await Promise.all(
    Array.from({ length: 400 }, (_, key) => node.execute(["SET", `s${key}`, 1, ...keys.small])),
  );
  for (let key = 0; key < 178; key++) await node.execute(["SET", key, LARGE, ...keys.large]);
  expect(Number(await field("used_memory"))).toBeGreaterThan(0.82 * 8 * 2 ** 20);
  expect(await field("evicted_keys")).toBe("0");
  if (keys.warns) {
    await expect.poll(() => field("memory_warning")).toMatch(WARNING);
    await expect.poll(() => String(warn.mock.calls)).toMatch(WARNING);
  } else {
    // Each INFO continues the scan that measures the keys.
    for (let step = 0; step < 20; step++) expect(await field("memory_warning")).toBeUndefined();
  }
});
