// The Sentinel recipes of docs/cluster/sentinel-and-cluster.md on a cluster without flags.
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { expect, it, onTestFinished } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { pinLeader } from "../strict/pin-leader.ts";
import { masterAt, messagesAt } from "./sentinel-client.ts";

const host = "127.0.0.1";
const ignore = () => {};

it("ioredis and node-redis find the leader by name, and the next one after a kill", async () => {
  const cluster = await startInProcess({
    places: places(3),
    processes: [0],
    flags: ["--strict", "all"],
  });
  await cluster.ready();
  const leader = await pinLeader(cluster, 0);
  const survivor = cluster.members[1]!;
  const members = cluster.members.map(({ port }) => ({ host, port }));
  const ioredis = new Redis({ name: "mymaster", sentinels: members }).on("error", ignore);
  const nodeRedis = createSentinel({ name: "mymaster", sentinelRootNodes: members });
  for (const event of ["error", "client-error"]) nodeRedis.on(event, ignore);
  await nodeRedis.connect();
  onTestFinished(() => {
    ioredis.disconnect();
    return nodeRedis.destroy();
  });
  expect([await ioredis.incr("n"), await nodeRedis.incr("n")]).toEqual([1, 2]);
  const masters = () => [ioredis.stream.remotePort, nodeRedis.getMasterNode()?.port];
  expect(masters()).toEqual([leader.port, leader.port]);
  const ofApplication = await messagesAt(survivor.port);

  await leader.kill();
  await until(async () => (await masterAt(survivor.port)) !== leader.port);
  const next = await masterAt(survivor.port);
  await expect.poll(masters).toEqual([next, next]);
  expect([await ioredis.incr("n"), await nodeRedis.incr("n")]).toEqual([3, 4]);
  // An application that subscribes to all channels gets no message of a Sentinel.
  await survivor.send(["PUBLISH", "news", "text"]);
  await expect.poll(() => ofApplication).toEqual(["news text"]);
  expect(survivor.log).not.toContain("--answer-as");
});
