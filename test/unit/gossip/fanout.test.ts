/** Tests to how many members an update is forwarded. */
import { expect, it } from "vitest";
import { Draw } from "../../../src/gossip/draw.ts";
import { defaultFanout, fanoutOf } from "../../../src/gossip/fanout.ts";

it.each([
  ["sqrt", 0, 0],
  ["sqrt", 1, 1],
  ["sqrt", 3, 1],
  ["sqrt", 4, 2],
  ["sqrt", 100, 10],
  ["sqrt", 1000, 31],
  [5, 1000, 5],
  [5, 3, 3],
  [5, 0, 0],
  ["unbounded", 32, 32],
] as const)("a fan-out of %s among %i others is %i", (fanout, peers, count) => {
  expect(fanoutOf(fanout, peers)).toBe(count);
});

it("the default fan-out is unbounded up to 32 members, and the square root above that", () => {
  expect([10, 32, 33, 1000].map(defaultFanout)).toEqual(["unbounded", "unbounded", "sqrt", "sqrt"]);
});

it("gossip targets are drawn at random without repeats", () => {
  const draw = new Draw(7);
  const all = ["a", "b", "c", "d", "e"];
  const drawn = Array.from({ length: 100 }, () => draw.some(all, 3));
  for (const some of drawn) expect(new Set(some).size).toBe(3);
  expect(new Set(drawn.flat())).toEqual(new Set(all));
  expect(draw.some(all, 100).sort()).toEqual(all);
  expect(draw.some([], 3)).toEqual([]);
});
