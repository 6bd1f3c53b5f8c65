// The storage of Durable Objects under workerd: billed rows, snapshots, crashes and damage.
import { afterAll, beforeEach, describe, expect, it } from "vitest";
import type { Command } from "../fill.ts";
import { AT_ONE } from "../system/helpers/levels.ts";
import { until } from "../system/helpers/until.ts";
import { fillFilter, ITEMS } from "../unit/store/large-filter.ts";
import { CLUSTER, type ProbedObject, ProbedWorker } from "./package/probed.ts";

const worker = new ProbedWorker();
beforeEach(async (context) => {
  if (worker.pid === undefined) await worker.start(context);
});
afterAll(() => worker.close());

/** The objects of all tests stay in one isolate. */
const objectOf = (name: string, options: object = {}) =>
  worker.object(name, { isolateMemoryBytes: 4096 * 1024 ** 2, ...options });
const times = (count: number, command: (index: number) => Command): Command[] =>
  Array.from({ length: count }, (_, index) => command(index));

async function storedBytes(object: ProbedObject): Promise<number> {
  const { found } = await object.run({ query: "SELECT sum(length(bytes)) AS n FROM ringlet_log" });
  return found[0]!.n!;
}

describe("billed rows", () => {
  it.each([
    { bytes: 10, writes: 400, most: 1.02 },
    { bytes: 5000, writes: 150, most: 1.04 },
    { bytes: 100_000, writes: 40, most: 1.04 },
  ])("number one per write of $bytes bytes", async ({ bytes, writes, most }) => {
    const object = objectOf(`rows-${bytes}`, bytes === 10 ? { rewriteMinBytes: 20_000 } : {});
    await object.send([["PING"]]);
    const { rows } = await object.run({
      commands: times(writes, (index) => ["SET", "key", `${index}`.padEnd(bytes, ".")]),
    });
    expect(rows).toBeGreaterThanOrEqual(writes);
    expect(rows).toBeLessThanOrEqual(writes * most);
    const wake = await object.run({ crash: true, commands: [["GET", "key"]] });
    expect(wake).toMatchObject({ rows: 0, replies: [`${writes - 1}`.padEnd(bytes, ".")] });
  });

  it("number one per change of a JSON document", async () => {
    const object = objectOf("json");
    await object.send([["SET", "key", "value"]]);
    await object.send([["JSON.SET", "doc", "$", "[1]"]]);
    const commands = [["JSON.ARRAPPEND", "doc", ".", 2]];
    expect(await object.run({ crash: true, commands })).toMatchObject({ rows: 1, replies: ["2"] });
  });

  it("number one per item of a large Bloom filter, which survives a crash", async () => {
    const object = objectOf("filter");
    const items = Array.from({ length: 100 }, (_, i) => `item${i}`);
    await object.send([["BF.INSERT", "seen", "CAPACITY", 100_000, "ITEMS", ...items]]);
    const added = await object.run({ crash: true, commands: [["BF.ADD", "seen", "last"]] });
    expect(added).toMatchObject({ rows: 1, replies: ["true"] });
    const commands = ["item7", "last", "other"].map((item) => ["BF.EXISTS", "seen", item]);
    expect((await object.run({ crash: true, commands })).replies).toEqual([
      "true",
      "true",
      "false",
    ]);
  });

  it("number zero for the removal of an expired key", async () => {
    const object = objectOf("expiring");
    await object.send([["SET", "key", "value"]]);
    await object.send([["PEXPIRE", "key", 150]]);
    let rows = 0;
    await until(async () => {
      const outcome = await object.run({ commands: [["EXISTS", "key"]] });
      rows += outcome.rows;
      return outcome.replies[0] === "0";
    });
    expect(rows).toBe(0);
    expect((await object.run({ crash: true, commands: [["DBSIZE"]] })).replies).toEqual(["0"]);
  });
});

describe("the log", () => {
  it("keeps the copy of a large Bloom filter across a crash", async () => {
    const object = objectOf("filter-copy");
    await object.send([fillFilter("source"), ["COPY", "source", "copy"], ["DEL", "source"]]);
    const commands = ITEMS.map((item) => ["BF.EXISTS", "copy", item]);
    expect((await object.run({ crash: true, commands })).replies).toEqual(ITEMS.map(() => "true"));
  });

  it("stays short in an object that is awake for one write at a time", async () => {
    const object = objectOf("brief", { rewriteMinBytes: 4096 });
    await object.send([["PING"]]);
    for (let write = 1; write <= 20; write++) {
      const commands = [["SETRANGE", "key", write, "x".repeat(1000)]];
      expect(await object.run({ crash: true, commands })).toMatchObject({
        rows: 1,
        replies: [`${1000 + write}`],
      });
    }
    expect(await storedBytes(object)).toBeLessThan(7000);
  });

  it("shrinks when the data shrinks", async () => {
    const object = objectOf("shrinking");
    await object.send(times(20, (index) => ["SET", index, "x".repeat(200_000)]));
    expect(await storedBytes(object)).toBeGreaterThan(4_000_000);
    await object.send([["FLUSHALL"]]);
    expect(await storedBytes(object)).toBeLessThan(2000);
  });

  it("stores collections that span many slices", async () => {
    const object = objectOf("slices");
    const names = Array.from({ length: 3000 }, (_, index) => `${index}`.padEnd(200, "."));
    const pairs = names.flatMap((name, index) => [index, name]);
    await object.send([
      ["RPUSH", "list", ...names],
      ["SADD", "set", ...names],
      ["ZADD", "zset", ...pairs],
      ["HSET", "hash", ...pairs],
      ["HEXPIRE", "hash", 1000, "FIELDS", 1, 7],
      ...times(30, (index) => ["XADD", "stream", `${index}-1`, "field", "x".repeat(20_000)]),
      ["XGROUP", "CREATE", "stream", "group", 0],
      ["XREADGROUP", "GROUP", "group", "consumer", "COUNT", 2, "STREAMS", "stream", ">"],
      ["SET", "string", "x".repeat(1_500_000)],
    ]);
    const commands = [
      ["LRANGE", "list", 0, -1],
      ["SORT", "set", "ALPHA"],
      ["ZRANGE", "zset", 0, -1],
      ["HMGET", "hash", ...names.keys()],
      ["HEXPIRETIME", "hash", "FIELDS", 2, 7, 8],
      ["XRANGE", "stream", "-", "+"],
      ["XPENDING", "stream", "group"],
      ["STRLEN", "string"],
    ];
    await object.send([["BGREWRITEAOF"]]);
    // These changes are applied to the collections from the snapshot.
    await object.send([
      ["LSET", "list", 2000, "changed"],
      ["LPOP", "list"],
      ["ZREM", "zset", names[5]!],
    ]);
    const before = await object.send(commands);
    expect(before.filter((reply) => reply.startsWith("-"))).toEqual([]);
    expect((await object.run({ crash: true, commands })).replies).toEqual(before);
  });

  it("keeps a large collection whose first expiry has passed and was extended", async () => {
    const object = objectOf("extended");
    await object.send([
      ["ZADD", "window", ...Array.from({ length: 2000 }, (_, index) => index >> 1)],
      // The next request must arrive before this expiry, also on a busy machine.
      ["PEXPIRE", "window", 3000],
      ["COPY", "window", "not extended"],
    ]);
    expect(await object.send([["EXPIRE", "window", 1000]])).toEqual(["1"]);
    await until(async () => (await object.send([["EXISTS", "not extended"]]))[0] === "0");
    const { replies } = await object.run({
      crash: true,
      commands: [["DBSIZE"], ["ZCARD", "window"]],
    });
    expect(replies).toEqual(["1", "1000"]);
  });
});

describe.each(["standalone", "member"])("a snapshot of a %s", (mode) => {
  it.each(["crash", "error"] as const)("loses nothing at a %s in any step", async (kind) => {
    const object = objectOf(`${mode}-${kind}`);
    await object.send(times(3, (index) => ["SET", index, "x".repeat(100_000)]));
    for (let after = 0; ; after++) {
      expect(await object.send([["HSET", "acknowledged", after, "yes"]])).toEqual(["1"]);
      // A write of this size is stored as a snapshot.
      const value = `${after}`.padEnd(1_200_000, ".");
      const write = await object.run({ fault: { kind, after }, commands: [["SET", "key", value]] });
      // After a failed append, the node refuses writes until it has stored that change.
      await until(async () => (await object.send([["HSET", "later", after, "yes"]]))[0] === "1");
      const commands = [
        ["HLEN", "acknowledged"],
        ["HLEN", "later"],
        ["STRLEN", 2],
        ["GETRANGE", "key", 0, 1],
      ];
      const { replies } = await object.run({ crash: true, commands });
      const key = write.replies[0] === "OK" ? value.slice(0, 2) : expect.any(String);
      expect(replies).toEqual([`${after + 1}`, `${after + 1}`, "100000", key]);
      if (write.hasFailed) continue;
      expect(after).toBeGreaterThan(2);
      return;
    }
  });
});

it("acknowledges no write that the storage refuses, and recovers", async () => {
  const object = objectOf("full-storage");
  await object.send([["SET", "kept", "value"]]);
  const commands = [
    ["SET", "refused", "value"],
    ["SET", "later", "value"],
    ["GET", "kept"],
  ];
  const { replies } = await object.run({ fault: { kind: "full", after: 0 }, commands });
  expect(replies).toEqual([expect.stringMatching(/^-/), expect.stringMatching(/^-/), "value"]);
  await until(async () => (await object.send([["SET", "later", "value"]]))[0] === "OK");
  const again = await object.run({ crash: true, commands: [["MGET", "kept", "later"]] });
  expect(again.replies).toEqual(["value,value"]);
});

describe("damage", () => {
  const LAST = "(SELECT max(id) FROM ringlet_log)";
  const changed = (id: number | string) =>
    `UPDATE ringlet_log SET bytes = unhex(replace(hex(bytes), '2E2E2E', '2E2F2E')) WHERE id = ${id}`;

  it.each([
    ["none", "SELECT 1"],
    ["changed bytes in the first row", changed(1)],
    ["changed bytes in the last row", changed(LAST)],
    ["a short row", `UPDATE ringlet_log SET bytes = substr(bytes, 1, 99) WHERE id = ${LAST}`],
    ["a missing first row", "DELETE FROM ringlet_log WHERE id = 1"],
    ["a missing row", "DELETE FROM ringlet_log WHERE id = 2"],
    ["a missing last row", `DELETE FROM ringlet_log WHERE id = ${LAST}`],
    ["a missing table", "DROP TABLE ringlet_log"],
    ["a missing manifest", "DELETE FROM ringlet_files WHERE name = 'manifest'"],
  ])("is detected: %s", async (name, query) => {
    const id = `damage-${name.replaceAll(" ", "-")}`;
    const object = objectOf(id);
    await object.run({ commands: times(66, (index) => ["SET", index, ".".repeat(500)]) });
    const { replies } = await object.run({ query, crash: true, commands: [["DBSIZE"]] });
    expect(replies[0]).toMatch(
      name === "none" ? /^66$/ : /^-.*(damaged|missing).*nothing was changed/,
    );
    const accepting = objectOf(id, { acceptDataLoss: true });
    const salvaged = await accepting.run({ crash: true, commands: [["SET", "new", "value"]] });
    expect(salvaged.replies).toEqual(["OK"]);
    const after = await object.run({ crash: true, commands: [["GET", "new"]] });
    expect(after).toMatchObject({ replies: ["value"], rows: 0 });
  });

  it("is set aside by a member whose data has other replicas", async () => {
    // The Worker refuses connections at this address, so the other member is never reached.
    const seeds = [`127.0.0.1:${worker.port}:rack2:dc:0`];
    const object = objectOf("member-damaged", { ...AT_ONE, cluster: { ...CLUSTER, seeds } });
    await object.send([["PING"]]);
    const commands = [["PING"]];
    const query = "UPDATE ringlet_log SET bytes = substr(bytes, 1, 99)";
    expect((await object.run({ query, crash: true, commands })).replies).toEqual(["PONG"]);
    const aside = "SELECT DISTINCT name FROM ringlet_files WHERE name LIKE '%.damaged%'";
    expect((await object.run({ crash: true, commands })).replies).toEqual(["PONG"]);
    expect((await object.run({ query: aside })).found).toHaveLength(1);
  });
});
