/** Tests offline pages across crashes and lost data, and at the memory limits. */
import { cpSync, readdirSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { putImage } from "../../../src/store/changes/key-image.ts";
import { Harness } from "../../unit/store/harness.ts";
import { startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";
import { newFolder, writeAcross } from "./crashes.ts";
import { Connection, Device, errorOf } from "./device.ts";

async function start(options: CreateNodeOptions = {}) {
  const node = await createNode({ ...options, listen: { host: "127.0.0.1", port: 0 } });
  onTestFinished(() => node.close());
  return node;
}

it("runs each write once across crashes, also after the log has been compacted", async () => {
  const folder = newFolder();
  const options = { flags: ["--data", folder, "--disk-reserve", "64kb"] };
  let node = await startNode(options);
  const device = new Device("key:");
  await device.connect(node);
  const fields = Array.from({ length: 1000 }, (_, at) => at);
  await device.connection.pipeline([
    ["HSET", "key:hash", ...fields],
    ["SADD", "key:set", ...fields],
  ]);
  await device.until(() => device.keys.size === 2);
  device.received.length = 0;
  for (const compacts of [false, true]) {
    await writeAcross(device, async () => {
      if (compacts) {
        await (await Connection.open(node)).send("BGREWRITEAOF");
        await until(() => !readdirSync(folder).includes("changes-00000002"));
      }
      await node.stop("SIGKILL");
      node = await startNode(options);
      return node;
    });
  }
  // The digests of unchanged keys do not depend on the process.
  expect(new Set(device.received)).toEqual(new Set(["key:n"]));
});

it("notices a server that has lost its data, or was restored from a backup", async () => {
  const [data, backup] = [newFolder(), newFolder()];
  const options = { diskReserve: 65_536 };
  const device = new Device("key:");
  for (const number of [1, 2]) {
    if (number === 2) cpSync(data, backup, { recursive: true });
    const node = await start({ ...options, data });
    await device.connect(node.address);
    await device.write(number, ["INCR", "key:n"]);
    await device.until(() => device.confirmed === number);
    await node.close();
  }
  const restored = await start({ ...options, data: backup });
  expect(await device.connect(restored.address)).toMatch(/^NODEVICE the server has lost data/);
  expect(errorOf(await device.write(3, ["INCR", "key:n"]))).toMatch(/^NODEVICE/);
  expect(await device.connect((await start()).address)).toMatch(/^NODEVICE .* no record/);
  expect(errorOf(await device.write(3, ["INCR", "key:n"]))).toMatch(/^NODEVICE/);
  expect(await device.connection.send("DBSIZE")).toBe(0);
});

it("sends evictions, and evicts no device", async () => {
  const { address } = await start({ maxMemoryBytes: 2 << 20, maxMemoryPolicy: "allkeys-random" });
  const device = new Device("key:");
  await device.connect(address);
  await device.write(1, [
    "MSET",
    ...Array.from({ length: 50 }, (_, at) => [`key:${at}`, 1]).flat(),
  ]);
  await device.until(() => device.keys.size === 50);
  const value = "x".repeat(20_000);
  await device.connection.pipeline(Array.from({ length: 300 }, (_, at) => ["SET", at, value]));
  const left = (await device.connection.send("KEYS", "key:*")) as string[];
  expect(left.length).toBeLessThan(50);
  await device.until(() => device.keys.size === left.length);
  expect([...device.keys.keys()].sort()).toEqual(left.sort());
  expect(await device.write(1, ["INCR", "key:n"])).toBeNull();
});

it("sends a collection that is larger than the free memory below the ceiling", async () => {
  const { address } = await start({ ceilingBytes: 16 << 20 });
  const filler = await Connection.open(address);
  const item = "x".repeat(50_000);
  while (errorOf(await filler.send("RPUSH", "key:list", item)) === undefined);
  const length = (await filler.send("LLEN", "key:list")) as number;
  const device = new Device("key:");
  expect(await device.connect(address)).toBeUndefined();
  const copy = new Harness();
  const { image } = device.keys.get("key:list")!;
  putImage(copy.store, copy.database, fromLatin1("key:list"), fromLatin1(image));
  expect([copy.run("LLEN", "key:list"), copy.run("LINDEX", "key:list", -1)]).toEqual([
    length,
    item,
  ]);
  expect(errorOf(await device.write(1, ["RPUSH", "key:list", item]))).toMatch(/^OOM/);
  expect(await device.write(1, ["DEL", "key:list"])).toEqual([1]);
});

it("sends nothing of a long script before it has ended", async () => {
  const { address } = await start({ busyReplyMs: 1 });
  const device = new Device("key:");
  await device.connect(address);
  const script =
    "redis.call('SET', 'key:a', 1) for _ = 1, 2e7 do end redis.call('SET', 'key:b', 1)";
  const other = await Connection.open(address);
  await other.send("SET", "key:a", 0);
  let hasEnded = false;
  const running = other.send("EVAL", script, 0).then(() => (hasEnded = true));
  await until(async () => hasEnded || errorOf(await device.connection.send("PING")) !== undefined);
  await device.commit();
  expect([device.text("key:a"), device.text("key:b")]).toEqual(["1", "1"]);
  await running;
});

it("ends the pushes of a strict member that has lost the majority", async () => {
  const nodes = await startNodes(3, { strict: "all" });
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  const device = new Device("key:");
  await until(async () => (await device.connect(nodes[0]!.address)) === undefined);
  await Promise.all(nodes.slice(1).map((node) => node.close()));
  await expect(device.commit()).rejects.toThrow(/^LOADING CLUSTERDOWN .*no majority/);
  expect(device.kinds.at(-1)).toBe("resync");
});
