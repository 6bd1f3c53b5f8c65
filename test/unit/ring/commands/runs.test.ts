// Tests commands that a member forwards to the executor in batches.

import { expect, it } from "vitest";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { RING_COUNTER } from "../../../../src/store/kernel/kernel-ring.ts";
import { type Command, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

const AT_ONE = ["RINGLET", "CONSISTENCY", "DC_ONE", "DC_ONE"];

const range = (length: number) => Array.from({ length }, (_, i) => i);

const framesOut = ({ served }: SimNode) =>
  [0, 1, 2].reduce(
    (sum, type) => sum + served!.node.store.kernel.ringCounter(RING_COUNTER.framesOut + type),
    0,
  );

it.each(["DC_ONE", "DC_QUORUM", "DC_SAFE_QUORUM", "DC_EACH_SAFE_QUORUM"])(
  "runs a mixed pipeline in order at %s through every member",
  async (level) => {
    const { nodes, ask } = await startRing({ places: TWO_PER_RACK, cluster: { hashTag: "{}" } });
    for (const [i, node] of nodes.entries()) {
      const [n, h, l, z] = [`n${i}`, `hash${i}`, `{list${i}}`, `z${i}`] as const;
      const steps: [Command, unknown][] = [
        [["RINGLET", "CONSISTENCY", level, level], "OK"],
        [["SET", n, "5"], "OK"],
        [["INCR", n], 6],
        [["GET", n], "6"],
        [["SET", n, "x", "NX"], null],
        [["HSET", h, "f", "v"], 1],
        [["LPUSH", h, "a"], { error: expect.stringMatching(/^WRONGTYPE/) }],
        [["HGET", h, "f"], "v"],
        [["RPUSH", l, "a", "b"], 2],
        [["LMOVE", l, `${l}2`, "LEFT", "RIGHT"], "a"],
        [["PING"], "PONG"],
        [["ZADD", z, "1.2345678901234567e100", "m"], 1],
        [["ZSCORE", z, "m"], "1.2345678901234567e+100"],
        [["DEL", h], 1],
        [["EXISTS", h], 0],
        [["SELECT", "3"], "OK"],
        [["INCR", n], 1],
        [["LRANGE", l, "0", "-1"], []],
      ];
      const replies = await ask(node, ...steps.map(([command]) => command));
      expect(replies).toEqual(steps.map(([, reply]) => reply));
    }
  },
);

it("replicates a long pipeline in a few frames", async () => {
  const { ask, replicasOf } = await startRing();
  const [executor, other, third] = replicasOf("n") as [SimNode, SimNode, SimNode];
  const before = framesOut(executor);
  const replies = await ask(other, ...range(2000).map((i) => ["INCR", `n${i % 100}`]));
  expect(replies).toEqual(range(2000).map((i) => Math.floor(i / 100) + 1));
  expect(framesOut(executor) - before).toBeLessThanOrEqual(10);
  expect(await ask(third, AT_ONE, ["GET", "n99"])).toEqual(["OK", "20"]);
});

it("continues a run whose replies exceed the executor's buffer", async () => {
  const { nodes, ask } = await startRing();
  const [medium, large] = ["m".repeat(50_000), "l".repeat(400_000)];
  await ask(nodes[1], ["HSET", "h", "medium", medium], ["HSET", "h", "large", large]);
  const fields = range(20).map((i) => (i % 8 === 7 ? "large" : "medium"));
  const replies = await ask(
    nodes[1],
    ...fields.flatMap((field) => [
      ["INCR", "n"],
      ["HGET", "h", field],
    ]),
    ["INFO", "commandstats"],
  );
  const expected = fields.flatMap((field, i) => [i + 1, field === "large" ? large : medium]);
  expect(replies.slice(0, -1)).toEqual(expected);
  expect(replies.at(-1)).toContain("cmdstat_incr:calls=20,");
  expect(replies.at(-1)).toContain("cmdstat_hget:calls=20,");
});

it("counts calls and errors at the client's member only", async () => {
  const { ask, replicasOf } = await startRing();
  const [executor, other] = replicasOf("s") as [SimNode, SimNode];
  await ask(other, ["SADD", "s", "a"], ["INCR", "s"], ["INCR", "n"]);
  const [calls, errors] = await ask(other, ["INFO", "commandstats"], ["INFO", "errorstats"]);
  expect(calls).toMatch(/cmdstat_incr:calls=2,.*failed_calls=1/);
  expect(errors).toContain("errorstat_WRONGTYPE:count=1");
  expect((await ask(executor, ["INFO", "commandstats"]))[0]).not.toContain("cmdstat_incr");
});

it("gives every command of a failed batch its own error", async () => {
  const { nodes, ask, until } = await startRing();
  nodes[0].crash("process");
  nodes[2].crash("process");
  await until(() => nodes[1].served!.health!.test().facts!.lacksEveryQuorum(false));
  const refused = { error: "ERR Dynomite: Failed to achieve Quorum (2 of 3 needed, 1 answered)" };
  const replies = await ask(nodes[1], ["INCR", "n"], ["SADD", "s", "a"], ["SCARD", "s"], ["PING"]);
  expect(replies).toEqual([refused, refused, refused, "PONG"]);
  expect(await ask(nodes[1], AT_ONE, ["INCR", "n"], ["SCARD", "s"])).toEqual(["OK", 1, 0]);
});

it("runs a batch once if the link to the executor is lost", async () => {
  const { network, world, finish, connect, ask, replicasOf } = await startRing();
  const [executor, other] = replicasOf("n") as [SimNode, SimNode];
  const send = await connect(other);
  await finish(send(["INCR", "n"]));
  network.block(executor.host, other.host);
  const replies = send(["INCR", "n"], ["INCR", "n"]);
  await world.advance(20);
  for (const { dialler, acceptor } of network.between(executor.host, other.host)) {
    dialler.destroy();
    acceptor.destroy();
  }
  network.unblock(executor.host, other.host);
  expect(await finish(replies)).toEqual([2, 3]);
  expect(await ask(executor, ["GET", "n"])).toEqual(["3"]);
});

it("reads from the next replica if the executor does not answer", async () => {
  const { ask, replicasOf, world } = await startRing();
  const [executor, , third] = replicasOf("h") as [SimNode, SimNode, SimNode];
  await ask(third, ["HSET", "h", "f", "v"]);
  executor.pause();
  const start = world.nowMs;
  expect(await ask(third, ["HGET", "h", "f"], ["HLEN", "h"])).toEqual(["v", 1]);
  expect(world.nowMs - start).toBeLessThan(1000);
});

it("sees a write that the other two replicas acknowledged without the executor", async () => {
  const slow = new Set<string>();
  const { ask, replicasOf } = await startRing({
    latencyMs: (from, to) => (slow.has(`${from}>${to}`) ? 500 : 0.1),
  });
  const [executor, other, third] = replicasOf("k") as [SimNode, SimNode, SimNode];
  await ask(third, ["INCR", "warm"]);
  slow.add(`${other.host}>${executor.host}`);
  expect(await ask(other, ["SET", "k", "first"])).toEqual(["OK"]);
  expect(await ask(third, ["SET", "k", "second", "NX"], ["GET", "k"])).toEqual([null, "first"]);
});

it("lets a client at DC_ONE read its own write through a member that is no replica", async () => {
  const slow = new Set<string>();
  const { nodes, ask, replicasOf } = await startRing({
    places: TWO_PER_RACK,
    latencyMs: (from, to) => (slow.has(from) && slow.has(to) ? 500 : 0.1),
  });
  const replicas = replicasOf("k");
  for (const { host } of replicas) slow.add(host);
  const member = nodes.find(
    (node) => !replicas.includes(node) && node.place.rack !== replicas[0]!.place.rack,
  )!;
  expect(await ask(member, AT_ONE, ["INCR", "k"], ["PING"], ["GET", "k"])).toEqual([
    "OK",
    1,
    "PONG",
    "1",
  ]);
  expect(await ask(member, AT_ONE, ["INCRBYFLOAT", "k", "0.5"], ["GET", "k"])).toEqual([
    "OK",
    "1.5",
    "1.5",
  ]);
});

it("sends a batch to the other datacenter", async () => {
  const { nodes, ask, world } = await startRing({ places: places({ dc1: 3, dc2: 3 }) });
  await ask(nodes[1], ["INCR", "n"], ["RPUSH", "l", "a", "b"], ["LPOP", "l"]);
  await world.advance(50);
  for (const node of nodes) {
    expect(await ask(node, AT_ONE, ["GET", "n"], ["LRANGE", "l", "0", "-1"])).toEqual([
      "OK",
      "1",
      ["b"],
    ]);
  }
});

it("skips the executor's version check if the client's member is a replica with the same version", async () => {
  const { world, connect, finish, replicasOf } = await startRing({ latencyMs: () => 10 });
  const [, other] = replicasOf("l") as [SimNode, SimNode];
  const send = await connect(other);
  const roundTrips = async (...command: string[]) => {
    const start = world.nowMs;
    await finish(send(command));
    return Math.round((world.nowMs - start) / 20);
  };
  await roundTrips("RPUSH", "l", "a");
  // The client's own round trip, and that of the batch.
  expect([await roundTrips("RPUSH", "l", "b"), await roundTrips("LLEN", "l")]).toEqual([2, 2]);
});

it("keeps a run intact if it follows a full batch that makes the kernel's memory grow", async () => {
  const { nodes, connect, finish } = await startRing();
  for (const node of nodes) {
    const clients = [];
    for (const _ of range(8)) clients.push(await connect(node));
    const sent = clients.map((send, client) =>
      send(...range(500).map((i) => ["APPEND", `${node.host}:${client}:${i}`, "x".repeat(50)])),
    );
    expect(await finish(Promise.all(sent))).toEqual(range(8).map(() => range(500).map(() => 50)));
  }
});

it("does not read a flushed key at an executor that has missed the FLUSHALL", async () => {
  let slowLink: readonly string[] = [];
  const { ask, replicasOf } = await startRing({
    latencyMs: (from, to) => (from === slowLink[0] && to === slowLink[1] ? 400 : 0.1),
  });
  const [executor, flusher] = replicasOf("h");
  await ask(executor!, ["HSET", "h", "f", "v"], ["SET", "n", "7"]);
  slowLink = [flusher!.host, executor!.host];
  expect(await ask(flusher!, ["FLUSHALL"])).toEqual(["OK"]);
  expect(await ask(executor!, ["HGETALL", "h"], ["INCR", "n"])).toEqual([[], 1]);
});
