/** `ringlet migrate` from a real Redis Cluster under write load, with every key compared. */
import { expect, it, vi } from "vitest";
import { ClusterPause } from "../../../src/migration/replication/cluster/cluster-pause.ts";
import { until } from "../helpers/until.ts";
import { askMigration, FOLLOWING, moreWrites, startMigration, tamper } from "./migration.ts";
import { connect, HOST, runLines, startStandalone } from "./servers.ts";
import {
  beginMove,
  expectClusterData,
  slotOf,
  startClusterLoad,
  startSourceCluster,
  TAGS,
} from "./source-cluster.ts";

const library = (name: string, result: number) =>
  `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`;

it("a migration follows a cluster through a flush, a failover and a resharding", async (context) => {
  const { primaries, replica } = await startSourceCluster(context, "redis-server", 3);
  const [first, second, third] = [primaries[0]!, primaries[1]!, primaries[2]!];
  // The short timeout makes the cluster form quickly. Now a stalled node must not count as failed.
  for (const { client } of [...primaries, replica]) {
    await client.config("SET", "cluster-node-timeout", 60_000);
  }
  for (const { client } of primaries) await client.call("FUNCTION", "LOAD", library("old", 1));
  await runLines(first, `SET ${TAGS[0]}kept 1`);
  await runLines(second, `SET ${TAGS[1]}flushed 1`);
  await runLines(third, `MSET ${TAGS[2]}moved 1 ${TAGS[2]}too 2`);
  const target = await startStandalone();
  const stopLoad = startClusterLoad(primaries);
  const run = startMigration(replica, target);
  await run.shows(FOLLOWING);
  expect(run.output()).toContain("a Redis Cluster with 3 primaries");
  expect(await askMigration("status", target)).toMatch(/^following the cluster at .*: lag \d+/);

  await runLines(second, "FLUSHALL");
  await until(async () => (await target.client.get(`${TAGS[1]}flushed`)) === null);
  expect(await target.client.get(`${TAGS[0]}kept`)).toBe("1");

  await replica.client.call("CLUSTER", "FAILOVER");
  await run.shows(`is now ${HOST}:${replica.port}`);
  await moreWrites(replica, 2000);

  const finishMove = await beginMove(slotOf(TAGS[2]), third, second);
  expect(await askMigration("cutover", target)).toMatch(/continues: slot \d+ is being moved/);
  await finishMove();
  await run.shows(FOLLOWING, 2);
  await moreWrites(second, 2000);
  await stopLoad();

  const now = [replica, second, third];
  for (const [at, { client }] of now.entries()) {
    await client.call("FUNCTION", "LOAD", library("new", at));
    await client.call("FUNCTION", "DELETE", "old");
  }
  expect(await askMigration("cutover", target)).toMatch(/continues: .* library new differs/);
  for (const { client } of now) await client.call("FUNCTION", "LOAD", "REPLACE", library("new", 7));
  // The comparison would find a key that appears before it.
  const { keys } = ClusterPause.prototype;
  vi.spyOn(ClusterPause.prototype, "keys").mockImplementationOnce(async function (
    this: ClusterPause,
  ) {
    await tamper(target, "SET stray 1");
    return keys.call(this);
  });
  expect(await askMigration("cutover", target)).toMatch(/source has \d+ keys, but the target has/);
  expect(await askMigration("cutover", target)).toContain('"stray" (extra)');
  await tamper(target, "DEL stray");
  expect(await askMigration("cutover", target)).toContain("has every write of the cluster");
  await expectClusterData(now, target);
  // The promoted replica has continued the stream of its primary.
  expect(await replica.client.info("stats")).toMatch(/sync_full:0\s/);
  for (const [at, node] of [replica, second].entries()) {
    connect(node.port)
      .client.set(`${TAGS[at]}late`, 1)
      .catch(() => {});
    await until(async () => /blocked_clients:1\s/.test(await node.client.info("clients")));
  }

  const follower = await startStandalone();
  await follower.client.replicaof(HOST, second.port);
  await expect
    .poll(() => follower.client.info("replication"))
    .toMatch(/master_link_warning:.* one of 3 shards .* ringlet migrate/);
});
