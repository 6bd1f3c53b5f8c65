// Tests how long clients wait, and which commands fail, when the executor is lost. Time is virtual.

import { describe, expect, it } from "vitest";
import { isError, type Reply } from "../../../../src/sim/client/replies.ts";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { breadth } from "../../../breadth.ts";
import { type Command, type SimulatedRing, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

const UNKNOWN = { error: expect.stringMatching(/the outcome of the write is unknown$/) };

const WORKLOADS: readonly (readonly Command[])[] = [
  [["SET", "k", "v"]],
  [["INCR", "{k}n"]],
  [["MULTI"], ["INCR", "{k}n"], ["EXEC"]],
];

const RINGS = [
  { members: 3, places: places({ dc1: 3 }) },
  ...breadth([], [{ members: 6, places: TWO_PER_RACK }]),
];

/** Starts a ring in which the executor of the key `k` holds its claim. */
async function ringOf(shape = places({ dc1: 3 })) {
  const ring = await startRing({ places: shape, cluster: { hashTag: "{}" }, latencyMs: () => 1 });
  const [executor] = ring.replicasOf("k") as [SimNode];
  const others = ring.nodes.filter((node) => node !== executor) as [SimNode, SimNode];
  await ring.ask(executor, ["INCR", "{k}warm"]);
  return { ring, executor, others };
}

/** Runs each workload on each node until the returned function is called. */
async function load(ring: SimulatedRing, nodes: readonly SimNode[]) {
  const timer = ring.world.process("load");
  const clients: Promise<{ errors: Reply[]; longestMs: number; increments: number }>[] = [];
  let isOver = false;
  for (const node of nodes) {
    for (const commands of WORKLOADS) {
      const send = await ring.connect(node);
      const run = async () => {
        const seen = { errors: [] as Reply[], longestMs: 0, increments: 0 };
        for (let okAt = ring.world.nowMs; ;) {
          const [reply] = [(await send(...commands)).at(-1)!].flat();
          seen.longestMs = Math.max(seen.longestMs, ring.world.nowMs - okAt);
          if (isError(reply)) seen.errors.push(reply);
          else okAt = ring.world.nowMs;
          if (typeof reply === "number") seen.increments++;
          if (isOver) return seen;
          await new Promise<void>((resolve) => timer.after(25, resolve));
        }
      };
      clients.push(run());
    }
  }
  await ring.world.advance(100);
  return () => {
    isOver = true;
    return ring.finish(Promise.all(clients));
  };
}

function isolate({ network, nodes }: SimulatedRing, { host }: SimNode): void {
  for (const other of nodes) {
    network.block(host, other.host);
    network.block(other.host, host);
  }
}

const FAULTS = [
  { fault: "is killed", limitMs: 1000, inject: (_, node) => node.crash("process") },
  { fault: "is paused", limitMs: 2500, inject: (_, node) => node.pause() },
  { fault: "is partitioned", limitMs: 2500, inject: isolate },
] satisfies {
  fault: string;
  limitMs: number;
  inject: (ring: SimulatedRing, node: SimNode) => void;
}[];

describe.each(RINGS)("in a ring of $members", ({ places }) => {
  it.each(FAULTS)(
    "writes succeed again within $limitMs ms after the executor $fault, and at most one per connection fails",
    async ({ limitMs, inject }) => {
      const { ring, executor, others } = await ringOf(places);
      const stop = await load(ring, others);
      const inFlight = (await ring.connect(others[0]))(["INCR", "{k}last"]);
      await ring.world.advance(1.8);
      inject(ring, executor);
      await ring.world.advance(limitMs + 100);
      expect(await inFlight).toEqual([UNKNOWN]);
      for (const { errors, longestMs } of await stop()) {
        expect([[], [UNKNOWN]]).toContainEqual(errors);
        expect(longestMs).toBeLessThan(limitMs);
      }
    },
  );

  it("a graceful stop of the executor causes no error, although one member reads slowly", async () => {
    const { ring, executor, others } = await ringOf(places);
    const stop = await load(ring, others);
    const slow = others.at(-1)!;
    ring.network.block(slow.host, executor.host);
    await ring.world.advance(30);
    const closed = executor.served!.node.close().then(() => executor.crash("process"));
    await ring.world.advance(600);
    ring.network.unblock(slow.host, executor.host);
    await ring.finish(closed);
    await ring.world.advance(200);
    const clients = await stop();
    expect(clients.flatMap(({ errors }) => errors)).toEqual([]);
    const increments = clients.reduce((sum, { increments }) => sum + increments, 0);
    expect(await ring.ask(slow, ["GET", "{k}n"])).toEqual([String(increments)]);
  });
});

it("a write that arrives 30 ms after an unanswered write goes to the next executor", async () => {
  const { ring, executor, others } = await ringOf();
  const [first, second] = [await ring.connect(others[0]), await ring.connect(others[0])];
  await ring.finish(first(["INCR", "k"]));
  executor.pause();
  const sent = first(["INCR", "k"]);
  await ring.world.advance(30);
  expect(await ring.finish(second(["INCR", "k"]))).toEqual([2]);
  expect(await ring.finish(sent)).toEqual([UNKNOWN]);
});

it("an idle member sends no write to an executor that stopped 300 ms earlier", async () => {
  const { ring, executor, others } = await ringOf();
  executor.pause();
  const pausedAt = ring.world.nowMs;
  await ring.world.advance(300);
  expect(await ring.ask(others[1], ["INCR", "k"])).toEqual([1]);
  expect(ring.world.nowMs - pausedAt).toBeLessThan(2500);
});

it("no write fails if the executor pauses for 1.4 s, or another member for longer", async () => {
  const { ring, executor, others } = await ringOf();
  const stop = await load(ring, others);
  executor.pause();
  await ring.world.advance(1400);
  executor.resume();
  await ring.world.advance(100);
  others[0].pause();
  await ring.world.advance(2200);
  others[0].resume();
  await ring.world.advance(200);
  expect((await stop()).flatMap(({ errors }) => errors)).toEqual([]);
});

it("an executor that blocks for 4 s and sends keep-alive frames is not replaced", async () => {
  const { ring, executor, others } = await ringOf();
  const stop = await load(ring, others);
  const busy = executor.served!.node.ring!;
  executor.pause();
  for (let leftMs = 4000; leftMs > 0; leftMs -= 50) {
    busy.keepAlive(leftMs);
    await ring.world.advance(50);
  }
  executor.resume();
  await ring.world.advance(200);
  expect((await stop()).flatMap(({ errors }) => errors)).toEqual([]);
  expect(ring.cluster.log.filter(({ level }) => level === "warn")).toEqual([]);
});
