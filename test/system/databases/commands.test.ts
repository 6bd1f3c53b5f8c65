// The setting `databases`, and the commands that name or span databases.
import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { RawClient } from "../differential/raw-client.ts";
import { places, planMembers } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { startNodes } from "../strict/targets.ts";
import { run, start } from "./nodes.ts";

const OUT_OF_RANGE = "-ERR DB index is out of range";

function clientOf({ address }: Node, db: number): Redis {
  const client = new Redis({ ...address, db });
  onTestFinished(() => client.disconnect());
  return client;
}

it("keeps the clients of two databases above 15 apart", async () => {
  const node = await startNode({ flags: ["--databases", "64"] });
  const [first, one, other] = [0, 21, 22].map((db) => clientOf({ address: node } as never, db));
  await Promise.all([first!.set("session", "kept"), one!.set("site", "one")]);
  expect(await other!.get("site")).toBeNull();
  await other!.flushdb();
  expect(await Promise.all([first!.get("session"), one!.get("site")])).toEqual(["kept", "one"]);
  expect(node.stderr).not.toContain("databases");
});

it("has 16 databases if fewer are asked for", async () => {
  const node = await serveInProcess({ flags: ["--databases", "8"] });
  const script = "select 15; select 16; config get databases; config set databases 16";
  expect(await run(node, script)).toEqual(["+OK", OUT_OF_RANGE, "*2 $9 databases $2 16", "+OK"]);
  expect(node.stderr).toMatch(/databases is 8, but a node has at least 16/);
});

it.each([
  [["--databases", "1000"], /at most 256; nothing was changed. Set it to 256.*ioredis/],
  [["--databases", "64", "--strict", "1"], /--strict all; nothing was changed. Set it to 16/],
  ["ring", /with ring databases has 16.*ioredis would continue in database 0/],
] as const)("does not start with more databases than the mode has: %j", async (given, error) => {
  const [member] = await planMembers({ places: places(1), flags: ["--databases", "64"] });
  const flags = given === "ring" ? member!.node.flags : given;
  await expect(serveInProcess({ flags })).rejects.toThrow(error);
});

it("runs no call of the library in another database than the one that it names", async () => {
  const [node] = await start(1, { databases: 32 });
  await node!.execute(["SET", "k", "v"], { database: 31 });
  const refused = node!.execute(["SET", "k", "v"], { database: 32 });
  await expect(refused).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
  expect((await run(node!.address, "info keyspace"))[0]!.match(/db\d+/g)).toEqual(["db31"]);
});

describe.each([
  ["a standalone node", 1, {}],
  ["three strict members", 3, { strict: "all" }],
])("%s", (_, members, options) => {
  let nodes: Node[];
  beforeAll(async () => {
    nodes = await startNodes(members, { ...options, databases: 250 });
  });
  afterAll(async () => void (await Promise.all(nodes.map((node) => node.close()))));

  it.each([
    ["select 250", OUT_OF_RANGE],
    ["set k v; move k 250", OUT_OF_RANGE],
    ["swapdb 1 250", OUT_OF_RANGE],
    [`eval "return redis.pcall('select', 250).err" 0`, "$28 ERR DB index is out of range"],
    ["set k v; move k 9; select 9; move k 249; select 249; get k", "$1 v"],
    ["rpush k a; copy k k db 25; select 25; set k v; get k", "$1 v"],
    ["select 73; append k 1; append k 2; incr k; set k 7; incr k; select 9; exists k", ":0"],
    ["select 9; set k v; sadd s a; swapdb 9 201; select 201; move k 1; dbsize", ":1"],
    ["set k v ex 1000; swapdb 201 2; swapdb 2 17; select 17; persist k; move k 3", ":1"],
    ["multi; select 40; set k v; select 250; incr n; exec; select 40; dbsize", ":2"],
    ["watch k; select 9; set k v; multi; ping; exec", "*1 +PONG"],
    ["watch k; set k v; del k; multi; set other v; exec", "*-1"],
    [`eval "redis.call('select', 99) redis.call('set', 'k', 1)" 0; select 99; get k`, "$1 1"],
    ["set k v; select 0; flushall; select 201; dbsize", ":0"],
    ["ft.create i schema t tag; select 0; flushall; select 201; ft._list", "*0"],
    [
      "ft.create i schema t tag; hset h t a; swapdb 201 41; select 41; ft.search i * nocontent",
      "*2 :1 $1 h",
    ],
    ["set k v; info keyspace", /Keyspace db201:keys=1,/],
    ["set k v; ringlet digest", /^\*2 :201 /],
    ["client list db 201", / db=201 /],
  ])("in database 201: %s", async (script, reply) => {
    for (const node of nodes.slice(-2)) {
      const last = (await run(node.address, `flushall; select 201; ${script}`)).at(-1)!;
      if (typeof reply === "string") expect(last).toBe(reply);
      else expect(last).toMatch(reply);
    }
  });

  it("serves the blocked clients of one key name in each database", async () => {
    const [first, last] = [nodes[0]!, nodes.at(-1)!];
    const pops = [9, 201].map((db) => clientOf(first, db).blpop("jobs", 0));
    await expect
      .poll(() => run(first.address, "info clients"))
      .toEqual([expect.stringMatching(/blocked_clients:2/)]);
    await run(last.address, "select 201; rpush jobs high; select 9; rpush jobs low");
    expect((await Promise.all(pops)).map((pop) => pop![1])).toEqual(["low", "high"]);
  });

  it("expires keys that nobody reads, and reports that", async () => {
    const [node] = nodes as [Node];
    const subscriber = clientOf(node, 0);
    await run(node.address, "config set notify-keyspace-events Ex");
    await subscriber.subscribe("__keyevent@249__:expired");
    const event = new Promise((resolve) => subscriber.once("message", (_, key) => resolve(key)));
    await run(node.address, "select 249; set brief v px 1");
    expect(await event).toBe("brief");
  });

  it("invalidates the keys that a client caches", async () => {
    const reader = await RawClient.connect(nodes[0]!.address);
    onTestFinished(() => reader.close());
    const lines = ["HELLO 3", "SELECT 201", "CLIENT TRACKING ON", "GET cached"];
    await reader.send(lines.map((line) => line.split(" ")));
    await run(nodes.at(-1)!.address, "select 201; set cached v");
    expect(await reader.receive(1)).toEqual([expect.stringMatching(/invalidate.*cached/s)]);
  });

  it("evicts the keys of a database above 15, and not those of its lower four bits", async () => {
    await run(nodes[0]!.address, "flushall; select 9; set k0 permanent");
    const limits = "config set maxmemory-policy volatile-lru maxmemory 300kb";
    for (const { address } of nodes) await run(address, limits);
    const client = clientOf(nodes[0]!, 201);
    for (let at = 0; at < 30; at++) await client.set(`k${at}`, "v".repeat(20_000), "EX", 1000);
    await expect.poll(() => client.dbsize()).toBeLessThan(16);
    expect(await clientOf(nodes[0]!, 9).get("k0")).toBe("permanent");
  });
});
