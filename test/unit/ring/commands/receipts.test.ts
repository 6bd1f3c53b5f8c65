// Tests quorum writes whose acknowledgement the client's member counts itself.

import { describe, expect, it, vi } from "vitest";
import { CommandClient } from "../../../../src/client/command-client.ts";
import { loadCodec } from "../../../../src/runtime/node/codec.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { Connection } from "../../../../src/sim/races/connection.ts";
import { type RingOptions, startRing } from "./simulated-ring.ts";

const ROUND_TRIP_MS = 10;
const CLIENT = "10.9.9.9";

const pipeline = (text: string) => text.split("; ").map((line) => line.split(" "));

async function start(options: RingOptions = {}) {
  const ring = await startRing({
    latencyMs: (...hosts) => (hosts.includes(CLIENT) ? 0.01 : ROUND_TRIP_MS / 2),
    ...options,
  });
  const [executor, sender, third] = ring.replicasOf("k") as [SimNode, SimNode, SimNode];
  const send = await ring.connect(sender);
  const run = async (text: string) => (await ring.finish(send(...pipeline(text)))).at(-1);
  /** Returns the last reply, and the number of round trips between members that it took. */
  const counted = async (text: string) => {
    const startedAt = ring.world.nowMs;
    return [await run(text), Math.round((ring.world.nowMs - startedAt) / ROUND_TRIP_MS)];
  };
  await run("SET k 0");
  return { ...ring, executor, sender, third, run, counted };
}

it("answers every kind of write after one round trip", async () => {
  const { counted, run, world } = await start();
  expect(await counted("INCR k")).toEqual([1, 1]);
  expect(await counted("SET k 5 NX")).toEqual([null, 1]);
  expect(await counted("GEOADD g 1 1 a")).toEqual([1, 1]);
  expect(await counted("JSON.SET j $ {}")).toEqual(["OK", 1]);
  expect(await counted("MULTI; INCR k; SADD s a; EXEC")).toEqual([[2, 1], 1]);
  expect(await counted("EVAL return(redis.call('INCR',KEYS[1])) 1 k")).toEqual([3, 1]);
  await world.advance(5000);
  expect(await counted("INCR k")).toEqual([4, 1]);
  await run("RINGLET CONSISTENCY DC_SAFE_QUORUM");
  expect(await counted("INCR k")).toEqual([5, 1]);
  // The look of a watched transaction counts tombstones, so the offer cannot replace it.
  await run("WATCH k");
  expect(await counted("MULTI; INCR k; EXEC")).toEqual([[6], 2]);
});

it("answers a write that changes nothing with the receipt of the previous write", async () => {
  const { third, connect, counted, world } = await start();
  void (await connect(third))(["SET", "other", "v"]);
  await world.advance(1);
  expect(await counted("SET k 5 NX")).toEqual([null, 1]);
});

it("counts a replica for WAIT only when it has the write", async () => {
  const { executor, third, network, run } = await start();
  network.block(executor.host, third.host);
  expect(await run("INCR k; WAIT 2 200")).toBe(1);
  network.unblock(executor.host, third.host);
  expect(await run("WAIT 2 0")).toBe(2);
});

it("delivers the message of a script before its reply", async () => {
  const { executor, sender, run } = await start();
  const deliver = vi.spyOn(sender.served!.dispatcher.channels, "deliver");
  executor.process!.turnMs = 50;
  await run("EVAL redis.call('INCR',KEYS[1])redis.call('PUBLISH','c','m') 1 k");
  expect(deliver).toHaveBeenCalledOnce();
});

describe("a member that refuses the BATCH", () => {
  const fill = ({ served }: SimNode) => served!.node.settings.set("maxMemoryBytes", 1);

  it("waits for the third replica, and the write runs once", async () => {
    const { executor, sender, counted, ask } = await start();
    fill(sender);
    expect(await counted("RPUSH l a")).toEqual([1, 2]);
    expect(await ask(executor, ["LRANGE", "l", "0", "-1"])).toEqual([["a"]]);
  });

  it("reports an unknown outcome without the third replica", async () => {
    const { sender, third, run } = await start();
    fill(sender);
    third.pause();
    expect(await run("RPUSH l a")).toEqual({ error: expect.stringContaining("unknown") });
  });
});

describe('with fsync "always"', () => {
  const SYNC_MS = 100;
  const ON_DISK = { disks: true, settings: { fsync: "always" } } as const;

  it("no Redis, memcached or embedded client gets its reply before both syncs", async () => {
    const { executor, sender, world, network, finish } = await start({
      ...ON_DISK,
      memcached: true,
    });
    const transport = network.transport(world.process("more clients"), CLIENT);
    const remote = await finish(Connection.open(transport, sender.host));
    const embedded = new CommandClient(sender.served!.clientParts(loadCodec()));
    for (const { disk } of [executor, sender]) disk!.delayMs = SYNC_MS;
    const writes: (() => Promise<unknown>)[] = [
      () => remote.ask("INCR", "k"),
      () => remote.memcached("incr k 1"),
      () => embedded.execute(["INCR", "k"]),
    ];
    const confirm = vi.spyOn(sender.served!.node.ring!.claims!.receipts, "confirm");
    for (const [i, write] of writes.entries()) {
      await world.advance(3 * SYNC_MS);
      const startedAt = world.nowMs;
      expect(Number(await finish(write()))).toBe(i + 1);
      expect(world.nowMs - startedAt).toBeGreaterThan(2 * SYNC_MS);
      expect(confirm).toHaveNthResolvedWith(i + 1, true);
    }
  });

  it.each([
    ["succeeds through the third replica", false, 1],
    ["does not succeed without it", true, { error: expect.stringContaining("unknown") }],
  ])("a write that the client's member fails to sync %s", async (_, isAlone, reply) => {
    const { sender, third, run, world } = await start(ON_DISK);
    await world.advance(50);
    if (isAlone) third.pause();
    sender.disk!.onChange = (what) => {
      if (what.startsWith("sync")) throw new Error("EIO");
    };
    expect(await run("INCR k")).toEqual(reply);
  });
});
