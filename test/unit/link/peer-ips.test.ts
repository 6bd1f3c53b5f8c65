/** Tests that members find each other through a third member while their names lead nowhere. */
import { expect, test } from "vitest";
import { SECRET, TestNode } from "./link-under-test.ts";
import { MemoryNetwork, TestWorld } from "./memory-network.ts";

/** Starts three nodes one after the other. Only the names in `resolved` lead to their nodes. */
async function start(resolved: readonly number[], secrets = [SECRET, SECRET, SECRET]) {
  const world = new TestWorld();
  const network = new MemoryNetwork(world);
  const ipOf = (link: number) => `10.0.0.${link + 1}`;
  const nodes = secrets.map(
    (secret, link) => new TestNode(network, link, { secret, ip: ipOf(link) }),
  );
  for (const node of nodes) {
    if (!resolved.includes(node.link)) network.unreachable.add(`${node.address.host}:8101`);
    await node.hub.listen({ host: ipOf(node.link), port: 8101 });
    await node.run(...nodes);
    await world.advance(1000);
  }
  const ipDials = () => network.dials.filter(({ address }) => address.startsWith("10."));
  return { world, nodes, ipDials };
}

test("two members with outdated names connect at an address that the third reports", async () => {
  const { world, nodes, ipDials } = await start([0]);
  expect(nodes.map(({ hub }) => hub.sessions().length)).toEqual([2, 2, 2]);
  await world.advance(10_000);
  expect(nodes.flatMap(({ ends }) => ends)).toEqual([]);
  expect(ipDials().map(({ address }) => address)).toEqual(["10.0.0.2:8101"]);
  await Promise.all(nodes.map(({ hub }) => hub.close()));
});

test("no reported address is dialled if the names work", async () => {
  const { nodes, ipDials } = await start([0, 1, 2]);
  expect(nodes.map(({ hub }) => hub.sessions().length)).toEqual([2, 2, 2]);
  expect(ipDials()).toEqual([]);
});

test("the report of a node with another secret is ignored", async () => {
  const { nodes, ipDials } = await start([0], [SECRET, SECRET, `not ${SECRET}`]);
  expect(nodes.map(({ hub }) => hub.sessions().length)).toEqual([1, 1, 0]);
  expect(ipDials()).toEqual([]);
});
