/** Notifications, permissions and limits of the commands from Redis 8 and Valkey 9. */
import { describe, expect, it } from "vitest";
import { type Grant, readGrant } from "../../../src/engine/permissions/grant.ts";
import { Tickets } from "../../../src/server/tickets/tickets.ts";
import { read, Stage } from "../offline/stage.ts";
import { RandomSource } from "../store/random-source.ts";
import { type TestClient, TestNode } from "./node-under-test.ts";

const runner = (client: TestClient) => (line: string) => client.run(...line.split(" "));

const STREAM = [
  ...["XADD s 1-1 f v", "XADD s 2-1 f v", "XGROUP CREATE s g 0", "XGROUP CREATE s h 0"],
  "XREADGROUP GROUP g c STREAMS s >",
];

it.each([
  ["SET a 2 IFEQ 1", "a:set"],
  ["SET a 2 IFEQ 2", ""],
  ["SET a 2 IFNE ex", "a:set"],
  ["SET a 2 IFNE ifeq EX 9", "a:set a:expire"],
  ["SET a 2 IFDNE 0123456789abcdef", "a:set"],
  ["SET b 2 IFDNE ex", "b:set"],
  ["DELEX a IFDNE 0123456789abcdef", "a:del"],
  ["INCREX a PERSIST", "a:incrby"],
  ["INCREX a BYFLOAT 1 EX 9 ENX", "a:incrbyfloat a:expire"],
  ["INCREX a UBOUND 1 EX 9", ""],
  ["INCREX a UBOUND 1 SATURATE", "a:incrby"],
  ["INCREX a PXAT 1", "a:del"],
  ["INCREX b PXAT 1", ""],
  ["INCREX t EX 5 ENX", "t:incrby"],
  ["INCREX t PERSIST", "t:incrby t:persist"],
  ["XNACK s g FAIL IDS 1 1-1", ""],
  ["XREADGROUP GROUP g d CLAIM 0 STREAMS s >", "s:xgroup-createconsumer"],
  ["DELIFEQ a 1", "a:del"],
  ["DELEX a IFNE 1", ""],
  ["DELEX a", "a:del"],
  ["MSETEX 2 a ex b 2", "a:set b:set"],
  ["MSETEX 2 a 1 b 2 PX 9000", "a:set a:expire b:set b:expire"],
  ["MSETEX 2 a 1 b 2 NX", ""],
  ["XDELEX s IDS 2 1-1 2-1", "s:xdel"],
  ["XACKDEL s g IDS 1 1-1", "s:xdel"],
  ["XACKDEL s g ACKED IDS 1 1-1", ""],
])("%s sends the keyspace notifications '%s'", async (line, expected) => {
  const node = new TestNode({ keyspaceEvents: "KA" });
  const [run, listener] = [runner(node.connect()), node.connect()];
  for (const before of ["SET a 1", "SET t 1 EX 9", ...STREAM]) run(before);
  listener.run("PSUBSCRIBE", "__keyspace@*");
  run(line);
  await node.runtime.advance(0);
  const found = listener.take().matchAll(/__:(.*)\r\n\$\d+\r\n(.*)\r\n/g);
  expect([...found].map(([, key, event]) => `${key}:${event}`).join(" ")).toBe(expected);
});

it.each([
  ["SET both:a 2 IFEQ 1", true],
  ["SET write:a 2", true],
  ["SET write:a 2 IFEQ 1", false],
  ["SET write:a 2 ifne 1", false],
  ["SET write:a 2 IFDEQ 0123456789abcdef", false],
  ["DIGEST write:a", false],
  ["DIGEST both:a", true],
  ["INCREX write:a", false],
  ["INCREX both:a", true],
  ["XNACK other g FAIL IDS 1 1-1", false],
  ["XREADGROUP GROUP g c CLAIM 0 STREAMS write:s >", false],
  ["DELIFEQ write:a 1", false],
  ["DELEX write:a IFEQ 1", false],
  ["DELEX both:a IFEQ 1", true],
  ["MSETEX 2 write:a other both:a other EX 9", true],
  ["MSETEX 2 write:a 1 other 1", false],
  ["XDELEX other IDS 1 1-1", false],
  ["XACKDEL other g IDS 1 1-1", false],
])("a ticket allows %s: %s", (line, isAllowed) => {
  const node = new TestNode({}, new Tickets({ audiences: [] }));
  const client = node.connect();
  const grant = readGrant({ read: ["both:*"], write: ["both:*", "write:*"] }) as Grant;
  const [handle] = node.served.dispatcher.clients;
  handle!.session.admit({ subject: "", expiresAt: Infinity, grant, print: "" });
  expect(client.raw(...line.split(" "))).toMatch(isAllowed ? /^[^-]/ : /^-NOPERM/);
});

it("a command that changes nothing does not abort a transaction that watches its key", () => {
  const node = new TestNode();
  const [watcher, run] = [runner(node.connect()), runner(node.connect())];
  for (const before of ["SET a 1", ...STREAM]) run(before);
  const abortedBy = (line: string) => {
    for (const step of ["WATCH a s", "MULTI"]) watcher(step);
    run(line);
    return watcher("EXEC") === null;
  };
  expect(["SET a 2 IFEQ 2", "XDELEX s ACKED IDS 1 1-1"].filter(abortedBy)).toEqual([]);
  expect(abortedBy("XACKDEL s g ACKED IDS 1 1-1")).toBe(false);
  expect(abortedBy("XACKDEL s g IDS 1 2-1")).toBe(true);
});

it("at the memory limit, MSETEX writes nothing and the deletions work", () => {
  const run = runner(new TestNode().connect());
  for (const before of ["SET a 1", "SET b 1", ...STREAM, "CONFIG SET maxmemory 1"]) run(before);
  for (const line of ["MSETEX 2 a 2 c 2", "SET a 2 IFEQ 1", "INCREX a"]) {
    expect(run(line)).toEqual({ error: expect.stringMatching(/^OOM/) });
  }
  const deletions = [
    "DELIFEQ a 1",
    "DELEX b",
    "XACKDEL s g IDS 1 1-1",
    "XDELEX s DELREF IDS 1 2-1",
  ];
  expect(deletions.map(run)).toEqual([1, 1, [1], [1]]);
});

describe("XREADGROUP with CLAIM", () => {
  const entry = (id: string, idle: number, count: number) => [id, ["f", "v"], idle, count];

  it("takes the entries that have been idle longest, and then new ones", async () => {
    const node = new TestNode();
    const run = runner(node.connect());
    run("XGROUP CREATE s g 0 MKSTREAM");
    for (let id = 1; id <= 601; id++) run(`XADD s ${id} f v`);
    run("XREADGROUP GROUP g c COUNT 600 STREAMS s >");
    for (const id of [7, 8, 300, 400, 599, 600]) run(`XCLAIM s g c 0 ${id} IDLE ${id}`);
    run("XDEL s 599");
    const claim = () => run("XREADGROUP GROUP g d COUNT 2 CLAIM 8 STREAMS s >");
    expect(claim()).toEqual([["s", [entry("600-0", 600, 2), entry("400-0", 400, 2)]]]);
    expect(claim()).toEqual([["s", [entry("300-0", 300, 2), entry("8-0", 8, 2)]]]);
    await node.runtime.advance(1);
    expect(claim()).toEqual([["s", [entry("7-0", 8, 2), entry("601-0", 0, 0)]]]);
    expect(claim()).toBeNull();
  });

  it("serves blocked clients in order when entries become idle, but not during a pause", async () => {
    const node = new TestNode();
    const run = runner(node.connect());
    for (const line of STREAM) run(line);
    const readers = [9000, 100, 100].map((idle) => {
      const client = node.connect();
      client.raw(...`XREADGROUP GROUP g d BLOCK 0 CLAIM ${idle} STREAMS s >`.split(" "));
      return client;
    });
    const servedAfter = async (ms: number) => {
      await node.runtime.advance(ms);
      return readers.map((client) => client.take().includes("2-1"));
    };
    expect(await servedAfter(99)).toEqual([false, false, false]);
    expect(await servedAfter(1)).toEqual([false, true, false]);
    run("CLIENT PAUSE 500 WRITE");
    expect(await servedAfter(499)).toEqual([false, false, false]);
    expect(await servedAfter(20)).toEqual([false, false, true]);
  });
});

describe("GEOSEARCH BYPOLYGON", () => {
  const random = new RandomSource(1);
  const points = Array.from({ length: 2000 }, () => [
    random.fraction() * 360 - 180,
    random.fraction() * 170 - 85,
  ]) as [number, number][];

  it.each([
    ["a region", 5, 40, 30, 60],
    ["a band whose center is on the antimeridian", -170, -10, 170, 10],
    ["a band around the pole", -120, 82, 150, 85],
    ["the edge of the map", -180, -60, -150, -20],
    ["the whole map", -180, -85, 180, 85],
  ])("finds all members in %s", (_, west, south, east, north) => {
    const client = new TestNode().connect();
    client.run("GEOADD", "g", ...points.flatMap((point, i) => [...point, i]));
    const corners = [west, south, east, south, east, north, west, north];
    const found = client.run("GEOSEARCH", "g", "BYPOLYGON", 4, ...corners) as string[];
    const inside = points.flatMap(([x, y], i) =>
      west < x && x < east && south < y && y < north ? [i] : [],
    );
    expect(inside).not.toEqual([]);
    expect(found.map(Number).sort((a, b) => a - b)).toEqual(inside);
  });
});

it("the server checks the bounds and digests of an offline page's writes again", async () => {
  const stage = new Stage();
  stage.server("SET", "a:text", "10");
  const { page } = await stage.online(stage.browser());
  const digest = String(read(page, "DIGEST", "a:text"));
  void page.execute(["SET", "a:text", "mine", "IFDEQ", digest]);
  void page.execute(["INCREX", "a:count", "BYINT", "3", "UBOUND", "5", "SATURATE"]);
  stage.server("MSET", "a:text", "theirs", "a:count", "4");
  expect(read(page, "MGET", "a:text", "a:count")).toEqual(["mine", "3"]);
  await stage.world.advance(1000);
  expect(read(page, "MGET", "a:text", "a:count")).toEqual(["theirs", "5"]);
});
