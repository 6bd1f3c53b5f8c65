/** `ringlet migrate` from a standalone Ringlet node, with every key compared. */

import { describe, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { randomBytes, unfriendlyBytes } from "../../unfriendly-data.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";
import { askMigration, startLoad, startMigration, startSource, tamper } from "./migration.ts";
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
import { connect, type Endpoint, logOf, runLines, startStandalone } from "./servers.ts";

const MARKER = "ringlet:migration";
const VALKEY = ["--target", "valkey"];
const SERVERS = [
  ["valkey-9.1", "valkey"],
  ["redis-8.8", "redis"],
] as const;

async function sourceWith(...lines: string[]): Promise<Endpoint> {
  const source = await startStandalone();
  await runLines(source, ...lines);
  return source;
}

const arrives = ({ client }: Endpoint, key: string) =>
  until(async () => Number(await client.exists(key)) === 1);

describe.for(SERVERS.slice(0, breadth(1, 2)))("%s", ([name, server]) => {
  it("gets every write, despite cut connections", async (context) => {
    const [source, target] = [await startStandalone(), await startSource(context, name)];
    const { client } = source;
    await client.call("FUNCTION", "LOAD", LIBRARY);
    await client.set(randomBytes("name", 40), unfriendlyBytes("large", 3_000_000));
    await client.zadd("ranks", ...Array.from({ length: 3000 }, (_, at) => [at / 7, at]).flat());
    // Redis 8.8 and Valkey 9.1 crash if they restore an entry of this size, and then read it.
    await client.xadd("misread", "*", "f", randomBytes("entry", 16_378));
    await runLines(source, "XGROUP CREATE misread g 0", "XREADGROUP GROUP g c STREAMS misread >");
    const [from, to] = [
      await CuttableProxy.start(source.port),
      await CuttableProxy.start(target.port),
    ];
    const stopLoad = startLoad(source, 1, RELEASES);
    const run = await follow(from, to, "--target", server);
    from.cut();
    await run.shows("reconnected to the source");
    to.cut();
    await run.shows("the target is available again");
    await stopLoad();
    await expect.poll(() => askMigration("status", target)).toMatch(/^following .*: lag \d+ keys/);
    const acknowledged = await startCounting(source, "count");
    await client.zadd("ranks", 0, "last");
    expect(await askMigration("cutover", target)).toMatch(VERIFIED);
    expect(await run.result).toContain(COMPLETE);
    expect(run.output()).not.toContain("may have lost writes");
    expect(await isPaused(source)).toBe(true);
    await expectEqual(source, target);
    expect(Number(await target.client.get("count"))).toBe(acknowledged());
  });
});

describe("a Ringlet target", () => {
  it("follows a flush, a swap and a gap in the change stream", async () => {
    const source = await startStandalone({ changesBuffer: "64kb" });
    await runLines(source, "SET gone 1", "SELECT 15", "SET moved 1", "SELECT 0");
    const target = await startStandalone();
    const run = await follow(source, target);
    await runLines(source, "FLUSHDB", "SET after 1");
    await arrives(target, "after");
    await run.shows("it was flushed");
    await until(async () => Number(await target.client.exists("gone")) === 0);
    const pairs = Array.from({ length: 3000 }, (_, at) => [`key:${at}`, "x".repeat(50)]);
    await source.client.mset(pairs.flat());
    await run.shows("raise --changes-buffer");
    await arrives(target, "key:2999");
    await runLines(source, "SWAPDB 0 15");
    expect(await askMigration("cutover", target)).toMatch(
      /keys were verified against the source\. P/,
    );
    await expectEqual(source, target);
  });

  it("gets the last functions and search definitions, and all types", async () => {
    const source = await sourceWith(
      "FT.CREATE changed SCHEMA old TEXT",
      "FT.CREATE dropped SCHEMA f TEXT",
      "FT.DICTADD words one two",
      'JSON.SET json $ {"a":[1]}',
      "BF.ADD filter a",
      "FT.SUGADD names alice 1",
      "HSET doc title hello",
      "HPEXPIREAT doc 99999999999999 FIELDS 1 title",
    );
    const target = await sourceWith("SET old 1", "FT.CREATE old SCHEMA f TEXT");
    await follow(source, target, "--replace");
    expect(await target.client.call("FT._LIST")).toEqual(["changed", "dropped"]);
    await source.client.call("FUNCTION", "LOAD", LIBRARY);
    await runLines(
      source,
      "FT.DROPINDEX dropped",
      "FT.DROPINDEX changed",
      "FT.CREATE changed SCHEMA title TEXT",
      "FT.ALIASADD alias changed",
      "FT.DICTDEL words one",
    );
    expect(await askMigration("cutover", target, "--full-check")).toMatch(VERIFIED);
    await expectEqual(source, target);
    expect(await target.client.call("FT._DUMP")).toEqual(await source.client.call("FT._DUMP"));
    expect(JSON.stringify(await target.client.call("FT.SEARCH", "alias", "hello"))).toContain(
      "doc",
    );
  });
});

describe("the cut-over", () => {
  it("is cancelled if the source accepts a write during the pause", async () => {
    const [source, target] = [await sourceWith("SET key 1"), await startStandalone()];
    // The relay replaces the final extension of the pause with a write, and with one reply.
    const requests = replacingOnce(
      logOf("CLIENT PAUSE 86400000 WRITE"),
      logOf("CLIENT REPLY OFF", "CLIENT UNPAUSE", "SET key 2", "CLIENT REPLY ON"),
    );
    await follow(await relayTo(source, { requests }), target);
    expect(await askMigration("cutover", target)).toContain("has accepted a write");
    expect(await isPaused(source)).toBe(false);
    expect(await askMigration("cutover", target)).toMatch(VERIFIED);
    expect(await target.client.get("key")).toBe("2");
  });

  it("is refused without CLIENT PAUSE, and --force copies the last writes", async () => {
    const source = await sourceWith("SET key 1", "ACL SETUSER default -client|pause");
    const target = await startStandalone();
    await follow(source, target);
    expect(await askMigration("cutover", target)).toMatch(/cancelled.*NOPERM.*add --force/);
    await source.client.set("key", 2);
    expect(await askMigration("cutover", target, "--force")).toContain("were not verified");
    await expectEqual(source, target);
  });

  it("fails if many keys differ, and ends the pause", async () => {
    const [source, target] = [await startStandalone(), await startStandalone()];
    const pairs = (value: string) => Array.from({ length: 500 }, (_, at) => [`k${at}`, value]);
    await source.client.mset(pairs("right").flat());
    await follow(source, target);
    await tamper(target);
    await target.client.mset(pairs("wrong").flat());
    expect(await askMigration("cutover", target)).toMatch(/^failed: .*does not equal the source/);
    expect(await isPaused(source)).toBe(false);
  });
});

describe("before anything is changed, a migration refuses", () => {
  it("a Redis server without --target, and --replace with an empty source", async (context) => {
    const [source, target] = [await startStandalone(), await startSource(context, "redis-server")];
    await target.client.set("precious", 1);
    const result = (...flags: string[]) => startMigration(source, target, ...flags).result;
    expect(await result("--replace")).toMatch(/swap --from and --node.*give --target redis/);
    expect(await result("--replace", ...VALKEY)).toContain("give --target redis");
    expect(await result("--replace", "--target", "redis")).toMatch(/has no keys.*not swapped/);
    await source.client.set("key", 1);
    expect(await result("--target", "redis")).toContain("MIGRATION_TARGET_NOT_EMPTY");
    expect(await startMigration(target, source, "--target", "redis").result).toContain(
      "leave out --target",
    );
    expect(await target.client.keys("*")).toEqual(["precious"]);
  });

  it("the source itself, also if a proxy hides its identity", async () => {
    const source = await sourceWith("SET key 1");
    const hiding = await relayTo(source, { replies: (text) => text.replace("run_id", "run_xx") });
    for (const target of [source, hiding]) {
      expect(await startMigration(source, target, "--replace").result).toContain("source itself");
    }
    expect(await source.client.keys("*")).toEqual(["key"]);
  });

  it("a source that is the target of a migration", async () => {
    const [first, second] = [await sourceWith("SET key 1"), await startStandalone()];
    await follow(first, second);
    expect(await startMigration(second, first, "--replace").result).toContain("unfinished");
    expect(await startMigration(first, second, "--replace").result).toContain("already running");
    expect(await first.client.keys("*")).toEqual(["key"]);
  });

  it("a key that the target cannot store, by name", async (context) => {
    const target = await startSource(context, "valkey-9.1", "--databases", "2");
    await target.client.set("precious", 1);
    const source = await startStandalone();
    for (const [line, reason] of [
      ["JSON.SET doc $ 1", /key "doc": it is a JSON document/],
      ["BF.ADD filter a", /key "filter": it is a Bloom filter, and Valkey's/],
      ["COPY key far DB 2", /key "far" of database 2: the target has only 2 databases/],
    ] as const) {
      await runLines(source, "FLUSHALL", "SET key 1", line);
      expect(await startMigration(source, target, "--replace", ...VALKEY).result).toMatch(reason);
    }
    expect(await target.client.keys("*")).toEqual(["precious"]);
  });
});

describe("a running migration", () => {
  it("stops at a key that the target refuses, and deletes its copy", async (context) => {
    const source = await sourceWith("HSET hash a 1", "FT.CREATE index SCHEMA a TEXT");
    const target = await startSource(context, "redis-server", "--rename-command", "SADD", "");
    const run = await follow(source, target, "--target", "redis");
    expect(run.output()).toContain('refused 1 of the search definitions ("index"');
    await runLines(source, "SADD members a");
    expect(await run.result).toMatch(/cannot store the key "members": SADD has failed.*deleted/);
    expect(await target.client.keys("*")).toEqual([MARKER]);
    expect(await askMigration("status", target)).toMatch(/^failed: .*"members"/);
  });

  it("does not replace the keys of another server at the target's address", async () => {
    const [source, other] = [await sourceWith("SET key 1"), await sourceWith("SET precious 1")];
    const [first, second] = [await startStandalone(), await startStandalone()];
    const proxy = await CuttableProxy.start(first.port);
    const run = await follow(source, proxy);
    proxy.leadTo(second.port);
    proxy.cut();
    await arrives(second, "key");
    proxy.leadTo(other.port);
    proxy.cut();
    expect(await run.result).toContain("MIGRATION_MARKER_LOST");
    expect(await other.client.keys("*")).toEqual(["precious"]);
  });

  it("explains that it waits for a target which an earlier cut-over has paused", async () => {
    const [source, target] = [await sourceWith("SET key 1"), await startStandalone()];
    await runLines(target, "CLIENT PAUSE 86400000 WRITE");
    const run = startMigration(source, target);
    await run.shows("run CLIENT UNPAUSE on it");
    await runLines(target, "CLIENT UNPAUSE");
    await arrives(target, "key");
  });

  it("keeps its copy if the source restarts without its keys", async () => {
    const [source, target] = [await sourceWith("SET key 1"), await startStandalone()];
    const proxy = await CuttableProxy.start(source.port);
    const run = await follow(proxy, target);
    proxy.leadTo((await startStandalone()).port);
    proxy.cut();
    expect(await run.result).toMatch(/restarted without its keys.*keeps its last copy/);
    expect(await connect(target.port).client.get("key")).toBe("1");
  });
});
