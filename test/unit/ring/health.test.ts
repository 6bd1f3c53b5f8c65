// The health verdict of simulated clusters, compared with what clients see when members fail.
import { expect, it, vi } from "vitest";
import { tolerancesOf } from "../../../src/cluster/report/tolerance.ts";
import { places, type SimNode } from "../../../src/sim/cluster.ts";
import { SimulatedRing } from "./simulated-ring.ts";

const QUORUM = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
const healthAt = ({ served }: SimNode) => served!.clusterHealth!();

async function start(sizes: Record<string, number>, settings: object = QUORUM) {
  const ring = await SimulatedRing.start(places(sizes), settings);
  await ring.settle(3000);
  return { ring, first: ring.nodes[0]!, last: ring.nodes.at(-1)! };
}

it("counts down with each crash, and is negative exactly when writes fail", async () => {
  const { ring, first } = await start({ dc: 5 });
  const client = await ring.connect(first);
  const seen = [];
  for (const node of ring.nodes.slice(1)) {
    const { status, availability, data } = healthAt(first);
    seen.push([status, availability.members, data.members, (await client.run("SET k v")) === "OK"]);
    node.crash("process");
    await ring.settle(3000);
  }
  expect(seen).toEqual([
    ["healthy", 2, 2, true],
    ["degraded", 1, 2, true],
    ["degraded", 0, 2, true],
    ["unavailable", -1, 1, false],
  ]);
});

it.each([
  [{ dc: 2 }, QUORUM, "at-risk", 0, 1, "2 copies, of which 2 must respond"],
  [{ dc: 2 }, {}, "at-risk", 0, 0, "membership changes have 2 voters"],
  [{ dc: 3 }, {}, "healthy", 1, 0, "membership changes have 3 voters"],
  [{ a: 3, b: 1 }, QUORUM, "at-risk", 0, 0, "only one copy in b"],
])("judges the racks %j with %j", async (sizes, settings, status, members, ofData, limit) => {
  const { ring } = await start(sizes, settings);
  for (const node of ring.nodes) {
    expect(healthAt(node)).toMatchObject({
      status,
      availability: { members, machines: members, limitedBy: expect.stringContaining(limit) },
      data: { members: ofData },
    });
  }
});

it("does not count another member while its disk is full, it catches up or it is slow", async () => {
  const { ring, first, last } = await start({ dc: 3 });
  const { node } = last.served!;
  const faults = [
    [
      "degraded",
      "cannot write to its disk",
      () => vi.spyOn(node.store, "refusal", "get").mockReturnValue("MISCONF"),
    ],
    [
      "catching-up",
      "is catching up",
      () => vi.spyOn(node.ring!, "isCatchingUp", "get").mockReturnValue(true),
    ],
    [
      "degraded",
      "is slow",
      () =>
        vi
          .spyOn(first.served!.node.ring!, "isSlow")
          .mockImplementation(({ address }) => address.host === last.host),
    ],
  ] as const;
  for (const [status, reason, inject] of faults) {
    const fault = inject();
    await ring.settle(2000);
    const limitedBy = expect.stringMatching(`${last.host}:\\d+ ${reason}`);
    expect(healthAt(first)).toMatchObject({ status, availability: { members: 0, limitedBy } });
    fault.mockRestore();
    await ring.settle(2000);
    expect(healthAt(first)).toMatchObject({ status: "healthy", availability: { members: 1 } });
  }
});

it("names a failed disk as the only cause if its member has also stepped aside", async () => {
  const { ring, first, last } = await start({ dc: 3 });
  const { condition } = first.served!.ring!.members().at(-1)!;
  const summaryWith = async (hasDiskFailure: boolean) => {
    const aside = { hasSteppedAside: true, findings: ["stepped aside"] };
    last.served!.node.ring!.members.sayCondition({ ...condition!, ...aside, hasDiskFailure });
    await ring.settle(2000);
    return healthAt(first).summary;
  };
  expect(await summaryWith(false)).toMatch(/^Degraded: \S+ has stepped aside /);
  expect(await summaryWith(true)).toMatch(/^Degraded: \S+ cannot write to its disk\.$/);
});

it("is unknown while a member sends no report", async () => {
  const { ring, first, last } = await start({ dc: 3 });
  last.served!.node.ring!.members.sayCondition(undefined);
  await ring.settle(2000);
  expect(healthAt(first)).toMatchObject({ status: "unknown", data: { members: null } });
});

it("counts shared machines, lagging voters and shards without a report", async () => {
  const view = (await start({ dc: 5 })).first.served!.ring!;
  const availabilityWith = (hosts: string, changes: object = {}) => {
    const members = view.members().map((one, i) => ({
      ...one,
      member: { ...one.member, address: { host: hosts[i]!, port: i } },
      condition: { ...one.condition!, ...changes },
    }));
    return tolerancesOf(view, members).availability;
  };
  expect(["abcde", "abcdd", "abccc"].map((hosts) => availabilityWith(hosts).machines)).toEqual([
    2, 1, 0,
  ]);
  const groups = [{ name: "shard 0", voters: [0, 1, 2], state: "leader", lagging: [2] }];
  expect(availabilityWith("abcde", { groups }).members).toBe(0);
  const full = { groups: [...groups, { ...groups[0], name: "shard 1" }], isOutOfMemory: true };
  expect([0, 2].map((shards) => availabilityWith("abcde", { ...full, shards }).members)).toEqual([
    0, -1,
  ]);
  expect(availabilityWith("abcde", { groups, shards: 2 })).toMatchObject({
    members: -1,
    limitedBy: "shard 1 has no known voter",
  });
});
