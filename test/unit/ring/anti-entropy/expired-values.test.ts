// Tests expired sessions on whole members: during an outage, after restarts, and across datacenters.
import { expect, it } from "vitest";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { replicaState } from "../../../../src/sim/replica-state.ts";
import { QUORUM, SimulatedRing, THREE } from "../simulated-ring.ts";

const VALUE = "v".repeat(4000);
const KEYS = Array.from({ length: 20 }, (_, i) => `session:${i}`);
const SET_ALL = KEYS.map((key) => `SET ${key} ${VALUE} EX 600`);
const EXPIRE_ALL = KEYS.map((key) => `EXPIRE ${key} 1`);

const storeOf = ({ served }: SimNode) => served!.node.store;
const bytesPerKey = (node: SimNode) => storeOf(node).counter("usedBytes") / KEYS.length;

it("expired sessions stay small and equal after a restart, hints and a copy, and are then freed", async () => {
  const settings = {
    ...QUORUM,
    maxStampAheadMs: 4000,
    repairSettleMs: 16_000,
    repairIntervalMs: 5000,
  };
  const ring = await SimulatedRing.start(THREE, settings, { disks: true });
  const [first, second, away] = ring.executorFirst("k");
  const client = await ring.connect(first);
  await client.run(...SET_ALL);
  await ring.settle();
  away.crash("process");
  await ring.settle(3000);
  await client.run(...EXPIRE_ALL);
  const state = replicaState(storeOf(first));
  await ring.settle(7500);
  expect(bytesPerKey(second)).toBeLessThan(200);

  second.crash("process");
  for (const node of [second, away]) node.start();
  await ring.whole();
  first.crash("process");
  first.empty();
  first.start();
  await ring.whole();
  for (const node of ring.nodes) {
    expect(bytesPerKey(node)).toBeLessThan(200);
    expect(replicaState(storeOf(node))).toEqual(state);
  }
  await ring.settle(35_000);
  expect(ring.nodes.map((node) => replicaState(storeOf(node)).size)).toEqual([0, 0, 0]);
});

it("an extension from another datacenter restores a dropped value, but not a deleted one", async () => {
  const ring = await SimulatedRing.start(places({ dc1: 1, dc2: 1 }), {
    ...QUORUM,
    repairIntervalMs: 0,
  });
  const [near, far] = [ring.nodes[0]!, ring.nodes[1]!];
  const [here, there] = [await ring.connect(near), await ring.connect(far)];
  await here.run(...SET_ALL);
  await ring.settle();
  ring.partition("block", near);
  await here.run(...EXPIRE_ALL, "DEL session:1");
  await ring.settle(7500);
  expect(bytesPerKey(near)).toBeLessThan(200);
  for (const key of KEYS.slice(0, 2)) expect(await there.run(`EXPIRE ${key} 900`)).toBe(1);
  ring.partition("unblock", near);
  await ring.whole();
  await ring.settle(2000);
  for (const client of [here, there])
    expect(await client.run("MGET session:0 session:1 session:2")).toEqual([VALUE, null, null]);
});
