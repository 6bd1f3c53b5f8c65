// Tests removing very many elements of a collection at once.

import { describe, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { checkLists, checkSets, checkSortedSets, checkStreams } from "./many-at-once.ts";

const SEEDS = breadth(1, 4);

describe("very many elements that are removed at once", () => {
  it("leave a sorted set as if each had gone by itself", () => checkSortedSets(1, SEEDS));
  it("leave a list so", () => checkLists(1, SEEDS));
  it("leave a set so", () => checkSets(1, SEEDS));
  it("leave a stream so", () => checkStreams(1, SEEDS));
});
