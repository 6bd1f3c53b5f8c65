// `ringlet snapshot` and `ringlet status` with Durable Objects in workerd.
import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { basename, dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { runInProcess } from "../system/helpers/run-in-process.ts";
import { contentsOf } from "../system/migration/contents.ts";
import { runLines, runSnapshotWith, startServer } from "../system/migration/servers.ts";
import { cli } from "../system/shell/run-cli.ts";
import {
  addAllData,
  addCommonData,
  contentsOfFile,
  exported,
  LOGIN,
  newFile,
  PASSWORD,
  run,
  snapshot,
  startWorker,
  status,
  stopWorkers,
  ticketFor,
} from "./object-backup/worker.ts";

afterAll(stopWorkers);

const MAIN = fileURLToPath(new URL("../../dist/cli/main.js", import.meta.url));

async function ringlet(...args: string[]): Promise<string> {
  const options = { env: { ...process.env, ...LOGIN } };
  return (await promisify(execFile)(process.execPath, [MAIN, ...args], options)).stdout;
}

let shared: ReturnType<typeof startWorker> | undefined;
const worker = (context: TestContext) => (shared ??= startWorker(context));

const LEFT_OUT = "an RDB file has no ACL users";

it("a backup restores an object and shards whose storage was destroyed", async (context) => {
  const { origin, restart } = await worker(context);
  const { file, contents } = await exported(addAllData);
  const [ofObject, ofShards] = [newFile(), newFile()];
  await snapshot("import", file, origin);
  await snapshot("import", file, `${origin}/many/4`);
  expect(await ringlet("snapshot", "export", ofObject, origin)).toContain(LEFT_OUT);
  expect(await snapshot("export", ofShards, `${origin}/many/4`)).toContain("from 4 shards at");

  await restart({ destroys: true });
  expect(await run(origin, ["DBSIZE"])).toBe(0);
  expect(await ringlet("snapshot", "import", ofObject, "--node", origin)).toContain(LEFT_OUT);
  await snapshot("import", ofShards, `${origin}/many/3`);
  await snapshot("import", ofShards, `${origin}/prefixed/2`, "--skip-functions");

  await restart();
  const keys = Array.from({ length: 200 }, (_, i) => `key${i}:x`);
  for (const url of [origin, `${origin}/many/3`, `${origin}/prefixed/2`]) {
    expect(await run(url, ["MGET", ...keys])).toEqual(keys.map((_, i) => String(i)));
    expect(await run(url, ["FT.SEARCH", "{shop}:items", "teapot", "NOCONTENT"])).toEqual([
      1,
      "{shop}:item:1",
    ]);
  }
  for (const url of [origin, `${origin}/many/3`]) {
    for (const key of ["a", "b", "c"]) expect(await run(url, ["FCALL", "answer", 1, key])).toBe(42);
    const again = newFile();
    expect(await snapshot("export", again, url)).not.toContain("wrong shard");
    expect(await contentsOfFile(again)).toEqual(contents);
  }
  const compared = await runInProcess(["compare", origin, `${origin}/many/3`], { env: LOGIN });
  expect(compared.stdout).toMatch(/\nequal: \d{3} keys are equal\n$/);
});

it("ringlet cli sends commands to an object and to shards", async (context) => {
  const { origin } = await worker(context);
  for (const url of [`${origin}/clione/0`, `${origin}/cli/3`]) {
    const script = "MSET a 1 b 2 c grüße\nMGET a b c\nDBSIZE\nINCR c\n";
    expect(await cli([url], script, LOGIN)).toEqual({
      code: 1,
      stdout: "OK\n1\n2\ngrüße\n3\nERR value is not an integer or out of range\n\n",
      stderr: "",
    });
    expect((await cli([url, "GET", "a"])).stdout).toContain("NOAUTH");
    expect(await cli([url, "-a", "wrong", "GET", "a"])).toMatchObject({ code: 2, stdout: "" });
  }
  const refused = await cli([`${origin}/cli/3`], "MULTI\nDEL a\nEXEC\n", LOGIN);
  expect(refused.stdout).toContain("MULTI needs a connection");
  expect(await run(`${origin}/cli/3`, ["GET", "a"])).toBe("1");
});

it("redis-server loads an export of shards, which has each key once", async (context) => {
  const url = `${(await worker(context)).origin}/redis/3`;
  const { file, contents } = await exported(addCommonData);
  await snapshot("import", file, url);
  // The keys "a", "b" and "c" belong to three different shards.
  await run(url, ["SET", "a", "right"]);
  for (const key of ["a", "c"]) await run(url, ["SET", key, "stray"], { "shard-of": "b" });
  const backup = newFile();
  expect(await snapshot("export", backup, url)).toContain("2 keys were on the wrong shard");
  const flags = ["--dbfilename", basename(backup)];
  const server = await startServer(context, "redis-server", dirname(backup), ...flags);
  expect(await server.client.mget("a", "c")).toEqual(["right", "stray"]);
  const atServer = `127.0.0.1:${server.port}`;
  const compared = await runInProcess(["compare", url, atServer], { env: LOGIN });
  expect(compared.stdout).toMatch(/\nequal: \d{3} keys are equal\n$/);
  await server.client.del("a", "c");
  expect(await contentsOf(server)).toEqual(contents);
});

describe("an address", () => {
  it("works as people write it", async (context) => {
    const host = `127.0.0.1:${(await worker(context)).port}`;
    for (const url of [
      `http://${host}/`,
      `ws://${host}/client`,
      `WS://${host}/CLIENT/?a=1#b`,
      `"http://${host}/prefix/0/"`,
      `ws://${host}/prefix/1/client`,
    ]) {
      expect(await status([url])).toMatch(/^Healthy: the Durable Object at.*object's storage/s);
    }
    const token = encodeURIComponent(PASSWORD);
    for (const url of [`http://:${PASSWORD}@${host}/s/2`, `ws://${host}/s/2?_token=${token}`]) {
      expect(await status([url], {})).toMatch(
        /^Healthy: all 2 shards at http:\/\/[\d.:]+\/s\/2 are up.*\n1 +up +0 .* of 64\.00M/s,
      );
    }
  });

  it("that cannot work gets the fix, without the secrets", async (context) => {
    const { origin, port } = await worker(context);
    await run(`${origin}/fixed/2`, ["PING"]);
    for (const [address, password, advice] of [
      [`127.0.0.1:${port}`, "sesame", `give the URL ${origin}`],
      [`${origin}?key=sesame`, "sesame", "WRONGPASS"],
      [`${origin}/fixed/2?key=sesame`, "sesame", "Check the credentials in RINGLET_PASSWORD"],
      [`${origin}/fixed/2`, "", "Set RINGLET_PASSWORD"],
      [`${origin}/fixed/3`, PASSWORD, "SHARDS_CHANGED"],
      [`${origin}/fixed/2?shard-of=sesame`, PASSWORD, "reaches only one of several shards"],
      [`${origin}/unknown-prefix`, PASSWORD, "must remove the path prefix"],
    ] as const) {
      const file = newFile();
      const env = { RINGLET_PASSWORD: password };
      const message = await runSnapshotWith(env, "export", file, "--node", address).catch(String);
      expect(message).toContain(advice);
      expect(message).not.toContain("sesame");
      expect(readdirSync(dirname(file))).toEqual([]);
    }
  });
});

it.for([0, 2])("with %i shards, only full permissions give a backup", async (shards, context) => {
  const url = `${(await worker(context)).origin}/rights${shards}/${shards}`;
  await run(url, ["MSET", "room:1", "a", "other", "b"]);
  await run(url, ["ACL", "SETUSER", "room", "on", ">p w", "~room:*", "+@all"]);
  await run(url, ["ACL", "SETUSER", "keys", "on", ">p w", "~*", "+@all", "-ft._dump"]);
  const reader = await ticketFor({ read: ["*"], write: ["*"] });
  const as = (login: string, ...args: string[]) =>
    runSnapshotWith({ RINGLET_PASSWORD: login }, ...args, url);
  const file = newFile();
  for (const [login, reason] of [
    [await ticketFor({ read: ["room:*"] }), /NOPERM.*"admin": true/],
    ["room:p w", /(NOPERM|may not run).*"admin": true/],
    ["keys:p w", /would lack the search indexes/],
    [reader, /would lack the functions.*--skip-functions/],
  ] as const) {
    await expect(as(login, "export", file)).rejects.toThrow(reason);
    expect(readdirSync(dirname(file))).toEqual([]);
  }
  expect(await as(reader, "export", file, "--skip-functions")).toMatch(/2 keys.*without functions/);
  await expect(as(reader, "import", file)).rejects.toThrow("does not report its free memory");
  const admin = await ticketFor({ admin: true });
  expect(await as(admin, "export", file)).toContain("exported 2 keys");
  expect(await as(admin, "import", file)).toContain("imported 2 keys");
});

describe("an import into shards", () => {
  it("writes nothing if one shard is too small", async (context) => {
    const { origin } = await worker(context);
    const fill = (keys: string[]) =>
      exported(({ client }) => client.mset(keys.flatMap((key) => [key, "x".repeat(400_000)])));
    const numbered = (tag: string) => [1, 2, 3].map((i) => `{${tag}}${i}`);
    // The tags "a" and "d" belong to the last of three shards, and "b" to the first.
    const uneven = await fill(["b", ...numbered("a"), ...numbered("d")]);
    const url = `${origin}/small/3`;
    const message = await snapshot("import", uneven.file, url).catch(String);
    expect(message).toMatch(/RDB_DOES_NOT_FIT.* in shard 2, .*the option maxMemoryBytes/);
    expect(message).not.toContain(" --");
    expect(await run(url, ["DBSIZE"])).toBe(0);
    const even = await fill([...numbered("a"), ...numbered("b")]);
    for (const _ of [1, 2]) expect(await snapshot("import", even.file, url)).toContain("6 keys");
  });

  it("reports what it wrote before a failure, and can be repeated", async (context) => {
    const url = `${(await worker(context)).origin}/failing/3`;
    const { file } = await exported((node) =>
      runLines(node, "RPUSH a 1", "RPUSH b 1", "RPUSH c 1"),
    );
    // Each shard fails once, so the failing key takes every position in the file.
    for (const [shard, key] of ["b", "c", "a"].entries()) {
      await run(url, ["FLUSHALL"]);
      await run(url, ["ACL", "SETUSER", "default", "-rpush"], { "shard-of": key });
      const message = await snapshot("import", file, url).catch(String);
      expect(message).toContain(`shard ${shard} failed at RPUSH: NOPERM`);
      expect(message).toMatch(/RDB_BROKE_OFF.*at least 2 of them completely. It is safe/);
      expect(await run(url, ["DBSIZE"])).toBe(2);
      await run(url, ["ACL", "SETUSER", "default", "+rpush"]);
    }
    await snapshot("import", file, url);
    for (const key of ["a", "b"]) expect(await run(url, ["LRANGE", key, 0, -1])).toEqual(["1"]);
  });

  it("reports a search index that would span shards", async (context) => {
    const { file } = await exported((node) => runLines(node, "FT.CREATE all SCHEMA a TEXT"));
    expect(await snapshot("import", file, `${(await worker(context)).origin}/index/2`)).toMatch(
      /created 0 of 1 search indexes.*an index covers one shard/,
    );
  });
});
