// Checks the number of replicas that each consistency level needs against an explicit table.
import { describe, expect, it } from "vitest";
import {
  countsEveryDatacenter,
  isMajority,
  isSafe,
  LEVELS,
  neededReplicas,
  parseLevel,
} from "../../../../src/cluster/quorum/levels.ts";

describe("a consistency level", () => {
  it.each([
    ["DC_ONE", [1, 1, 1, 1, 1], false, false],
    ["DC_QUORUM", [1, 2, 2, 3, 3], false, false],
    ["DC_SAFE_QUORUM", [1, 2, 2, 3, 3], false, true],
    ["DC_EACH_SAFE_QUORUM", [1, 2, 2, 3, 3], true, true],
  ] as const)("%s needs %j of 1 to 5 replicas", (level, needed, everywhere, safe) => {
    expect([1, 2, 3, 4, 5].map((n) => neededReplicas(level, n))).toEqual(needed);
    expect(countsEveryDatacenter(level)).toBe(everywhere);
    expect(isSafe(level)).toBe(safe);
  });

  it("is parsed case-insensitively", () => {
    expect(LEVELS.map((level) => parseLevel(level.toLowerCase()))).toEqual(LEVELS);
    expect(parseLevel("DC_TWO")).toBeUndefined();
  });
});

describe("a majority", () => {
  it("is more than half", () => {
    expect([0, 1, 2, 3, 4].map((count) => isMajority(count, 4))).toEqual([
      ...[false, false, false, true, true],
    ]);
    expect(isMajority(0, 0)).toBe(false);
  });
});
