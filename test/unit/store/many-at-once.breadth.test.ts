// Runs the tests of many-at-once.test.ts with more seeds.

import { describe, it } from "vitest";
import { checkLists, checkSets, checkSortedSets, checkStreams } from "./many-at-once.ts";

describe.each([2, 3, 4, 5, 6, 7, 8])(
  "very many elements that are removed at once, seed %i",
  (seed) => {
    it("leave a sorted set as if each had gone by itself", () => checkSortedSets(seed, 12));
    it("leave a list so", () => checkLists(seed, 12));
    it("leave a set so", () => checkSets(seed, 12));
    it("leave a stream so", () => checkStreams(seed, 12));
  },
);
