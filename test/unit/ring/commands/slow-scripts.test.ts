// Tests writes that wait while their executor runs a series of slow scripts. Time is virtual.

import { expect, it, onTestFinished, vi } from "vitest";
import { Claims } from "../../../../src/ring/commands/claims/claims.ts";
import { notHere } from "../../../../src/ring/commands/ring-error.ts";
import { Scripts } from "../../../../src/scripts/scripts.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { SimProcess } from "../../../../src/sim/process.ts";
import { startRing } from "./simulated-ring.ts";

async function ringOf() {
  const ring = await startRing({ latencyMs: () => 1 });
  await ring.world.advance(5000);
  const [executor, other] = ring.replicasOf("k") as [SimNode, SimNode];
  const send = await ring.connect(other);
  await ring.finish(send(["INCR", "k"]));
  onTestFinished(() => void vi.restoreAllMocks());
  /** Forwards an increment while scripts block the executor. */
  async function incrementDuringScripts(forMs: number) {
    const replies = send(["INCR", "k"]);
    executor.pause();
    for (let ms = 0; ms < forMs; ms += 100) {
      executor.served!.node.ring!.keepAlive(100);
      await ring.world.advance(100);
    }
    executor.resume();
    return JSON.stringify(await ring.finish(replies));
  }
  return { ring, executor, incrementDuringScripts };
}

it("a forwarded write has a known outcome after scripts that outlast its timeout", async () => {
  const { ring, executor, incrementDuringScripts } = await ringOf();
  expect(await incrementDuringScripts(6000)).toContain("nothing was done");
  expect(await ring.ask(executor, ["INCR", "k"])).toEqual([2]);
});

it("a write that is refused after its deadline is not sent to the next executor", async () => {
  const { ring, executor, incrementDuringScripts } = await ringOf();
  vi.spyOn(Claims.prototype, "run").mockRejectedValueOnce(notHere("the target node is slow"));
  expect(await incrementDuringScripts(6000)).toContain("nothing was done");
  expect(await ring.ask(executor, ["INCR", "k"])).toEqual([2]);
});

it("the wait for an executor that only runs scripts is limited", async () => {
  const { incrementDuringScripts } = await ringOf();
  expect(await incrementDuringScripts(21_000)).toContain("has not answered");
});

it("the executor's own writes succeed or are refused during a series of slow scripts", async () => {
  const { ring, executor } = await ringOf();
  // Each script advances the monotonic clocks by 2 s within one turn of the event loop.
  let scriptsMs = 0;
  const { monotonic } = SimProcess.prototype;
  vi.spyOn(SimProcess.prototype, "monotonic").mockImplementation(function (this: SimProcess) {
    return monotonic.call(this) + scriptsMs;
  });
  const { evaluate } = Scripts.prototype;
  vi.spyOn(Scripts.prototype, "evaluate").mockImplementation(function (this: Scripts, ...args) {
    scriptsMs += 2000;
    return evaluate.apply(this, args);
  });
  const clients = [];
  for (let i = 0; i < 4; i++) clients.push(await ring.connect(executor));
  for (const { host } of ring.nodes) ring.network.delay(host, executor.host, 150);
  const replies = [];
  for (const send of clients) {
    replies.push(send(["EVAL", "return redis.call('INCR', KEYS[1])", "1", "k"]));
    // Each script gets a batch of its own.
    await ring.world.advance(10);
  }
  const texts = (await ring.finish(Promise.all(replies))).map(([reply]) => JSON.stringify(reply));
  expect(texts).toEqual(["2", "3", "4", expect.stringContaining("slow scripts; nothing was done")]);
});
