/** Tests that snapshots and RDB files carry every type into and out of a ring. */
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { breadth } from "../../breadth.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import { places } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  exportFrom,
  HOST,
  importInto,
  runLines,
  runSnapshot,
} from "../migration/servers.ts";
import { startNodes } from "../strict/targets.ts";
import { STREAM_BYTES, writeSlicedKeys } from "./sliced-keys.ts";

/** Small streams, so that a snapshot has several and the large keys exceed one. */
const CHANNEL = { entropyListen: `${HOST}:0`, entropyAllowPlain: true, entropyStreamBytes: 20_000 };
const PLAIN = ["--entropy-allow-plain", "yes"];
/** Collections are read and written in steps of up to 500 elements. */
const numbers = Array.from({ length: breadth(1100, 3000) }, (_, i) => i);

const LINES = [
  ...["SET string text PXAT 9000000000000", "INCRBY counter 5", "PFADD sketch a b c"],
  ...["RPUSH list b d x", "LPUSH list a", "LINSERT list BEFORE d c", "RPOP list"],
  ...["SADD set a b c", "SREM set b", "PEXPIREAT set 9000000000000", "SADD gone a", "SREM gone a"],
  ...["ZADD zset 1.5 a -inf b", "ZINCRBY zset 2 a", "GEOADD geo 13.36 38.11 palermo"],
  ...["HSET hash a 1 b 2 c 3", "HDEL hash c", "HINCRBY hash a 4", "HSET plain f v"],
  "HPEXPIREAT hash 9000000000000 FIELDS 1 b",
  ...["XADD stream 1-1 f 1", "XADD stream 2-1 f 2", "XADD stream 3-1 f 3", "XDEL stream 3-1"],
  ...["XGROUP CREATE stream g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS stream >"],
  "XGROUP CREATE empty g $ MKSTREAM",
  ...['JSON.SET json $ {"2":1.0,"1":["é"]}', "PEXPIREAT json 9000000000000"],
  ...[`JSON.SET vector $ [${numbers}]`, "JSON.ARRPOP vector"],
  ...["FT.SUGADD words one 1.5 PAYLOAD p", "FT.SUGADD words two 2", "FT.SUGDEL words two"],
  ...[`BF.MADD grown ${numbers.join(" ")}`, "BF.RESERVE reserved 0.01 10"],
  ...[
    `BF.INSERT blocks CAPACITY 400000 ITEMS ${numbers.join(" ")}`,
    "PEXPIREAT blocks 9000000000000",
  ],
  ...["SELECT 3", `RPUSH long ${numbers.join(" ")}`, `SADD many ${numbers.join(" ")}`],
  ...[`HSET wide f ${"v".repeat(1_200_000)} g w`, "SELECT 0"],
];

const clientOf = (node: Node) => connect(node.address.port);

async function startRing(members: number, options: CreateNodeOptions = {}) {
  const ring = await InProcessRing.start(places(members), () => ({ ...CHANNEL, ...options }));
  onTestFinished(() => ring.close());
  return ring;
}

async function startNode(options: CreateNodeOptions = {}): Promise<Node> {
  const node = await createNode(orInMemory({ listen: `${HOST}:0`, ...CHANNEL, ...options }));
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}

/** Writes the data, and returns the contents and a snapshot file. */
async function exported(node: Node) {
  const client = clientOf(node);
  await runLines(client, ...LINES);
  const path = join(temporaryFolder(), "all.snapshot");
  await runSnapshot("export", path, "--node", `${HOST}:${node.address.port}`, ...PLAIN);
  return { path, contents: await contentsOf(client) };
}

const importTo = ({ entropyAddress }: Node, path: string) =>
  runSnapshot("import", path, "--to", `${HOST}:${entropyAddress!.port}`, ...PLAIN);

async function expectEverywhere(ring: InProcessRing, contents: unknown): Promise<void> {
  await ring.converged();
  for (const index of ring.indexes) {
    expect(await contentsOf(clientOf(ring.node(index)))).toEqual(contents);
  }
}

it("a ring's snapshot loads into a ring, a standalone node and strict databases", async () => {
  const source = await startRing(2);
  const { path, contents } = await exported(source.node(0));
  expect(Object.keys(contents)).toHaveLength(20);

  const ring = await startRing(2);
  await importTo(ring.node(1), path);
  await expectEverywhere(ring, contents);
  // The digest covers the stamps of all elements, and the tombstones.
  expect(await ring.send(0, ["RINGLET", "DIGEST"])).toEqual(
    await source.send(0, ["RINGLET", "DIGEST"]),
  );

  for (const options of [{}, { strict: "all" }]) {
    const node = await startNode(options);
    for (let round = 0; round < 2; round++) await importTo(node, path);
    expect(await contentsOf(clientOf(node))).toEqual(contents);
  }
  const mixed = await startRing(2, { strict: "3" });
  await until(async () => (await mixed.send(0, ["SELECT", 3], ["DEL", "k"]))[1] === ":0\r\n");
  await importTo(mixed.node(0), path);
  await expectEverywhere(mixed, contents);
});

it.each(["records", "commands"] as const)(
  "a ring sends its large collections whole among many strings, as %s",
  async (entropyFormat) => {
    const ring = await startRing(2, { entropyFormat, entropyStreamBytes: STREAM_BYTES });
    const source = clientOf(ring.node(0));
    await writeSlicedKeys(source);
    for (const key of ["a", "b", "c"]) {
      await runLines(source, `BF.INSERT ${key} CAPACITY 30000 ITEMS ${numbers.join(" ")}`);
    }
    await ring.converged();
    const target = await startNode();
    await runLines(source, `RINGLET SNAPSHOT SEND ${HOST}:${target.entropyAddress!.port}`);
    expect(await contentsOf(clientOf(target))).toEqual(await contentsOf(source));
  },
);

it("a ring merges a snapshot with its own data element by element", async () => {
  const [source, target] = [await startRing(2), await startRing(2)];
  await target.send(0, ["SADD", "set", "b", "own"]);
  const { path } = await exported(source.node(0));
  await target.send(0, ["SREM", "set", "own"], ["SADD", "set", "later"]);
  await importTo(target.node(0), path);
  // The snapshot's tombstone removes "b".
  expect((await clientOf(target.node(0)).client.smembers("set")).sort()).toEqual([
    "a",
    "c",
    "later",
  ]);
});

it("a standalone node's snapshot loads into a ring, and replaces older values", async () => {
  const ring = await startRing(2);
  await ring.send(0, ["SADD", "set", "old"], ["RPUSH", "zset", "old"]);
  const { path, contents } = await exported(await startNode());
  // Each datacenter needs its own import, so both members must derive the same state.
  for (const index of ring.indexes) await importTo(ring.node(index), path);
  await expectEverywhere(ring, contents);
  expect(await importTo(ring.node(0), path)).toContain(": 0 were new");
  expect(await ring.send(1, ["RPUSH", "list", "z"], ["LRANGE", "list", -2, -1])).toEqual([
    ":5\r\n",
    "*2\r\n$1\r\nd\r\n$1\r\nz\r\n",
  ]);
});

it("command snapshots and RDB files carry every type out of a ring and into another", async () => {
  const source = await startRing(2, { entropyFormat: "commands" });
  const { path, contents } = await exported(source.node(0));
  const ring = await startRing(2);
  await importTo(ring.node(0), path);
  await expectEverywhere(ring, contents);

  const code = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
  await source.send(1, ["FUNCTION", "LOAD", code]);
  await source.converged();
  const file = join(temporaryFolder(), "dump.rdb");
  await exportFrom(clientOf(source.node(1)), file);
  await ring.send(0, ["FLUSHALL"]);
  await importInto(clientOf(ring.node(1)), file);
  await expectEverywhere(ring, { ...contents, "library lib": code });
});

it("a ring that has not switched takes hashes of any size, unless their fields expire", async () => {
  const source = await startNode();
  const client = clientOf(source);
  const fields = (count: number, bytes: number) =>
    numbers.slice(0, count).flatMap((i) => [`f${i}`, "v".repeat(bytes)]);
  await client.client.hset("small", ...fields(2, 1));
  await client.client.hset("medium", ...fields(400, 1));
  await client.client.hset("parts", ...fields(1000, 700));
  await client.client.pexpireat("parts", 9e12);
  const path = join(temporaryFolder(), "hashes.snapshot");
  const exportAll = () =>
    runSnapshot("export", path, "--node", `${HOST}:${source.address.port}`, ...PLAIN);
  const quorum = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
  const members = await startNodes(2, { ...CHANNEL, ...quorum, formatUpgrade: "postpone" });
  onTestFinished(async () => void (await Promise.all(members.map((member) => member.close()))));
  await Promise.all(members.map((member) => member.ready()));
  const [first, second] = members as [Node, Node];

  await runLines(client, "HPEXPIREAT parts 9000000000000 FIELDS 1 f999");
  await exportAll();
  await expect(importTo(first, path)).rejects.toThrow(/DOES_NOT_FIT.*"parts"/);
  expect(await clientOf(first).client.dbsize()).toBe("0");

  await runLines(client, "HPERSIST parts FIELDS 1 f999");
  await exportAll();
  await importTo(first, path);
  for (const key of ["small", "medium", "parts"]) {
    const copy = clientOf(second).client;
    expect(await copy.hgetall(key)).toEqual(await client.client.hgetall(key));
    expect(await copy.pexpiretime(key)).toBe(await client.client.pexpiretime(key));
  }
});

it.each([{}, { strict: "all" }])(
  "a cluster with %j exports a verified file before its format switch",
  async (options) => {
    const quorum = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
    const given = { ...CHANNEL, ...quorum, ...options, formatUpgrade: "postpone" } as const;
    const members = await startNodes(2, given);
    onTestFinished(async () => void (await Promise.all(members.map((member) => member.close()))));
    await Promise.all(members.map((member) => member.ready()));
    const source = clientOf(members[0]!);
    const fields = Array.from({ length: 1000 }, (_, i) => [`f${i}`, "v".repeat(700)]).flat();
    await source.client.hset("large", ...fields);
    await runLines(source, "HSET small a 1 b 2", "HDEL small b", "PEXPIREAT small 9000000000000");
    await runLines(source, "SET string v", "INCR counter", "HSET gone a 1", "DEL gone");
    const path = join(temporaryFolder(), "postponed.snapshot");
    const node = ["--node", `${HOST}:${members[0]!.address.port}`];
    expect(await runSnapshot("export", path, ...node, ...PLAIN)).toContain("verified 4 keys");

    const target = await createNode({ listen: `${HOST}:0`, ...CHANNEL });
    onTestFinished(() => target.close());
    expect(await importTo(target, path)).toContain("verified 4 keys");
    expect(await clientOf(target).client.hgetall("small")).toEqual({ a: "1" });
    await source.client.del("string");
    await expect(importTo(members[1]!, path)).resolves.toContain("imported");
  },
);
