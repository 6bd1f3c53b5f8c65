// `ringlet bucket status` and `restore`. Most checks run in this process, and some in the built command.

import { once } from "node:events";
import fs from "node:fs";
import { createServer, request } from "node:http";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { recordName } from "../../../src/bucket/format.ts";
import { loadAt } from "../../../src/bucket/restore.ts";
import { encodeSearchCommand, SEARCH_FIELD } from "../../../src/rdb/search-commands.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { loadTypes } from "../../../src/runtime/node/wasm/kernel.ts";
import { Random } from "../../../src/sim/random.ts";
import { breadth } from "../../breadth.ts";
import { SEED } from "../../seed.ts";
import { loaderOf } from "../../unit/bucket/table/archived-node.ts";
import { runRinglet, startRinglet } from "../helpers/harness.ts";
import { RestartableServer, temporaryFolder } from "../helpers/restartable-server.ts";
import { runHere, runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { clientOf } from "../proxy-mode/redis-ring.ts";
import { backedUpIn, bucketAt, homeIn } from "./bucket-writers.ts";
import { FaultyProxy } from "./faulty-proxy.ts";
import { ENVIRONMENT, sharedS3Server } from "./s3-servers.ts";

const KEY = "a key that is long enough for a bucket";
const OTHER_KEY = "another key that is long enough for it";
const LIBRARY =
  "#!lua name=lib\nredis.register_function('twice', function(keys, args) return args[1] * 2 end)";

const iso = (time: number) => new Date(time).toISOString();

/** Runs `ringlet bucket`. `text` is all its output on one line. */
async function run(args: string[], env = {}, runner = runInProcess) {
  const ending = await runner(["bucket", ...args], { env: { ...ENVIRONMENT, ...env } });
  return { ...ending, text: (ending.stdout + ending.stderr).replace(/\s+/g, " ") };
}

async function expectRun(
  args: string[],
  code: number,
  texts: (string | RegExp)[],
  env = {},
  runner = runInProcess,
) {
  const result = await run(args, env, runner);
  for (const text of texts) expect(result.text).toMatch(text);
  expect(result.code, result.text).toBe(code);
  return result;
}

/** Expects a one-line error, and no other output. */
async function expectError(
  args: string[],
  code: number,
  text: string | RegExp,
  env = {},
  runner = runInProcess,
) {
  const { stdout, stderr } = await expectRun(args, code, [text], env, runner);
  expect([stdout, stderr]).toEqual(["", expect.stringMatching(/^ringlet: .*\n$/)]);
}

function places() {
  const folder = temporaryFolder();
  const path = (...names: string[]) => join(folder, ...names);
  const names = (...inside: string[]) => fs.readdirSync(path(...inside)).sort();
  return { path, names, url: (name: string) => pathToFileURL(path(name)).href };
}

async function redisWith(context, file: string) {
  return clientOf(await RestartableServer.redis(context, undefined, "--dir", dirname(file)));
}

it("restores the right total of transfers between accounts, at random times", async (context) => {
  const { path, names, url } = places();
  const bucket = await bucketAt(url("a"), KEY, { snapshotLogBytes: 1, minRecordBytes: 30_000 });
  const { home, client } = await homeIn(bucket);
  const random = new Random(`transfers/${SEED}`);
  const accounts = Array.from({ length: 20 }, (_, at) => `account:${at}`);
  // The snapshots get several pages, between which the transfers continue.
  const filler = Array.from({ length: 3000 }, (_, at) => [`filler:${at}`, "x".repeat(200)]);
  await client.mset([...filler, ...accounts.map((name) => [name, "100"]), ["count", "0"]].flat());
  await home.whenStored();
  const history = [accounts.map(() => 100)];
  const marks = [{ time: home.head.time, count: 0 }];
  const script = `redis.call("DECRBY", KEYS[1], ARGV[1]) redis.call("INCR", KEYS[3])
    return redis.call("INCRBY", KEYS[2], ARGV[1])`;
  for (let count = 1; count <= 500 || bucket.counters.snapshots < 3; count++) {
    const [from, to, amount] = [random.pick(accounts), random.pick(accounts), 1 + (count % 50)];
    if (count % 2 === 0) await client.eval(script, 3, from, to, "count", amount);
    else await client.multi().decrby(from, amount).incr("count").incrby(to, amount).exec();
    const change = (name: string) => amount * (Number(name === to) - Number(name === from));
    history.push(accounts.map((name, at) => history[count - 1][at] + change(name)));
    if (count % 10 === 0 && (await home.whenStored())) marks.push({ time: home.head.time, count });
  }
  await client.flushall();
  await home.whenStored();

  const kernel = loadTypes();
  for (let round = 0; round < breadth(6, 20); round++) {
    const at = Math.floor(random.between(marks[0].time, marks.at(-1).time));
    const loader = loaderOf(nodeRuntime, {}, kernel);
    expect((await loadAt(bucket, loader, { at })).check?.matches).not.toBe(false);
    const { store } = loader.finish();
    const [database] = store.databases;
    const [count, ...balances] = ["count", ...accounts].map((name) =>
      Number(Buffer.from(database.value(database.peek(store.place(Buffer.from(name)))))),
    );
    expect(balances.reduce((sum, balance) => sum + balance)).toBe(2000);
    expect(balances).toEqual(history[count]);
    expect(count).toBeGreaterThanOrEqual(marks.findLast(({ time }) => time <= at).count);
    expect(count).toBeLessThanOrEqual(marks.find(({ time }) => time >= at).count);
  }

  const env = { RINGLET_BUCKET: url("a"), RINGLET_BUCKET_KEY: KEY };
  const mark = random.pick(marks);
  const restore = ["restore", "--at", iso(mark.time).replace("T", " "), "--to", path("dump.rdb")];
  await expectRun(restore, 0, ["Restored 3021 keys", `as of ${iso(mark.time)}.`], env, runRinglet);
  const facts = ["Role home", "web-1 (pid 7), which is running", "Encryption AES", "enforces"];
  await expectRun(["status", "--verify"], 0, [/^Verified/, ...facts], env);
  await expectError(restore, 2, "exists, and was not changed", env, runRinglet);
  expect(names()).toEqual(["a", "dump.rdb"]);
  const redis = await redisWith(context, path("dump.rdb"));
  expect((await redis.mget(accounts)).map(Number)).toEqual(history[mark.count]);
});

it("restores functions, indexes, users and settings where the target can hold them", async (context) => {
  const { path, names, url } = places();
  const { home, client } = await homeIn(await bucketAt(url("a"), KEY));
  await client.hset("doc:1", "title", "hello");
  await client.call("FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "title", "TEXT");
  await client.call("FUNCTION", "LOAD", LIBRARY);
  await client.call("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+get");
  await client.call("CONFIG", "SET", "set-max-intset-entries", 77);
  await client.xadd("events", "1-1", "a", "b");
  await client.set("lasting", "1", "EX", 3600);
  await client.set("earlier", "1", "PX", 1);
  await until(async () => (await client.exists("earlier")) === 0);
  const expiry = Date.now() + 300_000;
  await client
    .multi()
    .set("brief", "1", "PXAT", expiry)
    .rpush("queue", "1")
    .pexpireat("queue", expiry)
    .select(3)
    .sadd("set", "a")
    .exec();
  await home.release();

  // The commands run in this process, whose clock is ten minutes ahead.
  const { now } = Date;
  const later = vi.spyOn(Date, "now").mockImplementation(() => now() + 600_000);
  onTestFinished(() => later.mockRestore());
  const env = { RINGLET_BUCKET_KEY: KEY };
  const summary = ["Restored 4 keys", "2 more keys have expired since"];
  fs.writeFileSync(path("dump.rdb"), "old");
  const toFile = ["restore", url("a"), "--to", path("dump.rdb"), "--replace"];
  const lacking = /cannot hold 1 ACL user and 1 setting from CONFIG SET.* --at \S+Z --to </;
  const refusal = /BUCKET_PARTIAL: .*Nothing was restored.* add --allow-partial/;
  await expectRun(toFile, 1, [lacking, refusal], env, runHere);
  expect([names(), fs.readFileSync(path("dump.rdb"), "utf8")]).toEqual([["a", "dump.rdb"], "old"]);
  await expectRun(
    [...toFile, "--allow-partial"],
    0,
    [...summary, "Also restored: 1 function library and 1 search index.", lacking],
    env,
    runHere,
  );
  const toPrefix = ["restore", url("a"), "--to", url("b")];
  const rekeyed = { ...env, RINGLET_TO_BUCKET_KEY: OTHER_KEY };
  await expectRun(toPrefix, 0, [...summary, "1 ACL user", "is encrypted"], rekeyed, runHere);
  await expectError(toPrefix, 1, "BUCKET_NOT_EMPTY", env);
  later.mockRestore();
  const fromFile = ["restore", path("dump.rdb"), "--to", url("c")];
  await expectRun(fromFile, 0, ["imported 4 keys and 1 function library", "is not encrypted"]);

  const [b, c] = [await bucketAt(url("b"), OTHER_KEY), await bucketAt(url("c"))];
  const [ofPrefix, ofFile] = [(await homeIn(b)).client, (await homeIn(c)).client];
  expect(await ofPrefix.call("ACL", "USERS")).toContain("reader");
  expect(await ofPrefix.call("CONFIG", "GET", "set-max-intset-entries")).toContain("77");
  for (const node of [ofPrefix, ofFile]) {
    const found = async () => JSON.stringify(await node.call("FT.SEARCH", "docs", "hello"));
    await expect.poll(found).toContain("doc:1");
  }
  for (const node of [ofPrefix, ofFile, await redisWith(context, path("dump.rdb"))]) {
    expect((await node.keys("*")).sort()).toEqual(["doc:1", "events", "lasting"]);
    expect(await node.xrange("events", "-", "+")).toEqual([["1-1", ["a", "b"]]]);
    expect(await node.ttl("lasting")).toBeGreaterThan(3000);
    expect(await node.call("FCALL", "twice", 0, 21)).toBe(42);
    await node.select(3);
    expect(await node.smembers("set")).toEqual(["a"]);
  }
});

it("restores into an RDB file if only the default user has rules", async () => {
  const { path, url } = places();
  const { home, client } = await homeIn(await bucketAt(url("a")));
  await client.call("ACL", "SETUSER", "default", ">secret");
  await home.release();
  await expectRun(["restore", url("a"), "--to", path("dump.rdb")], 0, ["cannot hold 1 ACL user"]);
});

it("restores a part of a file only with --allow-partial", async () => {
  const { path, url } = places();
  const command = (...words: string[]) =>
    `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
  const field = (...texts: string[]) =>
    `\xfa${texts.map((text) => String.fromCharCode(text.length) + text).join("")}`;
  // This is the auxiliary data of a module, with its 64-bit ID and no values.
  const module = `\xf7\x81${"\x41".repeat(8)}\x02\x02\x00`;
  const rdb = (parts: string) => `REDIS0011${parts}\xff${"\0".repeat(8)}`;
  const badIndex = ["FT.CREATE", "docs", "SCHEMA", "a", "UNKNOWN"];
  const words = badIndex.map((word) => Buffer.from(word));
  const definition = Buffer.from(encodeSearchCommand({ database: 0, words })).toString("latin1");
  const write = (name: string, text: string) => {
    fs.writeFileSync(path(name), text, "latin1");
    return ["restore", path(name), "--to", url("b")];
  };

  const commands = command("SET", "a", "1") + command(...badIndex) + command("SET", "b", "2");
  const ofAof = write("cut.aof", rdb(module) + commands.slice(0, -3));
  await expectRun(ofAof, 1, [
    /BUCKET_PARTIAL: .*auxiliary data.*1 of the changes to search.*last 24 bytes.*truncated/,
    /Nothing was restored.* add --allow-partial/,
  ]);
  const base = field("aof-base", "1") + field(SEARCH_FIELD, definition) + module;
  await expectRun(write("base.rdb", rdb(base)), 1, [
    /BUCKET_PARTIAL: .*"docs" was refused.*auxiliary data.*later commands/,
  ]);
  await expect(homeIn(await bucketAt(url("b")))).rejects.toMatchObject({ code: "BUCKET_ROLE" });
  await expectRun([...ofAof, "--allow-partial"], 0, ["imported 1 key", "is truncated"]);
  expect(await (await homeIn(await bucketAt(url("b")))).client.mget("a", "b")).toEqual(["1", null]);
});

/** Writes a backup with one period for each term, and returns the time at which each ends. */
async function backupWithTerms(url: string, terms: number) {
  const bucket = await bucketAt(url);
  const { client, begin } = await backedUpIn(bucket);
  const ends: number[] = [];
  for (let term = 0; term < terms; term++) {
    const backup = begin();
    await until(() => backup.state === "current");
    await client.set(`key:${term}`, "value");
    await backup.release();
    ends.push((await loadAt(bucket, loaderOf(nodeRuntime))).time);
  }
  return { bucket, begin, ends };
}

it("shows the periods and gaps of a backup, and refuses the times outside them", async () => {
  const { path, names, url } = places();
  const { bucket, begin, ends } = await backupWithTerms(url("a"), 2);
  const periods = new RegExp(`Restorable \\S+ to ${iso(ends[0])} Gap .* to ${iso(ends[1])}`);
  await expectRun(["status", url("a")], 0, [/^Not verified/, "Role backup", "stopped", periods]);
  const restore = ["restore", url("a"), "--to", path("dump.rdb")];
  for (const [at, reason] of [
    [String(ends[0] + 1), "lies in a gap"],
    ["2h ago", "lies before the oldest data"],
    ["2999-01-01T00:00+01:00", "is in the future"],
  ]) {
    const message = new RegExp(
      `BUCKET_TIME.*${reason}.* to ${iso(ends[0])}, .* to ${iso(ends[1])}`,
    );
    await expectError([...restore, "--at", at], 1, message);
  }
  expect(names()).toEqual(["a"]);

  // The next writer crashes during its snapshot.
  const create = bucket.store.create.bind(bucket.store);
  bucket.store.create = (name, ...rest) =>
    name.startsWith("snapshots/") ? new Promise(() => {}) : create(name, ...rest);
  const backup = begin();
  await until(() => backup.state === "gap");
  backup.close();
  await expectRun(
    ["status", url("a"), "--verify"],
    1,
    [`Incomplete: nothing after ${iso(ends[1])}`, "Error code BUCKET_GAP"],
    {},
    runRinglet,
  );
  const toPrefix = ["restore", url("a"), "--to", url("b")];
  const refusal = new RegExp(`BUCKET_GAP: .*Nothing was restored.* --at ${iso(ends[1])}`);
  await expectError(restore, 1, refusal);
  expect(names()).toEqual(["a"]);
  await expectRun(toPrefix, 1, [refusal]);
  await expect(homeIn(await bucketAt(url("b")))).rejects.toMatchObject({ code: "BUCKET_ROLE" });
  await expectRun([...toPrefix, "--at", iso(ends[1])], 0, ["Restored 2 keys"]);
});

it("reports a missing or changed object, also if only an earlier time needs it", async () => {
  const { path, names, url } = places();
  const { ends } = await backupWithTerms(url("a"), 3);
  const parts = names("a", "snapshots").map((folder) => `snapshots/${folder}/000000`);
  const restore = ["restore", url("a"), "--to", path("dump.rdb"), "--at", iso(ends[1])];
  const verify = ["status", url("a"), "--verify"];
  const original = fs.readFileSync(path("a", parts[1]));
  fs.writeFileSync(path("a", parts[1]), Buffer.concat([original, Buffer.of(0)]));
  await expectError(restore, 1, new RegExp(`BUCKET_DAMAGED: The object ${parts[1]} .* changed`));
  const { text } = await expectRun(verify, 1, [
    `Damaged: The object ${parts[1]}`,
    new RegExp(`Damaged \\S+ to ${iso(ends[1])}`),
  ]);
  expect(text.match(/(?<=Restorable \S+ to )\S+/g)).toEqual([iso(ends[0]), iso(ends[2])]);

  const latest = ["status", url("a"), "--verify-latest"];
  await expectRun(latest, 0, [/^Latest state verified/, "Checked the newest snapshot"]);
  const newest = fs.readFileSync(path("a", parts[2]));
  fs.appendFileSync(path("a", parts[2]), "x");
  await expectRun(latest, 1, [`Damaged: The object ${parts[2]}`]);

  fs.writeFileSync(path("a", parts[2]), newest);
  fs.writeFileSync(path("a", parts[1]), original);
  fs.rmSync(path("a", parts[0]));
  await expectRun(verify, 1, [new RegExp(`^Damaged: The object ${parts[0]} .* is missing`)]);
  fs.rmSync(path("a", parts[1]));
  await expectError(restore, 1, new RegExp(`BUCKET_DAMAGED: The object ${parts[1]} .* is missing`));
  await expectRun(["status", url("a")], 1, [/^Damaged/, "Error code BUCKET_DAMAGED"]);
  expect(names()).toEqual(["a"]);
});

it("gives one message for a wrong source or target, and writes nothing", async () => {
  const { path, names, url } = places();
  await (await homeIn(await bucketAt(url("a"), KEY))).home.release();
  const { store, sealer } = await bucketAt(url("newer"));
  const first = recordName(1);
  await store.create(first, await sealer.seal(first, [Uint8Array.of(99, 0, 0, 0, 0, 0)]));
  for (const name of ["empty", "foreign"]) fs.mkdirSync(path(name));
  fs.writeFileSync(path("foreign", "notes.txt"), "");
  fs.symlinkSync(path("a"), path("link"), "junction");
  const before = names();

  const env = { RINGLET_BUCKET_KEY: KEY };
  const restore = (from: string, to: string) => ["restore", url(from), "--to", url(to)];
  await expectRun(["status", url("empty"), "--verify"], 1, [/^Empty/]);
  await expectError(["status", url("a")], 1, /BUCKET_KEY.*another key/, {
    RINGLET_BUCKET_KEY: OTHER_KEY,
  });
  await expectError(restore("newer", "b"), 1, /BUCKET_NEWER.*format 99/);
  await expectError(restore("absent", "b"), 1, /BUCKET_MISSING.*does not exist/);
  await expectError(restore("a", "foreign"), 1, /BUCKET_FOREIGN.*notes.txt/, env);
  await expectError(restore("a", "link/b"), 2, "overlaps the source", env);
  await expectError(["restore", path("a"), "--to", url("b")], 2, `write ${url("a")}`, env);
  const unusable = ["restore", url("a"), "--to", path("absent", "dump.rdb")];
  await expectError(unusable, 2, `${path("absent")} does not exist`, env);
  expect([names(), names("foreign")]).toEqual([before, ["notes.txt"]]);
});

describe("with MinIO", () => {
  const serverOf = sharedS3Server("minio");

  it("restores by the store's time after a writer whose clock was ahead", async (context) => {
    const url = await (await serverOf(context)).freshBucket();
    const runtime = { ...nodeRuntime, now: () => Date.now() + 600_000 };
    const { home, client } = await homeIn(new Bucket({ ...(await bucketAt(url)), runtime }));
    await client.set("key", "value");
    await home.release();
    await expectRun(["restore", url, "--at", "0s ago", "--to", places().path("dump.rdb")], 0, [
      "Restored 1 key ",
    ]);
  });

  /** Starts a proxy that refuses all requests except reads, as S3 does for a read-only user. */
  async function readOnly(endpoint: string) {
    const proxy = createServer(({ method, url, headers }, response) => {
      if (method !== "GET") response.writeHead(403).end("<Error><Code>AccessDenied</Code></Error>");
      else {
        request(endpoint, { path: url, headers }, (reply) =>
          reply.pipe(response.writeHead(reply.statusCode, reply.headers)),
        ).end();
      }
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => proxy.close().closeAllConnections());
    return `http://127.0.0.1:${proxy.address().port}`;
  }

  it("explains a store that is unusable, and needs no permission to write", async (context) => {
    const server = await serverOf(context);
    const url = await server.freshBucket();
    const via = (endpoint: string) => url.replace(server.endpoint, endpoint);
    const [dead, careless] = await Promise.all(
      [0, 1].map(() => FaultyProxy.start(context, server)),
    );
    dead.faults = { dropRequest: 1 };
    careless.stripsConditions = true;
    const unreachable = run(["status", via(dead.endpoint)], {}, runRinglet);
    await backupWithTerms(url, 1);
    const wrong = { AWS_SECRET_ACCESS_KEY: "wrong" };
    await expectError(["status", url], 1, /BUCKET_CREDENTIALS.*AWS_SECRET_ACCESS_KEY/, wrong);
    await expectError(["status", url.replace("bucket-", "absent-")], 1, "BUCKET_MISSING");
    const reader = via(await readOnly(server.endpoint));
    await expectRun(["status", reader, "--verify"], 0, [/^Verified/, "Store not probed"]);
    await expectRun(["status", via(careless.endpoint)], 1, [
      /^Not writable/,
      "ignores conditional",
    ]);
    expect(await unreachable).toMatchObject({
      code: 1,
      text: expect.stringMatching(/will be repeated.*BUCKET_UNAVAILABLE.*unreachable/),
    });
  });

  it("leaves no data after an interruption, and repeats the restore", async (context) => {
    const server = await serverOf(context);
    const proxy = await FaultyProxy.start(context, server);
    const { path, names, url } = places();
    await backupWithTerms(url("a"), 1);
    const target = await server.freshBucket(proxy.endpoint);
    /** Sends a signal while the command waits for a request to an object in `folder`. */
    const interrupt = async (args: string[], folder: string, signal: NodeJS.Signals) => {
      const started = startRinglet(["bucket", ...args], { env: ENVIRONMENT });
      proxy.choose = (_, requested) => {
        if (!requested.includes(`/ringlet/${folder}/`)) return undefined;
        started.process.kill(signal);
        return "blackhole";
      };
      const ending = await started.ended;
      proxy.choose = undefined;
      return ending;
    };
    const [upload, download] = [
      ["restore", url("a"), "--to", target],
      ["restore", target, "--to", path("dump.rdb")],
    ];
    await interrupt(upload, "manifests", "SIGKILL");
    await expectRun(["status", target], 1, [/^Incomplete: a restore/, "Restorable nothing"]);
    await expectError([...download, "--at", "0s ago"], 1, /BUCKET_ROLE.*has not finished/);
    await expectRun(upload, 0, ["Restored 1 key"]);
    await expectRun(["status", target, "--verify"], 0, [/^Verified/, "output of a restore"]);
    const { code, stderr } = await interrupt(download, "snapshots", "SIGINT");
    expect([code, stderr]).toEqual([1, expect.stringContaining("was interrupted")]);
    expect(names()).toEqual(["a"]);
    expect(await (await homeIn(await bucketAt(target))).client.get("key:0")).toBe("value");
  });
});
