/** SAVE, BGSAVE and redis-cli --rdb. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createConnection } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished, type TestContext, vi } from "vitest";
import { MARKER_KEY } from "../../../src/backup/migration-marker.ts";
import { Spool } from "../../../src/backup/save/spool.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { DiskFolder } from "../../../src/runtime/node/disk/disk-folder.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { requireProgram } from "../helpers/programs.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { startMachine } from "../members/machine.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  type Endpoint,
  exportFrom,
  HOST,
  logOf,
  runLines,
  runSnapshot,
  startServer,
  startStandalone,
} from "../migration/servers.ts";

async function start(dir: string, options: CreateNodeOptions = {}) {
  const problems: string[] = [];
  const note = (line: string) => void problems.push(line);
  const log = { debug: () => {}, info: () => {}, warn: note, error: note };
  const node = await createNode({ listen: `${HOST}:0`, dir, log, ...options });
  onTestFinished(() => node.close());
  await node.ready();
  const endpoint = connect(node.address.port);
  const stop = () => {
    endpoint.client.disconnect();
    return node.close();
  };
  return { ...endpoint, node, problems, stop };
}

const NEVER_UPDATED = expect.stringContaining("never updates Redis's append-only files");
const NO_RULES = expect.stringContaining("add a rule such as save 3600 1");
const dumpIn = (dir: string) => join(dir, "dump.rdb");
const wipe = (dir: string) => rmSync(join(dir, "ringlet"), { recursive: true });
const field = async ({ client }: Endpoint, name: string) =>
  new RegExp(`^rdb_${name}:(.*)$`, "m").exec(await client.info("persistence"))?.[1];
const isSaved = async (endpoint: Endpoint) => (await field(endpoint, "bgsave_in_progress")) === "0";
const numbers = (length: number) => Array.from({ length }, (_, n) => n);

/** Downloads the data with redis-cli, and returns the directory of the file. */
async function download(
  context: TestContext,
  { port }: Endpoint,
  dir = temporaryFolder(),
): Promise<string> {
  const args = ["-h", HOST, "-p", `${port}`, "--rdb", dumpIn(dir)];
  await promisify(execFile)(requireProgram(context, "redis-cli"), args);
  return dir;
}

async function loadInRedis(context: TestContext, dir: string) {
  const redis = await startServer(context, "redis-8.8", dir);
  await until(async () => /^loading:0/m.test(await redis.client.info("persistence")));
  return redis;
}

describe("the RDB file", () => {
  it("replaces the imported file, and restores despite stale append-only files", async () => {
    const dir = temporaryFolder();
    const old = await startStandalone();
    await runLines(old, "SET state old");
    await exportFrom(old, dumpIn(dir));
    const original = readFileSync(dumpIn(dir));
    const writeLog = () => writeFileSync(join(dir, "appendonly.aof"), logOf("SET state old"));
    writeLog();
    const first = await start(dir, { appendonly: true });
    expect(first.problems).toEqual([NO_RULES, NEVER_UPDATED]);
    expect(await first.client.config("GET", "dir")).toEqual(["dir", dir]);
    await expect(first.client.config("SET", "dbfilename", "x")).rejects.toThrow("node starts");
    await runLines(first, "SET state new", "BGSAVE", "SAVE");
    expect(await field(first, "saves")).toBe("2");
    expect(await field(first, "changes_since_last_save")).toBe("0");
    expect(await field(first, "last_save_time")).toBe(await first.client.lastsave());
    expect(readFileSync(`${dumpIn(dir)}.imported`)).toEqual(original);
    await runLines(first, "SET state newer");
    await first.stop();

    const second = await start(dir, { appendonly: true });
    expect([await second.client.get("state"), second.problems]).toEqual(["newer", [NEVER_UPDATED]]);
    expect(await field(second, "changes_since_last_save")).not.toBe("0");
    await second.client.bgrewriteaof();
    expect(second.problems).toEqual([NEVER_UPDATED, NEVER_UPDATED]);
    await second.stop();
    expect(second.problems.at(-1)).toContain("only SHUTDOWN SAVE refreshes");

    wipe(dir);
    writeLog();
    const restored = await start(dir, { appendonly: true });
    expect(await restored.client.get("state")).toBe("new");
    await runLines(restored, "SAVE");
    expect(
      readdirSync(dir)
        .filter((name) => name.startsWith("dump"))
        .sort(),
    ).toEqual(["dump.rdb", "dump.rdb.imported"]);
  });

  it("is written on a schedule, and does not undo a later FLUSHALL", async () => {
    const dir = temporaryFolder();
    const first = await start(dir);
    await runLines(first, "SET a 1", "CONFIG SET rdb-interval 1");
    await until(() => existsSync(dumpIn(dir)));
    await runLines(first, "CONFIG SET rdb-interval 0", "SAVE", "FLUSHALL");
    await first.stop();
    expect(await (await start(dir)).client.keys("*")).toEqual([]);
  });

  it("gets a warning if Redis has refreshed it by its default rules", async () => {
    const dir = temporaryFolder();
    await exportFrom(await startStandalone(), dumpIn(dir));
    expect((await start(dir)).problems).toEqual([NO_RULES]);
  });

  it("keeps every unknown file under a name of its own", async () => {
    const dir = temporaryFolder();
    const server = await start(dir);
    for (const text of ["first", "second"]) {
      writeFileSync(dumpIn(dir), text);
      await runLines(server, "SAVE", "SAVE");
    }
    const kept = readdirSync(dir).filter((name) => name.startsWith("dump.rdb."));
    expect(kept.sort().map((name) => [name, readFileSync(join(dir, name), "utf8")])).toEqual([
      ["dump.rdb.kept", "first"],
      ["dump.rdb.kept-2", "second"],
    ]);
    expect(server.problems).toEqual(Array(2).fill(expect.stringContaining("kept under another")));
  });

  it.for([
    ["a data directory", (): CreateNodeOptions => ({ data: temporaryFolder() })],
    ["no persistence", (): CreateNodeOptions => ({ appendonly: false, save: "" })],
  ] as const)("is refused while another server with %s writes it", async ([name, optionsOf]) => {
    const dir = temporaryFolder();
    const options = optionsOf();
    const server = await start(dir);
    let other = await start(dir, options);
    await runLines(other, "SET owner other", "SAVE");
    if (name === "a data directory") {
      await other.stop();
      other = await start(dir, options);
    }
    const saved = readFileSync(dumpIn(dir));
    await expect(server.client.save()).rejects.toThrow(/running server.*own dbfilename/);
    expect(readFileSync(dumpIn(dir))).toEqual(saved);
    expect(await field(server, "last_bgsave_status")).toBe("err");
    expect(server.problems).toEqual([expect.stringContaining("was not saved")]);
    expect((await server.node.health()).summary).toMatch(/^Degraded.*RDB file/);
    await other.stop();
    await runLines(server, "SAVE");
    expect(readFileSync(`${dumpIn(dir)}.kept`)).toEqual(saved);
    expect((await server.node.health()).status).toBe("healthy");
  });

  it.runIf(process.platform === "linux")("is refused while Redis writes it", async (context) => {
    const dir = temporaryFolder();
    const server = await start(dir);
    const redis = await startServer(context, "redis-server", dir);
    await runLines(redis, "SAVE");
    await expect(server.client.save()).rejects.toThrow("a running Redis server");
    await redis.stop();
    expect(await server.client.save()).toBe("OK");
  });

  it("has the writes of the transaction that BGSAVE is in", async () => {
    const dir = temporaryFolder();
    const server = await start(dir, { strict: "all", fsync: "no" });
    await server.client.multi().set("a", 1).bgsave().exec();
    await until(() => isSaved(server));
    const copy = temporaryFolder();
    cpSync(dumpIn(dir), dumpIn(copy));
    expect(await (await start(copy)).client.get("a")).toBe("1");
  });

  it("leaves the last disk space to the writes of clients", async () => {
    const dir = temporaryFolder();
    const server = await start(dir);
    await runLines(server, "SET a 1", "SAVE");
    await server.client.set("large", randomBytes(900_000));
    const before = readFileSync(dumpIn(dir));
    const free = vi.spyOn(DiskFolder.prototype, "freeBytes").mockReturnValue(1_000_000);
    onTestFinished(() => free.mockRestore());
    for (const command of ["SAVE", "SYNC"]) {
      await expect(server.client.call(command)).rejects.toThrow("space to log writes");
    }
    expect(readFileSync(dumpIn(dir))).toEqual(before);
  });

  it("is not replaced while a migration has shifted the expiry times", async () => {
    const dir = temporaryFolder();
    const server = await start(dir);
    await runLines(server, "SAVE", `HSET ${MARKER_KEY} id 1 state following`);
    const before = readFileSync(dumpIn(dir));
    await expect(server.client.save()).rejects.toThrow("unfinished migration");
    expect(readFileSync(dumpIn(dir))).toEqual(before);
    await runLines(server, `HSET ${MARKER_KEY} state complete`);
    expect(await server.client.save()).toBe("OK");
  });

  it.for([
    ["a standalone node", {}],
    ["a node without persistence", { appendonly: false, save: "" }],
    // A slow fsync would delay the first transaction until the save has copied all keys.
    ["strict databases", { strict: "all", fsync: "no" }],
  ] as const)("is one point in time in %s", async ([, options], context) => {
    const dir = temporaryFolder();
    const server = await start(dir, options);
    const { client } = server;
    const accounts = numbers(20_000).map((n) => `account:${n}`);
    await client.mset(accounts.flatMap((key) => [key, 0]));
    await client.rpush("long", ...numbers(5000));
    await client.set("name:0", "x".repeat(5000));
    let step = 0;
    const transact = () =>
      client
        .multi()
        .decr(accounts[(step * 7919) % accounts.length]!)
        .incr(accounts[(step * 104_729 + 1) % accounts.length]!)
        .rename(`name:${step}`, `name:${++step}`)
        .set("step", step)
        .rpush("long", step)
        .xadd("stream", `${step}-0`, "f", "v")
        .hset("hash", `f${step}`, 1)
        .select(1)
        .flushdb()
        .set(`only:${step}`, 1)
        .select(0)
        .swapdb(1, 2)
        .exec();
    await client.bgsave();
    while (!(await isSaved(server))) await Promise.all(numbers(5).map(transact));

    const saved = (await loadInRedis(context, dir)).client;
    const at = await saved.get("step");
    expect(Number(at)).toBeGreaterThan(0);
    expect((await saved.mget(accounts)).reduce((sum, one) => sum + Number(one ?? NaN), 0)).toBe(0);
    expect(await saved.keys("name:*")).toEqual([`name:${at}`]);
    const sizes = [saved.lindex("long", -1), saved.xlen("stream"), saved.hlen("hash")];
    expect(await Promise.all(sizes)).toEqual([at, at, at]);
    await saved.select(2);
    expect(await saved.keys("*")).toEqual([`only:${at}`]);
  });

  it("covers all of --members, whichever member a client reaches", async (context) => {
    const dir = temporaryFolder();
    const machine = await startMachine(["--members", "2", "--dir", dir]);
    const [one, other] = [connect(machine.port), connect(machine.port)];
    await Promise.all(numbers(200).map((n) => one.client.set(`key:${n}`, n)));
    await one.client.bgsave();
    await until(() => isSaved(other));
    expect(await field(other, "saves")).toBe("1");
    for (const folder of [dir, await download(context, other)]) {
      expect(await (await loadInRedis(context, folder)).client.dbsize()).toBe("200");
    }
    mkdirSync(`${dumpIn(dir)}.part`);
    await expect(other.client.save()).rejects.toThrow("the RDB file was not written");
    expect(await field(one, "last_bgsave_status")).toBe("err");
  });
});

describe("redis-cli --rdb", () => {
  it("replaces a longer backup whole", async (context) => {
    const server = await startStandalone();
    await server.client.mset("small", "value", "large", randomBytes(10_000));
    const dir = await download(context, server);
    await server.client.del("large");
    await download(context, server, dir);

    const target = await startStandalone();
    await runSnapshot("import", dumpIn(dir), "--node", `${HOST}:${target.port}`);
    expect(await target.client.mget("small", "large")).toEqual(["value", null]);
  });

  it("downloads all types, databases and functions", async (context) => {
    const server = await startStandalone();
    await runLines(
      server,
      ...["RPUSH list a b", "SADD set a", "ZADD zset 1.5 a", "XADD stream 1-1 f v"],
      ...[
        "XGROUP CREATE stream g 0",
        "HSET hash f v g w",
        "HPEXPIREAT hash 4000000000000 FIELDS 1 f",
      ],
      ...[
        "SELECT 9",
        "SET other 2 PXAT 4000000000000",
        `SET large ${numbers(100_000)}`,
        "SELECT 0",
      ],
    );
    const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
    await server.client.call("FUNCTION", "LOAD", library);
    await runLines(server, "FT.CREATE index SCHEMA f TEXT");
    const [dir, copy] = [await download(context, server), temporaryFolder()];
    cpSync(dumpIn(dir), dumpIn(copy));
    expect(await (await start(copy)).client.call("FT._LIST")).toEqual(["index"]);
    expect(await contentsOf(await loadInRedis(context, dir))).toEqual(await contentsOf(server));
  });

  it("is refused to replicas, and to users who cannot read all keys", async () => {
    const server = await startStandalone();
    const { client } = server;
    await expect(client.call("PSYNC", "?", "-1")).rejects.toThrow(/^NOMASTERLINK .*not supported/);
    await expect(client.call("SYNC")).rejects.toThrow("not supported");
    const replica = connect(server.port).client;
    await expect(replica.call("REPLCONF", "listening-port", "1")).rejects.toThrow("not supported");
    await expect(replica.call("SYNC")).rejects.toThrow("not supported");
    await runLines(
      server,
      "ACL SETUSER some on >pw ~a* +@all",
      "AUTH some pw",
      "REPLCONF rdb-only 1",
    );
    await expect(client.call("SYNC")).rejects.toThrow("NOPERM");
  });

  it("gets newlines while the file is written", async () => {
    const server = await start(temporaryFolder());
    const reader = createConnection(server.port, HOST).setEncoding("latin1");
    let received = "";
    reader.on("data", (text) => {
      received += text;
    });
    let release = () => {};
    const hold = new Promise<void>((resolve) => {
      release = resolve;
    });
    const flush = Spool.prototype.flush;
    const held = vi.spyOn(Spool.prototype, "flush").mockImplementation(function (least) {
      return hold.then(() => flush.call(this, least));
    });
    onTestFinished(() => held.mockRestore());
    reader.write("SET a 1\r\nSYNC\r\n");
    await until(() => received.startsWith("+OK\r\n\n"));
    release();
    await once(reader, "close");
    const [, size, file] = /^\+OK\r\n\n+\$(\d+)\r\n(REDIS.*)$/s.exec(received)!;
    expect(file).toHaveLength(Number(size));
  });

  it("holds little memory for a reader that stalls, and ends when it vanishes", async () => {
    const server = await start(temporaryFolder(), { appendonly: false, save: "" });
    await server.client.set("large", randomBytes(30_000_000));
    const reader = createConnection(server.port, HOST).on("error", () => {});
    reader.write("REPLCONF rdb-only 1\r\nSYNC\r\n");
    await once(reader, "readable");
    const { clients, state } = server.node.served.dispatcher;
    const unsent = () => Math.max(...Array.from(clients, (client) => client.pendingOutputBytes));
    await until(() => unsent() > 2 ** 20);
    await runLines(server, "SAVE");
    expect(unsent()).toBeLessThan(2 * 2 ** 20);
    reader.destroy();
    await until(() => state.rdbDownloads!.running === 0);
  });
});
