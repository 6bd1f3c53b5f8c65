/** Tests that all members compute the same ranges, whatever the order of the replicas. */
import { describe, expect, test } from "vitest";
import { buildPlacement } from "../../../../src/cluster/placement/placement.ts";
import {
  leafBitsFor,
  NO_RANGE,
  rangesOf,
  sharesOfRanges,
} from "../../../../src/cluster/placement/ranges.ts";
import { breadth } from "../../../breadth.ts";
import { codec } from "../../codec/codec-under-test.ts";
import { randomSeeds, randomShape, seenBy } from "../../ring/random-topology.ts";
import { RandomSource } from "../../store/random-source.ts";

describe("the ranges of a ring", () => {
  test("have the same name on all of their replicas, and no two replica sets share a name", () => {
    const random = new RandomSource(5);
    // An expectation for each range would take longer than all the rest.
    const wrong: unknown[] = [];
    const check = (isRight: boolean, ...about: unknown[]) => {
      if (!isRight) wrong.push(about);
    };
    for (let run = 0; run < breadth(10, 40); run++) {
      const shape = randomShape(random);
      const seeds = randomSeeds(random, shape.hash);
      const known = new Map<number, string>();
      for (let self = 0; self < seeds.length; self++) {
        const placement = buildPlacement(seenBy(seeds, self, shape), codec.hashKey);
        const { own, ofSets } = rangesOf(placement);
        const me = placement.topology.self;
        for (const { name, members, number } of own) {
          const text = members.map(({ index }) => index).join(" ");
          check(members.includes(me), run, self, "is not in", name);
          check(own[number]!.name === name, run, self, "has in another place", name);
          check((known.get(name) ?? text) === text, run, self, "calls by the name of others", name);
          known.set(name, text);
        }
        for (const [i, { local }] of placement.sets.entries()) {
          check((ofSets[i] === NO_RANGE) === !local.includes(me), run, self, "set", i);
        }
        const held = placement.intervals.filter(({ set }) => ofSets[set] !== NO_RANGE);
        const shares = sharesOfRanges(placement);
        expect(shares.every((share) => share >= 0 && share <= 1)).toBe(true);
        expect(shares.length > 0).toBe(held.length > 0);
      }
    }
    expect(wrong).toEqual([]);
  });

  test("have fewer digest leaves each if there are many ranges", () => {
    expect([1, 32, 33, 1000, 100_000].map(leafBitsFor)).toEqual([14, 14, 13, 9, 6]);
  });
});
