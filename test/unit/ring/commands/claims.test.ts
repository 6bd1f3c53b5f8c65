// Tests that a replica set has one acknowledged executor, through restarts and partial partitions.

import { describe, expect, it } from "vitest";
import type { Placement } from "../../../../src/cluster/placement/placement.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import { Promises } from "../../../../src/ring/commands/claims/promises.ts";
import type { Reply } from "../../../../src/sim/client/replies.ts";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { breadth } from "../../../breadth.ts";
import { type RingOptions, type SimulatedRing, startRing } from "./simulated-ring.ts";

/** Has clients at each of the nodes increment the keys until the returned function is called. */
async function increment(ring: SimulatedRing, nodes: readonly SimNode[], keys = ["n"]) {
  const numbers: string[] = [];
  const errors: Reply[] = [];
  let isOver = false;
  const connections = [];
  for (const node of nodes) connections.push(await ring.connect(node), await ring.connect(node));
  const clients = connections.map(async (send, i) => {
    for (let turn = 0; !isOver; turn++) {
      const key = keys[turn % keys.length]!;
      // Half of the clients use transactions, which take the host's path.
      const commands = i % 2 === 0 ? [["INCR", key]] : [["MULTI"], ["INCR", key], ["EXEC"]];
      const [reply] = [(await send(...commands)).at(-1)!].flat();
      if (typeof reply === "number") numbers.push(`${key} ${reply}`);
      else errors.push(reply!);
    }
  });
  return async () => {
    isOver = true;
    await ring.finish(Promise.all(clients));
    return { numbers, errors, repeated: numbers.length - new Set(numbers).size };
  };
}

/** The clients never pause, so the latency sets the number of increments. */
const SLOW: RingOptions = { latencyMs: () => breadth(15, 5) };

it("hands the claim over and back in a rolling restart without any error", async () => {
  const ring = await startRing(SLOW);
  const [executor, ...others] = ring.replicasOf("n") as [SimNode, ...SimNode[]];
  const stop = await increment(ring, others);
  for (let round = 0; round < 3; round++) {
    await ring.world.advance(300 + round * 7);
    await ring.finish(executor.served!.node.close());
    executor.crash("process");
    await ring.world.advance(300);
    executor.start();
    await ring.whole();
  }
  await ring.world.advance(300);
  const { numbers, errors, repeated } = await stop();
  expect({ errors, repeated }).toEqual({ errors: [], repeated: 0 });
  expect(await ring.ask(executor, ["GET", "n"])).toEqual([String(numbers.length)]);
});

it.each(breadth([400], [100, 400, 1200]))(
  "causes no error when a restarted executor reaches the claim's holder %i ms late",
  async (lateMs) => {
    const ring = await startRing({ ...SLOW, disks: true });
    const [executor, holder, third] = ring.replicasOf("n") as [SimNode, SimNode, SimNode];
    const stop = await increment(ring, [holder, holder, holder, third]);
    await ring.finish(executor.served!.node.close());
    executor.crash("process");
    await ring.world.advance(300);
    const setRefusing = (isRefusing: boolean) => {
      for (const { host } of [executor, holder]) ring.network.setRefusing(host, isRefusing);
    };
    setRefusing(true);
    executor.start();
    await ring.world.advance(lateMs);
    setRefusing(false);
    await ring.whole();
    await ring.world.advance(100);
    const { errors, repeated } = await stop();
    expect({ errors, repeated }).toEqual({ errors: [], repeated: 0 });
  },
);

it("never returns the same INCR result twice when the executor crashes", async () => {
  const ring = await startRing({ ...SLOW, settings: { requestTimeoutMs: 500 } });
  const [executor, ...others] = ring.replicasOf("n") as [SimNode, ...SimNode[]];
  const stop = await increment(ring, others);
  for (let round = 0; round < 5; round++) {
    await ring.world.advance(200 + round * 7);
    executor.crash("process");
    await ring.world.advance(round * 200);
    executor.start();
    await ring.whole();
  }
  const { numbers, errors, repeated } = await stop();
  expect(repeated).toBe(0);
  expect(numbers.length).toBeGreaterThan(100);
  for (const error of errors) expect(error).toEqual({ error: expect.stringContaining("unknown") });
});

it("never returns the same INCR result twice when a paused executor resumes", async () => {
  const ring = await startRing({ ...SLOW, places: places({ dc1: 5 }) });
  const [executor] = ring.replicasOf("n") as [SimNode];
  const stop = await increment(ring, ring.nodes);
  await ring.world.advance(203);
  executor.pause();
  await ring.until(() => !ring.nodes[1].isWhole);
  await ring.world.advance(6000);
  executor.resume();
  await ring.whole();
  await ring.world.advance(300);
  const { numbers, repeated } = await stop();
  expect(repeated).toBe(0);
  expect(numbers.length).toBeGreaterThan(50);
});

it("keeps one executor and causes no error while ranges move to a new member", async () => {
  const ring = await startRing({ ...SLOW, areChanging: true });
  const keys = Array.from({ length: 8 }, (_, i) => `key${i * 7}`);
  const stop = await increment(ring, ring.nodes, keys);
  ring.cluster.join({ host: "10.0.1.9", datacenter: "dc1", rack: "rack1", tokens: "" });
  await ring.until(() => ring.nodes.length === 4 && ring.cluster.isWhole);
  await ring.world.advance(200);
  const { errors, repeated } = await stop();
  expect({ errors, repeated }).toEqual({ errors: [], repeated: 0 });
  expect(new Set(keys.map((key) => ring.replicasOf(key)[0])).size).toBe(2);
});

it("renews its claim after the other replicas have restarted and lost their promises", async () => {
  const ring = await startRing(SLOW);
  const [executor, ...others] = ring.replicasOf("n") as [SimNode, ...SimNode[]];
  expect(await ring.ask(executor, ["INCR", "n"])).toEqual([1]);
  for (const replica of others) {
    replica.crash("process");
    await ring.world.advance(100);
    replica.start();
    await ring.whole();
  }
  expect(await ring.ask(executor, ["INCR", "n"])).toEqual([2]);
});

it("lets the next replica run writes for which the executor has no memory", async () => {
  const ring = await startRing();
  const [executor, , third] = ring.replicasOf("l") as [SimNode, SimNode, SimNode];
  expect(await ring.ask(third, ["RPUSH", "l", "a"])).toEqual([1]);
  executor.served!.node.settings.set("maxMemoryBytes", 1);
  expect(await ring.ask(third, ["SADD", "s", "a"], ["INCR", "n"], ["PING"])).toEqual([
    1,
    1,
    "PONG",
  ]);
});

describe("a member that cannot reach the executor", () => {
  async function race(options: RingOptions) {
    const ring = await startRing({ ...SLOW, ...options });
    const [executor, second] = ring.replicasOf("n") as [SimNode, SimNode];
    await ring.ask(executor, ["SET", "n", "0", "NX"]);
    ring.separate(executor, second);
    await ring.world.advance(100);
    const stop = await increment(ring, ring.nodes);
    await ring.world.advance(2000);
    return { ...(await stop()), total: (await ring.ask(second, ["INCRBY", "n", "0"]))[0] };
  }

  /** Makes every member answer that nobody holds the claim, so that two executors compete. */
  const neverNegotiate: NonNullable<RingOptions["sabotage"]>["ring"] = (ring) =>
    ring.onRequest(REQUEST_KIND.claim, () => new Uint8Array(11));

  it("sends its commands through a replica that can", async () => {
    const { numbers, errors, repeated, total } = await race({});
    expect({ errors, repeated, total }).toEqual({ errors: [], repeated: 0, total: numbers.length });
  });

  it("never returns the same INCR result as the executor if both compete for the claim", async () => {
    const { numbers, repeated } = await race({ sabotage: { ring: neverNegotiate } });
    expect(numbers.length).toBeGreaterThan(0);
    expect(repeated).toBe(0);
  });

  it("returns duplicate INCR results if promises are disabled (negative control)", async () => {
    const { repeated } = await race({
      sabotage: {
        ring(ring) {
          neverNegotiate(ring);
          Object.assign(ring.claims.promises, { promise: () => true, covers: () => true });
        },
      },
    });
    expect(repeated).toBeGreaterThan(0);
  });
});

describe("promises", () => {
  /** Returns a placement whose intervals end at the given positions and have one replica each. */
  const placementOf = (...ends: number[]) =>
    ({
      intervals: ends.map((end, set) => ({ end: BigInt(end), set })),
      sets: ends.map((_, index) => ({ local: [{ index }], remote: [] })),
    }) as unknown as Placement;

  it("refuse ballots from before the member's start, and superseded ballots", () => {
    const promises = new Promises(placementOf(9), 100, () => {});
    expect(promises.promise([0], 1, 100)).toBe(false);
    expect(promises.promise([0], 1, 101)).toBe(true);
    expect(promises.promise([0], 2, 101)).toBe(false);
    expect(promises.promise([0], 2, 102)).toBe(true);
    expect(promises.promise([0], 1, 103)).toBe(true);
    expect(promises.promise([0], 1, 104)).toBe(true);
    const covered = [101, 102, 103, 104, 105].filter((ballot) => promises.covers([0], 1, ballot));
    expect(covered).toEqual([103, 104]);
  });

  it("cover only the member that holds them", () => {
    const promises = new Promises(placementOf(9), 100, () => {});
    promises.promise([0], 1, 101);
    expect([1, 2].map((member) => promises.covers([0], member, 101))).toEqual([true, false]);
  });

  it("advance the clock past the highest stamp limit of the previous holder", () => {
    let observed = 0n;
    const promises = new Promises(placementOf(9), 100, (stamp) => (observed = stamp));
    promises.promise([0], 1, 101);
    for (const limit of [5n, 7n, 6n]) promises.grant(1, limit);
    promises.promise([0], 2, 102);
    expect(observed).toBe(7n);
  });

  it("follow their keys through a membership change", () => {
    const placement = placementOf(3, 6, 9);
    const promises = new Promises(placement, 100, () => {});
    promises.promise([0], 1, 110);
    promises.promise([1], 2, 120);
    Object.assign(placement, placementOf(2, 5, 6, 9));
    expect([0, 1, 2, 3].map((group) => promises.covers([group], 1, 110))).toEqual([
      true,
      false,
      false,
      false,
    ]);
    expect([0, 1, 2, 3].map((group) => promises.covers([group], 2, 120))).toEqual([
      false,
      true,
      true,
      false,
    ]);
  });
});

it("acknowledges a write in flight after its group has merged, until another executor looks", () => {
  const setOf = (index: number) => ({ local: [{ index }], remote: [] });
  const placement = {
    intervals: [
      { end: 9n, set: 0 },
      { end: 19n, set: 1 },
    ],
    sets: [setOf(1), setOf(2)],
    positionOf: (key: Uint8Array) => BigInt(key[0]!),
  };
  const [low, high] = [Uint8Array.of(9), Uint8Array.of(10)];
  const promises = new Promises(placement as unknown as Placement, 0, () => {});
  promises.promise([0], 1, 100);
  promises.promise([1], 2, 200);
  Object.assign(placement, { intervals: [{ end: 19n, set: 0 }], sets: [setOf(2)] });
  const isCovered = (...keys: Uint8Array[]) => promises.coveredBeforeMerge([0], keys, 1, 100);
  expect([isCovered(low), isCovered(high), isCovered(low, high)]).toEqual([true, false, false]);
  expect(promises.promise([0], 1, 100)).toBe(false);
  promises.noteLook([0], () => [high]);
  expect(isCovered(low)).toBe(true);
  promises.noteLook([0], () => [low]);
  expect(isCovered(low)).toBe(false);
  expect(promises.coveredBeforeMerge([0], [high], 2, 200)).toBe(true);
  promises.promise([0], 3, 300);
  expect(promises.coveredBeforeMerge([0], [high], 2, 200)).toBe(false);
});
