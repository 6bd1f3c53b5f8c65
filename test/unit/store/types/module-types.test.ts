/** Tests JSON documents and suggestion dictionaries as keys: in a table, on disk and on replicas. */
import { describe, expect, it } from "vitest";
import { requireTypeOf } from "../../../../src/native-snapshot/needed-formats.ts";
import { checkRecord } from "../../../../src/native-snapshot/snapshot-body.ts";
import { elementFrame } from "../../../../src/store/replication/record-frames.ts";
import { Cluster } from "../../strict/cluster-under-test.ts";
import { newDisk, PersistedStore } from "../disk/persisted.ts";
import { Harness } from "../harness.ts";
import { Replica } from "../replica.ts";

const SHORT = '{"2":1.0,"1":12345678901234567890}';
const LONG = JSON.stringify({ text: "x".repeat(100_000) });
const FUTURE_MS = 9_000_000_000_000;

const OTHER_COMMANDS = [
  ...["get k", "append k x", "incr k", "strlen k", "getrange k 0 1", "setbit k 1 1", "getdel k"],
  ...["set k v get", "pfadd k a", "hgetall k", "hset k f v", "hscan k 0", "httl k fields 1 f"],
  ...["sadd k a", "sunion k", "zadd k 1 a", "zunion 1 k", "lpush k a", "blpop k 1", "sort k"],
  ...["xadd k * f v", "xread streams k 0", "geopos k a", "ft.sugadd k a 1", "ft.suglen k"],
];

describe.each([
  ["a standalone node", true],
  ["a ring member", false],
])("a document on %s", (_, types) => {
  function withDocument(text: string, ceilingBytes = 256 * 1024 * 1024): Harness {
    const db = new Harness({ types, ceilingBytes });
    db.store.useRingFormat();
    expect(db.raw("json.set", "k", "$", text)).toBe("+OK\r\n");
    return db;
  }

  it("is refused by the commands of all other types", () => {
    const db = withDocument(SHORT);
    for (const line of OTHER_COMMANDS)
      expect(db.raw(...line.split(" ")), line).toMatch(/^-WRONGTYPE/);
    expect(db.run("mget", "k")).toEqual([null]);
    expect(db.run("json.get", "k")).toBe(SHORT);
  });

  it.each([
    ["short", SHORT],
    ["long", LONG],
  ])("works with the generic commands if it is %s", (_, text) => {
    const db = withDocument("0");
    db.run("pexpireat", "k", FUTURE_MS);
    db.run("json.set", "k", "$", text);
    db.run("ft.sugadd", "words", "word", 1);
    expect(db.raw("type", "k") + db.raw("type", "words")).toBe("+ReJSON-RL\r\n+trietype0\r\n");
    for (const name of ["ReJSON-RL", "rejson-rl"]) {
      expect(db.run("scan", 0, "type", name, "count", 1000)).toEqual(["0", ["k"]]);
    }
    expect(db.run("object", "encoding", "k")).toBe("raw");
    expect(db.run("memory", "usage", "k")).toBeGreaterThan(text.length);
    db.run("copy", "k", "copy");
    db.run("set", "k", "string");
    db.run("rename", "copy", "words");
    db.run("move", "words", 1);
    db.run("select", 1);
    expect([db.run("json.get", "words"), db.run("pexpiretime", "words")]).toEqual([
      text,
      FUTURE_MS,
    ]);
  });

  it("frees the memory of the versions that it replaces", () => {
    const db = withDocument(LONG);
    const before = db.store.counter("usedBytes");
    for (let i = 0; i < 50; i++) db.run("json.set", "k", "$", i % 2 === 0 ? SHORT : LONG);
    expect(db.store.counter("usedBytes")).toBeLessThan(before + 1000);
  });

  it("survives a change that fails at the memory ceiling", () => {
    const db = withDocument("0", 16 * 1024 * 1024);
    // Without its second member, the document moves into the record, which has to grow.
    const text = JSON.stringify({ stays: "x".repeat(400), goes: "y".repeat(100) });
    let count = 0;
    while (db.raw("json.set", count, "$", text) === "+OK\r\n") count++;
    let failures = 0;
    for (let key = 0; key < count && failures < 10; key += 2) {
      if (!db.raw("json.del", key, "$.goes").startsWith("-OOM")) continue;
      failures++;
      expect(db.run("json.get", key)).toBe(text);
    }
    expect(failures).toBeGreaterThan(0);
  });
});

it("on a ring, the last write wins as a whole, whatever the other type", () => {
  const writes = [
    ["json.set", "k", "$", SHORT],
    ["json.set", "k", "$", LONG],
    ["ft.sugadd", "k", "word", 1],
    ["hset", "k", "", "v"],
    ["set", "k", "v"],
    ["incr", "k"],
  ];
  const [one, other] = [new Replica(1), new Replica(2)];
  for (const older of writes) {
    for (const newer of writes.filter((write) => write !== older)) {
      if (older[0] !== "json.set" && newer[0] !== "json.set") continue;
      const first = one.run(older);
      for (const { store } of [one, other]) store.setNow(store.now + 10);
      const second = other.run(newer);
      const expected = other.content("k");
      for (const frame of second) one.apply(frame);
      for (const frame of first) other.apply(frame);
      expect([one.content("k"), other.content("k")]).toEqual([expected, expected]);
      expect(one.state("k")).toBe(other.state("k"));
      for (const frame of one.run(["del", "k"])) other.apply(frame);
    }
  }
});

it.each(["changes", "table"])("both types are loaded from the %s file", async (file) => {
  const node = new PersistedStore({ disk: newDisk(), fsync: "always" });
  await node.begin();
  node.harness.run("json.set", "short", "$", SHORT);
  node.harness.run("json.set", "long", "$", LONG);
  for (let i = 0; i < 500; i++) node.harness.run("ft.sugadd", "words", `word${i}`, i + 1);
  node.table.flush();
  node.harness.run("ft.sugdel", "words", "word7");
  node.table.flush();
  if (file === "table") void node.table.writeTable();
  await node.runtime.advance(2000);
  node.kill();
  const { harness } = new PersistedStore({ disk: node.disk });
  expect(harness.run("json.mget", "short", "long", ".")).toEqual([SHORT, LONG]);
  expect(harness.run("ft.suglen", "words")).toBe(499);
});

it("a member of strict databases receives documents with a copy of the state", async () => {
  const cluster = await Cluster.start({ maxLogBytes: 1024 });
  for (let n = 0; n < 40; n++) await cluster.run(cluster.leader, "JSON.SET", `k${n}`, "$", SHORT);
  await cluster.advance(1000);
  const seat = cluster.followers[0]!;
  seat.node.crash();
  seat.node.start();
  await cluster.ready();
  expect(seat.member.takenStates).toBe(1);
  expect(await cluster.run(seat, "JSON.GET", "k0")).toContain(SHORT);
});

describe("the record of a document in a snapshot", () => {
  function plainRecord(): Uint8Array {
    const db = new Harness();
    db.run("json.set", "k", "$", SHORT);
    return elementFrame(db.store, db.find("k"));
  }

  it.each([false, true])("is refused if its text is invalid (with merge state: %s)", (isState) => {
    const frame = isState ? new Replica(1).run(["json.set", "k", "$", SHORT])[0]! : plainRecord();
    checkRecord(frame, isState);
    frame[frame.length - 1]!++;
    expect(() => checkRecord(frame, isState)).toThrow(/malformed.*invalid/);
  });

  it("is refused, like the commands, until the cluster has switched", () => {
    const ring = new Harness({ types: false });
    expect(ring.run("sadd", "set", "a")).toBe(1);
    expect(ring.raw("json.set", "k", "$", "1")).toMatch(/no JSON documents until .* format 8/);
    expect(() => requireTypeOf(ring.store, plainRecord())).toThrow(/JSON .* ring format 8/);
    const { store } = new Harness();
    store.logVersion = 3;
    expect(() => requireTypeOf(store, plainRecord())).toThrow(/need log version 4/);
  });
});
