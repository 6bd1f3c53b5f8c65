/** Files that Redis 7.0, Redis 8.8 and Valkey 9.1 write and load, compared with a node's data. */
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { describe, expect, it, type TestContext } from "vitest";
import { breadth } from "../../breadth.ts";
import { send } from "../cluster-ports/sentinel-client.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  type Endpoint,
  exportFrom,
  HOST,
  importInto,
  runLines,
  type ServerName,
  startServer,
  startStandalone,
} from "../migration/servers.ts";
import { SHORT_MS, Workload } from "../migration/workload.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const SEEDS = Array.from({ length: breadth(1, 3) }, (_, index) => index + 1);

/**
 * Makes a server write a dump.rdb, and an append-only folder with a base file and later commands.
 */
async function writeFiles(context: TestContext, name: ServerName, seed: number): Promise<string> {
  const dir = temporaryFolder();
  const server = await startServer(
    context,
    name,
    dir,
    ...["--appendonly", "yes", "--appendfsync", "no", "--aof-timestamp-enabled", "yes"],
    ...["--aof-use-rdb-preamble", seed % 2 === 1 ? "yes" : "no"],
  );
  const { client } = server;
  const workload = new Workload(seed);
  await client.call("FUNCTION", "LOAD", LIBRARY);
  await workload.run(client, breadth(500, 1000));
  await client.bgrewriteaof();
  await until(async () => !/aof_rewrite_(in_progress|scheduled):1/.test(await client.info()));
  await workload.run(client, breadth(800, 1500));
  await client.save();
  const end = Date.now();
  await server.stop();
  await until(() => Date.now() > end + SHORT_MS);
  return dir;
}

describe.for(["redis-server", "redis-8.8", "valkey-9.1"] as const)("with %s", (name) => {
  it.for(SEEDS)("an import has what the server loads, seed %i", async (seed, context) => {
    const dir = await writeFiles(context, name, seed);
    const load = async (file: string, appendOnly: string) => {
      const node = await startStandalone();
      await importInto(node, join(dir, file));
      const server = await startServer(context, name, dir, "--appendonly", appendOnly);
      // Unlike later servers, Redis 7.0 creates no consumer for an XCLAIM that claims nothing.
      const idleConsumers = name !== "redis-server";
      const loaded = await contentsOf(server, { idleConsumers });
      await server.stop();
      return { loaded, imported: await contentsOf(node, { idleConsumers }) };
    };
    const rdb = await load("dump.rdb", "no");
    expect(Object.keys(rdb.loaded).length).toBeGreaterThan(20);
    expect(rdb.imported).toEqual(rdb.loaded);

    const aof = await load("appendonlydir", "yes");
    // Redis 8.8 loads some files wrongly: it loses a field that HPERSIST has saved from expiry, and
    // adds an entry again that IDMP has rejected. The import has what the server had before.
    for (const key of new Set([...Object.keys(aof.loaded), ...Object.keys(aof.imported)])) {
      const isKnownFault = name === "redis-8.8" && / (H\d|ids)$/.test(key);
      if (isKnownFault && isDeepStrictEqual(aof.imported[key], rdb.loaded[key])) continue;
      expect(aof.imported[key], key).toEqual(aof.loaded[key]);
    }
  });
});

const EXPIRING_FIELDS = [
  "HSET hash a 1 b 2 c 3",
  "HPEXPIREAT hash 4000000000000 FIELDS 1 a",
  "HPEXPIREAT hash 9000000000000 FIELDS 1 c",
];
const RELEASED_ENTRIES = [
  ...["XADD stream 1-1 f v", "XADD stream 2-1 f v", "XADD stream 3-1 f v"],
  ...["XGROUP CREATE stream g 0", "XREADGROUP GROUP g me STREAMS stream >"],
  ...["XNACK stream g FAIL IDS 1 1-1", "XNACK stream g FATAL IDS 1 3-1"],
];

async function loadExport(context: TestContext, from: Endpoint, name: ServerName, target?: string) {
  const dir = temporaryFolder();
  await exportFrom(from, join(dir, "dump.rdb"), ...(target ? ["--target", target] : []));
  return startServer(context, name, dir, "--sanitize-dump-payload", "yes");
}

describe.for([
  ["redis", "redis-8.8", "valkey-9.1"],
  ["valkey", "valkey-9.1", "redis-8.8"],
] as const)("an export with --target %s", ([target, name, other]) => {
  it("is loaded by that server, and not by the other one", async (context) => {
    const node = await startStandalone();
    // An export gives released entries an owner, which a test below checks.
    await new Workload(7, (line) => !line.startsWith("XNACK")).run(node.client, breadth(800, 1500));
    const end = Date.now();
    await runLines(node, "SELECT 0", ...EXPIRING_FIELDS);
    await node.client.call("FUNCTION", "LOAD", LIBRARY);
    await until(() => Date.now() > end + SHORT_MS);
    const server = await loadExport(context, node, name, target);
    expect(await contentsOf(server)).toEqual(await contentsOf(node));
    await expect(loadExport(context, node, other, target)).rejects.toThrow("did not start");
  });

  it("converts the values of a backend of the other kind", async (context) => {
    const backend = await startServer(context, other, temporaryFolder());
    await runLines(backend, ...EXPIRING_FIELDS, ...RELEASED_ENTRIES.slice(0, 5), "SADD set a");
    const node = await startStandalone({ backend: { address: `${HOST}:${backend.port}` } });
    const server = await loadExport(context, node, name, target);
    expect(await contentsOf(server)).toEqual(await contentsOf(backend));
  });
});

it("an export without --target says when only Valkey loads it", async () => {
  const node = await startStandalone();
  const path = join(temporaryFolder(), "dump.rdb");
  await runLines(node, EXPIRING_FIELDS[0]!);
  expect(await exportFrom(node, path)).toMatch(/bytes\); verified 1 key$/);
  await runLines(node, ...EXPIRING_FIELDS);
  expect(await exportFrom(node, path)).toContain("export with --target redis");
});

it("entries that XNACK has released can be restored, claimed and exported", async (context) => {
  const redis = await startServer(context, "redis-8.8", temporaryFolder());
  await runLines(redis, ...RELEASED_ENTRIES);
  const node = await startStandalone();
  await node.client.restore("stream", 0, await redis.client.dumpBuffer("stream"));
  expect(await contentsOf(node)).toEqual(await contentsOf(redis));

  const path = join(temporaryFolder(), "dump.rdb");
  const again = await startStandalone();
  await exportFrom(node, path);
  await importInto(again, path);
  expect(await contentsOf(again)).toEqual(await contentsOf(redis));

  const valkey = await loadExport(context, node, "valkey-9.1");
  const newest = await loadExport(context, node, "redis-8.8", "redis");
  for (const { client } of [redis, node, valkey, newest]) {
    const claimed = await client.xautoclaim("stream", "g", "you", 3_600_000, "0", "JUSTID");
    expect(claimed).toEqual(["0-0", ["1-1", "3-1"], []]);
    expect((await client.xpending("stream", "g"))[3]).toEqual([
      ["me", "1"],
      ["you", "2"],
    ]);
  }
});

it("streams that the backend cannot read are refused before the import", async (context) => {
  const dir = temporaryFolder();
  const redis = await startServer(context, "redis-8.8", dir);
  await runLines(redis, "SET a 1", "SELECT 1", ...RELEASED_ENTRIES, "SAVE");
  const backend = await startServer(context, "valkey-9.1", temporaryFolder());
  const node = await startStandalone({ backend: { address: `${HOST}:${backend.port}` } });
  await expect(importInto(node, join(dir, "dump.rdb"))).rejects.toThrow(
    /RDB_DOES_NOT_FIT.*RDB version 14/,
  );
  expect(await contentsOf(backend)).toEqual({});
});

it.for([
  ["ARSET array 0 x", /is an array/, /AOF_UNKNOWN_COMMAND.*ARSET "array"/],
  ["VADD vectors VALUES 2 1 1 e", /keys of modules/, /AOF_UNKNOWN_COMMAND.*VADD "vectors"/],
] as const)("the key of %s is refused before the import", async ([line, ofRdb, ofAof], context) => {
  const dir = temporaryFolder();
  const redis = await startServer(context, "redis-8.8", dir, "--appendonly", "yes");
  await runLines(redis, "SET a 1", "SELECT 1", line, "SAVE");
  await redis.stop();
  const node = await startStandalone();
  await expect(importInto(node, join(dir, "dump.rdb"))).rejects.toThrow(ofRdb);
  await expect(importInto(node, dir)).rejects.toThrow(ofAof);
  expect(await contentsOf(node)).toEqual({});
});

it("--skip-unsupported imports the other keys, and lists what it has left out", async (context) => {
  const dir = temporaryFolder();
  const redis = await startServer(context, "redis-8.8", dir, "--appendonly", "yes");
  const array = "ARSET array 5 a-string-that-is-long 7 1.5 x";
  await runLines(
    redis,
    "SET a 1",
    array,
    "ARINSERT gone x",
    "VADD old VALUES 2 1 1 e",
    "BGREWRITEAOF",
  );
  await until(async () => /aof_rewrite_in_progress:0/.test(await redis.client.info()));
  await runLines(redis, "DEL gone", "RENAME old new", "MOVE new 1", "SELECT 1", "ARINSERT late x");
  await runLines(redis, "RPUSH list z", "SAVE");
  await redis.stop();
  const skipped =
    /INCOMPLETE: skipped 3 unsupported keys \(1 of array in database 0, (1 of (array|vectorset) in database 1(, )?){2}\)/;
  const node = await startStandalone();
  const keysOf = async (port: number) => {
    const [, first, , second] = await send(port, "SELECT 0", "KEYS *", "SELECT 1", "KEYS *");
    return [first, second];
  };
  const expected = ["*1\r\n$1\r\na\r\n", "*1\r\n$4\r\nlist\r\n"];
  for (const path of [join(dir, "dump.rdb"), dir]) {
    await expect(importInto(node, path)).rejects.toThrow(/add\s+--skip-unsupported/);
    expect(await importInto(node, path, "--skip-unsupported")).toMatch(skipped);
    expect(await keysOf(node.port)).toEqual(expected);
    await send(node.port, "FLUSHALL");
  }
  const flags = ["--dir", dir, "--appendonly", "yes"];
  const refused = await runRinglet(["serve", "--listen", `${HOST}:0`, ...flags]);
  expect(refused.stderr).toMatch(/add\s+--skip-unsupported\s+yes/);
  const started = await startNode({ flags: [...flags, "--skip-unsupported", "yes"] });
  await until(() => skipped.test(started.stderr));
  expect(started.stderr).not.toContain("import is complete");
  expect(await keysOf(started.port)).toEqual(expected);
});
