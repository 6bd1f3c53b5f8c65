// Tests which replicas of another datacenter WAIT counts while a member there is paused.

import { expect, it } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { places } from "../../../../src/sim/cluster.ts";
import { startRing, TWO_PER_RACK } from "./simulated-ring.ts";

const REMOTE = TWO_PER_RACK.slice(0, 4).map((place, i) => ({
  ...place,
  host: `10.0.2.${i + 1}`,
  datacenter: "dc2",
}));

it("counts another datacenter unless the paused member is a replica of the key", async () => {
  const { ask, cluster, nodes, world } = await startRing({
    places: [...places({ dc1: 1 }), ...REMOTE],
  });
  const [member, ...remote] = nodes;
  const set = member.served!.node.ring!.replicasOf(fromLatin1("k"));
  const replicas = set.remote[0]!.map(({ address }) => cluster.node(address.host));
  const other = remote.find((node) => !replicas.includes(node))!;
  const counts = [];
  for (const paused of [other, ...replicas]) {
    paused.pause();
    counts.push((await ask(member, ["SET", "k", "v"], ["WAIT", "2", "700"]))[1]);
    paused.resume();
    await world.advance(1000);
  }
  expect(counts).toEqual([2, 0, 0]);
});
