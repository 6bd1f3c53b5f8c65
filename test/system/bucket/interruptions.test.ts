// A home or backup whose import, restore or stop is interrupted, and the less common ways into a home.
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { loadAt } from "../../../src/bucket/restore.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { loaderOf } from "../../unit/bucket/table/archived-node.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { askMigration, FOLLOWING, startMigration, startSource } from "../migration/migration.ts";
import { Device } from "../sync/device.ts";
import { bucketAt } from "./bucket-writers.ts";
import { FaultyProxy } from "./faulty-proxy.ts";
import { FREE, healthOf, Site, TEXT } from "./nodes.ts";
import { ENVIRONMENT, sharedS3Server } from "./s3-servers.ts";

const serverOf = sharedS3Server("minio");
const CHANNEL = { entropyListen: FREE, entropyAllowPlain: true };

/** Returns the value that a key would have after a crash at this moment. */
async function stored({ url }: Site, key: string): Promise<string | undefined> {
  const loader = loaderOf(nodeRuntime);
  await loadAt(await bucketAt(url), loader);
  const { store } = loader.finish();
  const entry = store.databases[0].peek(store.place(Buffer.from(key)));
  return entry === 0 ? undefined : Buffer.from(store.databases[0].value(entry)).toString();
}

const sendTo = ({ entropyAddress }) => [
  "RINGLET",
  "SNAPSHOT",
  "SEND",
  `127.0.0.1:${entropyAddress.port}`,
];

it("acknowledges a snapshot only when the home has stored it", async (context) => {
  const site = new Site(context);
  const home = await site.node({ ...CHANNEL, bucketSync: "everysec", leaveTimeoutMs: 100 });
  const sender = await site.node({ ...CHANNEL, bucket: "" });
  // The next upload is then a second away.
  await home.set("first", "write");
  await sender.set("key", "value");
  await sender.execute(sendTo(home));
  expect(await stored(site, "key")).toBe("value");

  site.cutOff();
  await sender.set("key", "other");
  const outcome = sender.execute(sendTo(home)).catch((error) => error.message);
  await until(async () => (await home.get("key", TEXT)) === "other");
  await expect(home.close()).rejects.toMatchObject({ code: "BUCKET_UNSAVED" });
  expect(await outcome).toContain("may not have stored it");
});

it("sends no snapshot with a write that a synchronous home has not stored", async (context) => {
  const site = new Site(context);
  const home = await site.node({ ...CHANNEL, listen: FREE, bucketSync: "always" });
  const receiver = await site.node({ ...CHANNEL, bucket: "" });
  const client = site.client(home.address.port);
  await client.ping();
  const reconnect = site.cutOff();
  const [name, ...words] = sendTo(receiver);
  const replies = Promise.all([client.set("key", "value"), client.call(name, ...words)]);
  await sleep(600);
  expect(await receiver.get("key")).toBeUndefined();
  reconnect();
  await replies;
  expect(await receiver.get("key", TEXT)).toBe("value");
});

it("refuses REPLICAOF in a home, which follows Redis with ringlet migrate", async (context) => {
  const site = new Site(context);
  const redis = await startSource(context, "redis-server");
  const source = site.client(redis.port);
  await source.set("early", "value");
  const home = await site.node({ listen: FREE, bucketSync: "everysec" });
  await expect(home.execute(["REPLICAOF", "127.0.0.1", redis.port])).rejects.toThrow(
    /home is a bucket cannot be a replica.*ringlet migrate/,
  );
  await startMigration(redis, home.address).shows(FOLLOWING);
  await source.set("late", "value");
  await until(async () => (await home.get("late")) !== undefined);
  expect(await askMigration("cutover", home.address, "--force")).toContain("is complete");
  await home.close();
  expect([await stored(site, "early"), await stored(site, "late")]).toEqual(["value", "value"]);
});

it("repeats a first import that a crash has interrupted, but replaces no restore", async (context) => {
  const site = new Site(context);
  const dir = site.path("redis");
  mkdirSync(dir);
  const files = { dir, save: "", appendonly: false };
  const source = await site.node({ ...files, bucket: "" });
  await source.set("key", "value");
  await source.execute(["SAVE"]);
  await source.close();
  // Leaves the objects of a process that has died just before its release, the third record.
  const interrupt = (name: string) => {
    const later = readdirSync(site.path(`${name}/log`)).filter((slot) => Number(slot) >= 3);
    for (const object of ["ask", ...later.map((slot) => `log/${slot}`)]) {
      rmSync(site.path(`${name}/${object}`), { force: true });
    }
  };

  const restored = site.urlOf("restored");
  await runInProcess(["bucket", "restore", site.path("redis/dump.rdb"), "--to", restored]);
  interrupt("restored");
  await expect(site.node({ ...files, bucket: restored })).rejects.toThrow("run the restore again");

  await (await site.node(files)).close();
  interrupt("my bucket");
  await expect(site.node()).rejects.toThrow("an unfinished import of Redis's files");
  expect(await (await site.node(files)).get("key", TEXT)).toBe("value");
});

it("starts no node on the target of a restore that was killed while loading", async (context) => {
  const site = new Site(context);
  const server = await serverOf(context);
  const proxy = await FaultyProxy.start(context, server);
  const source = await server.freshBucket(proxy.endpoint);
  const env = ENVIRONMENT;
  const backedUp = site.serve(["--bucket", source, "--data", site.path("lost")], { env });
  await (await backedUp.client()).set("key", "value");
  backedUp.process.kill("SIGTERM");
  await backedUp.ended;

  const command = ["bucket", "restore", source, "--to", site.url];
  const restore = site.spawn(command, { env });
  proxy.choose = (_, path) => {
    if (!path.includes("/ringlet/snapshots/")) return undefined;
    restore.process.kill("SIGKILL");
    return "blackhole";
  };
  expect((await restore.ended).signal).toBe("SIGKILL");
  proxy.choose = undefined;
  await expect(site.node()).rejects.toThrow("has not finished");
  await expect(site.node({ data: site.path("data") })).rejects.toThrow("has not finished");
  expect((await runInProcess(command, { env })).code).toBe(0);
  expect(await (await site.node()).get("key", TEXT)).toBe("value");
});

it("acknowledges no write after the last upload of a backup", async (context) => {
  const site = new Site(context);
  const node = await site.node({ data: site.path("data"), listen: FREE });
  await until(async () => /^Healthy/.test(await healthOf(node)));
  const client = site.client(node.address.port);
  let acknowledged = await client.incr("count");
  const writing = (async () => {
    for (;;) acknowledged = await client.incr("count");
  })().catch(() => {});
  // The outage makes the last upload slow.
  const reconnect = site.cutOff();
  const closed = node.close();
  await sleep(50);
  reconnect();
  await Promise.all([closed, writing]);
  expect(Number(await stored(site, "count"))).toBeGreaterThanOrEqual(acknowledged);
});

it("runs each write of an offline device once, across the writers of a home", async (context) => {
  const site = new Site(context);
  const options = { listen: FREE, bucketSync: "always" } as const;
  const first = await site.node(options);
  const device = new Device("count");
  expect(await device.connect(first.address)).toBeUndefined();
  await device.write(1, ["INCR", "count"]);
  await device.until(() => device.confirmed === 1);

  // The page gets no confirmation of a write that the bucket lacks.
  const reconnect = site.cutOff();
  const written = device.write(2, ["INCR", "count"]).then(() => device.commit());
  expect(await Promise.race([written, sleep(300, "held")])).toBe("held");
  reconnect();
  await written;
  await first.close();

  const second = await site.node(options);
  expect(await device.connect(second.address)).toBeUndefined();
  await device.write(2, ["INCR", "count"]);
  await device.write(3, ["INCR", "count"]);
  await device.until(() => device.confirmed === 3);
  expect([device.text("count"), await stored(site, "count")]).toEqual(["3", "3"]);
});

it.for(["always", "everysec"])(
  "exits after a kernel trap, and uploads nothing of its transaction (%s)",
  async (mode, context) => {
    const site = new Site(context);
    const server = site.serve(["--bucket-sync", mode], {
      nodeFlags: ["--import", new URL("../traps/inject.mjs", import.meta.url).href],
      env: { TRAP_ON: "poison", TRAP_IN: "hostFind" },
    });
    const client = await server.client();
    await client.set("before", "1");
    await client.call("WAITAOF", 1, 0, 0);
    const transaction = client.multi().set("during", "1").lcs("poison", "other");
    await expect(transaction.exec()).rejects.toThrow();
    const { code, stderr } = await server.ended;
    expect([code, stderr]).toEqual([1, expect.stringContaining("KERNEL_TRAP")]);
    expect(stderr).not.toMatch(/^Node\.js v/m);
    expect([await stored(site, "before"), await stored(site, "during")]).toEqual(["1", undefined]);
  },
);
