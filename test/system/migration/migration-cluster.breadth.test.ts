/** Migrations from a Redis Cluster with failures, atomic slot migration, TLS and wrong addresses. */
import { expect, it } from "vitest";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { freePort } from "../helpers/other-servers.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";
import {
  askMigration,
  FOLLOWING,
  moreWrites,
  runMigrate,
  startMigration,
  startSource,
} from "./migration.ts";
import { HOST, runLines, startStandalone } from "./servers.ts";
import {
  beginMove,
  expectClusterData,
  slotOf,
  startClusterLoad,
  startSourceCluster,
  TAGS,
} from "./source-cluster.ts";

const COMPLETE = "has every write of the cluster";

it.for(["redis-8.8", "valkey-9.1"] as const)(
  "a migration from %s survives an atomic slot migration and a lost primary",
  async (name, context) => {
    const { primaries, replica } = await startSourceCluster(context, name, 3);
    const [first, second, third] = [primaries[0]!, primaries[1]!, primaries[2]!];
    await runLines(third, `SET ${TAGS[2]}moved 1 EX 5000`);
    const target = await startStandalone();
    const stopLoad = startClusterLoad(primaries);
    const run = startMigration(first, target);
    await run.shows(FOLLOWING);
    await moreWrites(third, 5000);
    if (name === "redis-8.8") await runLines(second, "CLUSTER MIGRATION IMPORT 15000 16000");
    else await runLines(third, `CLUSTER MIGRATESLOTS SLOTSRANGE 15000 16000 NODE ${second.id}`);
    await run.shows(FOLLOWING, 2);
    // The seed is lost too.
    await first.stop();
    await run.shows(`is now ${HOST}:${replica.port}`);
    await moreWrites(replica, 5000);
    await stopLoad();
    expect(await askMigration("cutover", target), run.output()).toContain(COMPLETE);
    await expectClusterData([replica, second, third], target);
  },
);

it("a full resync replaces one shard, and a lost target connection replaces all", async (context) => {
  const { primaries } = await startSourceCluster(context, "redis-server", 3);
  const [first, second] = [primaries[0]!, primaries[1]!];
  await runLines(first, `SET ${TAGS[0]}kept 1`);
  await runLines(second, `SET ${TAGS[1]}deleted 1`, "CONFIG SET repl-backlog-size 16384");
  const target = await startStandalone();
  const proxy = await CuttableProxy.start(target.port);
  const run = startMigration(first, proxy);
  await run.shows(FOLLOWING);
  await second.client
    .multi()
    .call("CLIENT", "KILL", "TYPE", "replica")
    .del(`${TAGS[1]}deleted`)
    .set(`${TAGS[1]}large`, "x".repeat(200_000))
    .set(`${TAGS[1]}large`, "y".repeat(200_000))
    .exec();
  await run.shows(FOLLOWING, 2);
  expect(await target.client.mget(`${TAGS[0]}kept`, `${TAGS[1]}deleted`)).toEqual(["1", null]);
  expect(await first.client.info("stats")).toMatch(/sync_full:2\s/);
  const stopLoad = startClusterLoad(primaries);
  await moreWrites(first, 2000);
  // An idle connection is simply opened again, so a reply must be outstanding at the cut.
  proxy.muteAt("unanswered");
  await runLines(first, `INCR ${TAGS[0]}unanswered`);
  await until(async () => (await target.client.get(`${TAGS[0]}unanswered`)) === "1");
  proxy.cut();
  await run.shows("All data is copied again");
  await run.shows(FOLLOWING, 3);
  await stopLoad();
  expect(await askMigration("cutover", target), run.output()).toContain(COMPLETE);
  await expectClusterData(primaries, target);
});

it("a forced cut-over during a resharding warns of missing keys", async (context) => {
  const { primaries } = await startSourceCluster(context, "redis-server", 3);
  await runLines(primaries[0]!, `MSET ${TAGS[0]}one 1 ${TAGS[0]}two 2`);
  const target = await startStandalone();
  await startMigration(primaries[0]!, target).shows(FOLLOWING);
  await beginMove(slotOf(TAGS[0]), primaries[0]!, primaries[1]!);
  await until(async () => (await target.client.keys(`${TAGS[0]}*`)).length === 1);
  // This write arrives after the copy of the moved key.
  await runLines(primaries[1]!, `SET ${TAGS[1]}later 1`);
  await until(async () => (await target.client.get(`${TAGS[1]}later`)) === "1");
  expect(await askMigration("cutover", target, "--force")).toContain("Slots have moved");
});

it("a forced cut-over of a cluster warns of moves that it has not seen", async (context) => {
  const { primaries } = await startSourceCluster(context, "redis-server", 3);
  const target = await startStandalone();
  await startMigration(primaries[0]!, target).shows(FOLLOWING);
  expect(await askMigration("cutover", target, "--force")).toContain(
    "If slots were being moved, their keys may be missing too",
  );
});

it("a migration uses TLS and the password for every primary", async (context) => {
  const authority = new Authority(testDirectory(), "trusted");
  const own = authority.issue("a");
  const files = ["--tls-cert-file", own.cert, "--tls-key-file", own.key];
  const flags = [...files, "--tls-ca-cert-file", authority.file, "--tls-auth-clients", "no"];
  const { primaries } = await startSourceCluster(context, "valkey-9.1", 2, ...flags);
  const ports = [await freePort(), await freePort()];
  for (const [at, node] of primaries.entries()) {
    await runLines(node, `SET ${TAGS[2 * at]}key 1`, `CONFIG SET tls-port ${ports[at]}`);
    await runLines(node, "ACL SETUSER mover on >pw +psync +replconf +info +client +cluster|nodes");
  }
  const from = ["--from", `rediss://mover:pw@${HOST}:${ports[0]}`, "--from-cacert", authority.file];
  for (const node of primaries) {
    for (const port of ports) {
      await until(async () =>
        String(await node.client.call("CLUSTER", "SHARDS")).includes(`${port}`),
      );
    }
  }
  const target = await startStandalone();
  await runMigrate([...from, "--node", `${target.port}`]).shows(
    `${HOST}:${ports[1]}: copied 1 keys`,
  );
  expect(await askMigration("cutover", target)).toContain(COMPLETE);
  await expectClusterData(primaries, target);
});

it("a cluster with unassigned slots or an unusable address is refused", async (context) => {
  const flags = ["--cluster-enabled", "yes", "--cluster-port", `${await freePort()}`];
  const source = await startSource(context, "redis-server", ...flags);
  const target = await startStandalone();
  await runLines(target, "SET old 1");
  const start = () => startMigration(source, target, "--replace").result;
  expect(await start()).toMatch(/no primary for 16384 of its slots/);
  // The announced port leads to another server, as it can behind NAT.
  const other = await startSource(context, "redis-server");
  await runLines(source, "CLUSTER ADDSLOTSRANGE 0 16383", `CONFIG SET cluster-announce-ip ${HOST}`);
  await runLines(source, `CONFIG SET cluster-announce-port ${other.port}`);
  expect(await start()).toMatch(
    `slots 0-16383 cannot be used at the address that the cluster announces`,
  );
  expect(await target.client.keys("*")).toEqual(["old"]);
});
