// Tests commands at a quorum while the memory or the disk of some replicas is full.

import { describe, expect, it } from "vitest";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { startRing } from "./simulated-ring.ts";

/** Splits a pipeline at semicolons, and its commands at spaces. */
const pipeline = (text: string) => text.split("; ").map((line) => line.split(" "));

const fillMemory = ({ served }: SimNode) => served!.node.settings.set("maxMemoryBytes", 1);
const fillDisk = ({ served }: SimNode) => served!.node.store.refuseWrites("MISCONF disk full");

async function start() {
  const ring = await startRing({ latencyMs: () => 1 });
  const [executor, second, third] = ring.replicasOf("l") as [SimNode, SimNode, SimNode];
  const run = (node: SimNode, text: string) => ring.ask(node, ...pipeline(text));
  return { ...ring, executor, second, third, run };
}

describe("a full executor", () => {
  it.each([
    ["memory", fillMemory],
    ["disk", fillDisk],
  ])("leaves commands to a replica with free %s", async (_, fill) => {
    const { executor, second, third, run, connect, finish, world } = await start();
    await run(third, "RPUSH l a");
    fill(executor);
    expect(await run(third, "RPUSH l b c; LLEN l; LPOP l; BLPOP l 1")).toEqual([
      3,
      3,
      "a",
      ["l", "b"],
    ]);
    expect(await run(second, "LRANGE l 0 -1")).toEqual([["c"]]);
    expect(await run(second, "SET k v NX; SET k w NX; INCR n; INCR n")).toEqual(["OK", null, 1, 2]);
    expect((await run(third, "MULTI; INCR m; SADD s a; EXEC")).at(-1)).toEqual([1, 1]);

    await world.advance(2000);
    const popped = (await connect(third))(["BLPOP", "jobs", "5"]);
    await world.advance(2000);
    await run(second, "RPUSH jobs job");
    expect(await finish(popped)).toEqual([["jobs", "job"]]);
  });

  it.each([
    ["memory", fillMemory, /^OOM /],
    ["disk", fillDisk, /^MISCONF /],
  ])(
    "leaves a script to a replica with free %s, unless it has published",
    async (_, fill, code) => {
      const { executor, third, ask } = await start();
      const push = "return redis.call('RPUSH', KEYS[1], 'a')";
      const run = async (script: string) => (await ask(third, ["EVAL", script, "1", "l"]))[0];
      await run(push);
      fill(executor);
      expect(await run(`redis.call('PUBLISH', 'c', 'm') ${push}`)).toEqual({
        error: expect.stringMatching(code),
      });
      expect(await run(push)).toBe(2);
    },
  );

  it("causes no errors for concurrent clients", async () => {
    const { nodes, executor, connect, finish } = await start();
    fillMemory(executor);
    const connections = [];
    for (const node of [...nodes, ...nodes, ...nodes]) connections.push(await connect(node));
    let isOver = false;
    // The executor can run these pops itself, and would take the claim back for each of them.
    const pollers = [await connect(nodes[0]), await connect(nodes[1]), await connect(nodes[2])];
    const polls = pollers.map(async (send) => {
      const replies = new Set<unknown>();
      while (!isOver) replies.add((await send(["LPOP", "missing"]))[0]);
      return [...replies];
    });
    const clients = connections.map(async (send) => {
      const replies = [];
      for (let turn = 0; turn < 12; turn++) replies.push(...(await send(["INCR", "n"])));
      return replies;
    });
    const replies = (await finish(Promise.all(clients))).flat();
    isOver = true;
    expect(await finish(Promise.all(polls))).toEqual([[null], [null], [null]]);
    expect(new Set(replies)).toEqual(new Set(Array.from({ length: 108 }, (_, i) => i + 1)));
  });
});

it("reads and drains a key whose last write only the executor had memory for", async () => {
  const { second, third, run, ask } = await start();
  const many = Array.from({ length: 3000 }, (_, i) => `element${i}`);
  await ask(third, ["RPUSH", "small", "a"], ["RPUSH", "large", ...many]);
  fillMemory(second);
  fillMemory(third);
  const unknown = { error: expect.stringContaining("unknown") };
  expect(await run(third, "RPUSH small b; RPUSH large b")).toEqual([unknown, unknown]);
  expect(await run(third, "LLEN small; LLEN large")).toEqual([2, 3001]);
  expect(await run(third, "LPOP small; LPOP large")).toEqual(["a", "element0"]);
});

it("runs no part of a transaction that no replica has memory for", async () => {
  const { nodes, third, run } = await start();
  await run(third, "RPUSH l a b");
  for (const node of nodes) fillMemory(node);
  expect((await run(third, "MULTI; LPOP l; RPUSH other a; EXEC")).at(-1)).toEqual({
    error: expect.stringMatching(/^EXECABORT .*OOM/),
  });
  expect((await run(third, "MULTI; LPOP l; LLEN l; EXEC")).at(-1)).toEqual(["a", 1]);
});
