// Tests that every member counts the broken and slow links of all members, and only lasting ones.
import { expect, it } from "vitest";
import { tolerancesOf } from "../../../src/cluster/report/tolerance.ts";
import { describeRing } from "../../../src/cluster/report/view.ts";
import { bottleneckNote } from "../../../src/health/slow-writes.ts";
import { places, type SimNode } from "../../../src/sim/cluster.ts";
import { SharedLink } from "../../../src/sim/network/shared-link.ts";
import { breadth } from "../../breadth.ts";
import { groupOf, strictRing } from "../cluster/membership/strict-ring.ts";
import { QUORUM, SIX, SimulatedRing, THREE } from "./simulated-ring.ts";

const healthAt = ({ served }: SimNode) => served!.clusterHealth!();
const statuses = (ring: SimulatedRing) => ring.nodes.map((node) => healthAt(node).status);
const linkWarnings = ({ cluster }: SimulatedRing) =>
  cluster.log.filter(({ message }) => message.startsWith("The link to a member is"));

/** Expects the same verdict of every member, several times per second. */
async function expectLasting(ring: SimulatedRing, status: string, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 250) {
    expect(statuses(ring)).toEqual(ring.nodes.map(() => status));
    await ring.settle(250);
  }
}

it.each([
  ["three members", THREE, 1, 0],
  ["five members", places({ dc: 5 }), 2, 1],
  ...breadth([], [["six members with different keys", SIX, 1, 0] as const]),
])("one link of %s that drops one direction costs one failure", async (_, shape, before, after) => {
  const ring = await SimulatedRing.start(shape, QUORUM);
  const [one, third, other] = [ring.nodes[0]!, ring.nodes[1]!, ring.nodes.at(-1)!];
  const tolerances = () => ring.nodes.map((node) => healthAt(node).availability.members);
  ring.network.block(one.host, other.host);
  await ring.settle(7000);
  await expectLasting(ring, "degraded", breadth(2000, 20_000));
  expect(tolerances()).toEqual(ring.nodes.map(() => after));
  expect(healthAt(third).summary).toMatch(
    new RegExp(`^Degraded: the link between ${one.host}:\\d+ and ${other.host}:\\d+ is broken\\.$`),
  );
  expect(healthAt(third).availability.limitedBy).toContain("has a broken link to");
  expect(
    linkWarnings(ring)
      .map(({ node }) => node)
      .sort(),
  ).toEqual([one.host, other.host]);

  ring.network.unblock(one.host, other.host);
  await ring.settle(9000);
  await expectLasting(ring, "healthy", 500);
  expect(tolerances()).toEqual(ring.nodes.map(() => before));
});

it("a link that broke while the third member was down is reported and bypassed when it returns", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  const [one, other, third] = ring.nodes as [SimNode, SimNode, SimNode];
  third.crash("process");
  ring.network.block(one.host, other.host);
  ring.network.block(other.host, one.host);
  // Without a member that relays their pings, the two consider each other dead.
  await ring.settle(10_000);
  third.start();
  await ring.settle(9000);
  expect(healthAt(third).summary).toMatch(/^Degraded: the link between \S+ and \S+ is broken/);
  const [subscriber, publisher] = [await ring.connect(one), await ring.connect(other)];
  await subscriber.run("SUBSCRIBE news");
  await ring.settle(500);
  expect(await publisher.run("PUBLISH news hello")).toBe(1);
  expect(await subscriber.read()).toEqual(["message", "news", "hello"]);
});

it("a saturated link from the strict leader is named by status, errors and the log", async () => {
  const ring = await strictRing(THREE, {});
  const leader = ring.nodes.find((node) => groupOf(node).leader === groupOf(node).status!.self)!;
  const [follower, third] = ring.nodes.filter((node) => node !== leader) as [SimNode, SimNode];
  const [writer, client] = [await ring.connect(leader), await ring.connect(follower)];
  const link = new SharedLink();
  link.bytesPerSecond = 30_000;
  ring.network.route(leader.host, follower.host, link);
  for (let i = 0; i < 40; i++) {
    writer.send(`SET k ${"x".repeat(15_000)}`);
    await ring.settle(200);
  }
  expect(statuses(ring)).not.toContain("healthy");
  expect(healthAt(third).summary).toMatch(/the link between \S+ and \S+ is slow/);
  expect(healthAt(third).availability.members).toBe(0);
  expect(JSON.stringify(await client.run("SET k v"))).toMatch(
    new RegExp(`the link to \\S*${leader.host}\\S* is slow`),
  );
  expect(linkWarnings(ring)[0]!.message).toContain("is slow");
  const description = describeRing(third.served!.ring!);
  const members = description.members.map((one) => ({ ...one, slowWrites: "slow" as const }));
  expect(bottleneckNote({ ...description, members }, false)).not.toContain("No slow disk");
});

it("a member that has stepped aside adds no tolerance", async () => {
  const view = (await SimulatedRing.start(THREE, QUORUM)).nodes[0]!.served!.ring!;
  const condition = { ...view.members()[0]!.condition!, isCatchingUp: false, lacksVotes: false };
  const toleranceIf = (hasSteppedAside: boolean) => {
    const members = view.members().map((one, i) => ({
      ...one,
      condition: { ...condition, hasSteppedAside: hasSteppedAside && i === 2 },
    }));
    return tolerancesOf(view, members).availability.members;
  };
  expect([false, true].map(toleranceIf)).toEqual([1, 0]);
});

it("restarts, pauses, a member that is cut off and short cuts are not taken for bad links", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  const [first, second, third] = ring.nodes as [SimNode, SimNode, SimNode];
  second.crash("power");
  await ring.settle(7000);
  second.start();
  await ring.whole();
  third.pause();
  await ring.settle(7000);
  third.resume();
  await ring.whole();
  ring.partition("block", first);
  await ring.settle(8000);
  ring.partition("unblock", first);
  await ring.whole();
  await ring.settle(2000);
  ring.network.block(first.host, second.host);
  await ring.settle(2500);
  ring.network.unblock(first.host, second.host);
  await expectLasting(ring, "healthy", 2000);
  expect(linkWarnings(ring)).toEqual([]);
});
