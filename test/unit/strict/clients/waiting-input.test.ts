// Tests the input of a client whose commands wait for the Raft log: its size, and its account.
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

it("a limited part of a long pipeline is read ahead while each of its proposals waits", async () => {
  const ring = await strictRing(THREE, {}, { disks: false });
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  const inputKiB = () => leader.served!.dispatcher.clients.budget!.measure().input / 1024;
  const client = await ring.connect(leader);
  const value = "v".repeat(1000);
  const pairs = Array.from({ length: 4000 }, (_, index) => [
    ["SET", `key:${index}`, value],
    ["INCR", "count"],
  ]);
  client.sendWords(...pairs.flat());
  for (let count = 1; count <= pairs.length; count++) {
    // The first proposal waits before the first reply, and the second proposal after it.
    if (count <= 2) {
      ring.partition("block", leader);
      await ring.settle(50);
      // The buffer of the next proposal has 768 KiB, and the current one counts too.
      expect(inputKiB()).toBeGreaterThan(768);
      expect(inputKiB()).toBeLessThanOrEqual(2 * 768);
      ring.partition("unblock", leader);
    }
    expect([await client.read(), await client.read()]).toEqual(["OK", count]);
  }
  expect(inputKiB()).toBe(0);
});

it("several long pipelines are not all read ahead", async () => {
  const ring = await strictRing(THREE, {}, { disks: false });
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  const clients = [];
  while (clients.length < 8) clients.push(await ring.connect(leader));
  const commands = Array.from({ length: 1000 }, () => ["SET", "key", "v".repeat(1000)]);
  for (const client of clients) client.sendWords(...commands);
  ring.partition("block", leader);
  await ring.settle(50);
  const { input } = leader.served!.dispatcher.clients.budget!.measure();
  expect(input / clients.length).toBeLessThan(512 * 1024);
});
