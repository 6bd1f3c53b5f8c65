// FLAT indexes return exactly what brute force returns.

import { describe, expect, it } from "vitest";
import { Random } from "../../../../src/sim/random.ts";
import { resultOf } from "../../../../src/store/slices/computation.ts";
import { SEED } from "../../../seed.ts";
import {
  CheckedVectors,
  METRICS,
  randomVector,
  searchBytes,
  sortedIds,
} from "./checked-vectors.ts";

const random = new Random(`flat ${SEED}`);
const scaled = (vector: Float32Array, factor: number) => vector.map((x) => x * factor);

const SHAPES: Record<string, (vector: Float32Array) => Float32Array> = {
  "uniform elements": (vector) => vector,
  "unequal lengths": (vector) => scaled(vector, 10 ** random.between(-3, 3)),
  "one huge dimension": (vector) => vector.with(0, 300),
  "a large offset": (vector) => vector.map((x) => x + 100),
  "ties and zero vectors": (vector) => vector.map((x, i) => (i < 3 ? Math.round(x) : 0)),
  "the extremes of float32": (vector) => scaled(vector, random.pick([3e38, 1e19, 1e-22, 1e-43])),
};

describe.each(METRICS)("a FLAT index with %s", (metric) => {
  it.each(Object.entries(SHAPES))("is exact for %s", (_, shape) => {
    for (const dimensions of [1, 3, 16, 17, 100]) {
      const draw = () => shape(randomVector(random, dimensions));
      const vectors = new CheckedVectors({ metric, dimensions }).add(300, draw);
      vectors.remove(vectors.ids(() => random.chance(0.2))).add(30, draw);
      for (const k of [1, 10, 50, 1000]) {
        const query = draw();
        const options = random.chance(0.5) ? vectors.filter(() => random.chance(0.3)) : {};
        const expected = sortedIds(vectors.expected(query, k, options));
        const found = vectors.nearest(query, k, options);
        expect(sortedIds(found)).toEqual(expected);
        const radius = Math.max(...found.map(({ distance }) => distance));
        expect(sortedIds(resultOf(vectors.index.within(query, radius, options)))).toEqual(expected);
      }
    }
  });

  it("does not overflow with the most dimensions", () => {
    const draw = () => randomVector(random, 32_768).map((x) => (x > -0.9 ? 1 : -1));
    const vectors = new CheckedVectors({ metric, dimensions: 32_768 }).add(8, draw);
    const query = vectors.vectors.get(7)!;
    expect(vectors.nearest(query, 1)).toEqual(vectors.expected(query, 1));
  });
});

describe("a FLAT index", () => {
  const draw = () => randomVector(random, 2);

  it.each([
    ["L2", [4, 6], 25],
    ["IP", [4, 6], -15],
    ["COSINE", [0.1, 0.2], 0],
    ["COSINE", [-1, -2], 2],
    ["COSINE", [0, 0], 1],
  ] as const)("reports the %s distance from [1, 2] to %j as %d", (metric, query, distance) => {
    const vectors = new CheckedVectors({ metric }).add(1, () => Float32Array.of(1, 2));
    expect(vectors.nearest(new Float32Array(query), 1)).toEqual([{ id: 0, distance }]);
  });

  it("finds nothing if it is empty, or if k is 0", () => {
    const vectors = new CheckedVectors({});
    expect(vectors.nearest(draw(), 3)).toEqual([]);
    expect(vectors.add(5, draw).nearest(draw(), 0)).toEqual([]);
  });

  it("resumes a scan after other queries and writes", () => {
    const vectors = new CheckedVectors({}).add(7000, draw);
    const query = draw();
    const expected = sortedIds(vectors.expected(query, 20));
    const scan = vectors.index.nearest(query, 20, {});
    expect(scan.next().done).toBe(false);
    vectors.nearest(draw(), 1);
    expect(scan.next().done).toBe(false);
    vectors.add(3000, draw);
    expect(sortedIds(resultOf(scan))).toEqual(expected);
  });

  it("counts only the memory of its current vectors, and works after it was emptied", () => {
    const vectors = new CheckedVectors({}).add(10_000, draw);
    const { bytes } = vectors.index;
    expect(vectors.remove(vectors.ids().slice(5000)).index.bytes).toBe(bytes / 2);
    expect(vectors.remove(vectors.ids()).index.bytes).toBe(0);
    expect(vectors.add(2, draw).nearest(draw(), 5)).toHaveLength(2);
  });

  it("refuses a vector when its memory is full, and stays usable", () => {
    const vectors = new CheckedVectors({}, moduleWithMaxPages(2));
    const outOfMemory = expect.objectContaining({ code: "OUT_OF_MEMORY" });
    expect(() => vectors.add(10_000, draw)).toThrow(outOfMemory);
    vectors.remove([7]).add(1, draw);
    const query = draw();
    expect(sortedIds(vectors.nearest(query, 9))).toEqual(sortedIds(vectors.expected(query, 9)));
  });
});

/** Gives the memory of search.wasm a maximum size, by replacing its memory section. */
function moduleWithMaxPages(pages: number): WebAssembly.Module {
  const unlimited = Uint8Array.of(5, 3, 1, 0, 0);
  const limited = Uint8Array.of(5, 4, 1, 1, 0, pages);
  const at = searchBytes.indexOf(unlimited);
  const rest = searchBytes.subarray(at + unlimited.length);
  return new WebAssembly.Module(Buffer.concat([searchBytes.subarray(0, at), limited, rest]));
}
