// Tests ringlet/local and ringlet/web in a test that uses fake timers.
import { randomBytes } from "node:crypto";
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mock } from "node:test";
import { afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { WebSocket } from "ws";
import { Outages } from "../../../src/backup/rdb/outage.ts";
import { breadth } from "../../breadth.ts";
import { FREE, Site, TEXT } from "../bucket/nodes.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { LIB, opened } from "../local/opened.ts";

const HOUR_MS = 3_600_000;
/** Runs for long enough to be suspended several times. */
const LONG_SCRIPT = "for i = 1, 3e6 do end return 1";

afterEach(() => {
  vi.useRealTimers();
  mock.timers.reset();
});

const fakeWithVitest = () => void vi.useFakeTimers();
const fakeWithNode = () => mock.timers.enable({ now: Date.now() });

/** Returns an RDB file with 3 MB of keys. */
async function largeFile(): Promise<Uint8Array> {
  const { db } = await opened();
  for (let i = 0; i < 3; i++) await db.set(`key:${i}`, randomBytes(1_000_000));
  return new Uint8Array(await (await db.exportRdb()).arrayBuffer());
}

const advanceVitest = (ms: number) => vi.advanceTimersByTime(ms);

/** Every test also installs the fakes itself, after the import. */
const RUNNERS = [
  ["Vitest, before the import", true, fakeWithVitest, advanceVitest],
  ["node:test, before the import", true, fakeWithNode, (ms) => mock.timers.tick(ms)],
  ["Vitest, only after the import", false, fakeWithVitest, advanceVitest],
] as const;

it("a node that closes after mock.timers.reset() leaves later mock timers intact", async (context) => {
  fakeWithNode();
  const node = await new Site(context).node({ bucket: "" });
  mock.timers.reset();
  await node.close();
  fakeWithNode();
  const task = vi.fn();
  setTimeout(task, 1);
  mock.timers.tick(1);
  expect(task).toHaveBeenCalledOnce();
});

describe.for(RUNNERS.slice(0, breadth(2, 3)))("with the fake timers of %s", (runner) => {
  const [, isEarly, fake, advance] = runner;
  let folder = LIB;
  const load = (name: string) => import(join(folder, `${name}.js`));

  beforeAll(async () => {
    const root = mkdtempSync(join(tmpdir(), "ringlet-lib-"));
    if (isEarly) {
      // A copy is loaded again, with all its chunks. Vitest does not transform files in dist/.
      folder = join(root, "dist/lib");
      cpSync(LIB, folder, { recursive: true });
      writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
      symlinkSync(join(LIB, "../../node_modules"), join(root, "node_modules"), "junction");
      fake();
    }
    await Promise.all(["local", "web", "collections"].map(load));
    vi.useRealTimers();
    mock.timers.reset();
    return () => rmSync(root, { recursive: true });
  });

  /** Starts a member, and an edge node that reaches it through a proxy. */
  async function edgeOf(site: Site) {
    const member = await site.node({ bucket: "", webListen: FREE, password: "secret" });
    const proxy = await CuttableProxy.start(member.webAddress!.port);
    const connect = `ws://127.0.0.1:${proxy.port}`;
    const { createNode } = await load("web");
    const edge = await createNode({ role: "edge", connect, password: "secret", WebSocket });
    onTestFinished(() => edge.close());
    return { member, proxy, edge };
  }

  it("a local database starts, runs long commands and closes", async () => {
    fake();
    const { db, run } = await opened({}, folder);
    for (let i = 0; i < 500; i++) await run("INCR", "n");
    await run("MSET", ...Array.from({ length: 60_000 }, (_, i) => `key${i}`));
    expect(await run("KEYS", "key0")).toEqual(["key0"]);
    expect(await run("EVAL", LONG_SCRIPT, 0)).toBe(1);
    await db.set("large", new Uint8Array(2_000_000));
    expect((await db.get("large"))!.length).toBe(2_000_000);
    expect(await run("FLUSHALL")).toBe("OK");
    await db.close();
  });

  it("a local database expires keys and ends timeouts on the fake clock", async () => {
    fake();
    const { db, run } = await opened({ notifyKeyspaceEvents: "Ex" }, folder);
    const expired = db.subscribe("__keyevent@0__:expired");
    await expired.ready;
    const notified = new Promise((resolve) => expired.onMessage(resolve));
    await run("SET", "key", "value", "PX", HOUR_MS);
    const popped = run("BLPOP", "list", 3000);
    const limited = db.execute(["BLPOP", "list", 0], { timeoutMs: 3_000_000 }).catch((e) => e.code);
    while (!(await run("INFO", "clients")).includes("blocked_clients:2"));
    advance(HOUR_MS - 1000);
    expect([await popped, await limited]).toEqual([null, "TIMEOUT"]);
    expect(await run("PTTL", "key")).toBe(1000);
    advance(2000);
    await notified;
  });

  it("a local database delivers messages to many subscribers", async () => {
    const { db, run } = await opened({}, folder);
    const subscriptions = Array.from({ length: 12 }, () => db.subscribe("news"));
    await Promise.all(subscriptions.map(({ ready }) => ready));
    const publish = () =>
      Promise.all([
        ...subscriptions.map((each) => new Promise((resolve) => each.onMessage(resolve))),
        run("PUBLISH", "news", "text"),
      ]);
    await publish();
    fake();
    for (let i = 0; i < 3; i++) expect((await publish()).at(-1)).toBe(12);
  });

  it("a local database refuses an import that does not fit", async () => {
    const file = await largeFile();
    fake();
    const { db } = await opened({ maxmemory: "2mb" }, folder);
    await expect(db.importRdb(file)).rejects.toMatchObject({ code: "RDB_DOES_NOT_FIT" });
  });

  it("a call of an offline edge node times out on the fake clock", async () => {
    const [port] = await freePorts(1);
    fake();
    const { createNode } = await load("web");
    const edge = await createNode({ role: "edge", connect: `ws://127.0.0.1:${port}`, WebSocket });
    onTestFinished(() => edge.close());
    const failed = [{}, { timeoutMs: HOUR_MS }].map((options) =>
      edge.get("key", options).catch(({ code }) => code),
    );
    advance(HOUR_MS);
    expect(await Promise.all(failed)).toEqual(["DIAL_FAILED", "TIMEOUT"]);
  });

  // No later test advances the time: a socket of ws that closes after its test corrupts the mock
  // timers of node:test.
  it("an edge node sends large values, and resumes calls and subscriptions", async (context) => {
    fake();
    const { member, proxy, edge } = await edgeOf(new Site(context));
    await edge.set("large", new Uint8Array(2_000_000));
    const changes = edge.changes({ prefix: "n" })[Symbol.asyncIterator]();
    expect((await changes.next()).value.kind).toBe("resync");
    proxy.cut();
    expect(await edge.execute(["INCR", "n"])).toBe(1);
    expect((await changes.next()).value.kind).toBe("set");
    expect(await member.get("n", TEXT)).toBe("1");
    await edge.close();
  });

  it("a collection at an edge node resumes", async (context) => {
    fake();
    const { proxy, edge } = await edgeOf(new Site(context));
    const { defineCell } = await load("collections");
    const cell = await defineCell({ name: "cell", type: "name@1" }).writer(edge);
    proxy.cut();
    await cell.set("ada");
    expect(cell.value).toBe("ada");
  });
});

it("a node on Node.js refuses to start with an RDB file that does not fit", async (context) => {
  const site = new Site(context);
  writeFileSync(site.path("dump.rdb"), await largeFile());
  vi.useFakeTimers();
  const started = site.node({ bucket: "", maxmemory: "2mb", redisFiles: { dir: site.folder } });
  await expect(started).rejects.toMatchObject({ code: "RDB_DOES_NOT_FIT" });
});

it("an import retries during an outage, and gives up, in real time", async () => {
  vi.useFakeTimers();
  const outages = new Outages({ note() {} });
  outages.maxMs = 200;
  while (await outages.pause("no leader"));
  expect(vi.getTimerCount()).toBe(0);
});
