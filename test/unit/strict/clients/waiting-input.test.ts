// Tests that the account of all clients covers commands that wait for the Raft log.
import { expect, it } from "vitest";
import { groupOf, strictRing } from "../../cluster/membership/strict-ring.ts";
import { THREE } from "../../ring/simulated-ring.ts";

it("a large write counts as input until it has been applied", async () => {
  const ring = await strictRing(THREE, {}, { disks: false });
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  const inputBytes = () => leader.served!.dispatcher.clients.budget!.measure().input;
  const client = await ring.connect(leader);
  const { log } = groupOf(leader).own.raft!;
  const before = log.bytes;
  const value = "v".repeat(100_000);
  client.sendWords(["SET", "key", value]);
  ring.partition("block", leader);
  await ring.settle(50);
  expect(log.bytes - before).toBeGreaterThan(value.length);
  expect(inputBytes()).toBeGreaterThan(value.length);
  ring.partition("unblock", leader);
  expect(await client.read()).toBe("OK");
  expect(inputBytes()).toBe(0);
});
