// The backup of a strict cluster whose time steps back.
import { expect, it } from "vitest";
import { BackedUpCluster } from "./backed-up-cluster.ts";

it("a backup has the writes after a step back, and nothing that had expired", async () => {
  const cluster = await BackedUpCluster.start();
  const step = async (ms: number) => {
    for (const { process } of cluster.nodes) process!.clock.jump(cluster.ring.world.nowMs, ms);
    await cluster.ring.settle(8000);
  };
  await cluster.writer();
  await cluster.run("CONFIG", "SET", "strict-clock", "step");
  await cluster.run("SET", "expired", "1", "EX", "3600");
  await cluster.run("HSET", "hash", "expired", "1", "stays", "1");
  await cluster.run("HEXPIRE", "hash", "3600", "FIELDS", "1", "expired");
  await step(7_200_000);
  await cluster.run("SET", "key", "before");
  await step(-7_200_000);
  await cluster.run("SET", "key", "after", "EX", "600");
  await cluster.ring.settle(1500);

  const restored = await cluster.dataOf("a");
  expect(await restored.run("MGET", "expired", "key")).toEqual([null, "after"]);
  expect(await restored.run("HKEYS", "hash")).toEqual(["stays"]);
  expect(await restored.run("TTL", "key")).toBeLessThanOrEqual(600);
});
