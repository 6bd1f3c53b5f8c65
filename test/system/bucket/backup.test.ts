// A standalone node with a backup, the undoing of flushes, and moving data into a home and back.
import { exec } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, it, type TestContext } from "vitest";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { loadAt, writeRestored } from "../../../src/bucket/restore.ts";
import { archiveOfLoaded } from "../../../src/bucket/table/table-loader.ts";
import { openBucket } from "../../../src/runtime/node/bucket/open-bucket.ts";
import type { Node } from "../../../src/runtime/node/exports.ts";
import { nodeRuntime as runtime } from "../../../src/runtime/node/node-runtime.ts";
import { loaderOf } from "../../unit/bucket/table/archived-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { FREE, healthOf, PACKAGE, Site, statsOf, TEXT } from "./nodes.ts";
import { ENVIRONMENT } from "./s3-servers.ts";

const CLI = fileURLToPath(new URL("../cli/main.js", PACKAGE));
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

/** Runs the `ringlet` command in a message as a user would, by pasting it into a shell. */
async function paste(site: Site, message: string): Promise<void> {
  const [, words] = /ringlet (bucket restore [^`]*)/.exec(message)!;
  await promisify(exec)(`"${process.execPath}" "${CLI}" ${words}`, { cwd: site.folder });
}

const open = async (url: string) =>
  new Bucket({ ...(await openBucket({ url, environment: {} })), runtime });

/** Loads the data of a bucket as of a time, by default the latest. */
async function load(url: string, at?: number) {
  const loader = loaderOf(runtime);
  await loadAt(await open(url), loader, { at });
  return loader;
}

/** Does what `ringlet bucket restore` does with a prefix as the target, but faster. Returns `to`. */
async function restore(from: string, to: string): Promise<string> {
  const pages = archiveOfLoaded((await load(from)).finish(), runtime).pages();
  await writeRestored(await open(to), pages, { writer: { description: "the test" } });
  return to;
}

const untilHealthy = (node: Node) => until(async () => /^Healthy/.test(await healthOf(node)));

async function fill(node: Node): Promise<void> {
  await node.execute(["FUNCTION", "LOAD", LIBRARY]);
  await node.execute(["ACL", "SETUSER", "ada", "on"]);
  await node.execute(["FT.CREATE", "names", "SCHEMA", "name", "TAG"]);
  await node.execute(["HSET", "user", "name", "Ada"]);
}

async function expectFilled({ expect }: TestContext, node: Node): Promise<void> {
  expect(await node.execute(["FCALL", "one", 0])).toBe(1);
  expect(await node.execute(["ACL", "USERS"], TEXT)).toContain("ada");
  expect(await node.execute(["FT._LIST"], TEXT)).toEqual(["names"]);
  expect(await node.execute(["HGET", "user", "name"], TEXT)).toBe("Ada");
}

describe.concurrent("a backup", () => {
  it("keeps a node that has lost its disk from starting empty, and restores it", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const [data, lines] = [site.path("data"), [] as string[]];
    const unsaved = await site.node({ data, bucket: "" });
    await fill(unsaved);
    await unsaved.close();
    const first = await site.node({ data }, lines);
    expect(lines.join()).toContain(`${site.url} is the backup`);
    expect(await first.execute(["INFO"], TEXT)).toContain("bucket_health:Catching up");
    await untilHealthy(first);
    first.groupOf({ name: "locks" });
    expect(lines.join()).toContain('does not back up the Raft group "locks"');
    await first.set("last", "write");
    await first.close();

    rmSync(data, { recursive: true });
    await expect(site.node()).rejects.toMatchObject({ code: "BUCKET_ROLE" });
    await expect(site.node({ data })).rejects.toMatchObject({ code: "BUCKET_DATASET" });
    // The files of a refused start do not count as an intact disk.
    const refusal = await site.node({ data }).catch((error) => error.message);
    await paste(site, refusal);
    const bucket = / --to '(.*?)'/.exec(refusal)![1];
    const adopted = await site.node({ data, bucket });
    await untilHealthy(adopted);
    await adopted.close();
    const fromDisk = await site.node({ data, bucket: "" });
    await expectFilled(context, fromDisk);
    expect(await fromDisk.get("last", TEXT)).toBe("write");
    await fromDisk.close();

    const unused = await restore(site.url, site.urlOf("unused"));
    const withData = await site.node({ data, bucket: unused });
    await until(async () => /^Degraded: .*was not loaded/.test(await healthOf(withData)));
    await withData.close();

    // The old backup now belongs to another dataset.
    const before = readdirSync(site.path("my bucket/log"));
    const mistaken = await site.node({ data });
    await until(async () => /^Degraded: .*another node/.test(await healthOf(mistaken)));
    expect(readdirSync(site.path("my bucket/log"))).toEqual(before);
  });

  it("never delays a node with its data, but an empty node waits for it", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const options = { data: site.path("data"), statsListen: FREE };
    const node = await site.node(options);
    await untilHealthy(node);
    const reconnect = site.cutOff();
    await node.set("key", "value");
    await until(async () => /^Degraded: .*cannot reach its bucket/.test(await healthOf(node)));
    expect(await statsOf(node.statsAddress!, "/readyz")).toMatch(/^200/);
    const metrics = await statsOf(node.statsAddress!, "/metrics");
    expect(metrics).toMatch(/^ringlet_bucket_healthy 0$/m);
    for (const name of ["failures_total", "gaps_total", "pending_bytes", "requests_total"]) {
      expect(metrics).toMatch(new RegExp(`^ringlet_bucket_${name} [1-9]`, "m"));
    }
    reconnect();
    await untilHealthy(node);
    await node.close();

    const [dead, port] = await freePorts(2);
    const flags = ["--bucket", `s3://name/prefix?endpoint=http://127.0.0.1:${dead}`];
    const intact = site.serve([...flags, "--data", options.data], { env: ENVIRONMENT });
    const ofEmpty = ["--data", site.path("empty"), "--stats-listen", `127.0.0.1:${port}`];
    const empty = site.serve([...flags, ...ofEmpty], { env: ENVIRONMENT });
    expect(await (await intact.client()).get("key")).toBe("value");
    for (const server of [intact, empty]) await server.find(/Requests to the bucket are failing/);
    expect(await statsOf({ port }, "/readyz")).toMatch(/^503 .*cannot reach its bucket/);
    for (const server of [intact, empty]) server.process.kill("SIGTERM");
    expect(await empty.ended).toMatchObject({ code: 0, stdout: "" });
    expect((await intact.ended).stderr).toContain("may lack the last writes");
  });

  it("repeats an adoption that a crash has interrupted", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const home = await site.node();
    await fill(home);
    await home.close();
    const [data, bucket] = [site.path("data"), await restore(site.url, site.urlOf("restored"))];
    // The process dies when the table file is complete, but the adoption has not been recorded.
    const main = site.path("crash.mjs");
    writeFileSync(
      main,
      `import { createNode } from ${JSON.stringify(PACKAGE)};
      const info = (message) => message.includes("is now in") && process.kill(process.pid, "SIGKILL");
      await createNode({ ...${JSON.stringify({ data, bucket })}, listen: false, log: { ...console, info } });`,
    );
    expect((await site.spawn([], { main }).ended).code).not.toBe(0);
    const elsewhere = site.node({ data, bucket: site.urlOf("empty") });
    await expect(elsewhere).rejects.toThrow("holds a part of restored data");
    const node = await site.node({ data, bucket });
    await expectFilled(context, node);
    await untilHealthy(node);
  });
});

describe.concurrent("the log has the command that undoes a flush", () => {
  it.for(["home", "backup"])("in a %s", async (role, context) => {
    const { expect } = context;
    const site = new Site(context);
    const lines: string[] = [];
    const data = role === "home" ? undefined : site.path("data");
    const node = await site.node({ data, listen: FREE, memcachedListen: FREE }, lines);
    await untilHealthy(node);
    const redis = site.client(node.address.port);
    const memcached = connect(node.memcachedAddress!.port, "127.0.0.1");
    const script = "redis.call('SET', 'half', 1) redis.call('FLUSHDB')";
    const flushes = [
      () => redis.flushall(),
      () => redis.multi().set("half", 1).flushdb().exec(),
      () => redis.multi().set("half", 1).flushall().exec(),
      () => redis.eval(script, 0),
      () => redis.multi().set("half", 1).eval(script, 0).exec(),
      () => once(memcached.end("flush_all\r\n"), "data"),
    ];
    // The printed command must succeed although an RDB file cannot hold this setting.
    await redis.config("SET", "set-max-intset-entries", "7");
    for (const [i, flush] of flushes.entries()) {
      await redis.mset("before", i, "long", "x".repeat(100_000));
      await flush();
    }
    await redis.flushall();
    await node.close();

    const pattern =
      /run: ringlet bucket restore '(.*)' --at (\S+\.\d{3}Z) --to before\.rdb --allow-partial$/;
    const commands = lines.map((line) => pattern.exec(line)).filter((match) => match !== null);
    expect(commands).toHaveLength(flushes.length);
    for (const [i, [, url, at]] of commands.entries()) {
      const { store } = (await load(url!, Date.parse(at!))).finish();
      const [database] = store.databases;
      const values = ["before", "half", "long"].map((key) => {
        const entry = database.peek(store.place(Buffer.from(key)));
        return entry === 0 ? null : Buffer.from(database.value(entry)).toString();
      });
      expect(values).toEqual([`${i}`, null, "x".repeat(100_000)]);
    }
    await paste(site, commands[0]!.input);
    const fromFile = await site.node({ bucket: "", dir: site.folder, dbfilename: "before.rdb" });
    expect(await fromFile.get("before", TEXT)).toBe("0");
  });
});

describe.concurrent("existing data moves", () => {
  it("from a disk into a home, through a restore of its backup", async (context) => {
    const site = new Site(context);
    const onDisk = await site.node({ data: site.path("data") });
    await fill(onDisk);
    await onDisk.close();
    const bucket = await restore(site.url, site.urlOf("home"));
    await expectFilled(context, await site.node({ bucket }));
  });

  it("through RDB files, which only an empty home imports at its start", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const dir = site.path("redis");
    mkdirSync(dir);
    const inMemory = { dir, save: "", appendonly: false };
    const source = await site.node({ ...inMemory, bucket: "" });
    await source.set("key", "value");
    await source.execute(["SAVE"]);
    await source.close();

    const first = await site.node(inMemory);
    expect(await first.del("key")).toBe(1);
    await first.close();
    const second = await site.node({ ...inMemory, listen: FREE });
    expect(await second.get("key")).toBeUndefined();
    const importing = ["snapshot", "import", site.path("redis/dump.rdb"), "--node", second.url];
    expect((await runInProcess(importing)).code).toBe(0);
    await second.set("other", "value");
    await second.execute(["SAVE"]);
    await second.close();
    expect(await (await site.node()).execute(["DBSIZE"])).toBe(2);
    expect(await (await site.node({ dir, bucket: "" })).execute(["DBSIZE"])).toBe(2);
  });
});
