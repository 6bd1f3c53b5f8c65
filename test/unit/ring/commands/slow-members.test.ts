// Tests that work moves away from a slow member, and when it does not. Time is virtual.

import { describe, expect, it } from "vitest";
import { describeRing } from "../../../../src/cluster/report/view.ts";
import { RingReport } from "../../../../src/ring/report/report.ts";
import { nodeCommands } from "../../../../src/runtime/node/all-commands.ts";
import { isError, type Reply } from "../../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { breadth } from "../../../breadth.ts";
import {
  type Command,
  type RingOptions,
  type SimulatedRing,
  startRing,
  TWO_PER_RACK,
} from "./simulated-ring.ts";

const INCREMENTS: readonly (readonly Command[])[] = [
  [["INCR", "k"]],
  [["MULTI"], ["INCR", "k"], ["EXEC"]],
  [["EVAL", "return redis.call('INCR', KEYS[1])", "1", "k"]],
];

/** No command takes this long between healthy members, in ms. */
const FAST_MS = 20;

/** Starts a ring in which the executor of the key `k` holds its claim. */
async function ringOf(options: RingOptions = {}) {
  const ring = await startRing({ cluster: { hashTag: "{}" }, latencyMs: () => 1, ...options });
  await ring.world.advance(5000);
  const [executor] = ring.replicasOf("k") as [SimNode];
  const others = ring.nodes.filter((node) => node !== executor) as [SimNode, SimNode];
  await ring.ask(executor, ["INCR", "{k}warm"]);
  return { ring, executor, others };
}

const handovers = ({ nodes }: SimulatedRing) =>
  nodes.map(({ served }) => served!.node.ring!.slowMembers.handovers);

/** Increments `k` on each node until the returned function is called. */
async function load(ring: SimulatedRing, nodes: readonly SimNode[]) {
  const { world } = ring;
  const timer = world.process("load");
  const calls: { node: SimNode; reply: Reply; sentAt: number; endedAt: number }[] = [];
  const clients: Promise<void>[] = [];
  let isOver = false;
  for (const node of nodes) {
    for (const commands of INCREMENTS) {
      const send = await ring.connect(node);
      const run = async () => {
        while (!isOver) {
          const sentAt = world.nowMs;
          const [reply] = [(await send(...commands)).at(-1)!].flat() as [Reply];
          calls.push({ node, reply, sentAt, endedAt: world.nowMs });
          await new Promise<void>((resolve) => timer.after(230, resolve));
        }
      };
      clients.push(run());
    }
  }
  return async () => {
    isOver = true;
    await ring.finish(Promise.all(clients));
    // The increments have a serial order: no value repeats, and a later call gets a higher value.
    const counted = calls.filter(({ reply }) => !isError(reply));
    counted.sort((a, b) => Number(a.reply) - Number(b.reply));
    expect(new Set(counted.map(({ reply }) => reply)).size).toBe(counted.length);
    expect(counted.filter(({ endedAt }, i) => endedAt < (counted[i - 1]?.sentAt ?? 0))).toEqual([]);
    return calls;
  };
}

function delay({ network, nodes }: SimulatedRing, { host }: SimNode, byMs: number): void {
  for (const other of nodes) {
    network.delay(host, other.host, byMs);
    network.delay(other.host, host, byMs);
  }
}

type Fault = (ring: SimulatedRing, node: SimNode, forMs: number) => Promise<unknown>;

const delayed =
  (byMs: number): Fault =>
  (ring, node, forMs) => {
    delay(ring, node, byMs);
    return ring.world.advance(forMs);
  };

const throttled =
  (periodMs: number): Fault =>
  async ({ world }, node, forMs) => {
    for (let ms = 0; ms < forMs; ms += periodMs) {
      node.pause();
      await world.advance(0.95 * periodMs);
      node.resume();
      await world.advance(0.05 * periodMs);
    }
  };

async function timed(ring: SimulatedRing, node: SimNode, ...commands: Command[]) {
  const send = await ring.connect(node);
  const sentAt = ring.world.nowMs;
  const replies = await ring.finish(send(...commands));
  return { replies, isFast: ring.world.nowMs - sentAt < FAST_MS };
}

it("replaces an executor that becomes slow just as another slow member recovers", async () => {
  const { ring, executor, others } = await ringOf();
  const [recovering, healthy] = others;
  const stop = await load(ring, ring.nodes);
  const view = healthy.served!.node.ring!.slowMembers;
  delay(ring, recovering, 150);
  for (let ms = 0; ms < 5000 && view.votes.length === 0; ms += 100) await ring.world.advance(100);
  expect([view.votes.length, view.handovers]).toEqual([1, 0]);
  delay(ring, recovering, -150);
  await delayed(150)(ring, executor, 5000);
  await stop();
  expect((await timed(ring, healthy, ["INCR", "k"])).isFast).toBe(true);
});

it.each<[string, Fault, RingOptions]>([
  ["is delayed by 150 ms", delayed(150), {}],
  ...breadth<[string, Fault, RingOptions][]>([], [["is delayed by 700 ms", delayed(700), {}]]),
  ["is delayed in a ring of six", delayed(700), { places: TWO_PER_RACK }],
  ["runs for 5 of every 100 ms", throttled(100), {}],
  ["runs for 50 of every 1000 ms", throttled(1000), {}],
])("writes are fast again within 5 s if the executor %s", async (_, fault, options) => {
  const { ring, executor } = await ringOf(options);
  const stop = await load(ring, ring.nodes);
  const from = ring.world.nowMs + 5000;
  await fault(ring, executor, 9000);
  const calls = await stop();
  const healthy = calls.filter(({ node, endedAt }) => node !== executor && endedAt > from);
  const own = calls.filter(({ node, sentAt }) => node === executor && sentAt > from);
  expect(Math.min(healthy.length, own.length)).toBeGreaterThan(0);
  expect([...healthy, ...own].map(({ reply }) => reply).filter(isError)).toEqual([]);
  expect(Math.max(...healthy.map(({ sentAt, endedAt }) => endedAt - sentAt))).toBeLessThan(FAST_MS);
  expect(handovers(ring)).toEqual(ring.nodes.map(() => 1));
});

it("commands for all members do not wait for a slow one, which still receives them", async () => {
  const { ring, executor, others } = await ringOf();
  await delayed(700)(ring, executor, 5000);
  const library = "#!lua name=l\nredis.register_function('f', function() return 1 end)";
  const { replies, isFast } = await timed(
    ring,
    others[0],
    ["SCRIPT", "LOAD", "return 1"],
    ["FUNCTION", "LOAD", library],
    ["CONFIG", "SET", "notify-keyspace-events", "Ex"],
  );
  expect([replies.filter(isError), isFast]).toEqual([[], true]);
  await ring.world.advance(1000);
  expect(await ring.ask(executor, ["SCRIPT", "EXISTS", String(replies[0])])).toEqual([[1]]);
});

it("an executor that can only send is replaced before its links time out", async () => {
  const { ring, executor, others } = await ringOf({ settings: { linkTimeoutMs: 30_000 } });
  for (const { host } of others) ring.network.block(host, executor.host);
  await ring.world.advance(3000);
  expect(await ring.ask(others[0], ["INCR", "k"])).toEqual([1]);
  expect(await timed(ring, others[1], ["INCR", "k"])).toEqual({ replies: [2], isFast: true });
});

it("a slow member is reported, and returns after a stable period without a failed write", async () => {
  const { ring, executor, others } = await ringOf();
  const { node } = others[0].served!;
  const reported = () =>
    describeRing(new RingReport(node.ring!, node.store))
      .members.filter(({ slow }) => slow)
      .map(({ address }) => address);
  const stop = await load(ring, ring.nodes);
  await delayed(150)(ring, executor, 5000);
  await delayed(-150)(ring, executor, 14_000);
  expect(reported()).toEqual([expect.stringContaining(executor.host)]);
  await ring.world.advance(5000);
  expect(reported()).toEqual([]);
  expect((await stop()).map(({ reply }) => reply).filter(isError)).toEqual([]);
  expect(handovers(ring)).toEqual([2, 2, 2]);
  expect(JSON.stringify(ring.cluster.log)).toMatch(/This node is slow.*A member is no longer slow/);
});

it("a blocked client follows the executor", async () => {
  const { ring, executor, others } = await ringOf();
  const popped = (await ring.connect(others[0]))(["BLPOP", "{k}list", "0"]);
  await delayed(700)(ring, executor, 5000);
  await ring.ask(others[1], ["RPUSH", "{k}list", "job"]);
  const pushedAt = ring.world.nowMs;
  expect(await ring.finish(popped)).toEqual([["{k}list", "job"]]);
  expect(ring.world.nowMs - pushedAt).toBeLessThan(FAST_MS);
});

it.each(["dc_one", "dc_quorum", "dc_safe_quorum"] as const)(
  "reads at %s avoid a slow replica",
  async (readConsistency) => {
    const { ring, executor, others } = await ringOf({
      places: TWO_PER_RACK,
      settings: { readConsistency },
      services: () => ({ commands: nodeCommands }),
    });
    await ring.ask(executor, ["FT.CREATE", "i", "SCHEMA", "f", "TAG"], ["HSET", "k", "f", "v"]);
    await delayed(100)(ring, executor, 5000);
    const reads: [Command, Reply][] = [
      [["GET", "{k}warm"], "1"],
      [["HGET", "k", "f"], "v"],
      [["DBSIZE"], 2],
      [
        ["FT.SEARCH", "i", "*", "NOCONTENT"],
        [1, "k"],
      ],
    ];
    for (const node of others) {
      for (const [command, reply] of reads)
        expect(await timed(ring, node, command)).toEqual({ replies: [reply], isFast: true });
    }
  },
);

it.each<[string, Fault]>([
  [
    "all members are slow",
    (ring, _, forMs) => {
      for (const node of ring.nodes) delay(ring, node, 75);
      return ring.world.advance(forMs);
    },
  ],
  [
    "only one link is slow",
    ({ network, nodes, world }, node, forMs) => {
      network.delay(node.host, nodes.find((other) => other !== node)!.host, 150);
      return world.advance(forMs);
    },
  ],
  ["the executor runs scripts of 100 ms", scripts(100)],
  ["the executor runs scripts of 3 s", scripts(3000)],
])("there is no handover if %s", async (_, fault) => {
  const { ring, executor } = await ringOf();
  await fault(ring, executor, 12_000);
  expect(handovers(ring)).toEqual([0, 0, 0]);
});

function scripts(eachMs: number): Fault {
  return async ({ world }, node, forMs) => {
    for (let ms = 0; ms < forMs; ms += eachMs) {
      node.pause();
      for (let leftMs = eachMs; leftMs > 0; leftMs -= 10) {
        node.served!.node.ring!.keepAlive(leftMs);
        await world.advance(10);
      }
      node.resume();
      await world.advance(1);
    }
  };
}

describe("a sole replica", () => {
  const ONE_RACK = { places: TWO_PER_RACK.slice(0, 2) };

  it.each([2500, 4000])("runs each write once after a pause of %i ms", async (pauseMs) => {
    const { ring, executor, others } = await ringOf(ONE_RACK);
    const [first, second] = [await ring.connect(others[0]), await ring.connect(others[0])];
    await ring.finish(first(["INCR", "k"]));
    executor.pause();
    const sent = first(["INCR", "k"]);
    await ring.world.advance(2200);
    const held = second(["INCR", "k"]);
    await ring.world.advance(pauseMs - 2200);
    executor.resume();
    expect((await ring.finish(Promise.all([sent, held]))).flat().sort()).toEqual([2, 3]);
  });

  it("leaves the outcome unknown only at the deadline", async () => {
    const { ring, executor, others } = await ringOf(ONE_RACK);
    await ring.ask(others[0], ["INCR", "k"]);
    executor.pause();
    const pausedAt = ring.world.nowMs;
    expect(await ring.ask(others[0], ["INCR", "k"])).toEqual([
      { error: expect.stringMatching(/unknown$/) },
    ]);
    expect(Math.round((ring.world.nowMs - pausedAt) / 500) * 500).toBe(5000);
  });
});
