import { expect, it } from "vitest";
import { Slowness, STABLE_MS } from "../../../src/base/slowness.ts";

/** Returns a function that observes two of three members for a time, and lists the slow ones. */
function judge(hasWork = (_: string) => true) {
  const slowness = new Slowness<string>();
  return (forMs: number, delays: { a: number; b: number }) => {
    for (let ms = 0; ms < forMs; ms += 100)
      slowness.observe(new Map(Object.entries(delays)), 1, 100, hasWork);
    return ["a", "b"].filter((id) => slowness.isSlow(id));
  };
}

const HEALTHY = { a: 1, b: 1 };

it.each([
  { a: 15, b: 0.1 },
  { a: 900, b: 300 },
])("finds no member slow at $a ms and $b ms", (delays) => {
  expect(judge()(60_000, delays)).toEqual([]);
});

it("doubles the stable period when a member becomes slow again", () => {
  const observe = judge();
  for (const periodMs of [STABLE_MS, 2 * STABLE_MS]) {
    expect(observe(1400, { a: 300, b: 1 })).toEqual([]);
    expect(observe(100, { a: 300, b: 1 })).toEqual(["a"]);
    expect(observe(periodMs, HEALTHY)).toEqual(["a"]);
    expect(observe(3000, HEALTHY)).toEqual([]);
  }
});

it("keeps a verdict for ten minutes if the others become as slow", () => {
  const observe = judge();
  observe(5000, { a: 300, b: 1 });
  expect(observe(590_000, { a: 300, b: 300 })).toEqual(["a"]);
  expect(observe(20_000, { a: 300, b: 300 })).toEqual([]);
});

it("changes no verdict while the lag follows the work", () => {
  const observe = judge();
  expect(observe(2000, { a: 100, b: 1 })).toEqual(["a"]);
  expect(observe(300_000, { a: 1, b: 120 })).toEqual(["a"]);
  expect(observe(40_000, HEALTHY)).toEqual([]);
});

it("does not blame the work if the member that recovered had none", () => {
  const observe = judge((id) => id === "b");
  expect(observe(2000, { a: 100, b: 1 })).toEqual(["a"]);
  expect(observe(1500, { a: 1, b: 120 })).toEqual(["a", "b"]);
});

it("finds a second member slow if it lags long after the first, which then returns early", () => {
  const observe = judge();
  observe(10_000, { a: 100, b: 1 });
  expect(observe(1500, { a: 1, b: 100 })).toEqual(["a", "b"]);
  expect(observe(5000, { a: 1, b: 100 })).toEqual(["b"]);
});
