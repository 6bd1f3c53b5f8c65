// Tests the capacity of a ring, and the share of commands on two keys that have different owners.
import { expect, it } from "vitest";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import { capacitiesOf } from "../../../../src/ring/growth/capacity.ts";

/** Returns a ring whose racks have these numbers of members, with evenly spaced tokens. */
function ringOf(...sizes: number[]): TopologyDocument {
  const members = sizes
    .flatMap((size, rack) =>
      Array.from({ length: size }, (_, i) => ({
        datacenter: "dc1",
        rack: `r${rack + 1}`,
        tokens: [String(Math.floor((i * 2 ** 32) / size))],
      })),
    )
    .map((member, index) => ({ ...member, index }));
  return { hash: "murmur", members } as unknown as TopologyDocument;
}

it.each([
  { sizes: [1, 1, 1], bytes: 1000, apart: 0, smallestRacks: ["r1", "r2", "r3"], grownBytes: 2000 },
  { sizes: [2, 1, 1], bytes: 1000, apart: 0.5, smallestRacks: ["r2", "r3"], grownBytes: 2000 },
  { sizes: [2, 2, 1], bytes: 1000, apart: 0.5, smallestRacks: ["r3"], grownBytes: 2000 },
  { sizes: [2, 2, 2], bytes: 2000, apart: 0.5, grownBytes: 3000 },
  { sizes: [4, 4, 4], bytes: 4000, apart: 0.75, grownBytes: 5000 },
])("racks of $sizes members with 1000 bytes each hold $bytes bytes", ({ sizes, ...expected }) => {
  expect(capacitiesOf(ringOf(...sizes), () => 1000)!.before).toMatchObject(expected);
});

it("the member with the lowest memory limit decides the capacity", () => {
  const { before } = capacitiesOf(ringOf(2, 2, 2), (index) => (index === 3 ? 100 : 1000))!;
  expect(before).toMatchObject({ bytes: 200, smallestRacks: ["r2"], grownBytes: 300 });
});

it("before and after keep their meaning when a change has swapped the tokens", () => {
  const [small, large] = [ringOf(2), ringOf(2)];
  const during = (ring: TopologyDocument, step: string, beside: object) =>
    capacitiesOf({ ...ring, change: { step, beside } } as TopologyDocument, () => 1000);
  const { tokens } = large.members[1]!;
  Object.assign(small.members[1]!, { tokens: [] });
  const expected = { before: { bytes: 1000, apart: 0 }, after: { bytes: 2000, apart: 0.5 } };
  expect(during(small, "copying", { 1: tokens })).toMatchObject(expected);
  expect(during(large, "reading", { 1: [] })).toMatchObject(expected);
});
