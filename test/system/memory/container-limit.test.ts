// Tests the limit that `ringlet serve` derives from its container, with imitated cgroup files.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { connect } from "node:net";
import v8 from "node:v8";
import { expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { watchMemory } from "../../../src/runtime/node/cgroups.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { LogMemory } from "../../../src/strict/log/log-memory.ts";
import { freePorts } from "../helpers/free-ports.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { clientOf } from "../members/machine.ts";

const MIB = 2 ** 20;
const VALUE = "x".repeat(20_000);
const REFUSED = /^OOM .* the memory limit of the container \(.*set --maxmemory, which may be 0/;

/** Replaces the files of the cgroup. `usedBytes` is its anonymous memory. */
function imitate(container: { limitBytes: number; usedBytes(): number; swap?: boolean }) {
  const { readFileSync } = fs;
  const files: Record<string, () => string> = {
    "/proc/self/cgroup": () => "0::/\n",
    "/proc/meminfo": () => `SwapTotal: ${container.swap ? 1000 : 0} kB\n`,
    "/sys/fs/cgroup/memory.max": () => `${container.limitBytes}\n`,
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

/** Starts a node in a container with 20 MiB for its tables, whose pages stay resident. */
async function start(options: object, { isCommand = true, swap = false } = {}) {
  let node: Node | undefined;
  const peaks = [0, 0];
  const usedBytes = () => {
    const { store, strict } = node?.served.dispatcher ?? {};
    for (const [at, table] of [store, strict?.store].entries()) {
      peaks[at] = Math.max(peaks[at]!, table?.kernel.heldBytes() ?? 0);
    }
    return 80 * MIB + peaks[0]! + peaks[1]!;
  };
  const container = { limitBytes: 100 * MIB, usedBytes, swap };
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
  /** Writes 30 MB in one pipeline, and returns the number of keys that were stored. */
  const fill = async () => {
    const errors = await Promise.all(
      Array.from({ length: 1500 }, (_, key) => errorOf("SET", key, VALUE)),
    );
    for (const error of errors) if (error !== "") expect(error).toMatch(REFUSED);
    return errors.filter((error) => error === "").length;
  };
  return { node: started, container, warn, errorOf, fill };
}

it.each([
  ["a standalone node", {}],
  ["a strict node", { strict: "all" }],
  ["a ring member", { cluster: { tokens: "0", listen: "127.0.0.1:0" } }],
])("%s refuses writes before its container is full", async (_, options) => {
  const { node, container, warn, errorOf, fill } = await start(options);
  const keys = await fill();
  expect(container.usedBytes()).toBeLessThan(container.limitBytes);
  expect(keys * VALUE.length).toBeGreaterThan(12 * MIB);
  expect(await node.execute(["DBSIZE"])).toBe(keys);
  expect(await node.get("0", { as: "text" })).toBe(VALUE);
  await expect.poll(() => String(warn.mock.calls)).toContain("This node is out of memory");
  expect(String(warn.mock.calls)).toContain("that its container's memory limit (100 MiB) allows");
  expect(String(warn.mock.calls)).not.toContain("It could be killed");
  expect((await node.health()).status).toBe("degraded");
  expect(await errorOf("EVAL", "return redis.call('SET', KEYS[1], 1)", 1, "k")).toMatch(REFUSED);

  // The pages of deleted keys stay resident, and are used again.
  for (let key = 0; key < 400; key++) expect(await errorOf("DEL", key)).toBe("");
  await expect.poll(() => errorOf("SET", "again", VALUE)).toBe("");
  // Those pages do not help if something else has taken the margin.
  container.limitBytes = container.usedBytes() + MIB;
  await expect.poll(() => errorOf("SET", "again", VALUE)).toMatch(REFUSED);
  container.limitBytes = 100 * MIB;
  await expect.poll(() => errorOf("SET", "again", VALUE)).toBe("");
  await fill();
  expect(container.usedBytes()).toBeLessThan(container.limitBytes);
  await node.execute(["CONFIG", "SET", "maxmemory", "0"]);
  await expect.poll(() => errorOf("SET", "again", VALUE)).toBe("");
  expect(await fill()).toBe(1500);
});

it.each([
  ["a ring database", "1", 1],
  ["a strict database", "0", 0],
])(
  "shares the limit between both tables and with memcached clients of %s, and follows a resize",
  async (_, strict, database) => {
    const { node, container, fill } = await start({ strict, memcachedListen: "127.0.0.1:0" });
    await fill();
    const setStrict = () =>
      node.execute(["SET", "key", "x".repeat(MIB)], { database }).catch(String);
    expect(await setStrict()).toContain("the memory limit of the container");
    const socket = connect(node.memcachedAddress!.port, "127.0.0.1");
    onTestFinished(() => void socket.destroy());
    socket.write(`set item 0 0 ${VALUE.length}\r\n${VALUE}\r\n`);
    expect(String(await new Promise((done) => socket.once("data", done)))).toMatch(/out of memory/);
    container.limitBytes *= 2;
    await expect.poll(setStrict).toBe("OK");
  },
);

it.each([
  ["a quarter of the container", {}, 25 * MIB],
  ["its flag", { inFlightBudget: "64mb" }, 64 * MIB],
])("takes the budget of all clients from %s", async (_, options, bytes) => {
  const client = clientOf((await start(options)).node.address!);
  expect(await client.config("GET", "in-flight-budget")).toContain(String(bytes));
});

it("holds less garbage only while the container is nearly full", async () => {
  const setFlags = vi.spyOn(v8, "setFlagsFromString");
  onTestFinished(() => setFlags.mockRestore());
  const { container, errorOf } = await start({});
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
    const { node, container, fill } = await start({ strict });
    await fill();
    // Something else takes a part of the margin.
    container.limitBytes -= MIB;
    await expect
      .poll(() => node.served.node.store.containerLimit!.container!.limitBytes)
      .toBe(99 * MIB);
    await expect.poll(() => node.served.node.store.containerLimit!.isGuarding).toBe(strict === "0");
    const { group } = node.served.dispatcher.strict!;
    const before = group.status!.applied;
    const client = clientOf(node.address!);
    await client.pipeline(Array.from({ length: 400 }, (_, key) => ["del", `${key}`])).exec();
    expect(group.status!.applied - before).toBeLessThan(40);
    expect(await client.set("again", VALUE)).toBe("OK");
    // With another table, that one remains full.
    if (strict === "all")
      await expect.poll(async () => (await node.health()).status).toBe("healthy");
  },
);

it.each([
  ["an embedded node", {}, { isCommand: false }],
  ["a container with swap", {}, { swap: true }],
  ["--maxmemory 0", { maxmemory: 0 }, {}],
  ["--memory-ceiling", { memoryCeiling: "1gb" }, {}],
])("derives no limit for %s", async (_, options, how) => {
  expect(await (await start(options, how)).fill()).toBe(1500);
});

it("a strict member warns if a snapshot no longer fits, and applies the log when it is full", async () => {
  let freeBytes = 50 * MIB;
  imitate({ limitBytes: 100 * MIB, usedBytes: () => 100 * MIB - freeBytes });
  const warn = vi.fn();
  const peers = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const [limited, other] = await Promise.all(
    peers.map(async (listen, at) => {
      const log = { ...SILENT, warn };
      const options = { listen: false, strict: "all", cluster: { listen, peers }, log } as const;
      const node = await createNode(orInMemory(options), undefined, undefined, at === 0);
      onTestFinished(() => node.close());
      await node.ready();
      return node;
    }),
  );
  const write = async (from: number) => {
    for (let key = from; key < from + 8; key++) await other!.set(`${key}`, "x".repeat(MIB));
  };
  await write(0);
  expect(await limited!.execute(["INFO"], { as: "text" })).not.toContain("memory_warning");
  freeBytes = 7 * MIB;
  await expect.poll(() => String(warn.mock.calls)).toContain("could no longer copy a snapshot");
  const shrink = vi.spyOn(LogMemory.prototype, "shrink");
  onTestFinished(() => shrink.mockRestore());
  freeBytes = 0;
  await expect.poll(() => String(warn.mock.calls)).toContain("This node is out of memory");
  await write(8);
  await expect(limited!.set("key", "1")).rejects.toThrow(REFUSED);
  expect(await limited!.execute(["DBSIZE"])).toBe(16);
  // Only the member that is short of memory discards the entries that no other member needs.
  const logBytes = ({ served }: Node) => served.dispatcher.strict!.group.log!.bytes;
  await expect.poll(() => logBytes(limited!)).toBeLessThan(2 * MIB);
  expect(logBytes(other!)).toBeGreaterThan(8 * MIB);
  expect(shrink).toHaveBeenCalled();
});

it.each([
  ["v2", { "memory.max": "1000\n", "memory.stat": "anon 10\nfile 500\nshmem 5\nsock 1\n" }, 16],
  ["v2 without swap", { "memory.max": "1000\n", "memory.swap.max": "0\n", swap: "8" }, undefined],
  [
    "v1 without swap",
    {
      "memory/memory.limit_in_bytes": "1000\n",
      "memory/memory.memsw.limit_in_bytes": "1000\n",
      "memory/memory.stat": "cache 9\nrss 1\nshmem 2\ntotal_rss 10\ntotal_shmem 5\n",
      swap: "8",
    },
    15,
  ],
])("measures a cgroup %s", (_, files: Record<string, string>, usedBytes) => {
  const read = (path: string) => {
    if (path === "/proc/self/cgroup") return "4:memory:/\n0::/\n";
    if (path === "/proc/meminfo") return `SwapTotal:  ${files.swap ?? 0} kB\n`;
    return files[path.replace("/sys/fs/cgroup/", "")] ?? "";
  };
  expect(watchMemory(read)!()).toEqual({ limitBytes: 1000, usedBytes });
});
