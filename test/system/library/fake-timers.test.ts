// Tests an embedded node in a test that uses fake timers.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { FREE, PACKAGE, SECRET, Site, TEXT } from "../bucket/nodes.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "../helpers/cluster-harness.ts";

const { setTimeout: setRealTimeout } = globalThis;
const SYNCHRONOUS = { bucketSync: "always" } as const;

afterEach(() => void vi.useRealTimers());

it("answers pipelines and long commands while fake timers freeze the time", async () => {
  const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
  onTestFinished(() => node.close());
  const clients = await Promise.all([0, 1, 2, 3].map(() => RawClient.connect(node.address)));
  onTestFinished(() => {
    for (const client of clients) client.close();
  });
  vi.useFakeTimers();
  const pipeline = (of: number) => Array.from({ length: 50 }, (_, i) => ["SET", `${of}:${i}`, i]);
  for (let round = 0; round < 5; round++) {
    const replies = await Promise.all(clients.map((client, at) => client.send(pipeline(at))));
    expect(replies.flat()).toEqual(Array(200).fill("+OK\r\n"));
  }
  const [client] = clients;
  await client!.send([["MSET", ...Array.from({ length: 200_000 }, (_, i) => `key${i}`)]]);
  expect(await client!.send([["KEYS", "key0"]])).toEqual(["*1\r\n$4\r\nkey0\r\n"]);
});

it("starts, stores and closes a data directory under fake timers", async (context) => {
  const site = new Site(context);
  const options = { bucket: "", data: site.path("data") };
  const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
  vi.useFakeTimers();
  const first = await site.node(options);
  await first.execute(["FUNCTION", "LOAD", library]);
  await first.set("flushed", "1");
  await first.execute(["FLUSHALL"]);
  await first.set("key", "value");
  await first.close();
  const second = await site.node(options);
  expect(await second.execute(["FCALL", "one", 0])).toBe(1);
  expect(await second.execute(["MGET", "flushed", "key"], TEXT)).toEqual([null, "value"]);
  await second.close();
});

it("reaches the next turn if the timers were faked before the import", async () => {
  vi.useFakeTimers();
  const module = new URL("../../../dist/runtime/node/after-turn.js?faked", import.meta.url);
  const { afterTurn } = await import(module.href);
  await new Promise((resolve) => afterTurn(resolve));
  expect(vi.getTimerCount()).toBe(0);
});

/** Returns the options of three members. */
async function membersWith(options: object) {
  const ports = await freePorts(3);
  const seeds = ports.map((port) => `127.0.0.1:${port}:rack${port}:localdc:0`);
  return ports.map((port) => ({
    bucket: "",
    cluster: { rack: `rack${port}`, tokens: "0", listen: { host: "127.0.0.1", port }, seeds },
    readConsistency: "dc_quorum",
    writeConsistency: "dc_quorum",
    ...options,
  }));
}

const startMembers = async (site: Site, options: object) =>
  Promise.all((await membersWith(options)).map((each) => site.node(each)));

const MODES = {
  "a synchronous home": async (site: Site) => [await site.node(SYNCHRONOUS)],
  "an owner with a standby": async (site: Site) => {
    const owner = await site.instance(SYNCHRONOUS);
    await owner.ready();
    return [owner, await site.instance(SYNCHRONOUS)];
  },
  "a ring": (site: Site) => startMembers(site, {}),
  "a strict cluster": (site: Site) => startMembers(site, { strict: true }),
};

it.for(Object.keys(MODES))(
  "in %s, expiry and the timeouts of commands, but no replies, wait for fake timers",
  async (mode, context) => {
    vi.useFakeTimers();
    const nodes = await MODES[mode](new Site(context));
    await Promise.all(nodes.map((node) => node.ready()));
    for (const node of nodes) {
      for (let i = 0; i < 3; i++) await node.execute(["INCR", "n"]);
    }
    const node = nodes.at(-1);
    await node.set("key", "value", { expiresInMs: 3_600_000 });
    const popped = node.execute(["BLPOP", "list", 3000]);
    const isBlocked = async (each) =>
      (await each.execute(["INFO", "clients"], TEXT)).includes("blocked_clients:1");
    while (!(await isBlocked(node))) await new Promise((resolve) => setRealTimeout(resolve, 10));
    vi.advanceTimersByTime(3_599_000);
    expect(await popped).toBe(null);
    expect(await node.execute(["PTTL", "key"])).toBe(1000);
    vi.advanceTimersByTime(1001);
    for (const each of nodes) expect(await each.get("key")).toBe(undefined);
    vi.useRealTimers();
    expect(await node.execute(["INCR", "n"])).toBe(3 * nodes.length + 1);
    vi.useFakeTimers();
    for (const each of nodes.reverse()) await each.close();
  },
);

it("no strict member returns a key that the last advance of fake timers has expired", async (context) => {
  vi.useFakeTimers();
  const nodes = await MODES["a strict cluster"](new Site(context));
  await Promise.all(nodes.map((node) => node.ready()));
  // The advances race with entries and polls that are still on their way to the followers.
  for (let round = 0; round < breadth(300, 5000); round++) {
    await nodes[round % 3].set("key", "value", { expiresInMs: 19 });
    if (round % 2 === 0) expect(await nodes[round % 3].execute(["PTTL", "key"])).toBe(19);
    vi.advanceTimersByTime(20);
    for (const each of nodes) expect(await each.get("key")).toBe(undefined);
  }
  for (const each of nodes.reverse()) await each.close();
});

it("CLIENT PAUSE ends when the fake time has passed", async (context) => {
  const node = await new Site(context).node({ bucket: "", listen: FREE });
  const client = await RawClient.connect(node.address);
  onTestFinished(() => client.close());
  vi.useFakeTimers();
  await client.send([["CLIENT", "PAUSE", 3_600_000, "WRITE"]]);
  const counted = client.send([["INCR", "n"]]);
  vi.advanceTimersByTime(3_600_000);
  expect(await counted).toEqual([":1\r\n"]);
});

it("CLIENT PAUSE and BLPOP end in real time if only Date is faked", async (context) => {
  const node = await new Site(context).node({ bucket: "", listen: FREE });
  const client = await RawClient.connect(node.address);
  onTestFinished(() => client.close());
  vi.useFakeTimers({ toFake: ["Date"] });
  for (const ms of [1, 20]) {
    await client.send([["CLIENT", "PAUSE", ms, "WRITE"]]);
    expect(await client.send([["DEL", "n"]])).toEqual([":0\r\n"]);
  }
  expect(await node.execute(["BLPOP", "list", 0.01])).toBe(null);
});

it("the uptime follows fake timers, and LASTSAVE stays unchanged", async (context) => {
  vi.useFakeTimers({ now: 1_600_000_000_000 });
  const node = await new Site(context).node({ bucket: "" });
  vi.advanceTimersByTime(3_600_000);
  expect(await node.execute(["INFO", "server"], TEXT)).toContain("uptime_in_seconds:3600\r\n");
  expect(await node.execute(["LASTSAVE"])).toBe(1_600_000_000);
});

it("the members of a process share the lead of the fake time until all have closed", async (context) => {
  const site = new Site(context);
  const secondsOf = async (node) => Number((await node.execute(["TIME"], TEXT))[0]);
  const nodes = await startMembers(site, {});
  await Promise.all(nodes.map((node) => node.ready()));
  vi.useFakeTimers({ now: Date.now() + 3_600_000 });
  const ahead = await secondsOf(nodes[0]);
  vi.useRealTimers();
  for (const node of nodes) expect(await secondsOf(node)).toBeGreaterThanOrEqual(ahead);
  for (const [at, node] of nodes.entries()) expect(await node.execute(["INCR", "n"])).toBe(at + 1);
  await Promise.all(nodes.map((node) => node.close()));
  const [options] = await membersWith({});
  expect(await secondsOf(await site.node(options))).toBeLessThan(ahead);
});

const NEVER_READY = {
  "a member": async (site: Site) => site.node((await membersWith({}))[0]),
  "an instance": async (site: Site) => {
    const [port, other] = await freePorts(2);
    const discover = [port, other].map((each) => `127.0.0.1:${each}`);
    const bootstrap = { expect: 2 };
    return site.instance({ bucket: "", discover, bootstrap, dynListen: discover[0] });
  },
};

it.for(Object.keys(NEVER_READY))(
  "ready() of %s times out on the real or the fake clock",
  async (mode, context) => {
    const node = await NEVER_READY[mode](new Site(context));
    vi.useFakeTimers();
    await expect(node.ready({ timeoutMs: 10 })).rejects.toMatchObject({ code: "NOT_READY" });
    const ready = node.ready({ timeoutMs: 3_600_000 });
    vi.advanceTimersByTime(3_600_000);
    await expect(ready).rejects.toMatchObject({ code: "NOT_READY" });
  },
);

it("starts, writes and closes under the mock timers of node:test from before the import", async (context) => {
  const site = new Site(context);
  const instance = { bucket: site.url, secret: SECRET, dynListen: FREE, ...SYNCHRONOUS };
  const members = (await membersWith({ listen: false })).map((options, at) => ({
    ...options,
    data: site.path(`data${at}`),
    fsync: ["always", "everysec", "no"][at],
  }));
  const program = `
    import { mock } from "node:test";
    mock.timers.enable({ now: Date.now() });
    const { createNode, joinCluster } = await import(${JSON.stringify(PACKAGE)});
    const starts = ${JSON.stringify(members)}.map((options) => createNode(options));
    const nodes = await Promise.all([...starts, joinCluster(${JSON.stringify(instance)})]);
    await Promise.all(nodes.map((node) => node.ready()));
    for (const node of nodes) console.log(await node.execute(["INCR", "n"]));
    // By default, the mock time starts in 1970.
    mock.timers.reset();
    mock.timers.enable();
    for (const node of nodes) console.log(await node.execute(["INCR", "n"]));
    await Promise.all(nodes.map((node) => node.close()));`;
  const args = ["--input-type=module", "--eval", program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { signal: context.signal });
  expect(stdout.trim().split("\n").map(Number)).toEqual([1, 2, 3, 1, 4, 5, 6, 2]);
});
