import { expect, it } from "vitest";
import { FullCollections, growthPercent } from "../../../src/cli/serve/heap-growth.ts";

const MIB = 1024 * 1024;

it.each([
  [20, 4096, 400],
  [100, 4096, 200],
  [300, 4096, 0],
  [40, 256, 0],
])("a heap of %i MiB with a limit of %i MiB grows by %i percent", (used, limit, percent) => {
  expect(growthPercent(used * MIB, limit * MIB)).toBe(percent);
});

it.each([
  { load: "an idle process", seconds: [1, 8, 9, 10], now: 10, areFrequent: false },
  { load: "a light load", seconds: [0, 20, 40, 60, 80, 100], now: 100, areFrequent: false },
  { load: "a heavy load", seconds: [1, 2, 3, 4, 5], now: 5, areFrequent: true },
  { load: "a lasting load", seconds: [1, 2, 3, 4, 5, 50, 100], now: 150, areFrequent: true },
  { load: "a load that has ended", seconds: [1, 2, 3, 4, 5, 70], now: 70, areFrequent: false },
])("the full collections of $load are frequent: $areFrequent", ({ seconds, now, areFrequent }) => {
  const collections = new FullCollections();
  for (const second of seconds) collections.add(second * 1000);
  expect(collections.areFrequent(now * 1000)).toBe(areFrequent);
});

it.each([
  [1000, 400],
  [100, 200],
  [30, 0],
])("a container with %i MiB free lets a heap of 20 MiB grow by %i percent", (free, percent) => {
  expect(growthPercent(20 * MIB, 4096 * MIB, free * MIB)).toBe(percent);
});
