/** `ringlet migrate` against real servers under write load, with every key compared. */

import { describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";
import {
  askMigration,
  expectSameData,
  FOLLOWING,
  moreWrites,
  runMigrate,
  startLoad,
  startMigration,
  startSource,
  tamper,
} from "./migration.ts";
import { connect, HOST, runLines, startStandalone } from "./servers.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const COMPLETE = "the target has every write";
const SEEDS = Array.from({ length: breadth(1, 2) }, (_, index) => index + 1);

const SOURCES = [
  ["redis-server", "no"],
  ["redis-8.8", "yes"],
  ["valkey-9.1", "yes"],
] as const;

// Valkey is also the source of the migration to strict databases below.
describe.for(SOURCES.slice(0, breadth(2, 3)))("from %s, diskless: %s", ([name, diskless]) => {
  it.for(SEEDS)(
    "a node gets every write despite a cut connection, seed %i",
    async (seed, context) => {
      const source = await startSource(context, name, "--repl-diskless-sync", diskless);
      await source.client.config("SET", "repl-backlog-size", "100mb");
      await source.client.call("FUNCTION", "LOAD", LIBRARY);
      await source.client.set("large", unfriendlyBytes("start", 3_000_000));
      const target = await startStandalone();
      const proxy = await CuttableProxy.start(source.port);
      const stopLoad = startLoad(source, seed);
      const run = startMigration(proxy, target);
      await run.shows(FOLLOWING);
      await moreWrites(source);
      await source.client.append("large", unfriendlyBytes("end", 2_000_000));
      proxy.cut();
      await run.shows("resumed at offset");
      await moreWrites(source);
      await stopLoad();
      expect(await askMigration("status", target)).toMatch(/^following .*: lag \d+ bytes/);
      expect(await askMigration("cutover", target)).toContain(COMPLETE);
      expect(await run.result).toContain(COMPLETE);
      expect(await source.client.info("stats")).toMatch(/sync_full:1\s/);
      await expectSameData(source, target);
    },
  );
});

describe("a cluster", () => {
  it("with strict databases gets every write through a follower", async (context) => {
    const source = await startSource(context, "valkey-9.1");
    const nodes = await startNodes(3, { strict: "all" });
    onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
    await Promise.all(nodes.map((node) => node.ready()));
    const first = connect(nodes[0]!.address.port);
    const { strict } = JSON.parse(String(await first.client.call("RINGLET", "DESCRIBE")));
    const target = strict.leader === strict.self ? connect(nodes[1]!.address.port) : first;
    const stopLoad = startLoad(source, 7);
    const run = startMigration(source, target);
    await run.shows(FOLLOWING);
    await moreWrites(source);
    await stopLoad();
    expect(await askMigration("cutover", nodes[0]!.address)).toContain(COMPLETE);
    await expectSameData(source, target);
  });

  it("that is a sharded ring gets every write, and refuses keys of two owners", async (context) => {
    const source = await startSource(context, "redis-8.8");
    const cluster = await startInProcess({ places: places(1, 2) });
    await cluster.ready();
    const target = connect(cluster.members[0]!.port);
    // A ring does not store the cardinality that PFCOUNT caches in the value.
    const skipped = /PFCOUNT|BITOP|PFMERGE|RENAME|COPY|MOVE|STORE|SWAPDB/;
    const stopLoad = startLoad(source, 8, skipped);
    let run = startMigration(source, target);
    await run.shows(FOLLOWING);
    await moreWrites(source);
    await stopLoad();
    expect(await askMigration("cutover", cluster.members[1]!)).toContain(COMPLETE);
    await expectSameData(source, target);

    await source.client.call("CLIENT", "UNPAUSE");
    run = startMigration(source, target, "--replace");
    await run.shows(FOLLOWING);
    const key = (at: number) => `${at}:of-some-owner`;
    await source.client.set(key(0), "v");
    for (let at = 0; at < 20; at++) await source.client.rename(key(at), key(at + 1));
    expect(await run.result).toMatch(/the target cannot apply RENAME "\d+:of-some-owner": /);
  });
});

describe("a migration", () => {
  it("loses no acknowledged write when it cuts over under load", async (context) => {
    const source = await startSource(context, "redis-server");
    const target = await startStandalone();
    const writer = connect(source.port).client;
    let acknowledged = 0;
    void (async () => {
      for (;;) acknowledged = Number(await writer.incr("counter"));
    })().catch(() => {});
    await startMigration(source, target).shows(FOLLOWING);
    await moreWrites(source, 2000);
    expect(await askMigration("cutover", target)).toContain(COMPLETE);
    expect(await source.client.info("clients")).toMatch(/blocked_clients:1\s/);
    await until(async () => Number(await target.client.get("counter")) === acknowledged);
    await expectSameData(source, target);
  });

  it("keeps keys and fields whose expiry the stream extends after it has passed", async (context) => {
    const source = await startSource(context, "redis-8.8");
    const target = await startStandalone();
    const proxy = await CuttableProxy.start(source.port);
    const run = startMigration(proxy, target);
    await run.shows(FOLLOWING);
    await runLines(source, "HSET dumped a 1 b 2", "HPEXPIREAT dumped 9000000000000 FIELDS 1 a");
    await source.client.restore("restored", 3_600_000, await source.client.dumpBuffer("dumped"));
    // The link loses the end of this transaction, and gets it only when the time has passed.
    await source.client.call("CLIENT", "KILL", "TYPE", "replica");
    proxy.leadTo(target.port);
    proxy.cut();
    await source.client
      .multi()
      .set("key", "1", "PX", 50)
      .hset("hash", "f", "1")
      .call("HPEXPIRE", "hash", 50, "FIELDS", 1, "f")
      .set("gone", "1", "PX", 50)
      .incr("key")
      .pexpire("key", 3_600_000)
      .call("HPERSIST", "hash", "FIELDS", 1, "f")
      .exec();
    await until(async () => (await source.client.get("gone")) === null);
    proxy.leadTo(source.port);
    await run.shows("resumed at offset");
    expect(await askMigration("cutover", target)).toContain(COMPLETE);
    expect(await target.client.get("key")).toBe("2");
    await expectSameData(source, target);
  });

  it("copies again after an unknown outcome, and after a gap in the stream", async (context) => {
    const source = await startSource(context, "redis-server", "--repl-backlog-size", "16384");
    const target = await startStandalone();
    const [from, to] = [
      await CuttableProxy.start(source.port),
      await CuttableProxy.start(target.port),
    ];
    const run = startMigration(from, to);
    await run.shows(FOLLOWING);
    await source.client.incr("counter");
    await until(async () => (await target.client.get("counter")) === "1");
    // The target applies this command, but its reply never arrives.
    to.muteAt("counter");
    await source.client.incr("counter");
    await until(async () => (await target.client.get("counter")) === "2");
    to.cut();
    await run.shows("All data is copied again");
    await run.shows(FOLLOWING, 2);
    expect(run.output()).not.toContain("the connection to the source");
    from.leadTo(target.port);
    from.cut();
    await runLines(source, "FLUSHDB", "INCR other");
    for (let i = 0; i < 10; i++) await source.client.rpush("list", "x".repeat(100_000));
    from.leadTo(source.port);
    await run.shows("no longer has the missed commands");
    await run.shows(FOLLOWING, 3);
    await runLines(source, "SWAPDB 0 5", "INCR counter", "FLUSHDB", "INCR counter");
    expect(await askMigration("cutover", target)).toContain(COMPLETE);
    await expectSameData(source, target);
  });

  it("leaves no marker in a database that is swapped while a cut-over is requested", async (context) => {
    const source = await startSource(context, "redis-server");
    const target = await startStandalone();
    await startMigration(source, target).shows(FOLLOWING);
    const swaps = Array.from({ length: 15 }, (_, i) => `SWAPDB 0 ${i + 1}`);
    const swapped = runLines(source, ...swaps, "SET done 1");
    await tamper(target);
    // The first write of `ringlet migrate cutover`.
    while (!(await target.client.get("done"))) {
      await target.client.hset("ringlet:migration", "refusal", "");
    }
    await swapped;
    expect(await askMigration("cutover", target)).toContain(COMPLETE);
    await expectSameData(source, target);
  });

  it("stops at a command that the target cannot apply, and marks the target", async (context) => {
    const source = await startSource(context, "redis-server", "--databases", "32");
    const target = await startStandalone();
    await source.client.set("key", "value");
    const run = startMigration(source, target);
    await run.shows(FOLLOWING);
    await runLines(source, "MOVE key 20");
    expect(await run.result).toMatch(/cannot apply MOVE "key": ERR DB index .*COMMAND_REFUSED/);
    expect(await target.client.keys("*")).toEqual(["ringlet:migration"]);
    for (const action of ["status", "cutover"]) {
      expect(await askMigration(action, target)).toMatch(/^failed: .* incomplete: .*MOVE/);
    }
    expect(await startMigration(source, target, "--replace").result).toMatch(
      /keys in database 20.*The target is unchanged/,
    );
    expect(await askMigration("status", target)).toMatch(/^failed: .*MOVE/);
  });

  it("refuses a target with data, another migration, or a server as its target", async (context) => {
    const source = await startSource(context, "redis-server");
    const target = await startStandalone();
    await runLines(source, "SET new 1");
    await runLines(target, "SELECT 3", "SET old 1");
    expect(await startMigration(source, target).result).toMatch(/not empty.* add --replace/);
    expect(await startMigration(source, source, "--replace").result).toContain(
      "not a Ringlet node",
    );
    expect(await askMigration("cutover", target)).toContain("there is no migration");
    expect(await target.client.get("old")).toBe("1");
    const run = startMigration(source, target, "--replace");
    await run.shows(FOLLOWING);
    expect(await target.client.get("old")).toBe(null);
    expect(await startMigration(source, target, "--replace").result).toContain("already running");
    run.interrupt();
    expect(await run.result).toContain("MIGRATION_INTERRUPTED");
    expect(await askMigration("status", target)).toMatch(/^failed: .*interrupted/);
  });

  it("logs in, shows no password, and cuts over by force without its source", async (context) => {
    const source = await startSource(context, "redis-server");
    await runLines(source, "SET key 1 EX 1000", "ACL SETUSER mover on >s3cret ~* +@all");
    await source.client.config("SET", "requirepass", "other");
    const target = await startStandalone();
    const from = (login: string, env = {}) =>
      runMigrate(
        ["--from", `redis://${login}${HOST}:${source.port}`, "--node", `${target.port}`],
        env,
      );
    expect(await from("").result).toContain("(NOAUTH). Set RINGLET_FROM_PASSWORD");
    const refused = await from(":s3cret@").result;
    expect(refused).toContain("(WRONGPASS). Check the credentials in the URL");
    const run = from("mover:@", { RINGLET_FROM_PASSWORD: "s3cret" });
    await run.shows(FOLLOWING);
    await source.stop();
    expect(await askMigration("cutover", target)).toMatch(/migration continues: .* add --force/);
    expect(await askMigration("cutover", target, "--force")).toContain("The source was not paused");
    expect(Number(await target.client.ttl("key"))).toBeLessThanOrEqual(1000);
    expect(await target.client.keys("*")).toEqual(["key"]);
    expect(refused + run.output() + (await run.result)).not.toContain("s3cret");
  });
});
