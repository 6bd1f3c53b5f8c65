/** RDB export and import of a local database, from the built package. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { ioredisOptions } from "../../../src/adapters/adapters.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { startServer } from "../migration/servers.ts";
import { opened } from "./opened.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const bytesOf = async (blob: Blob) => new Uint8Array(await blob.arrayBuffer());

/** Opens a database with `count` keys of 1 kB. */
async function filled(count: number) {
  const source = await opened();
  const keys = Array.from({ length: count }, (_, index) => `key:${index}`);
  await Promise.all(keys.map((key) => source.db.set(key, key.padEnd(1000, "x"))));
  return { ...source, keys };
}

it("imports a file of Redis, and Redis loads the export", async (context) => {
  const [from, to] = [testDirectory(), testDirectory()];
  const { client } = await startServer(context, "redis-server", from);
  const writes = [
    ["SET", "string", "Zoë\r\n", "PXAT", 4e12],
    ["RPUSH", "list", "a", "b"],
    ["SADD", "set", 1],
    ["ZADD", "zset", 1.5, "a"],
    ["HSET", "hash", "f", "v"],
    ["XADD", "stream", "1-1", "f", "v"],
    ["XGROUP", "CREATE", "stream", "group", 0],
    ["FUNCTION", "LOAD", LIBRARY],
    ["COPY", "hash", "hash", "DB", 3],
    ["SAVE"],
  ];
  for (const [name, ...words] of writes) await client.call(String(name), ...words);

  const { db, run } = await opened();
  await run("SET", "list", "replaced");
  const report = await db.importRdb(new Blob([readFileSync(join(from, "dump.rdb"))]));
  expect(report).toMatchObject({ keys: 7, expired: 0, functions: 1 });
  expect(await run("LRANGE", "list", 0, -1)).toEqual(["a", "b"]);
  writeFileSync(join(to, "dump.rdb"), await bytesOf(await db.exportRdb()));

  const loaded = (await startServer(context, "redis-server", to)).client;
  const reads = [
    ...[
      ["GET", "string"],
      ["PEXPIRETIME", "string"],
      ["LRANGE", "list", 0, -1],
      ["SMEMBERS", "set"],
    ],
    ...[
      ["ZSCORE", "zset", "a"],
      ["XRANGE", "stream", "-", "+"],
      ["XINFO", "GROUPS", "stream"],
    ],
    ...[
      ["FCALL", "one", 0],
      ["SELECT", 3],
      ["HGETALL", "hash"],
    ],
  ];
  for (const [name, ...words] of reads) {
    expect(await loaded.call(String(name), ...words)).toEqual(
      await client.call(String(name), ...words),
    );
  }
});

it("an export has JSON documents, expiring fields and search indexes, and imports with gzip", async () => {
  const [source, copy] = [await opened(), await opened()];
  await source.run("FT.CREATE", "i", "ON", "JSON", "SCHEMA", "$.t", "AS", "t", "TEXT");
  await source.run("JSON.SET", "doc", "$", '{"t":"red fox"}');
  await source.run("HSETEX", "hash", "PXAT", 4e12, "FIELDS", 1, "f", "v");
  for (const [target, head] of [
    ["redis", "REDIS0012"],
    ["valkey", "VALKEY080"],
  ] as const) {
    const file = await source.db.exportRdb({ target });
    expect(await file.slice(0, 9).text()).toBe(head);
    await copy.run("FLUSHALL");
    const { summary } = await copy.db.importRdb(gzipSync(await bytesOf(file)));
    expect(summary).toBe(
      "imported 2 keys from the file into the local database; created 1 of 1 search indexes and aliases; verified 2 keys",
    );
    expect(await copy.run("HPEXPIRETIME", "hash", "FIELDS", 1, "f")).toEqual([4e12]);
    expect(await copy.run("FT.SEARCH", "i", "fox")).toSatisfy(
      (all) => all.get("total_results") === 1,
    );
  }
});

it("concurrent exports each show one moment while transactions keep writing", async () => {
  const { db, keys } = await filled(3000);
  const counters = keys.slice(0, 50).map((key) => `${key}:count`);
  const step = () => db.transaction(counters.map((key) => ["INCR", key]));
  await step();
  let isDone = false;
  const writing = (async () => {
    while (!isDone) await Promise.all([step(), new Promise(setImmediate)]);
  })();
  const files = await Promise.all([db.exportRdb(), db.exportRdb(), db.exportRdb()]);
  isDone = true;
  await writing;
  for (const file of files) {
    const copy = await opened();
    expect((await copy.db.importRdb(file)).keys).toBe(3050);
    expect(new Set((await copy.run("MGET", ...counters)) as string[]).size).toBe(1);
  }
});

it("an export fails if other clients keep ending its pause", async () => {
  const { db } = await filled(3000);
  const redis = new Redis(ioredisOptions(db));
  onTestFinished(() => redis.disconnect());
  await redis.ping();
  let isDone = false;
  const exported = db.exportRdb().catch(({ code }) => code);
  void exported.then(() => (isDone = true));
  while (!isDone) await Promise.all([redis.call("CLIENT", "UNPAUSE"), new Promise(setImmediate)]);
  expect(await exported).toBe("RDB_REFUSED");
});

it("an import that is damaged or too large writes nothing, and says what to do", async () => {
  const file = await bytesOf(await (await filled(3000)).db.exportRdb());
  const { db, run } = await opened({ maxmemory: "2mb" });
  const aof = new Blob([file, "*1\r\n$4\r\nPING\r\n"]);
  // Only the checksum detects a changed letter, whichever key the export happens to end with.
  const inName = Buffer.from(file).lastIndexOf("key:");
  for (const [source, code, text] of [
    [file, "RDB_DOES_NOT_FIT", "give openLocal() a higher maxmemory"],
    [aof, "RDB_DOES_NOT_FIT", "Run SAVE on the server"],
    [file.subarray(0, -20), "RDB_BROKEN", "the file was not imported"],
    [file.with(inName, "K".charCodeAt(0)).buffer, "RDB_BROKEN", "checksum"],
    [new Blob(["<!doctype html>"]), "RDB_BROKEN", "does not start with an RDB header"],
    [new Blob([]), "RDB_BROKEN", "does not start with an RDB header"],
    [gzipSync(file).subarray(0, 99), "RDB_BROKEN", "cannot be unpacked"],
    ["dump.rdb", "BAD_ARGUMENT", "takes a Blob"],
  ] as const) {
    const refused = { code, message: expect.stringContaining(text) };
    await expect(db.importRdb(source as Blob)).rejects.toMatchObject(refused);
  }
  expect(await run("DBSIZE")).toBe(0);
});

it("an import that fails halfway reports its progress, and can be repeated", async () => {
  const file = await (await filled(3000)).db.exportRdb();
  const { db, run } = await opened({ notifyKeyspaceEvents: "E$" });
  const writes = db.subscribe("__keyevent@0__:set");
  await writes.ready;
  writes.onMessage(() => {
    writes.close();
    void run("CONFIG", "SET", "maxmemory", 1);
  });
  await expect(db.importRdb(file)).rejects.toMatchObject({
    code: "RDB_BROKE_OFF",
    message: expect.stringMatching(
      /OOM.* of 3000 keys were imported.* safe to import the file again/,
    ),
  });
  await run("CONFIG", "SET", "maxmemory", 0);
  await db.importRdb(file);
  expect(await run("DBSIZE")).toBe(3000);
});

it("an export has small and large Bloom filters", async () => {
  const [source, copy] = [await opened(), await opened()];
  const capacities = [100, 1e6];
  for (const size of capacities)
    await source.run("BF.INSERT", size, "CAPACITY", size, "ITEMS", "a");
  await copy.db.importRdb(await bytesOf(await source.db.exportRdb()));
  for (const size of capacities)
    expect(await copy.run("BF.MEXISTS", size, "a", "b")).toEqual([true, false]);
});
