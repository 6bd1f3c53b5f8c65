// Removes members that are down, together with their rack, while clients read and write at a quorum.
import { expect, it } from "vitest";
import { isError } from "../../../src/sim/client/replies.ts";
import { type NodePlace, PEER_PORT, places } from "../../../src/sim/cluster.ts";
import { QUORUM, SIX, SimulatedRing, TWO_DATACENTERS } from "./simulated-ring.ts";

const KEYS = ["a", "b", "c", "d", "e", "f"];

interface Removal {
  readonly shape: readonly NodePlace[];
  readonly dead: readonly string[];
  /** Members that are up, and leave in the same change. */
  readonly leaving?: readonly string[];
  readonly copies: readonly string[];
}

const REMOVALS: Readonly<Record<string, Removal>> = {
  "one of four racks": { shape: places({ dc1: 4 }), dead: ["10.0.1.4"], copies: ["dc1/rack4"] },
  "a rack of two members": { shape: SIX, dead: ["10.0.3.1", "10.0.3.2"], copies: ["dc1/rack3"] },
  "a rack in which one member is still up": {
    shape: SIX,
    dead: ["10.0.3.1"],
    leaving: ["10.0.3.2"],
    copies: ["dc1/rack3"],
  },
  "a rack in each datacenter": {
    shape: TWO_DATACENTERS,
    dead: ["10.0.1.3", "10.0.2.3"],
    copies: ["dc1/rack3", "dc2/rack3"],
  },
  "a datacenter in which one member is down": {
    shape: TWO_DATACENTERS,
    dead: ["10.0.2.3"],
    leaving: ["10.0.2.1", "10.0.2.2"],
    copies: ["dc2"],
  },
};

it.each(Object.entries(REMOVALS))("removes %s", async (_, removal) => {
  const { shape, dead, leaving = [], copies } = removal;
  const ring = await SimulatedRing.start(shape, QUORUM);
  const client = await ring.connect(ring.nodes[0]!);
  let rounds = 0;
  const round = async () => {
    rounds++;
    for (const key of KEYS) expect(await client.run(`RPUSH ${key} x`)).toBe(rounds);
  };
  await ring.settle(3000);
  await round();
  for (const host of dead) ring.cluster.letGo(ring.cluster.node(host));
  await ring.settle(1000);
  await round();

  const names = [...dead, ...leaving].map((host) => `${host}:${PEER_PORT}`).join(" ");
  const plan = `RINGLET MEMBER PLAN REMOVE ${names} LOSE-COPY ${copies.join(" ")}`;
  expect(await client.run(plan)).not.toSatisfy(isError);
  expect(await client.run("RINGLET MEMBER COMMIT")).not.toSatisfy(isError);
  const { keeper } = ring.nodes[0]!.served!.node.ring!;
  const hasSettled = () => (keeper.document.change?.step ?? "settling") === "settling";
  for (let i = 0; i < 30 && !hasSettled(); i++) {
    await round();
    await ring.settle(300);
  }
  expect(hasSettled()).toBe(true);
  for (const host of leaving) ring.cluster.letGo(ring.cluster.node(host));
  // An executor that is still settling needs the acknowledgements of the members just stopped.
  await ring.until(() =>
    ring.nodes.every(({ served }) => served!.node.ring!.keeper.document.change === undefined),
  );
  expect(keeper.document.members).toHaveLength(shape.length - dead.length - leaving.length);
  await round();
});
