import { expect, it } from "vitest";
import { growthPercent } from "../../../src/cli/serve/heap-growth.ts";

const MIB = 1024 * 1024;

it.each([
  [20, 4096, 400],
  [100, 4096, 200],
  [300, 4096, 0],
  [40, 256, 0],
])("a heap of %i MiB with a limit of %i MiB grows by %i percent", (used, limit, percent) => {
  expect(growthPercent(used * MIB, limit * MIB)).toBe(percent);
});
