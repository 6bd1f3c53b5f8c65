// Tests that the directory of a standalone node restarts as a strict cluster of one, which can grow.
import { readdirSync } from "node:fs";
import { createServer } from "node:net";
import { inspect } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { defineCell } from "../../../src/collections/cell.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { expectKeys, peersCluster, rackSizes, settled, writeKeys } from "./peers-cluster.ts";

const DEFAULT = { strict: undefined, databases: 32, ...ELECTION };
const TEXT = { as: "text" } as const;
const LIBRARY = "#!lua name=lib\nredis.register_function('hello', function() return 'hi' end)";
const CELL = defineCell({ name: "leader", type: "name@1" });
const LARGE = unfriendlyBytes(1, 700_000);

async function fill(data: string, options = {}): Promise<void> {
  await using node = await createNode({ listen: false, data, databases: 32, ...options });
  await node.set("flushed", "gone");
  await node.execute(["FLUSHALL"]);
  await writeKeys(node);
  await node.set("large", LARGE);
  await node.execute(["SET", "expiring", "v", "PXAT", 4e12]);
  await node.execute(["SET", "high", "v"], { database: 31 });
  await node.execute(["XADD", "stream", "5-1", "field", "value"]);
  await node.execute(["XGROUP", "CREATE", "stream", "workers", "0"]);
  await node.execute(["FUNCTION", "LOAD", LIBRARY]);
  await node.execute(["FT.CREATE", "books", "PREFIX", 1, "book:", "SCHEMA", "title", "TEXT"]);
  await node.execute(["HSET", "book:1", "title", "Dune"]);
  await node.execute(["ACL", "SETUSER", "ada", "on", ">secret", "+get", "~*"]);
  await (await CELL.writer(node)).set("ada");
}

async function expectAll(node: Node): Promise<void> {
  await node.ready();
  await expectKeys(node);
  expect(await node.get("flushed")).toBeUndefined();
  expect(Buffer.from((await node.get("large"))!).equals(LARGE)).toBe(true);
  expect(await node.execute(["PEXPIRETIME", "expiring"])).toBe(4e12);
  expect(await node.execute(["GET", "high"], { ...TEXT, database: 31 })).toBe("v");
  const [group] = await node.execute(["XINFO", "GROUPS", "stream"], TEXT);
  expect(Object.fromEntries(group)).toMatchObject({ name: "workers", lag: 1 });
  expect(await node.execute(["FCALL", "hello", 0], TEXT)).toBe("hi");
  const found = await node.execute(["FT.SEARCH", "books", "dune"], TEXT);
  expect(inspect(found, { depth: 9 })).toContain("book:1");
  expect(await node.execute(["ACL", "USERS"], TEXT)).toEqual(["ada", "default"]);
  expect((await CELL.reader(node)).value).toBe("ada");
}

async function expectStandalone(data: string): Promise<void> {
  expect(readdirSync(data).filter((name) => name.startsWith("strict-"))).toEqual([]);
  await using node = await createNode({ listen: false, data, databases: 32 });
  await expectAll(node);
}

it("keeps keys, functions, indexes, users and collections, and gives joining members a copy", async () => {
  const cluster = await peersCluster(3, true, DEFAULT);
  await fill(cluster.folderOf(0));
  const converted = await cluster.start(0, [0]);
  await expectAll(converted);
  await converted.execute(["APPEND", "later", "a"]);
  await converted.close();
  expect(readdirSync(cluster.folderOf(0))).not.toContain("strict-conversion");
  await expect(createNode({ listen: false, data: cluster.folderOf(0) })).rejects.toMatchObject({
    code: "DATA_FOREIGN",
  });

  const nodes = [await cluster.start(0, [0])];
  for (const n of [1, 2]) {
    await settled(nodes);
    nodes.push(await cluster.start(n, [], { peers: undefined, join: [cluster.addresses[0]!] }));
  }
  await settled(nodes);
  expect(rackSizes(nodes[0]!)).toEqual([1, 1, 1]);
  const votersOf = ({ served: { dispatcher, node } }: Node) =>
    [dispatcher.strict!.group, node.groups!.all.get("default")].map(
      (group) => group?.own.raft?.configuration.voters.length,
    );
  await expect.poll(() => nodes.map(votersOf).join()).toBe("3,3,3,3,3,3");
  await nodes[0]!.close();
  await expectAll(nodes[2]!);
  expect(await nodes[1]!.execute(["APPEND", "later", "b"])).toBe(2);
});

it("converts a standalone node whose databases are all strict", async () => {
  const cluster = await peersCluster(1, true, DEFAULT);
  await fill(cluster.folderOf(0), { strict: true });
  await expectAll(await cluster.start(0, [0]));
});

it("refuses every other cluster option before it contacts a member", async () => {
  const cluster = await peersCluster(3, true, DEFAULT);
  await fill(cluster.folderOf(0));
  const others = [
    { peers: cluster.addresses },
    { strict: false },
    { strict: "1" },
    { strictShards: true },
    { cache: true },
    { peers: undefined, join: [cluster.addresses[1]!] },
    { peers: undefined, tokens: "0" },
  ];
  for (const options of others) {
    await expect(cluster.start(0, [0], options)).rejects.toMatchObject({
      code: "DATA_FOREIGN",
      message: expect.stringContaining("only its own address in --peers"),
    });
  }
  await expectStandalone(cluster.folderOf(0));
});

it.each(["peer", "client"])(
  "leaves the directory as it was if the %s port is in use",
  async (kind) => {
    const cluster = await peersCluster(1, true, DEFAULT);
    await fill(cluster.folderOf(0));
    const [client] = await freePorts(1);
    const port = kind === "client" ? client! : Number(cluster.addresses[0]!.split(":")[1]);
    const other = createServer().listen(port, "127.0.0.1");
    onTestFinished(() => void other.close());
    await expect(cluster.start(0, [0], { listen: `127.0.0.1:${client}` })).rejects.toMatchObject({
      code: "LISTEN_IN_USE",
    });
    await expectStandalone(cluster.folderOf(0));
  },
);
