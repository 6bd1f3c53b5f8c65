/** Tests that imports and exports never report success after they have lost data. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  type Endpoint,
  exportFrom,
  HOST,
  importInto,
  logOf,
  runLines,
  runSnapshot,
  runSnapshotWith,
  startServer,
  startStandalone,
} from "../migration/servers.ts";

function fileOf(name: string, data: string): string {
  const path = join(temporaryFolder(), name);
  writeFileSync(path, data, "latin1");
  return path;
}

const inFrontOf = ({ port }: Endpoint) => ({ backend: { address: `${HOST}:${port}` } });
const startRedis = (context: TestContext, ...flags: string[]) =>
  startServer(context, "redis-server", temporaryFolder(), ...flags);

/** Starts a node with an entropy channel. `to` has the flags that import through the channel. */
async function startReceiver(options: CreateNodeOptions = {}) {
  const node = await createNode(
    orInMemory({
      listen: `${HOST}:0`,
      entropyListen: `${HOST}:0`,
      entropyAllowPlain: true,
      ...options,
    }),
  );
  onTestFinished(() => node.close());
  await node.ready();
  const channel = `${HOST}:${node.entropyAddress!.port}`;
  const to = ["--to", channel, "--entropy-allow-plain", "yes"];
  return { ...connect(node.address.port), channel, to };
}

describe("an error reply", () => {
  it("BUSY fails an export and an import, and the previous backup stays", async () => {
    const password = "secret";
    const node = await startStandalone({ password, busyReplyMs: 1 });
    const other = connect(node.port, password);
    await other.client.ping();
    await runLines(node, "SET a 1");
    const script = node.client.eval("while true do end", 0).catch(() => {});
    await until(async () => (await other.client.ping().catch(String)).includes("BUSY"));
    const backup = fileOf("dump.rdb", "previous");
    const env = { RINGLET_PASSWORD: password };
    const run = (...args: string[]) =>
      runSnapshotWith(env, ...args, "--node", `${HOST}:${node.port}`).catch(String);
    const exported = await run("export", backup);
    const imported = await run("import", fileOf("a.aof", logOf("SET b 1")));
    await other.client.script("KILL");
    await script;
    expect(exported).toMatch(/RDB_REFUSED.*BUSY.*nothing was written/);
    expect(readFileSync(backup, "latin1")).toBe("previous");
    expect(imported).toMatch(/RDB_REFUSED.*BUSY/);
  });

  it("NOPERM for FUNCTION is reported, and the keys are exported", async (context) => {
    const backend = await startRedis(context);
    await runLines(backend, "SET a 1", "ACL SETUSER default -function -info");
    expect(await exportFrom(backend, fileOf("dump.rdb", ""))).toMatch(
      /^exported 1 key .*without functions: FUNCTION DUMP is not permitted/,
    );
  });

  it("NOPERM for SELECT fails an export", async (context) => {
    const backend = await startRedis(context);
    await runLines(backend, "SELECT 1", "SET a 1", "ACL SETUSER default -select -info");
    const backup = fileOf("dump.rdb", "previous");
    await expect(exportFrom(backend, backup)).rejects.toThrow(/RDB_REFUSED.*NOPERM/);
    expect(readFileSync(backup, "latin1")).toBe("previous");
  });

  it.for([
    [2, "FUNCTION"],
    [20, "INFO"],
  ] as const)("of a backend with %i databases and no %s is expected", async (row, context) => {
    const [count, name] = row;
    const backend = await startRedis(
      context,
      "--databases",
      `${count}`,
      "--rename-command",
      name,
      "",
    );
    await runLines(backend, "SET a 1", `SELECT ${count - 1}`, "SET b 1");
    const node = await startStandalone(inFrontOf(backend));
    expect(await exportFrom(node, fileOf("dump.rdb", ""))).toMatch(/^exported 2 keys/);
  });
});

describe("a file with a command that only the backend has", () => {
  const PAST = 1_000_000_000_000;
  const EXPIRED = ["SET k 1", `PEXPIREAT k ${PAST}`];
  const EXPIRED_FIELD = ["HSET h a 1 b 2", `HPEXPIREAT h ${PAST} FIELDS 1 a`];

  async function start(context: TestContext) {
    const backend = await startRedis(context, "--rename-command", "APPEND", "MODULE.ADD");
    await runLines(backend, "SET other 1");
    const { to } = await startReceiver(inFrontOf(backend));
    const send = (...lines: string[]) =>
      runSnapshot("import", fileOf("a.aof", logOf("MODULE.ADD m x", ...lines)), ...to);
    return { backend, send };
  }

  it("is refused if its result would be wrong", async (context) => {
    const { backend, send } = await start(context);
    for (const [culprit, ...lines] of [
      ["FLUSHALL", "flushall"],
      ["FLUSHDB", "MULTI", "FLUSHDB", "EXEC"],
      ["SWAPDB", "SWAPDB 0 1"],
      ["EVAL", "EVAL redis.call('flushdb') 0"],
      ["FUNCTION", "FUNCTION FLUSH"],
      ["MOVE", "SET k 1", "MOVE k 1"],
      ["COPY", "SET k 1", "COPY k other DB 1"],
      ["RPUSH", "SADD s 1", "SORT s STORE list", "RPUSH list 2"],
      ["PERSIST", ...EXPIRED, "PERSIST k"],
      ["PEXPIREAT", ...EXPIRED, "PEXPIREAT k 9223372036854775807"],
      ["INCR", `SET k 1 PXAT ${PAST}`, "INCR k"],
      ["SET", ...EXPIRED, "SET k 2 KEEPTTL"],
      ["MODULE.ADD", ...EXPIRED, "MODULE.ADD k x"],
      ["BITOP", ...EXPIRED, "BITOP OR copy k", "DEL k"],
      ["RENAME", ...EXPIRED, "RENAME k new", "DEL k new"],
      ["HPERSIST", ...EXPIRED_FIELD, "HPERSIST h FIELDS 1 a"],
      ["HINCRBY", ...EXPIRED_FIELD, "HINCRBY h a 1"],
    ]) {
      await expect(send(...lines), culprit).rejects.toThrow(
        new RegExp(`AOF_NEEDS_REWRITE.* but ${culprit} .*BGREWRITEAOF`),
      );
      expect(await backend.client.keys("*")).toEqual(["other"]);
    }
  });

  it("is imported otherwise", async (context) => {
    const { backend, send } = await start(context);
    await send(
      ...[...EXPIRED, "INCR k", "DEL k", ...EXPIRED, "SET k new"],
      ...["SET gone flushall", `PEXPIREAT gone ${PAST}`, "SELECT 1", "INCR gone", "SELECT 0"],
      ...["SET saved 1 PXAT 4000000000000", "PERSIST saved"],
    );
    const values = await backend.client.mget("m", "k", "gone", "saved", "other");
    expect(values).toEqual(["x", "new", null, "1", "1"]);
  });
});

describe("the maximum expiry", () => {
  const MAX = "9223372036854775807";
  const KEYS = ["list", "stream", "string"];
  const LINES = [
    ...["RPUSH list a", "XADD stream 1-1 f v", "SET string v"],
    ...KEYS.map((key) => `PEXPIREAT ${key} ${MAX}`),
  ];

  async function expectMaximum({ client }: Endpoint) {
    for (const key of KEYS) expect(await client.call("PEXPIRETIME", key), key).toBe(MAX);
  }

  it("survives an export to Redis, and an import of its file", async (context) => {
    const [node, copy, dir] = [await startStandalone(), await startStandalone(), temporaryFolder()];
    await runLines(node, ...LINES);
    await exportFrom(node, join(dir, "dump.rdb"));
    const redis = await startServer(context, "redis-server", dir);
    await expectMaximum(redis);
    await redis.client.save();
    await importInto(copy, join(dir, "dump.rdb"));
    await expectMaximum(copy);
  });

  it("survives the import of an append-only file, also with --to", async () => {
    const [node, receiver] = [await startStandalone(), await startReceiver()];
    const path = fileOf("a.aof", logOf(...LINES));
    await importInto(node, path);
    await expectMaximum(node);
    await runSnapshot("import", path, ...receiver.to);
    await expectMaximum(receiver);
  });

  it("is read from a hash field of Valkey, and from a file in which it overflowed", async () => {
    const [max, overflowed] = [`${"\xff".repeat(7)}\x7f`, `${"\0".repeat(7)}\x80`];
    const keys = `\x16\x01h\x01\x01f\x01v${max}\xfc${overflowed}\0\x01k\x01v`;
    const node = await startStandalone();
    await importInto(node, fileOf("dump.rdb", `VALKEY080${keys}\xff${"\0".repeat(8)}`));
    expect(await contentsOf(node)).toMatchObject({
      "0 h": { value: [`f v ${2 ** 48 - 1}`] },
      "0 k": { expiry: MAX },
    });
  });

  it("survives MIGRATE to Redis", async (context) => {
    const [node, redis] = [await startStandalone(), await startRedis(context)];
    await runLines(node, ...LINES);
    await node.client.call("MIGRATE", HOST, redis.port, "", 0, 60_000, "KEYS", ...KEYS);
    await expectMaximum(redis);
  });

  it.for(["node", "backend"])("survives a command snapshot of a %s", async (source, context) => {
    const backend = source === "backend" ? inFrontOf(await startRedis(context)) : {};
    const sender = await startReceiver({ entropyFormat: "commands", ...backend });
    const receiver = await startReceiver();
    await runLines(sender, ...LINES, `RINGLET SNAPSHOT SEND ${receiver.channel}`);
    await expectMaximum(receiver);
  });
});
