/** What a starting node does with the data files of Redis and Valkey in `dir`. */

import { createHash } from "node:crypto";
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import type { RedisFiles } from "../../../src/runtime/node/redis-files-option.ts";
import { breadth } from "../../breadth.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  exportFrom,
  HOST,
  logOf,
  runLines,
  startServer,
  startStandalone,
} from "../migration/servers.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const ALL_TYPES = [
  ...["SET string 1", "RPUSH list a b a", "SADD set a b", "HSET hash f v", "ZADD zset 1.5 a"],
  ...["XADD stream 1-1 f v", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g me STREAMS stream >"],
  ...["PEXPIREAT list 4000000000000", "SELECT 9", "PFADD log a", "SET other 2 PXAT 4000000000000"],
];

/** Starts a node that stores its data in `dir`/ringlet. */
async function start(dir: string, files: RedisFiles = {}, options: CreateNodeOptions = {}) {
  const warnings: string[] = [];
  const ignore = () => {};
  const node = await createNode({
    listen: `${HOST}:0`,
    data: join(dir, "ringlet"),
    redisFiles: { dir, save: false, ...files },
    log: { debug: ignore, info: ignore, warn: (line) => void warnings.push(line), error: ignore },
    ...options,
  });
  onTestFinished(() => node.close());
  const endpoint = connect(node.address.port, options.password);
  const stop = () => {
    endpoint.client.disconnect();
    return node.close();
  };
  return { ...endpoint, warnings, stop };
}

/** Starts a node, and returns the keys of database 0 and the warnings. */
async function startOnce(...args: Parameters<typeof start>) {
  const { client, warnings, stop } = await start(...args);
  const keys = (await client.keys("*")).sort();
  await stop();
  return { keys, warnings };
}

/** Writes an RDB file with the result of the commands. Returns its directory. */
async function withDump(lines: string[], dir = temporaryFolder(), name = "dump.rdb") {
  const source = await startStandalone();
  await runLines(source, ...lines);
  await exportFrom(source, join(dir, name));
  return dir;
}

function addAppendOnly(
  dir: string,
  log: string,
  folder = "appendonlydir",
  name = "appendonly.aof",
) {
  mkdirSync(join(dir, folder));
  writeFileSync(join(dir, folder, `${name}.1.incr.aof`), log);
  writeFileSync(join(dir, folder, `${name}.manifest`), `file ${name}.1.incr.aof seq 1 type i\n`);
}

/** Returns the modification time and the hash of every file except Ringlet's. */
const fingerprintOf = (dir: string) =>
  readdirSync(dir, { recursive: true, encoding: "utf8" })
    .filter((name) => !name.startsWith("ringlet") && statSync(join(dir, name)).isFile())
    .sort()
    .map((name) => join(dir, name))
    .map((path) => [
      statSync(path).mtimeMs,
      createHash("sha256").update(readFileSync(path)).digest("hex"),
    ]);

const touch = (path: string, seconds: number) => utimesSync(path, seconds, seconds);
const warned = (...texts: string[]) => texts.map((text) => expect.stringContaining(text));
const NEVER_UPDATED = "never updates Redis's append-only files";

/** real-servers.test.ts imports the files of each server. */
const SERVERS = ["redis-server", "redis-8.8", "valkey-9.1"] as const;

describe("the first start", () => {
  it.for(SERVERS.slice(0, breadth(1, 3)))(
    "imports the files of %s, and leaves them unchanged",
    async (name, context) => {
      const dir = temporaryFolder();
      const server = await startServer(context, name, dir, "--appendonly", "yes");
      await runLines(server, ...ALL_TYPES);
      await server.client.call("FUNCTION", "LOAD", LIBRARY);
      await server.client.save();
      const saved = await contentsOf(server);
      await server.client.bgrewriteaof();
      await until(
        async () => !/aof_rewrite_(in_progress|scheduled):1/.test(await server.client.info()),
      );
      await runLines(server, "SELECT 0", "RPUSH list c", "DEL set");
      const logged = await contentsOf(server);
      await server.stop();
      const before = fingerprintOf(dir);
      expect(logged).not.toEqual(saved);
      for (const appendonly of [true, false]) {
        const options = { data: join(dir, `ringlet-${appendonly}`), password: "secret" };
        for (const _ of ["first", "second"]) {
          const node = await start(dir, { appendonly }, options);
          expect(await contentsOf(node)).toEqual(appendonly ? logged : saved);
          await node.stop();
        }
      }
      expect(fingerprintOf(dir)).toEqual(before);
    },
  );

  it("from a redis.conf exits on a damaged file, and keeps a complete import after a kill", async () => {
    const dir = await withDump(["RPUSH list a b"], temporaryFolder(), "my data.rdb");
    const [confFile, dump] = [join(dir, "redis.conf"), join(dir, "my data.rdb")];
    writeFileSync(confFile, `dir "${dir}"\ndbfilename "my data.rdb"\nappendfsync no\n`);
    const bytes = readFileSync(dump);
    writeFileSync(dump, bytes.subarray(0, -3));
    const refused = await runRinglet(["serve", confFile, "--listen", `${HOST}:0`]);
    expect([refused.code, refused.stdout]).toEqual([2, ""]);
    expect(refused.stderr).toContain(`ringlet: ${dump} was not imported`);
    writeFileSync(dump, bytes);
    const served = await startNode({ flags: [confFile] });
    await runLines(connect(served.port), "RPUSH list c");
    await served.stop("SIGKILL");
    await using node = await createNode({ confFile, listen: `${HOST}:0` });
    expect(await connect(node.address.port).client.lrange("list", 0, -1)).toEqual(["a", "b", "c"]);
  });

  it("never starts empty beside the kind of file that appendonly does not select", async () => {
    expect(await startOnce(await withDump(["SET rdb 1"]), { appendonly: true })).toEqual({
      keys: ["rdb"],
      warnings: warned("no append-only files"),
    });
    const dir = temporaryFolder();
    writeFileSync(join(dir, "appendonly.aof"), logOf("SET aof 1"));
    expect(await startOnce(dir)).toEqual({
      keys: ["aof"],
      warnings: warned("no RDB file", NEVER_UPDATED),
    });
  });

  it("uses the configured names, and warns if it passes over newer append-only files", async () => {
    const dir = await withDump(["SET rdb 1"], temporaryFolder(), "my dump");
    addAppendOnly(dir, logOf("SET aof 1"), "logs", "log");
    touch(join(dir, "my dump"), 1000);
    const names = { dbfilename: "my dump", appenddirname: "logs", appendfilename: "log" };
    expect(await startOnce(dir, names)).toEqual({
      keys: ["rdb"],
      warnings: warned("are newer", NEVER_UPDATED),
    });
    rmSync(join(dir, "ringlet"), { recursive: true });
    expect(await startOnce(dir, { ...names, appendonly: true })).toEqual({
      keys: ["aof"],
      warnings: warned(NEVER_UPDATED),
    });
  });

  it("imports into the strict databases of a standalone node", async () => {
    const dir = await withDump(["RPUSH list a b"]);
    const options = { strict: "all", fsync: "no" } as const;
    expect((await startOnce(dir, {}, options)).keys).toEqual(["list"]);
    rmSync(join(dir, "dump.rdb"));
    expect((await startOnce(dir, {}, options)).keys).toEqual(["list"]);
  });

  it("of a cluster member is refused, and a later start only warns", async () => {
    const dir = await withDump(["SET a 1"]);
    const member = { tokens: "0", dynListen: `${HOST}:0` };
    await expect(start(dir, {}, member)).rejects.toMatchObject({
      code: "REDIS_FILES_IN_CLUSTER",
      message: expect.stringContaining(`ringlet snapshot import ${join(dir, "dump.rdb")} --node`),
    });
    expect(readdirSync(dir)).toEqual(["dump.rdb"]);
    await startOnce(dir, { dbfilename: "other.rdb" }, member);
    const { keys, warnings } = await startOnce(dir, {}, member);
    expect(keys).toEqual([]);
    expect(warnings).toContainEqual(expect.stringContaining("does not import"));
  });
});

describe("a directory with the files of several servers", () => {
  it("does not serve one server's data in place of another's", async () => {
    const dir = await withDump(["SET a 1"], temporaryFolder(), "6379.rdb");
    await withDump(["SET b 1"], dir, "6380.rdb");
    expect((await startOnce(dir, { dbfilename: "6379.rdb" })).keys).toEqual(["a"]);
    await expect(start(dir, { dbfilename: "6380.rdb" })).rejects.toMatchObject({
      code: "REDIS_FILES_MISMATCH",
      message: expect.stringMatching(/6379\.rdb.*6380\.rdb.*--data/),
    });
    const own = { data: join(dir, "ringlet-6380") };
    expect((await startOnce(dir, { dbfilename: "6380.rdb" }, own)).keys).toEqual(["b"]);
    // Other changes to the names select the same file, or none.
    for (const names of [{ dbfilename: "6379.rdb", appendfilename: "log" }, {}]) {
      expect(await startOnce(dir, names)).toEqual({ keys: ["a"], warnings: [] });
    }
  });

  it("gets a warning at the first start if no file has the configured name", async () => {
    const dir = await withDump(["SET a 1"], temporaryFolder(), "dump-6379.rdb");
    expect(await startOnce(dir)).toEqual({ keys: [], warnings: warned("dump-6379.rdb") });
    expect(await startOnce(dir)).toEqual({ keys: [], warnings: [] });
    expect((await startOnce(dir, { dbfilename: "dump-6379.rdb" })).keys).toEqual(["a"]);
  });
});

describe("a later start", () => {
  it("does not import again, even if the node is empty or the file was touched", async () => {
    const dir = await withDump(["SET a 1"]);
    touch(join(dir, "dump.rdb"), 1000);
    const node = await start(dir);
    await runLines(node, "FLUSHALL");
    await node.stop();
    expect(await startOnce(dir)).toEqual({ keys: [], warnings: [] });
    touch(join(dir, "dump.rdb"), 2000);
    expect(await startOnce(dir)).toEqual({ keys: [], warnings: [] });
  });

  const changed = (name: string) => ({
    code: "REDIS_FILES_CHANGED",
    message: expect.stringContaining(name),
  });

  it("is refused beside changed files, and leaves both copies of the data as they are", async () => {
    const dir = await withDump(["SET a 1"]);
    addAppendOnly(dir, logOf("SET a 1"));
    await startOnce(dir);
    const log = join(dir, "appendonlydir", "appendonly.aof.1.incr.aof");
    appendFileSync(log, logOf("SET newer 1"));
    await expect(start(dir)).rejects.toMatchObject(changed("appendonlydir"));
    expect(readFileSync(log, "latin1")).toContain("newer");
    rmSync(join(dir, "appendonlydir"), { recursive: true });
    expect((await startOnce(dir)).keys).toEqual(["a"]);

    await withDump(["SET restored 1"], dir);
    touch(join(dir, "dump.rdb"), 1000);
    await expect(start(dir)).rejects.toMatchObject(changed("dump.rdb"));
    rmSync(join(dir, "ringlet"), { recursive: true });
    expect((await startOnce(dir)).keys).toEqual(["restored"]);
  });

  it("accepts its own save after a crash during the save, and in a copy without hidden files", async () => {
    const [dir, copy] = [await withDump(["SET a 1"]), temporaryFolder()];
    const node = await start(dir);
    const record = join(dir, "ringlet", "redis-import.files");
    const beforeSave = readFileSync(record);
    await runLines(node, "SET b 1", "SAVE");
    await node.stop();
    for (const name of ["dump.rdb", "ringlet"]) {
      cpSync(join(dir, name), join(copy, name), { recursive: true });
    }
    writeFileSync(record, beforeSave);
    for (const one of [dir, copy]) expect((await startOnce(one)).keys).toEqual(["a", "b"]);
  });

  it("judges a directory without fingerprints by the time inside the RDB file", async () => {
    const dir = await withDump(["SET a 1"]);
    const forget = () => rmSync(join(dir, "ringlet", "redis-import.files"));
    touch(join(dir, "dump.rdb"), 1000);
    await startOnce(dir);
    forget();
    touch(join(dir, "dump.rdb"), 2000);
    expect((await startOnce(dir)).keys).toEqual(["a"]);
    forget();
    touch(join(dir, "ringlet", "redis-import.done"), 1000);
    await withDump(["SET newer 1"], dir);
    await expect(start(dir)).rejects.toMatchObject(changed("dump.rdb"));
  });

  it("warns of a backup that is equal to the saved file", async () => {
    const dir = await withDump(["SET a 1"]);
    const dump = join(dir, "dump.rdb");
    const skipped = { keys: ["a"], warnings: warned("To restore the file as a backup") };
    const node = await start(dir);
    await runLines(node, "SAVE");
    await node.stop();
    expect(await startOnce(dir)).toEqual({ keys: ["a"], warnings: [] });
    writeFileSync(dump, readFileSync(dump));
    expect(await startOnce(dir)).toEqual(skipped);
  });

  it("warns of a backup that old append-only files take precedence over", async () => {
    const dir = temporaryFolder();
    writeFileSync(join(dir, "appendonly.aof"), logOf("SET aof 1"));
    touch(join(dir, "appendonly.aof"), 1000);
    await withDump(["SET backup 1"], dir);
    expect(await startOnce(dir, { appendonly: true })).toEqual({
      keys: ["aof"],
      warnings: warned("If the RDB file is a backup to restore", NEVER_UPDATED),
    });
  });

  it("imports files that were added since, but only into an empty node", async () => {
    const [empty, used] = [temporaryFolder(), temporaryFolder()];
    await startOnce(empty);
    const node = await start(used);
    await runLines(node, "SELECT 5", "SET own 1");
    await node.stop();
    for (const dir of [empty, used]) await withDump(["SET a 1"], dir);
    expect(await startOnce(empty)).toEqual({ keys: ["a"], warnings: [] });
    await expect(start(used)).rejects.toMatchObject(changed("dump.rdb"));
    // Without fingerprints, a file that is older than the node's data only causes a warning.
    rmSync(join(used, "ringlet", "redis-import.files"));
    expect(await startOnce(used)).toEqual({ keys: [], warnings: warned("already has data") });
  });

  it("imports every time without persistence, as Redis does", async () => {
    const dir = await withDump(["SET a 1"]);
    for (const _ of ["first", "second"]) {
      expect(await startOnce(dir, {}, { data: false })).toEqual({
        keys: ["a"],
        warnings: [],
      });
    }
    expect(readdirSync(dir)).toEqual(["dump.rdb"]);
  });

  it("repeats an import whose start failed on the port, and serves none of it", async () => {
    const dir = await withDump(["SET deleted 1", "RPUSH list a"]);
    const holder = await startStandalone();
    await expect(start(dir, {}, { listen: `${HOST}:${holder.port}` })).rejects.toThrow(/in use/);
    const unfinished = { code: "REDIS_IMPORT_UNFINISHED" };
    await expect(start(dir, {}, { redisFiles: undefined })).rejects.toMatchObject(unfinished);
    rmSync(join(dir, "dump.rdb"));
    await expect(start(dir)).rejects.toMatchObject(unfinished);
    await withDump(["RPUSH list a b"], dir);
    const node = await start(dir);
    expect(await node.client.keys("*")).toEqual(["list"]);
    expect(await node.client.lrange("list", 0, -1)).toEqual(["a", "b"]);
  });
});

describe("a start stops with the cause, and the next one imports", () => {
  const advice = expect.stringMatching(/was not imported: .+ Redis's files are unchanged/);

  it("if the RDB file is truncated or empty", async () => {
    const dir = await withDump(["SET a 1"]);
    const path = join(dir, "dump.rdb");
    const bytes = readFileSync(path);
    for (const length of [bytes.length - 3, 0]) {
      writeFileSync(path, bytes.subarray(0, length));
      await expect(start(dir)).rejects.toMatchObject({ code: "RDB_BROKEN", message: advice });
    }
    writeFileSync(path, bytes);
    expect(await startOnce(dir)).toEqual({ keys: ["a"], warnings: [] });
  });

  it("if the data does not fit in memory", async () => {
    const dir = await withDump(["SETRANGE large 8000000 x"]);
    await expect(start(dir, {}, { maxmemory: 4_000_000 })).rejects.toMatchObject({
      code: "RDB_DOES_NOT_FIT",
      message: expect.stringContaining("--maxmemory"),
    });
    expect((await startOnce(dir)).keys).toEqual(["large"]);
  });

  it("if the manifest is missing, or a command is unknown", async () => {
    const dir = await withDump(["SET stale 1"]);
    addAppendOnly(dir, logOf("SET a 1", "CF.ADD b 1"));
    const manifest = join(dir, "appendonlydir", "appendonly.aof.manifest");
    const attempt = () => start(dir, { appendonly: true });
    renameSync(manifest, join(dir, "aside"));
    await expect(attempt()).rejects.toMatchObject({ code: "AOF_INCOMPLETE", message: advice });
    renameSync(join(dir, "aside"), manifest);
    await expect(attempt()).rejects.toMatchObject({ code: "AOF_UNKNOWN_COMMAND", message: advice });
    expect((await startOnce(dir, { appendonly: false })).keys).toEqual(["stale"]);
  });

  it("if the RDB file is a link to nothing", async () => {
    const dir = temporaryFolder();
    symlinkSync(join(dir, "volume.rdb"), join(dir, "dump.rdb"));
    await expect(start(dir)).rejects.toMatchObject({ code: "REDIS_FILES_UNREADABLE" });
    await withDump(["SET a 1"], dir, "volume.rdb");
    expect((await startOnce(dir)).keys).toEqual(["a"]);
    expect(existsSync(join(dir, "ringlet", "redis-import.done"))).toBe(true);
  });
});
