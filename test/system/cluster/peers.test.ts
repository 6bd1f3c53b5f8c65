// Clusters that are started with --peers: the first start, a longer list, and wrong lists.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import {
  type ServedNode,
  type ServeInProcessOptions,
  serveInProcess,
} from "../helpers/in-process.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { expectKeys, peersCluster, rackSizes, settled, stop, writeKeys } from "./peers-cluster.ts";

it("starts a durable cluster with a password from one list, in any order", async () => {
  const [port] = await freePorts(1);
  const root = mkdtempSync(join(tmpdir(), "ringlet-peers-"));
  onTestFinished(() => rmSync(root, { recursive: true, maxRetries: 5 }));
  const env = { RINGLET_CLUSTER_SECRET: "a secret of the cluster", RINGLET_REQUIREPASS: "pass" };
  const start = async <Served extends ServedNode>(
    n: number,
    serve: (options: ServeInProcessOptions) => Promise<Served>,
  ) => {
    const peers = [n, n + 1, n + 2].map((i) => `127.0.0.${(i % 3) + 1}:${port}`).join(", ");
    const flags = ["--bind", `127.0.0.${n}`, "--peers", peers, "--data", join(root, `${n}`)];
    const node = await serve({ flags, env });
    const client = new Redis(node.port, node.host, { password: "pass", retryStrategy: null });
    onTestFinished(() => client.disconnect());
    return { node, client };
  };
  const [one, two, three] = await Promise.all([1, 2, 3].map((n) => start(n, startNode)));
  await until(async () => (await one.client.set("{a}:1", "x").catch(String)) === "OK");
  for (const name of ["read-consistency", "write-consistency"]) {
    expect(await one.client.config("GET", name)).toEqual([name, "dc_quorum"]);
  }
  await until(async () => (await three.client.get("{a}:1").catch(String)) === "x");
  await until(async () => (await two.client.get("{a}:1").catch(String)) === "x");
  for (const { client } of [one, two, three]) client.disconnect();
  await Promise.all([one, two, three].map(({ node }) => node.stop("SIGKILL")));

  // After the first start, a majority is enough.
  const [again] = await Promise.all([2, 3].map((n) => start(n, serveInProcess)));
  await until(async () => (await again.client.get("{a}:1").catch(String)) === "x");
});

it.each([
  [["--bind", "127.0.0.4", "--peers", "127.0.0.1,127.0.0.2"], /does not contain this node/],
  [["--bind", "0.0.0.0", "--peers", "127.0.0.1"], /needs a cluster secret/],
  [["--peers", "localhost,127.0.0.1"], /duplicate entry: 127.0.0.1:8101 and localhost:8101/],
  [["--peers", "127.0.0.1", "--peers", "127.0.0.1:8101"], /duplicate entry for 127.0.0.1/],
  [["--replicas", "2"], /applies only with --peers/],
])("refuses %j", async (flags, message) => {
  expect(await runInProcess(["serve", "--port", "0", ...flags])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(message),
  });
});

it("forms no cluster from lists that differ, and forms one once they are corrected", async () => {
  const cluster = await peersCluster(4, true);
  const majority = [await cluster.start(0, [0, 1, 2]), await cluster.start(1, [0, 1, 2])];
  await expect(cluster.start(3, [0, 1, 3])).rejects.toMatchObject({
    code: "PEERS_DIFFER",
    message: expect.stringContaining(cluster.addresses[2]!),
  });
  await expect(cluster.start(2, [0, 1, 2], { replicas: 2 })).rejects.toThrow(
    /--replicas differs between the members: this node has 2, and .* has 3/,
  );
  await expect(
    cluster.start(2, [0, 1, 2], { cluster: { secret: "only this node has it" } }),
  ).rejects.toMatchObject({ code: "PEER_REFUSED" });
  await expect(majority[0]!.ready({ timeoutMs: 300 })).rejects.toThrow(
    `waiting for ${cluster.addresses[2]}`,
  );
  // A StatefulSet that starts its pods in order must go on to the missing node.
  expect(majority[1]!.served.node.ring!.readiness.awaitsLater).toBe(true);
  const status = await runInProcess(["status", "--node", majority[0]!.url]);
  expect(status.stdout).toMatch(/^Unavailable: the cluster has not formed yet/);
  await stop(majority);

  const nodes = await cluster.startAll([0, 1, 3]);
  await writeKeys(nodes[0]!);
  await expectKeys(nodes[2]!);
  await expect(cluster.start(2, [0, 1, 2])).rejects.toMatchObject({ code: "PEERS_DIFFER" });
});

it("joins new nodes to a stopped cluster, even if they are a majority and start first", async () => {
  const cluster = await peersCluster(3, true, { strict: "1" });
  const [founder] = await cluster.startAll([0]);
  await writeKeys(founder!);
  await founder!.set("lock", "held", { database: 1 });
  await founder!.close();

  const added = [await cluster.start(1, [0, 1, 2]), await cluster.start(2, [0, 1, 2])];
  const events: string[] = [];
  added[0]!.onMember(({ kind }) => events.push(kind));
  const waiting = added[0]!.ready();
  const nodes = [await cluster.start(0, [0, 1, 2]), ...added];
  await waiting;
  await settled(nodes);
  expect(events).toContain("up");
  expect(rackSizes(added[1]!)).toEqual([1, 1, 1]);
  await expectKeys(added[0]!);
  expect(await added[1]!.execute(["EXISTS", "lock"], { database: 1 })).toBe(1);
});

it("reads peers and replicas from a YAML file, in the CLI and in createNode()", async () => {
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const root = mkdtempSync(join(tmpdir(), "ringlet-peers-"));
  onTestFinished(() => rmSync(root, { recursive: true, maxRetries: 5 }));
  const secretFile = join(root, "secret");
  writeFileSync(secretFile, "a secret of the cluster\n");
  const fileWith = (n: number, lines: string) => {
    const path = join(root, `${n}.yml`);
    const own = `port: 0\ndyn_listen: ${addresses[n]}\n`;
    writeFileSync(path, `${own}cluster_secret_file: ${secretFile}\n${lines}\n`);
    return path;
  };
  const checkOf = (lines: string) => ["serve", fileWith(0, lines), "--test-conf"];
  expect(await runRinglet([...checkOf(""), "--peers", addresses.join()])).toMatchObject({
    code: 0,
  });
  expect(await runInProcess(checkOf("peers: a,b,A"))).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/0\.yml:4:1: error: peers: .*duplicate entry for a:8101/),
  });

  const asText = fileWith(0, `replicas: 1\nstrict: no\npeers: ${addresses.join(", ")}`);
  await serveInProcess({ flags: ["--conf-file", asText] });
  const asList = fileWith(1, `replicas: 1\npeers:\n  - ${addresses.join("\n  - ")}`);
  const node = await createNode({ confFile: asList, data: false });
  onTestFinished(() => node.close());
  await node.ready();
  expect(rackSizes(node)).toEqual([2]);
});

it("leaves the directory of a member with seeds usable when --peers refuses it", async () => {
  const cluster = await peersCluster(2, true);
  const withTokens = () => cluster.start(0, [], { peers: undefined, rack: "old", tokens: "7" });
  const before = await withTokens();
  await before.ready();
  await writeKeys(before);
  await before.close();

  await cluster.start(1, [0, 1]);
  await expect(cluster.start(0, [0, 1])).rejects.toMatchObject({ code: "DATA_FOREIGN" });
  const after = await withTokens();
  await after.ready();
  await expectKeys(after);
});

it("reports no missing data files after a first start that was refused", async () => {
  const cluster = await peersCluster(2, true);
  const first = await cluster.start(0, [0, 1]);
  await expect(cluster.start(1, [0, 1], { replicas: 1 })).rejects.toThrow("--replicas differs");
  await settled([first, await cluster.start(1, [0, 1])]);
  expect(cluster.logOf(1)).not.toContain("missing");
});

it.each(["--peers", "--join"])("does not show the password of a URL in %s", async (flag) => {
  const { code, stderr } = await runInProcess([
    ...["serve", "--port", "0", flag, "redis://:hunter2@127.0.0.1:1"],
  ]);
  expect(code).toBe(2);
  expect(stderr).toContain("URL");
  expect(stderr).not.toContain("hunter2");
});

it("answers probes while it waits to be admitted", async () => {
  const cluster = await peersCluster(4, false);
  const nodes = await cluster.startAll([0, 1, 2]);
  await settled(nodes);
  await nodes[2]!.close();
  await until(() => [0, 1].every((n) => cluster.logOf(n).includes("is down")));
  const statsListen = `127.0.0.1:${(await freePorts(1))[0]}`;
  const get = (path: string) =>
    fetch(`http://${statsListen}${path}`)
      .then(async (reply) => `${reply.status} ${await reply.text()}`)
      .catch(String);
  const joining = cluster.start(3, [0, 1, 2, 3], { statsListen });
  await expect.poll(() => get("/readyz")).toMatch(/^503 .*waiting to join the cluster.*is down/);
  expect(await get("/healthz")).toMatch(/^200/);
  await cluster.start(2, [0, 1, 2]);
  await joining;
  await expect.poll(() => get("/ring")).toMatch(/^200/);
});
