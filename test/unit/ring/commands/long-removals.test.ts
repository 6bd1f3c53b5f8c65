// Tests that removals of very many elements run in slices, and stay atomic for other clients.

import { expect, it, vi } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { applyFrame } from "../../../../src/store/replication/apply.ts";
import { stateFrames } from "../../../../src/store/replication/state-frames.ts";
import {
  ALL,
  LIST,
  REPEATS,
  SET,
  SIZE,
  SORTED,
  STREAM,
  storedSize,
  words,
} from "./large-collections.ts";
import { type Command, type SimulatedRing, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

const AT_ONE = ["RINGLET", "CONSISTENCY", "DC_ONE"];
const isPartial = (node: SimNode) => storedSize(node) > 100 && storedSize(node) < SIZE - 100;

/** Fills the key and runs a removal. Each replica is asked for the length while it is in the middle. */
async function remove(
  ring: SimulatedRing,
  type: { fill: Command[]; length: string },
  text: string,
) {
  const sender = ring.replicasOf("k").at(-1)!;
  await ring.ask(sender, ["DEL", "k"], ...type.fill);
  await ring.world.advance(500);
  const length = [type.length, "k"];
  const unasked = new Map<SimNode, () => Promise<unknown[]>>();
  for (const node of ring.nodes.filter((one) => storedSize(one) > 0)) {
    const [atQuorum, atOne] = [await ring.connect(node), await ring.connect(node)];
    await ring.finish(atOne(AT_ONE));
    unasked.set(node, async () => (await Promise.all([atQuorum(length), atOne(length)])).flat());
  }
  const removing = (await ring.connect(sender))(words(text), length);
  const reads: Promise<unknown[]>[] = [];
  await ring.until(() => {
    for (const [node, read] of unasked) {
      if (isPartial(node) && unasked.delete(node)) reads.push(read());
    }
    return unasked.size === 0;
  });
  const [reply, left] = await ring.finish(removing);
  expect(new Set((await ring.finish(Promise.all(reads))).flat())).toEqual(new Set([left]));
  return reply;
}

/** Checks the reply of each node's own copy. */
async function expectEverywhere(ring: SimulatedRing, text: string, reply: unknown) {
  for (const node of ring.nodes) {
    expect(await ring.ask(node, AT_ONE, words(text))).toEqual(["OK", reply]);
  }
}

it.each([
  ["LTRIM k 9000 9001", LIST, "OK", "LRANGE k 0 -1", ["9000", "9001"]],
  ["RPOP k 23999", LIST, ALL.slice(1).reverse(), "LRANGE k 0 -1", ["0"]],
  ["BLMPOP 0 2 none k LEFT COUNT 30000", LIST, ["k", ALL], "EXISTS k", 0],
  ["LREM k -23996 x", REPEATS, 23_996, "LRANGE k 0 -1", ["x", "5", "10005", "20005"]],
  ["ZREMRANGEBYSCORE k (0 23998", SORTED, 23_998, "ZRANGE k 0 -1", ["0", "23999"]],
  ["ZPOPMIN k 24000", SORTED, ALL.flatMap((n) => [n, n]), "EXISTS k", 0],
  ["XTRIM k MINID 23999", STREAM, 23_999, "XRANGE k - +", [["23999-1", ["f", "v"]]]],
  ["XADD k MAXLEN 1 30000-1 a b", STREAM, "30000-1", "XRANGE k - +", [["30000-1", ["a", "b"]]]],
])("%s runs in slices that no client sees", async (text, type, reply, read, rest) => {
  const ring = await startRing();
  expect(await remove(ring, type, text)).toEqual(reply);
  await expectEverywhere(ring, read, rest);
});

it.each([
  ["a sole replica", TWO_PER_RACK.slice(0, 2)],
  ["two datacenters", places({ dc1: 1, dc2: 2 })],
])("SPOP returns exactly the members that it removes, with %s", async (_, members) => {
  const ring = await startRing({ places: members });
  const popped = new Set((await remove(ring, SET, "SPOP k 23999")) as string[]);
  await expectEverywhere(
    ring,
    "SMEMBERS k",
    ALL.filter((member) => !popped.has(member)),
  );
});

async function startTrim(ring: SimulatedRing, text: string) {
  const [executor, second] = ring.replicasOf("k") as [SimNode, SimNode];
  await ring.ask(second, ...LIST.fill);
  const [first, other] = [await ring.connect(second), await ring.connect(second)];
  const size = storedSize(second);
  const trimming = first(words(text));
  await ring.until(() => storedSize(second) < size);
  return { executor, second, other, trimming };
}

it("a write to the key waits for the removal, and other keys do not", async () => {
  const ring = await startRing();
  await ring.ask(ring.nodes[0], ...LIST.fill, ...LIST.fill);
  const { executor, other } = await startTrim(ring, "LTRIM k -1 -1");
  expect(await ring.finish(other(words("SET other 1")))).toEqual(["OK"]);
  expect(storedSize(executor)).toBeGreaterThan(1);
  expect(await ring.finish(other(words("LPOP k")))).toEqual(["23999"]);
});

it("a removal that makes progress outlasts the request timeout and the cache of replies", async () => {
  const settings = { requestTimeoutMs: 400, rememberedWrites: 16 };
  const ring = await startRing({ latencyMs: () => 50, settings });
  const [executor, second] = ring.replicasOf("k") as [SimNode, SimNode];
  const neighbour = ALL.find((key) => ring.replicasOf(key)[0] === executor)!;
  for (let i = 0; i < 7; i++) await ring.ask(executor, ...LIST.fill);
  const trimming = (await ring.connect(second))(words("LTRIM k -1 -1"));
  await ring.until(() => !ringOf(executor).claims!.locks.isEmpty);
  const startMs = ring.world.nowMs;
  for (let i = 0; i < settings.rememberedWrites; i++) {
    void (await ring.connect(second))(["INCR", neighbour]);
  }
  expect(await ring.finish(trimming)).toEqual(["OK"]);
  expect(ring.world.nowMs - startMs).toBeGreaterThan(5 * settings.requestTimeoutMs);
});

it("a removal sends its keyspace notifications once", async () => {
  const ring = await startRing({ settings: { keyspaceEvents: "KA" } });
  const subscriber = await ring.connect(ring.nodes[0]);
  await ring.finish(subscriber(words("SUBSCRIBE __keyspace@0__:k")));
  // Empty commands have no replies, so these promises receive the messages.
  const messages = subscriber([], [], []);
  await startTrim(ring, "LTRIM k 1 0");
  const events = ["rpush", "ltrim", "del"].map((name) => ["message", "__keyspace@0__:k", name]);
  expect(await ring.finish(messages)).toEqual(events);
});

it("the replicas complete a removal whose executor dies", async () => {
  const ring = await startRing();
  const { executor, other } = await startTrim(ring, "LTRIM k -1 -1");
  executor.die();
  expect(await ring.finish(other(AT_ONE, words("LLEN k")))).toEqual(["OK", 1]);
  await ring.until(() => ring.nodes.every((node) => node === executor || storedSize(node) === 1));
});

const ringOf = ({ served }: SimNode) => served!.node.ring!;

/** Waits until one element is left on the nodes, and checks that each removed the others in one step. */
async function expectOneStep(ring: SimulatedRing, nodes: SimNode[]) {
  await ring.until(() => nodes.some(isPartial) || nodes.every((node) => storedSize(node) === 1));
  expect(nodes.map(storedSize)).toEqual(nodes.map(() => 1));
}

/** Starts a removal, and returns when a replica has the first part of its copy. */
async function startCopy(ring: SimulatedRing, fill: Command[], text: string) {
  const [executor, ...others] = ring.replicasOf("k") as [SimNode, SimNode, SimNode];
  await ring.ask(executor, ...fill);
  const removing = (await ring.connect(executor))(words(text));
  await ring.until(() => !ringOf(others[0]).claims!.locks.isEmpty);
  return { executor, others, removing };
}

it("nothing changes if the executor dies before a replica has a complete copy", async () => {
  const ring = await startRing();
  const { executor, others } = await startCopy(ring, STREAM.fill, "XADD k MAXLEN 1 * a b");
  executor.die();
  expect(await ring.ask(others[0], AT_ONE, words("XLEN k"))).toEqual(["OK", SIZE]);
});

it("an executor that is cut off completes the removal, and the others receive it later", async () => {
  const ring = await startRing();
  const { executor, others, removing } = await startCopy(ring, LIST.fill, "LTRIM k -1 -1");
  const heal = others.map((node) => ring.separate(executor, node));
  expect(await ring.finish(removing)).not.toEqual(["OK"]);
  expect(await ring.ask(others[0], AT_ONE, words("LLEN k"))).toEqual(["OK", SIZE]);
  expect(storedSize(executor)).toBe(1);
  for (const reconnect of heal) reconnect();
  await ring.until(() => ring.nodes.every((node) => storedSize(node) === 1));
});

it("replicas merge a removal in one step if no majority has taken its copy", async () => {
  const ring = await startRing();
  const { executor, others, removing } = await startCopy(ring, LIST.fill, "LTRIM k -1 -1");
  vi.spyOn(ringOf(executor), "request").mockRejectedValue(new RingletError("DEADLINE", "late"));
  await expectOneStep(ring, others);
  expect(await ring.finish(removing)).toEqual(["OK"]);
});

it("a quorum read on a replica without a copy waits for the replica that has one", async () => {
  const ring = await startRing({ settings: { requestTimeoutMs: 10_000 } });
  const [executor, , third] = ring.replicasOf("k") as [SimNode, SimNode, SimNode];
  await ring.ask(executor, ...LIST.fill);
  await ring.until(() => storedSize(third) === SIZE);
  ring.separate(executor, third);
  void (await ring.connect(executor))(words("LTRIM k -1 -1"));
  await ring.until(() => ring.nodes.some((node) => node !== executor && isPartial(node)));
  executor.die();
  expect(await ring.ask(third, words("LLEN k"))).toEqual([1]);
});

it.each([
  ["three replicas", places({ dc1: 3 })],
  ["a sole replica", TWO_PER_RACK.slice(0, 2)],
])("scripts with undeclared keys wait for a removal, with %s", async (_, members) => {
  const ring = await startRing({ places: members });
  const node = ring.replicasOf("k")[0]!;
  const declared = ALL.find((key) => ring.replicasOf(key)[0] === node)!;
  const script = ["return redis.call('LLEN', 'k')", "1", declared];
  const calls = [
    [["EVAL", ...script]],
    [["EVAL_RO", ...script]],
    [["MULTI"], ["EVAL", ...script], ["EXEC"]],
  ];
  const clients = [];
  for (const call of calls) {
    const send = await ring.connect(node);
    await ring.finish(send(AT_ONE, ...call));
    clients.push(async () => (await send(...call)).at(-1));
  }
  await ring.ask(node, ...LIST.fill, ...LIST.fill, ...LIST.fill);
  void (await ring.connect(node))(words("LTRIM k -1 -1"));
  await ring.until(() => storedSize(node) < 3 * SIZE);
  expect(await ring.finish(Promise.all(clients.map((run) => run())))).toEqual([1, 1, [1]]);
});

it("members that are over their memory limit complete a removal", async () => {
  const ring = await startRing();
  await ring.ask(ring.nodes[0], ...LIST.fill);
  await ring.until(() => ring.nodes.every((node) => storedSize(node) === SIZE));
  for (const node of ring.nodes) {
    expect(await ring.ask(node, words("CONFIG SET maxmemory 1"))).toEqual(["OK"]);
  }
  expect(await ring.ask(ring.nodes[0], words("LTRIM k -1 -1"))).toEqual(["OK"]);
  await expectEverywhere(ring, "LLEN k", 1);
});

it("a transaction sees its own long removal", async () => {
  const ring = await startRing();
  const commands = ["MULTI", "LTRIM k 0 1", "LLEN k", "EXEC"].map(words);
  expect((await ring.ask(ring.nodes[0], ...LIST.fill, ...commands)).at(-1)).toEqual(["OK", 2]);
});

it("a quorum read repairs a replica that lacks a large collection in slices", async () => {
  const ring = await startRing();
  const [executor, second, lacking] = ring.replicasOf("k") as [SimNode, SimNode, SimNode];
  const read = await ring.connect(lacking);
  const source = await startRing();
  await source.ask(source.nodes[0], ...LIST.fill);
  await source.until(() => storedSize(source.nodes[0]) === SIZE);
  const key = new TextEncoder().encode("k");
  for (const frame of stateFrames(source.nodes[0].served!.node.store, 0, key)!) {
    for (const { served } of [executor, second]) applyFrame(served!.node.store, frame);
  }
  expect(await ring.finish(read(words("EXISTS k")))).toEqual([1]);
  await ring.until(() => isPartial(lacking));
  await ring.until(() => storedSize(lacking) === SIZE);
});
