// Tests HSCAN in a ring, where each replica orders the fields differently and a client may use
// another member for each call.
import { describe, expect, it } from "vitest";
import { Walker } from "../../../../src/store/walker.ts";
import { FakeCluster, type FakeNode, SIX_MEMBERS } from "../fake-cluster.ts";

const FIELDS = Array.from({ length: 700 }, (_, i) => `field:${i}`);
const KEY = "hash";

/** A ring in which the replicas of a hash have its fields in different orders. */
async function filled(): Promise<{ cluster: FakeCluster; replicas: FakeNode[] }> {
  const cluster = new FakeCluster({ members: SIX_MEMBERS });
  const set = cluster.node(0).replicasOf(new TextEncoder().encode(KEY)).local;
  const replicas = set.map(({ index }) => cluster.node(index));
  const [first, , last] = replicas as [FakeNode, FakeNode, FakeNode];
  const write = (fields: readonly string[]) =>
    first.run("DC_QUORUM", "hset", KEY, ...fields.flatMap((field) => [field, "v"]));
  cluster.stop(last.self.index);
  await write(FIELDS.slice(0, 400));
  for (const node of cluster.nodes) cluster.heal(last.self.index, node.self.index);
  await write(FIELDS.slice(400));
  expect(await last.run("DC_QUORUM", "hlen", KEY)).toBe(FIELDS.length);
  return { cluster, replicas };
}

async function walk(
  nodeOf: (step: number) => FakeNode,
): Promise<{ told: string[]; steps: number }> {
  const told: string[] = [];
  let cursor = "0";
  for (let step = 0; step < 1000; step++) {
    const reply = await nodeOf(step).run("DC_ONE", "hscan", KEY, cursor, "count", "50");
    const [next, items] = reply as [string, string[]];
    told.push(...items.filter((_, i) => i % 2 === 0));
    cursor = String(Number(next));
    expect(cursor).toBe(next);
    if (cursor === "0") return { told: told.sort(), steps: step + 1 };
  }
  throw new Error("the walk does not end");
}

describe("HSCAN", () => {
  it("returns every field once if each call goes to a different member", async () => {
    const { cluster } = await filled();
    const { told, steps } = await walk((step) => cluster.node(step % 6));
    expect(told).toEqual([...FIELDS].sort());
    // COUNT is a hint: a step returns whole buckets.
    expect(steps).toBe(11);
  });

  it("starts over on another replica if the original replica stops", async () => {
    const { cluster, replicas } = await filled();
    const [first, second] = replicas as [FakeNode, FakeNode];
    const { told } = await walk((step) => {
      if (step === 5) cluster.stop(first.self.index);
      return step < 5 ? first : second;
    });
    expect([...new Set(told)]).toEqual([...FIELDS].sort());
    expect(told.length).toBeGreaterThanOrEqual(FIELDS.length + 5 * 50);
    expect(told.length).toBeLessThan(FIELDS.length + 5 * 100);
  });
});

describe("HSCAN cursors", () => {
  it("stay below 2^53 on every member, and restart the scan on any other walker", () => {
    for (const members of [1, 3, 1023]) {
      const walkers = [0, members - 1].map((member) => new Walker(2 ** 31 - 1, member, members));
      for (const walker of walkers) {
        const cursor = BigInt(walker.cursor(0xffffffff));
        expect(cursor).toBeLessThanOrEqual(BigInt(Number.MAX_SAFE_INTEGER));
        expect(walker.placeOf(cursor)).toBe(0xffffffff);
        expect(new Walker(7, 0, members).placeOf(cursor)).toBe(0);
        expect(walker.cursor(0)).toBe(0);
      }
      expect(Walker.memberOf(BigInt(walkers[1]!.cursor(1)), members)).toBe(members - 1);
    }
    expect(Walker.memberOf(12n, 3)).toBeUndefined();
    expect(Walker.memberOf(2n ** 63n, 3)).toBeUndefined();
  });
});
