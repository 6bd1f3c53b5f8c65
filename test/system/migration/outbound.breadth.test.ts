/** `ringlet migrate` from Ringlet with queues, load balancers, TLS, crashes and further targets. */

import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { randomBytes } from "../../unfriendly-data.ts";
import { loadPackage } from "../adapters/nodes.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { places } from "../helpers/cluster-harness.ts";
import { startNode, startRinglet } from "../helpers/harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { startHaproxy } from "../one-url/haproxy.ts";
import { contentsOf } from "./contents.ts";
import {
  askMigration,
  FOLLOWING,
  runMigrate,
  startLoad,
  startMigration,
  startSource,
} from "./migration.ts";
import {
  COMPLETE,
  expectEqual,
  follow,
  isPaused,
  LIBRARY,
  RELEASES,
  startCounting,
  VERIFIED,
} from "./outbound.ts";
import { relayTo, replacingOnce } from "./relay.ts";
import { connect, type Endpoint, HOST, logOf, runLines, startStandalone } from "./servers.ts";
import { beginMove, slotOf, startSourceCluster } from "./source-cluster.ts";

const STRICT = ["--strict", "all"];
const VALKEY = ["--target", "valkey"];

it("a queue moves to Valkey and back while it runs, and loses no job", async (context) => {
  const { Queue, Worker } = loadPackage(context, "bullmq");
  const valkey = await startSource(context, "valkey-9.1");
  const ringlet = await startStandalone();
  const [added, done] = [new Set<number>(), new Set<number>()];
  let next = 0;
  /** Returns a function that drops the clients, as the restart of an application does. */
  const runOn = ({ port }: Endpoint) => {
    const connection = { host: HOST, port, retryStrategy: () => null };
    const queue = new Queue("jobs", { connection }).on("error", () => {});
    const options = { connection, lockDuration: 1000, stalledInterval: 500, maxStalledCount: 9 };
    const worker = new Worker("jobs", async ({ data }) => void done.add(data), options);
    worker.on("error", () => {});
    let isRunning = true;
    void (async () => {
      for (; isRunning; await sleep(5)) {
        const number = next++;
        await queue
          .add("job", number, { delay: number % 3 })
          .then(() => added.add(number), Boolean);
      }
    })();
    onTestFinished(() => void Promise.allSettled([worker.close(true), queue.disconnect()]));
    return () => (isRunning = false);
  };
  // The events and the completed jobs become large enough to be patched.
  const moreJobs = () => ((size) => until(() => done.size > size + 400))(done.size);
  /** Leaves out the locks, which expire during the comparison. */
  const lastingKeys = async (node: Endpoint) =>
    Object.entries(await contentsOf(node, { databases: 1 }))
      .filter(([key]) => !/:(lock|stalled-check)$/.test(key))
      .sort();
  for (const [from, to, flags] of [
    [ringlet, valkey, VALKEY],
    [valkey, ringlet, ["--replace"]],
  ] as const) {
    const stop = runOn(from);
    await moreJobs();
    await follow(from, to, ...flags);
    await moreJobs();
    expect(await askMigration("cutover", to)).toContain(COMPLETE);
    stop();
    expect(await lastingKeys(to)).toEqual(await lastingKeys(from));
    await from.client.call("CLIENT", "KILL", "TYPE", "normal");
    await from.client.call("CLIENT", "UNPAUSE");
  }
  const stop = runOn(ringlet);
  await moreJobs();
  stop();
  await until(() => [...added].every((number) => done.has(number)));
});

it("strict members behind HAProxy are all paused, although their own addresses are unreachable", async (context) => {
  const closed = await freePort();
  const flags = [...STRICT, "--advertise", `${HOST}:${closed}`];
  const cluster = await startInProcess({ places: places(3), flags });
  await cluster.ready();
  const members = cluster.members.map(({ port, statsUrl }) => ({
    port,
    statsPort: Number(new URL(statsUrl).port),
  }));
  const balancer = { port: await startHaproxy(context, { members }) };
  const nodes = members.map(({ port }) => connect(port));
  const target = await startSource(context, "redis-8.8");
  const stopLoad = startLoad(nodes[0]!, 3, RELEASES);
  await follow(balancer, target, "--target", "redis");
  await stopLoad();
  const counts = await Promise.all(nodes.map((node, at) => startCounting(node, `count:${at}`)));
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  expect(await Promise.all(nodes.map(isPaused))).toEqual([true, true, true]);
  await expectEqual(nodes[0]!, target);
  const copied = await target.client.mget("count:0", "count:1", "count:2");
  expect(copied.map(Number)).toEqual(counts.map((count) => count()));
});

it("keys and fields that expire in the pause of strict databases do not cancel it", async () => {
  const source = await startStandalone({ strict: "all" });
  const target = await startStandalone();
  const pipeline = source.client.pipeline().set("lasting", 1);
  for (let at = 0; at < 3000; at++) {
    const ms = 200 + 2 * at;
    pipeline.set(`string:${at}`, 1, "PX", ms).rpush(`list:${at}`, 1).pexpire(`list:${at}`, ms);
    pipeline.hset(`hash:${at}`, "a", 1, ...(at % 2 ? ["b", 2] : []));
    pipeline.call("HPEXPIRE", `hash:${at}`, ms, "FIELDS", 1, "a");
  }
  await pipeline.exec();
  await follow(source, target);
  expect(await askMigration("cutover", target)).toContain(COMPLETE);
});

it("a strict target loses the member that receives the copy", async () => {
  const flagsOf = () => [...STRICT, "--data", temporaryFolder()];
  const cluster = await startInProcess({ places: places(3), flagsOf, processes: [0] });
  await cluster.ready();
  const [first, second] = cluster.members;
  const source = await startStandalone();
  await source.client.rpush("long", ...Array.from({ length: 20_000 }, (_, at) => at));
  const stopLoad = startLoad(source, 5, RELEASES);
  const run = await follow(source, first!);
  await first!.kill();
  await run.shows("the target is available again");
  await stopLoad();
  expect(await askMigration("cutover", second!)).toMatch(VERIFIED);
  await expectEqual(source, connect(second!.port));
});

it("a Redis Cluster gets each key at its primary, also after a resharding", async (context) => {
  const { primaries, replica } = await startSourceCluster(context, "valkey-9.1", 3);
  const source = await startStandalone();
  await source.client.call("FUNCTION", "LOAD", LIBRARY);
  await source.client.mset(Array.from({ length: 100 }, (_, at) => [`key:${at}`, at]).flat());
  await runLines(source, "SET {b}moved 1", "SET {b}deleted 1", "SELECT 1", "SET far 1");
  expect(await startMigration(source, replica, ...VALKEY).result).toContain("only database 0");
  await runLines(source, "DEL far", "SELECT 0");
  const run = await follow(source, replica, ...VALKEY);
  const finishMove = await beginMove(slotOf("{b}"), primaries[0]!, primaries[1]!);
  await runLines(source, "SET {b}new 1");
  await run.shows("waiting for the end of a resharding");
  expect(run.output()).not.toContain("to become available");
  await finishMove();
  await runLines(source, "SET {b}moved 2", "DEL {b}deleted");
  await run.shows("may have lost writes");
  for (const node of primaries) expect(await askMigration("status", node)).not.toContain("failed");
  expect(await askMigration("cutover", replica)).toMatch(VERIFIED);
  const parts = await Promise.all(primaries.map((node) => contentsOf(node, { databases: 1 })));
  expect(Object.assign({}, ...parts)).toEqual(await contentsOf(source));
  for (const part of parts) expect(part).toHaveProperty("library lib");
});

it("a target with --members gets all keys", async () => {
  const node = await startNode({ flags: ["--members", "2"] });
  const [source, target] = [await startStandalone(), connect(node.port)];
  const stopLoad = startLoad(source, 9, RELEASES);
  await follow(source, target);
  await stopLoad();
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  await expectEqual(source, target);
  expect(await startMigration(target, source, "--replace").result).toContain("cannot follow");
});

it("the source accepts writes again if the command is killed in the pause", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  await source.client.set("key", 1);
  // The source never receives the final extension, so the migration stays in its pause.
  const requests = replacingOnce(logOf("CLIENT PAUSE 86400000 WRITE"), "");
  const { port } = await relayTo(source, { requests });
  const command = startRinglet(["migrate", "--from", `${port}`, "--node", `${target.port}`]);
  await until(() => command.stderr.includes(FOLLOWING));
  const cutover = startRinglet(["migrate", "cutover", "--node", `${target.port}`]);
  await until(() => command.stderr.includes("are paused"));
  for (const { process } of [command, cutover]) process.kill("SIGKILL");
  expect(await isPaused(source)).toBe(true);
  expect(await source.client.set("key", 2)).toBe("OK");
  expect(await askMigration("status", target)).toMatch(/^failed: .*does not respond/);
  await follow(source, target, "--replace");
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  await expectEqual(source, target);
});

it("TLS and a user with the documented permissions suffice", async (context) => {
  const authority = new Authority(testDirectory(), "trusted");
  const { cert, key } = authority.issue("a");
  const [from, to] = [await freePort(), await freePort()];
  const tls = (port: number) => [
    "--tls-port",
    `${port}`,
    "--tls-cert-file",
    cert,
    "--tls-key-file",
    key,
    "--tls-auth-clients",
    "no",
  ];
  const source = connect((await startNode({ flags: [...tls(from), ...STRICT] })).port);
  const target = await startSource(context, "redis-server", ...tls(to));
  await runLines(
    source,
    "ACL SETUSER mover on >pw ~* +@read +@connection +info +time +ringlet +client|pause +client|unpause +function|dump +ft._dump",
    "XADD stream * f v",
  );
  await source.client.sadd("large", ...Array.from({ length: 5000 }, (_, at) => `m${at}`));
  const node = ["--node", `rediss://${HOST}:${to}`, "--cacert", authority.file];
  const flags = ["--from", `rediss://mover:pw@${HOST}:${from}`, "--target", "redis"];
  await runMigrate([...flags, "--from-cacert", authority.file, ...node]).shows(FOLLOWING);
  expect(await runMigrate(["cutover", ...node]).result).toMatch(VERIFIED);
  await expectEqual(source, target);
});

it("all 256 databases are followed", async (context) => {
  const source = await startStandalone({ databases: 256 });
  const target = await startSource(context, "valkey-9.1", "--databases", "300");
  await runLines(source, "SELECT 201", "SET early 1");
  await follow(source, target, ...VALKEY);
  await runLines(source, "SELECT 255", "SET late 1");
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  await expectEqual(source, target, 256);
});

it("values above the limit of an argument arrive whole", async (context) => {
  const source = await startStandalone();
  const target = await startSource(context, "redis-8.8");
  for (let at = 0; at < 40; at++) {
    const piece = randomBytes(at, 1024 * 1024);
    await source.client.append("string", piece);
    await source.client.rpush("list", piece);
    await source.client.xadd("stream", "*", "f", piece);
  }
  await runLines(source, "XGROUP CREATE stream g 0");
  await source.client.xreadgroup("GROUP", "g", "c", "COUNT", 20, "STREAMS", "stream", ">");
  await follow(source, target, "--target", "redis");
  await source.client.rpush("list", "last");
  const status = () =>
    source.client.append("string", "x").then(() => askMigration("status", target));
  await expect.poll(status).toMatch(/1 key would be read whole in the pause, .*: "string"/);
  expect(await askMigration("cutover", target)).toContain(COMPLETE);
  await expectEqual(source, target);
});

it("a target that evicts keys stops the migration", async (context) => {
  const source = await startStandalone();
  const limit = ["--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru"];
  const target = await startSource(context, "valkey-9.1", ...limit);
  for (let at = 0; at < 600; at++) await source.client.set(`key:${at}`, randomBytes(at, 10_000));
  expect(await startMigration(source, target, ...VALKEY).result).toContain("MIGRATION_EVICTED");
});

it("a database that is flushed all the time does not prevent the cut-over", async () => {
  const [source, target] = [await startStandalone(), await startStandalone()];
  await source.client.mset(Array.from({ length: 30_000 }, (_, at) => [`key:${at}`, at]).flat());
  const { client } = connect(source.port);
  await client.select(1);
  void (async () => {
    for (let at = 0; ; at++)
      await Promise.all([client.flushdb(), client.set(`c${at}`, 1), sleep(5)]);
  })().catch(() => {});
  await follow(source, target);
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  await expectEqual(source, target);
});

it("the cut-over also pauses the application that embeds the source", async () => {
  const node = await createNode({ listen: `${HOST}:0` });
  onTestFinished(() => node.close());
  const target = await startStandalone();
  let acknowledged = 0;
  void (async () => {
    for (;;)
      [acknowledged] = await Promise.all([node.execute(["INCR", "count"]).then(Number), sleep(1)]);
  })().catch(() => {});
  await follow(node.address, target);
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  await expectEqual(connect(node.address.port), target);
  expect(Number(await target.client.get("count"))).toBe(acknowledged);
});

it("a migration leaves a frozen member, and cuts over with --one-server", async () => {
  const flags = [...STRICT, "--one-server", "yes"];
  const cluster = await startInProcess({ places: places(3), flags, processes: [0] });
  await cluster.ready();
  const [first, second] = cluster.members;
  const [source, target] = [connect(second!.port), await startStandalone()];
  const run = await follow(first!, target);
  first!.pause();
  const acknowledged = await startCounting(source, "count");
  await run.shows("reconnecting");
  await run.shows("reconnected to the source");
  first!.goOn();
  await cluster.ready();
  expect(await askMigration("cutover", target)).toMatch(VERIFIED);
  await expectEqual(source, target);
  expect(Number(await target.client.get("count"))).toBe(acknowledged());
}, 120_000);
