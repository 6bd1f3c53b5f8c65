// Tests the limit that `ringlet serve` derives from its container, with imitated cgroup files.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { connect } from "node:net";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import v8 from "node:v8";
import { expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { memoryText } from "../../../src/cli/status/standalone.ts";
import { linkBucket } from "../../../src/runtime/node/bucket/bucket-link.ts";
import { readBucketSettings } from "../../../src/runtime/node/bucket/bucket-settings.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { processBuffers } from "../../../src/runtime/node/process-buffers.ts";
import { requireContainerFor } from "../../../src/runtime/node/server-container.ts";
import { LogMemory } from "../../../src/strict/log/log-memory.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/free-ports.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { clientOf } from "../members/machine.ts";

const { readFileSync } = fs;
const MIB = 2 ** 20;
const VALUE = "x".repeat(20_000);
const REFUSED = /^OOM .* the memory limit of the container \(.*set --maxmemory 0/;
/** The imitated memory of a process without data. */
const PROCESS_BYTES = 50 * MIB;
const RING = { cluster: { tokens: "0", listen: "127.0.0.1:0" } };
const CACHE = { maxmemoryPolicy: "allkeys-lru" };
/** The modes, and the limits in MiB at which they hold 21.8 MiB of data. */
const MODES = [
  ["a standalone node", {}, 144],
  ["a strict node", { strict: "all" }, 172],
  ["a ring member", RING, 164],
] as const;

/** Replaces the files of the cgroup. `usedBytes` is its anonymous memory. */
function imitate(container: { limitBytes: number; usedBytes(): number; swap?: boolean }) {
  const files: Record<string, () => string> = {
    "/proc/self/cgroup": () => "0::/\n",
    "/proc/meminfo": () => `SwapTotal: ${container.swap ? 1000 : 0} kB\n`,
    "/proc/sys/vm/swappiness": () => "60\n",
    "/sys/fs/cgroup/memory.max": () => `${container.limitBytes || "max"}\n`,
    "/sys/fs/cgroup/memory.stat": () => `anon ${container.usedBytes()}\nfile 999999999\n`,
  };
  const spy = vi.spyOn(fs, "readFileSync").mockImplementation((path, options) => {
    const isCgroup = String(path).startsWith("/sys/fs/cgroup");
    return files[String(path)]?.() ?? (isCgroup ? "" : readFileSync(path, options));
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    v8.setFlagsFromString("--no-optimize-for-size --heap-growing-percent=0");
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

/** Starts a node in a container. The pages of its tables stay resident. */
async function start(options: object, { mebibytes = 144, isCommand = true, swap = false } = {}) {
  let node: Node | undefined;
  const peaks = [0, 0];
  const usedBytes = (): number => {
    const { store, strict } = node?.served.dispatcher ?? {};
    for (const [at, table] of [store, strict?.store].entries()) {
      peaks[at] = Math.max(peaks[at]!, table?.kernel.heldBytes() ?? 0);
    }
    return PROCESS_BYTES + container.neighbourBytes + peaks[0]! + peaks[1]!;
  };
  const container = { limitBytes: mebibytes * MIB, neighbourBytes: 0, usedBytes, swap };
  imitate(container);
  const warn = vi.fn();
  const all = { ...options, listen: "127.0.0.1:0", log: { ...SILENT, warn } };
  const started = await createNode(orInMemory(all), undefined, undefined, isCommand);
  node = started;
  onTestFinished(() => started.close());
  await started.ready();
  const errorOf = (...words: (string | number)[]) =>
    started.execute(words).then(
      () => "",
      (error: Error) => error.message,
    );
  /** Writes 30 MB in pipelines, and returns the number of keys that were stored. */
  const fill = async (length = 1500) => {
    const errors: string[] = [];
    for (let first = 0; first < 1500; first += length) {
      const writes = Array.from({ length }, (_, key) => errorOf("SET", first + key, VALUE));
      errors.push(...(await Promise.all(writes)));
    }
    for (const error of errors) if (error !== "") expect(error).toMatch(REFUSED);
    return errors.filter((error) => error === "").length;
  };
  /** Lets a neighbour take all but this much of the container's free memory. */
  const leaveFree = (bytes: number) => {
    container.neighbourBytes += container.limitBytes - usedBytes() - bytes;
  };
  const keyCount = () => started.execute(["DBSIZE"]);
  return { node: started, container, warn, errorOf, fill, leaveFree, keyCount };
}

it.each(MODES)("%s refuses writes before its container is full", async (_, options, mebibytes) => {
  const { node, container, warn, errorOf, fill, leaveFree } = await start(options, { mebibytes });
  const keys = await fill();
  // A command beside the server takes about 32 MiB, and reads need some more.
  expect(container.limitBytes - container.usedBytes()).toBeGreaterThan(60 * MIB);
  expect(keys * VALUE.length).toBeGreaterThan(20 * MIB);
  expect(await node.execute(["DBSIZE"])).toBe(keys);
  expect(await node.get("0", { as: "text" })).toBe(VALUE);
  await expect.poll(() => String(warn.mock.calls)).toContain("This node is out of memory");
  expect(String(warn.mock.calls)).toContain(`container's memory limit (${mebibytes} MiB) allows`);
  expect(String(warn.mock.calls)).not.toMatch(/It could be killed|too small/);
  expect((await node.health()).status).toBe("degraded");
  // As in Redis, a script may begin while the data is just below the limit.
  const set = (key: string) =>
    errorOf("EVAL", "redis.call('SET', KEYS[1], ARGV[1])", 1, key, VALUE);
  await set("first");
  expect(await set("second")).toMatch(REFUSED);
  // A script that has begun to write is not stopped halfway.
  const move = "redis.call('DEL', KEYS[1]) redis.call('SETRANGE', KEYS[1], 300000, 'x')";
  expect(await errorOf("EVAL", move, 1, "0")).toBe("");

  // The pages of deleted keys stay resident, and are used again, even beside a neighbour.
  for (let key = 0; key < 400; key++) expect(await errorOf("DEL", key)).toBe("");
  leaveFree(MIB);
  await expect.poll(() => errorOf("SET", "again", VALUE)).toMatch(REFUSED);
  leaveFree(30 * MIB);
  await expect.poll(() => errorOf("SET", "again", VALUE)).toBe("");
  await node.execute(["CONFIG", "SET", "maxmemory", "0"]);
  await expect.poll(fill).toBe(1500);
});

it.each(MODES)(
  "%s evicts at what its container holds, and never because of a neighbour",
  async (mode, options, mebibytes) => {
    const cache = { ...options, ...CACHE, maxmemory: "140mb", cache: options === RING };
    const { node, warn, errorOf, fill, leaveFree, keyCount } = await start(cache, { mebibytes });
    expect(await fill(100), mode).toBe(1500);
    await expect.poll(keyCount).toBeLessThan((22 * MIB) / VALUE.length);
    expect(String(warn.mock.calls)).toMatch(/holds 21.8 MiB of data.* raise the limit to \d+ MiB/);
    expect(await node.execute(["CONFIG", "GET", "maxmemory"], { as: "text" })).toEqual(
      new Map([["maxmemory", String(140 * MIB)]]),
    );
    // A command beside the server does not disturb a full cache.
    leaveFree(25 * MIB);
    expect(await fill(100)).toBe(1500);
    leaveFree(MIB);
    await expect.poll(() => errorOf("SET", "0", VALUE)).toMatch(REFUSED);
    expect(await keyCount()).toBeGreaterThan((19 * MIB) / VALUE.length);
  },
);

it("loads stored data whole if it exceeds what the container holds, and then refuses writes", async () => {
  const options = { data: testDirectory() };
  const before = await start(options, { isCommand: false });
  expect(await before.fill()).toBe(1500);
  await before.node.close();
  const { errorOf, keyCount } = await start(options);
  expect(await keyCount()).toBe(1500);
  expect(await errorOf("SET", "key", VALUE)).toMatch(REFUSED);
  for (let key = 0; key < 600; key++) expect(await errorOf("DEL", key)).toBe("");
  await expect.poll(() => errorOf("SET", "key", VALUE)).toBe("");
});

const bucketUrl = () => pathToFileURL(join(testDirectory(), "bucket")).href;

it("a home leaves memory for its bucket, and reuses the memory of deleted keys while it loads", async () => {
  const options = { bucket: bucketUrl() };
  const before = await start(options, { isCommand: false });
  await before.fill();
  const send = (count: number, command: (at: number) => (string | number)[]) =>
    Promise.all(Array.from({ length: count }, (_, at) => before.node.execute(command(at))));
  await send(750, (at) => ["DEL", 2 * at]);
  await send(3000, (at) => ["SET", `small${at}`, "x".repeat(5000)]);
  await before.node.close();
  const { node, keyCount } = await start(options, { mebibytes: 220 });
  expect(await keyCount()).toBe(3750);
  const { settings, store } = node.served.node;
  expect(Math.floor(settings.memoryLimitBytes / MIB)).toBe(32);
  expect(store.kernel.heldBytes()).toBeLessThan(38 * MIB);
});

it.each([
  ["a server in 256 MiB", 256, true, 1],
  ["a server in 2 GiB", 2048, true, 4],
  ["an embedded node", 256, false, 4],
])("the buffers for a bucket fit %s", async (_, mebibytes, isCommand, partMebibytes) => {
  imitate({ limitBytes: mebibytes * MIB, usedBytes: () => PROCESS_BYTES });
  const settings = { bucket: bucketUrl() };
  const { bucket } = readBucketSettings(settings, { isMember: false, hasBackend: false });
  const link = await linkBucket(bucket, { settings, isCommand, log: SILENT });
  onTestFinished(() => link.close());
  const partBytes = partMebibytes * MIB;
  expect(link.bucket.sizes).toMatchObject({ partBytes, maxPendingBytes: 16 * partBytes });
});

it("leaves the margin free beside a neighbour", async () => {
  const { container, fill, leaveFree } = await start({}, { mebibytes: 256 });
  leaveFree(75 * MIB);
  await fill();
  expect(container.limitBytes - container.usedBytes()).toBeGreaterThan(58 * MIB);
});

it("bounds the commands and scripts that store far more than their own length", async () => {
  const { node, container, errorOf } = await start({});
  const script = "for key = 1, 100 do redis.call('SETRANGE', key, 1000000, 'x') end";
  expect(await errorOf("EVAL", script, 0)).toContain("OOM");
  expect(await errorOf("SETRANGE", "key", 50 * MIB, "x")).toContain("OOM");
  expect(container.limitBytes - container.usedBytes()).toBeGreaterThan(50 * MIB);
  // The buffers for requests and changes have a limit too.
  expect(node.served.node.store.kernel.takePages((60 * MIB) / 65536, 1)).toBe(0);
});

it("refuses a reply that does not fit into the free memory, even without an output limit", async () => {
  const { errorOf, leaveFree } = await start({ outputLimit: 0 });
  for (let count = 0; count < 10; count++) await errorOf("RPUSH", "list", "x".repeat(MIB));
  expect(await errorOf("LRANGE", "list", 0, -1)).toBe("");
  leaveFree(40 * MIB);
  await expect.poll(() => errorOf("LRANGE", "list", 0, -1)).toContain("limit");
  expect(await errorOf("LRANGE", "list", 0, 5)).toBe("");
});

it("follows a first limit at run time, and names the size that a small container needs", async () => {
  const { container, warn, fill, keyCount } = await start({}, { mebibytes: 0 });
  container.limitBytes = 96 * MIB;
  // A command wakes an idle node.
  await expect
    .poll(() => keyCount().then(() => String(warn.mock.calls)))
    .toMatch(/too small.* at least 144 MiB/);
  expect(Math.round(((await fill()) * VALUE.length) / MIB)).toBe(6);
  expect(String(warn.mock.calls)).not.toContain("has no effect");
});

it("refuses more members than the container holds, unless --maxmemory is 0", () => {
  imitate({ limitBytes: 256 * MIB, usedBytes: () => PROCESS_BYTES });
  expect(() => requireContainerFor({}, 4)).toThrow(
    /4 members need a container of at least 512 MiB/,
  );
  requireContainerFor({}, 2);
  requireContainerFor({ maxMemoryBytes: 0 }, 4);
});

it.each([
  ["a ring database", "1"],
  ["a strict database", "0"],
])(
  "divides the limit between both tables, refuses memcached clients of %s, and follows a resize",
  async (_, strict) => {
    const options = { strict, memcachedListen: "127.0.0.1:0" };
    const { node, container, errorOf, fill } = await start(options, { mebibytes: 172 });
    expect((await fill()) * VALUE.length).toBeLessThan(11 * MIB);
    const socket = connect(node.memcachedAddress!.port, "127.0.0.1");
    onTestFinished(() => void socket.destroy());
    socket.write(`set item 0 0 ${VALUE.length}\r\n${VALUE}\r\n`);
    expect(String(await new Promise((done) => socket.once("data", done)))).toMatch(/out of memory/);
    container.limitBytes *= 2;
    await expect.poll(() => errorOf("SET", "key", "x".repeat(MIB))).toBe("");
  },
);

it.each([
  ["the free memory", {}, [16 * MIB, 4 * MIB]],
  ["its flag", { inFlightBudget: "64mb" }, [64 * MIB, 64 * MIB]],
])("takes the budget of all clients from %s", async (_, options, expected) => {
  const { node, leaveFree } = await start({ ...options, ...RING });
  const client = clientOf(node.address!);
  for (const [at, mebibytes] of [94, 20].entries()) {
    leaveFree(mebibytes * MIB);
    const budget = () => client.config("GET", "in-flight-budget");
    await expect.poll(budget).toContain(String(expected[at]));
  }
  const requestLimit = () => client.config("GET", "client-query-buffer-limit");
  await expect.poll(requestLimit).toContain(String(8 * MIB));
  expect(await client.config("GET", "hint-bytes")).toContain(String(16 * MIB));
});

it("a strict node gives its clients an eighth of the free memory", async () => {
  const { node, leaveFree } = await start({ strict: "all" }, { mebibytes: 1024 });
  leaveFree(200 * MIB);
  const { settings } = node.served.node;
  // Beside a command, 164 MiB are free, which is rounded down to 128 MiB.
  await expect.poll(() => settings.get("inFlightBudgetBytes")).toBe(16 * MIB);
});

it("frees the unused buffers of the process when the container is short of memory", async () => {
  const { node, leaveFree } = await start({});
  const { store } = node.served.node;
  const pool = processBuffers();
  pool.give(pool.take(MIB));
  store.containerLimit!.tick(store);
  expect(pool.freeBytes).toBeGreaterThanOrEqual(MIB);
  leaveFree(20 * MIB);
  store.containerLimit!.expire();
  store.containerLimit!.tick(store);
  expect(pool.freeBytes).toBe(0);
});

it("holds less garbage only while the container is nearly full", async () => {
  const setFlags = vi.spyOn(v8, "setFlagsFromString");
  onTestFinished(() => setFlags.mockRestore());
  const { container, errorOf, leaveFree } = await start({});
  leaveFree(62 * MIB);
  const flagsAfterWrite = async () => {
    await errorOf("SET", "key", "x".repeat(MIB));
    return setFlags.mock.calls.flat();
  };
  await expect.poll(flagsAfterWrite).toContain("--optimize-for-size");
  container.limitBytes *= 2;
  await expect.poll(flagsAfterWrite).toContain("--no-optimize-for-size");
});

it.each(["all", "0"])(
  "with --strict %s, a full node deletes in batches, and then has free memory",
  async (strict) => {
    const { node, fill } = await start({ strict }, { mebibytes: 172 });
    await fill();
    const { group } = node.served.dispatcher.strict!;
    const before = group.status!.applied;
    const client = clientOf(node.address!);
    await client.pipeline(Array.from({ length: 400 }, (_, key) => ["del", `${key}`])).exec();
    expect(group.status!.applied - before).toBeLessThan(40);
    expect(await client.set("again", VALUE)).toBe("OK");
    await expect.poll(async () => (await node.health()).status).toBe("healthy");
  },
);

it.each([
  ["an embedded node", {}, { isCommand: false }],
  ["a container with unbounded swap", {}, { swap: true }],
  ["--maxmemory 0", { maxmemory: 0 }, {}],
])("derives no limit for %s", async (_, options, how) => {
  expect(await (await start(options, how)).fill()).toBe(1500);
});

/** Starts two strict members, of which the second is embedded unless `isOtherCommand` is true. */
async function startPair(settings: object = {}, isOtherCommand = false) {
  const warn = vi.fn();
  const peers = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const [limited, other] = await Promise.all(
    peers.map(async (listen, at) => {
      const log = { ...SILENT, warn };
      const cluster = { listen, peers };
      const options = { ...settings, listen: false, strict: "all", cluster, log } as const;
      const isCommand = at === 0 || isOtherCommand;
      const node = await createNode(orInMemory(options), undefined, undefined, isCommand);
      onTestFinished(() => node.close());
      await node.ready();
      return node;
    }),
  );
  return { limited: limited!, other: other!, warn };
}

it("a strict member warns if a snapshot no longer fits, and applies the log when it is full", async () => {
  let freeBytes = 150 * MIB;
  imitate({ limitBytes: 256 * MIB, usedBytes: () => 256 * MIB - freeBytes });
  const { limited, other, warn } = await startPair();
  const write = async (from: number) => {
    for (let key = from; key < from + 8; key++) await other.set(`${key}`, "x".repeat(MIB));
  };
  await write(0);
  expect(await limited.execute(["INFO"], { as: "text" })).not.toContain("memory_warning");
  freeBytes = 5 * MIB;
  await expect.poll(() => String(warn.mock.calls)).toContain("could no longer copy a snapshot");
  const shrink = vi.spyOn(LogMemory.prototype, "shrink");
  onTestFinished(() => shrink.mockRestore());
  freeBytes = 0;
  await expect.poll(() => String(warn.mock.calls)).toContain("This node is out of memory");
  await write(8);
  await expect(limited.set("key", "1")).rejects.toThrow(REFUSED);
  expect(await limited.execute(["DBSIZE"])).toBe(16);
  // Only the member that is short of memory discards the entries that no other member needs.
  const logBytes = ({ served }: Node) => served.dispatcher.strict!.group.log!.bytes;
  await expect.poll(() => logBytes(limited)).toBeLessThan(2 * MIB);
  expect(logBytes(other)).toBeGreaterThan(8 * MIB);
  expect(shrink).toHaveBeenCalled();
});

it.each([
  ["refuse writes", {}],
  ["evict the same keys", CACHE],
])("strict members %s at the limit of the smallest container", async (_, settings) => {
  imitate({ limitBytes: 1024 * MIB, usedBytes: () => PROCESS_BYTES });
  const { limited, other } = await startPair(settings, true);
  const members = [limited, other];
  const follower = members.find(({ served }) => !served.dispatcher.strict!.group.leads)!;
  const leader = members.find((member) => member !== follower)!;
  // The members share the imitated files, so one gets a smaller share of the container instead.
  Object.defineProperty(follower.served.node.store.containerLimit, "ownDataBytes", {
    get: () => 8 * MIB,
    set: () => {},
  });
  const { settings: ofLeader } = leader.served.node;
  await expect.poll(() => leader.set("0", "").then(() => ofLeader.memoryLimitBytes)).toBe(8 * MIB);
  const errors: string[] = [];
  for (let key = 0; key < 30; key++) {
    await leader.set(`${key}`, "x".repeat(MIB / 2)).catch((error) => errors.push(error.message));
  }
  if (settings === CACHE) expect(errors).toEqual([]);
  else expect(errors[0]).toContain("(of another strict member)");
  const keysOf = async (node: Node) =>
    String(await node.execute(["KEYS", "*"], { as: "text" }))
      .split(",")
      .sort()
      .join();
  await expect.poll(() => leader.execute(["DBSIZE"])).toBeLessThanOrEqual(16);
  // The leader may still be evicting between the two reads.
  await expect.poll(async () => (await keysOf(follower)) === (await keysOf(leader))).toBe(true);
  // The log in memory takes at most half of what the container has for it.
  const { group } = follower.served.dispatcher.strict!;
  await expect.poll(() => group.log!.bytes).toBeLessThan(5 * MIB);
});

it("slow subscribers are disconnected before their messages fill the container", async () => {
  const { node, warn, leaveFree } = await start({}, { mebibytes: 1024 });
  const [slow, fast] = ["slow", "fast"].map((channel) => {
    const socket = connect(node.address!.port, "127.0.0.1").on("error", () => {});
    onTestFinished(() => void socket.destroy());
    socket.write(`SUBSCRIBE ${channel} all\r\n`);
    return socket;
  });
  slow!.pause();
  fast!.resume();
  await expect.poll(() => node.execute(["PUBLISH", "all", ""])).toBe(2);
  // This is less than --subscriber-limit, and far less than the budget of all clients.
  const message = "x".repeat(MIB);
  for (let count = 0; count < 28; count++) await node.execute(["PUBLISH", "slow", message]);
  expect(await node.execute(["PUBLISH", "all", ""])).toBe(2);
  leaveFree(40 * MIB);
  const { containerLimit } = node.served.node.store;
  await expect.poll(() => containerLimit!.pushBytes).toBe(12 * MIB);
  await expect.poll(() => node.execute(["PUBLISH", "all", ""])).toBe(1);
  expect(String(warn.mock.calls)).toContain("the free memory of the container for the messages");
  expect(await node.execute(["PUBLISH", "fast", ""])).toBe(1);
});

it("status shows the size that the container holds, if that is below --maxmemory", async () => {
  const { node } = await start({ maxMemoryBytes: 200 * MIB });
  const lines = String(await node.execute(["INFO", "all"], { as: "text" })).split("\r\n");
  const info = new Map(lines.map((line) => line.split(":") as [string, string]));
  expect(memoryText(info)).toMatch(/ of 21\.8\dM$/);
});
