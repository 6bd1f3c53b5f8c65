// Tests that each subscriber of a simulated ring receives each keyspace notification exactly once.

import { describe, expect, it } from "vitest";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { breadth } from "../../../breadth.ts";
import {
  type Connection,
  QUORUM,
  SIX,
  SimulatedRing,
  SOON_FREED,
  THREE,
  TWO_DATACENTERS,
} from "../../ring/simulated-ring.ts";

/** Returns the members that write. With two datacenters, they are in different ones. */
const some = (nodes: readonly SimNode[]) => breadth([nodes[0]!, nodes.at(-1)!], nodes);

/** Subscribes at every member. Returns a function that checks the events since its last call. */
async function subscribeEverywhere(ring: SimulatedRing) {
  const subscribers: Connection[] = [];
  for (const node of ring.nodes) subscribers.push(await ring.connect(node));
  for (const subscriber of subscribers) await subscriber.run("PSUBSCRIBE __keyspace@0__:*");
  return async (expected: readonly string[], ms?: number) => {
    await ring.settle(ms);
    for (const { replies } of subscribers) {
      const events = replies.splice(0).map((message) => {
        const [, , channel, event] = message as string[];
        return `${event} ${channel!.slice("__keyspace@0__:".length)}`;
      });
      expect(events).toEqual(expected);
    }
  };
}

describe.each([
  ["three members at DC_ONE", THREE, {}],
  ...breadth([], [["six members at DC_QUORUM", SIX, QUORUM]]),
  ["two datacenters", TWO_DATACENTERS, QUORUM],
])("keyspace notifications on %s", (_, shape, settings) => {
  it("report the commands of every member, after CONFIG SET on one member", async () => {
    const ring = await SimulatedRing.start(shape, settings);
    const expectEvents = await subscribeEverywhere(ring);
    await (await ring.connect(ring.nodes[2]!)).run("CONFIG SET notify-keyspace-events KA");
    await ring.settle();
    const cases: [string[], string[]][] = [
      [["SET k 1"], ["set k"]],
      [["INCR k"], ["incrby k"]],
      [["DEL k"], ["del k"]],
      [["DEL k"], []],
      [["HSET k f v"], ["hset k"]],
      [["HDEL k f"], ["hdel k", "del k"]],
      [["SADD k a", "SADD k a"], ["sadd k"]],
      [["SPOP k"], ["spop k", "del k"]],
      [["ZADD k 1 a", "ZADD k 1 a"], ["zadd k"]],
      [["BZPOPMIN k 1"], ["zpopmin k", "del k"]],
      [["MULTI", "RPUSH k a", "RPUSH k b", "EXEC"], Array(2).fill("rpush k")],
      [["MULTI", "SET k a", "SET k a", "EXEC"], Array(2).fill("set k")],
      [["DEL k"], ["del k"]],
      [["XADD k * f v"], ["xadd k"]],
      [["UNLINK k"], ["del k"]],
      [
        ["SADD k 1", "SUNIONSTORE k k k"],
        ["sadd k", "sunionstore k"],
      ],
      [["SORT k LIMIT 0 0 STORE k"], ["del k"]],
      [
        ["RPUSH k a b", "BLPOP k k 1"],
        ["rpush k", "lpop k"],
      ],
      [["DEL k k"], ["del k"]],
    ];
    for (const node of some(ring.nodes)) {
      const writer = await ring.connect(node);
      for (const [lines, events] of cases) {
        await writer.run(...lines);
        await expectEvents(events);
      }
    }
  });

  it("report expired keys and fields", async () => {
    const ring = await SimulatedRing.start(shape, {
      ...settings,
      ...SOON_FREED,
      keyspaceEvents: "Kx",
    });
    const expectEvents = await subscribeEverywhere(ring);
    for (const [i, node] of some(ring.nodes).entries()) {
      const writer = await ring.connect(node);
      await writer.run(`SET s${i} v PX 100`);
      await expectEvents([`expired s${i}`], 2000);
      await writer.run(`RPUSH l${i} a`, `PEXPIRE l${i} 100`);
      await expectEvents([`expired l${i}`], 2000);
      await writer.run(`HSET h${i} a 1 b 2`, `HPEXPIRE h${i} 100 FIELDS 1 a`);
      await expectEvents([`hexpired h${i}`], 2000);
    }
    // Freeing the tombstones reports nothing.
    await ring.freeTombstones();
    await expectEvents([], 2000);
  });
});

it("a key is reported as expired if the stamps are ahead of the clock by more than its TTL", async () => {
  const ring = await SimulatedRing.start(THREE, { ...QUORUM, keyspaceEvents: "Kx" });
  const expectEvents = await subscribeEverywhere(ring);
  const [executor] = ring.executorFirst("k");
  const writer = await ring.connect(executor);
  for (const write of ["SET k v", "INCR k", "HSET k f v"]) {
    // Stamps stay ahead after a clock steps back, as they do after a restart or a change of executor.
    executor.jumpClock(900);
    await writer.run(write);
    executor.jumpClock(-900);
    await writer.run("PEXPIRE k 100");
    await expectEvents(["expired k"], 2000);
    await writer.run(write, "PEXPIRE k 100");
    await writer.run("DEL k");
    await expectEvents([], 2000);
  }
});

it("a member's local notification setting is cleared by CONFIG SET or when the member crashes", async () => {
  const ring = await SimulatedRing.start();
  const [first, second, third] = ring.executorFirst("k");
  const isOn = () => [first, second].map(({ served }) => served!.node.store.watch !== undefined);
  const admin = await ring.connect(third);
  for (const end of [
    () => admin.run("CONFIG|SET|notify-keyspace-events|"),
    () => third.crash("process"),
  ]) {
    // As a flag or a reloaded configuration file sets it. CONFIG SET would change all members.
    third.served!.node.settings.set("keyspaceEvents", "KA");
    await ring.settle();
    expect(isOn()).toEqual([true, true]);
    await end();
    await ring.settle();
    expect(isOn()).toEqual([false, false]);
  }
});

it("a restarted member learns the setting of the others", async () => {
  const ring = await SimulatedRing.start();
  const [executor, other] = ring.executorFirst("k");
  const writer = await ring.connect(other);
  await writer.run("CONFIG SET notify-keyspace-events KA");
  executor.crash("process");
  executor.start();
  await ring.whole();
  const expectEvents = await subscribeEverywhere(ring);
  await writer.run("RPUSH k a");
  await expectEvents(["rpush k"]);
});
