/** Tests when a cluster switches to the ring format with all data types, and what operators see. */

import { expect, it, onTestFinished } from "vitest";
import { LATEST_RING_FORMAT } from "../../../src/base/ring-format.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { DnodeClient, request } from "../dnode/dnode-client.ts";
import { FakeCNode } from "../dnode/fake-c-node.ts";
import { type ClusterMember, freePorts, places } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { newDirectory } from "../helpers/killed-under-load.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { startInProcess } from "./in-process.ts";

type Node = Awaited<ReturnType<typeof createNode>>;
type Options = NonNullable<Parameters<typeof createNode>[0]>;

/** Reserves the addresses of a ring, whose members run in this process. */
async function ringOf(count: number) {
  const ports = await freePorts(count);
  const seeds = ports.map((port, i) => `127.0.0.1:${port}:r${i}:localdc:0`).join();
  const start = async (index: number, options: Options = {}): Promise<Node> => {
    const node = await createNode(
      orInMemory({
        listen: "127.0.0.1:0",
        ...options,
        cluster: { tokens: "0", rack: `r${index}`, listen: { port: ports[index]! }, seeds },
      }),
    );
    onTestFinished(() => node.close());
    return node;
  };
  const startAll = async (optionsOf: (index: number) => Options = () => ({})) => {
    const nodes = await Promise.all(ports.map((_, index) => start(index, optionsOf(index))));
    await Promise.all(nodes.map((node) => node.ready()));
    return nodes;
  };
  return { start, startAll, addresses: ports.map((port) => `127.0.0.1:${port}`) };
}

const zadd = (node: Node, member: string) => node.execute(["ZADD", "board", "1", member]);

async function infoOf(node: Node): Promise<string> {
  const info = await node.execute(["INFO", "ring"]);
  return typeof info === "string" ? info : new TextDecoder().decode(info as Uint8Array);
}

const switched = (node: Node) =>
  until(async () => (await infoOf(node)).includes(`\nring_format:${LATEST_RING_FORMAT}\r\n`));

it.each(breadth([1, 3], [1, 3, 5]))(
  "the first ZADD succeeds on every member of a new ring of %i",
  async (count) => {
    const nodes = await (await ringOf(count)).startAll();
    expect(await Promise.all(nodes.map((node, i) => zadd(node, `m${i}`)))).toEqual(
      nodes.map(() => 1),
    );
  },
);

it("a ring names a member that has not started, and switches formats when that member starts", async () => {
  const { start, addresses } = await ringOf(3);
  const nodes = await Promise.all([start(0), start(1)]);
  await Promise.all(nodes.map((node) => node.ready()));
  await expect(zadd(nodes[0], "a")).rejects.toThrow(
    new RegExp(`sorted sets.*nothing was changed.*Start or remove.*: ${addresses[2]} .*force`),
  );
  expect(await nodes[0].execute(["HSET", "hash", "a", "1"])).toBe(1);

  const last = await start(2);
  await last.ready();
  expect([await zadd(nodes[0], "a"), await zadd(nodes[1], "b"), await zadd(last, "c")]).toEqual([
    1, 1, 1,
  ]);
});

it("a member that restarts without data runs commands that arrive before it has a peer", async () => {
  const { start, startAll } = await ringOf(3);
  const nodes = await startAll(() => AT_ONE);
  await nodes[1]!.close();
  await nodes[2]!.close();
  const restarted = await start(2, AT_ONE);
  const popped = restarted.execute(["BLPOP", "queue", "0"]);
  expect(await zadd(restarted, "a")).toBe(1);
  await nodes[0]!.execute(["RPUSH", "queue", "job"]);
  expect(await popped).toHaveLength(2);
});

it("BLPOP blocks when it is the first command of a ring of one", async () => {
  const [node] = (await (await ringOf(1)).startAll()) as [Node];
  const popped = node.execute(["BLPOP", "queue", "0"]);
  await switched(node);
  await node.execute(["RPUSH", "queue", "job"]);
  expect(await popped).toHaveLength(2);
});

it("format-upgrade force does not wait for unseen members, which learn of the switch later", async () => {
  const { start } = await ringOf(3);
  const [one, two] = await Promise.all([start(0), start(1)]);
  await Promise.all([one.ready(), two.ready()]);
  await one.execute(["CONFIG", "SET", "format-upgrade", "force"]);
  expect(await zadd(one, "a")).toBe(1);
  await switched(two);
  await one.close();
  await switched(await start(2, { formatUpgrade: "postpone" }));
});

it("the format switch waits while any member postpones it, even with force", async () => {
  const { startAll, addresses } = await ringOf(3);
  const nodes = await startAll((index) => (index === 1 ? { formatUpgrade: "postpone" } : {}));
  await nodes[0]!.execute(["CONFIG", "SET", "format-upgrade", "force"]);
  for (const node of nodes) {
    await expect(zadd(node, "a")).rejects.toThrow(
      new RegExp(`CONFIG SET format-upgrade auto .*: ${addresses[1]}$`),
    );
    expect(await infoOf(node)).toContain(
      `ring_format:1\r\nring_format_latest:${LATEST_RING_FORMAT}\r\nring_format_blocker_1:member=${addresses[1]},reason=postponed\r\n`,
    );
  }
  await nodes[1]!.execute(["CONFIG", "SET", "format-upgrade", "auto"]);
  expect(await zadd(nodes[1]!, "a")).toBe(1);
  for (const node of nodes) await switched(node);
});

it("a member with a data directory has the format before it reaches any peer", async () => {
  const { start, startAll } = await ringOf(3);
  const data = await newDirectory();
  const nodes = await startAll((index) => (index === 0 ? { data } : {}));
  expect(await zadd(nodes[0]!, "a")).toBe(1);
  await Promise.all(nodes.map((node) => node.close()));
  const restarted = await start(0, { data });
  expect(await infoOf(restarted)).toContain(`ring_format:${LATEST_RING_FORMAT}\r\n`);
});

it("status, the log and the metrics show the switch, after which a Dynomite node is refused", async () => {
  const cluster = await startInProcess({
    places: places(3),
    processes: [2],
    flagsOf: (index) => (index === 0 ? ["--format-upgrade", "postpone"] : []),
  });
  await cluster.ready();
  const [one, , three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const status = async () => {
    const { stdout } = await runInProcess(["status", "--stats", new URL(one.statsUrl).host]);
    return stdout.replace(/\s+/g, " ");
  };
  await one.logs(/still uses ring format 1\. Run CONFIG SET format-upgrade auto/);
  expect(await status()).toContain(`postpone the switch: 127.0.0.1:${one.peerPort}.`);
  expect(await one.page("/metrics")).toMatch(
    /^ringlet_ring_format 1\n[\s\S]*^ringlet_ring_format_blockers 1$/m,
  );

  await one.send(["CONFIG", "SET", "format-upgrade", "auto"]);
  for (const member of cluster.members) {
    await member.logs(new RegExp(`switched to ring format ${LATEST_RING_FORMAT}.* permanent`));
  }
  expect(await status()).toMatch(
    new RegExp(`Ring format ${LATEST_RING_FORMAT}: all data types and search\\. .* permanent`),
  );
  expect(await one.page("/metrics")).toContain(`\nringlet_ring_format ${LATEST_RING_FORMAT}\n`);

  await three.kill();
  await FakeCNode.listen(three.peerPort);
  await one.logs(
    `a Dynomite node: the cluster has permanently switched to ring format ${LATEST_RING_FORMAT}`,
  );
  const dynomite = await DnodeClient.connect(one.peerPort);
  onTestFinished(() => dynomite.destroy());
  dynomite.write(request(1, ["SET", "k", "v"]));
  expect(await dynomite.answers(1)).toEqual([
    expect.stringMatching(`^-ERR .* ring format ${LATEST_RING_FORMAT}`),
  ]);
  expect(await one.send(["GET", "k"])).toEqual(["$-1\r\n"]);
});
