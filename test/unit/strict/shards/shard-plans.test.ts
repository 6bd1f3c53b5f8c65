/** Tests the shards of a new cluster, and their members after a membership change. */
import { expect, it } from "vitest";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import { type MemberPlan, planned } from "../../../../src/cluster/membership/plans.ts";
import { firstShards } from "../../../../src/strict/shards/layout.ts";
import { withShardMembers } from "../../../../src/strict/shards/shard-plans.ts";

/** Returns a cluster with racks a, b and so on of the given sizes. Its places are a0, a1, b0 … */
function clusterOf(...sizes: number[]): TopologyDocument {
  const members = sizes
    .flatMap((size, at) => Array.from({ length: size }, (_, n) => ({ rack: "abc"[at]!, n })))
    .map(({ rack, n }, index) => ({
      index,
      rack,
      id: rack + n,
      place: rack + n,
      datacenter: "dc",
      address: { host: rack + n, port: 1 },
      tokens: [String(n * 1000)],
    }));
  const names = { cluster: "", hash: "murmur", hashTag: "", origin: "" };
  const next = members.length;
  return { ...names, version: 0, began: 0, gone: [], next, members, shards: firstShards(members) };
}

function after(document: TopologyDocument, change: Partial<MemberPlan>, isUp = true): string[] {
  const plan = { comes: [], goes: [], ...change };
  const next = withShardMembers(planned(document, plan, { id: "", since: 0 }), plan, () => isUp);
  return next.shards!.map(({ members }) => members.join(" ").replace(/dc\/\w\//g, ""));
}

const comer = (port: number, more: object) => ({ address: { host: "new", port }, ...more });

it("the smallest rack determines the number of shards, which share all slots", () => {
  expect(clusterOf(3, 4).shards).toEqual([
    { members: ["a0", "b0"], slots: [[0, 5461]], version: 1 },
    { members: ["a1", "b1"], slots: [[5462, 10922]], version: 1 },
    { members: ["a2", "b2"], slots: [[10923, 16383]], version: 1 },
  ]);
});

it("a replacement takes the place of its predecessor, even if the rack has a spare member", () => {
  const plan = { comes: [comer(1, { instead: 1 })], goes: [1] };
  expect(after(clusterOf(3, 2), plan)).toEqual(["a0 b0", "a1 b1 member5"]);
});

it("each leaving member of a shard needs its own spare member in its rack", () => {
  expect(after(clusterOf(3, 2), { goes: [0] })).toEqual(["a0 b0 a2", "a1 b1"]);
  expect(after(clusterOf(3, 2), { goes: [2] })).toEqual(["a0 b0", "a1 b1"]);
  for (const goes of [[3], [0, 1], [0, 2]]) {
    expect(() => after(clusterOf(3, 2), { goes })).toThrow(/has no spare member/);
  }
});

it("a whole rack may leave, and the members of a new rack enter the shards in order", () => {
  expect(after(clusterOf(2, 2, 2), { goes: [4, 5], copies: ["dc/c"] })).toHaveLength(2);
  const comes = [1, 2, 3].map((port) => comer(port, { rack: "c" }));
  expect(after(clusterOf(2, 2), { comes })).toEqual(["a0 b0 member4", "a1 b1 member5"]);
});

it("replacing all members of a shard that is down needs the operator's consent", () => {
  const plan = { comes: [comer(1, { instead: 1 })], goes: [1] };
  expect(() => after(clusterOf(2), plan, false)).toThrow(/--lose-group strict/);
  expect(after(clusterOf(2), { ...plan, lost: ["strict"] }, false)).toEqual(["a0", "a1 member2"]);
});
