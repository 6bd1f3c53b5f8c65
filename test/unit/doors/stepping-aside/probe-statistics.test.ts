// Tests in virtual time that a member's own probes do not count as errors of its clients.
import { expect, it } from "vitest";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { Scene } from "./scene.ts";

const statisticsOf = ({ served }: SimNode) => served!.dispatcher.statistics;

it.each(["strict", "ring"] as const)(
  "%s: a member that loses its majority counts no failed probe as an error",
  async (mode) => {
    const scene = await Scene.start(mode);
    const [victim, ...others] = scene.nodes;
    scene.onLinks([victim], others, "block");
    scene.onLinks(others, [victim], "block");
    // A waiting client starts the probes.
    await scene.connect(victim, "SET key value");
    await scene.run(10_000, victim);
    expect(statisticsOf(victim).errorReplies).toBe(1);
  },
);

it("a shard without a majority counts no refused probe of another shard as an error", async () => {
  const scene = await Scene.start("shards");
  const [first] = scene.nodes;
  const shardOf = ({ served }: SimNode) => served!.dispatcher.strict!.shards!.map.own!.number;
  const shard = scene.nodes.filter((node) => shardOf(node) === shardOf(first));
  scene.onLinks(shard, shard, "block");
  await scene.run(10_000, first);
  const codes = scene.nodes.flatMap((node) => [...statisticsOf(node).errors("reset").keys()]);
  // Simulated members have no search engine, and answer the checks of index definitions with ERR.
  expect(codes.filter((code) => code !== "ERR")).toEqual([]);
});
