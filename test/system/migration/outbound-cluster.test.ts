/** `ringlet migrate` from strict databases, whose leader is killed, and from other clusters. */

import { expect, it } from "vitest";
import { restartHere, startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { DIVISIONS, startDivided } from "./divided-cluster.ts";
import { askMigration, startMigration } from "./migration.ts";
import { expectEqual, follow, isPaused, startCounting, VERIFIED } from "./outbound.ts";
import { connect, runLines, startStandalone } from "./servers.ts";

it("a migration outlives the leader that it follows, and pauses every member", async () => {
  const flagsOf = () => ["--strict", "all", "--data", temporaryFolder()];
  const cluster = await startInProcess({ places: places(3), flagsOf, processes: [0] });
  await cluster.ready();
  const nodes = cluster.members.map(({ port }) => connect(port));
  const [first, second, third] = nodes;
  await runLines(second!, "SET before 1", "SET deleted 1", "XADD stream * f v");
  const isLeader = async () => (await first!.client.role())[0] === "master";
  if (!(await isLeader())) await second!.client.call("FAILOVER", "TO", "127.0.0.1", first!.port);
  await until(isLeader);
  expect(await startMigration(first!, third!, "--replace").result).toContain("of its cluster");

  const target = await startStandalone();
  const run = await follow(first!, target);
  await cluster.members[0]!.kill();
  await until(() => second!.client.del("deleted").then(Boolean, () => false));
  await run.shows("reconnected to the source");
  expect(await askMigration("cutover", target)).toContain(`:${first!.port} of the source cannot`);
  expect(await isPaused(second!)).toBe(false);

  await restartHere(cluster.members[0]!);
  await cluster.ready();
  const counts = await Promise.all(nodes.map((node, at) => startCounting(node, `count:${at}`)));
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  expect(await Promise.all(nodes.map(isPaused))).toEqual([true, true, true]);
  await expectEqual(third!, target);
  const copied = await target.client.mget("count:0", "count:1", "count:2");
  expect(copied.map(Number)).toEqual(counts.map((count) => count()));
});

it.for(DIVISIONS)("%s can be the target, but not the source", async ([, options]) => {
  const [{ first }, node] = [await startDivided(options), await startStandalone()];
  expect(await startMigration(first, node).result).toMatch(/cannot follow.*snapshot export/);
  await runLines(node, "MSET a 1 b 2 c 3", "RPUSH list x y", "XADD stream * f v", "SADD set 1");
  await follow(node, first);
  await runLines(node, "RENAME a d", "LMOVE list other LEFT LEFT", "DEL b c");
  expect(await askMigration("cutover", first)).toMatch(VERIFIED);
  await expectEqual(node, first, 1);
});
