// Instances that share a directory as their home. Most tests wait for a lease or a timeout, so they
// run concurrently.
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { describe, it } from "vitest";
import { ioredisOptions } from "../../../src/adapters/node-adapters.ts";
import { loadPackage } from "../adapters/nodes.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { FREE, healthOf, SECRET, Site, statsOf, statusAt, TEXT } from "./nodes.ts";

const main = fileURLToPath(new URL("instance-application.mjs", import.meta.url));
const env = { RINGLET_CLUSTER_SECRET: SECRET };
const EVERYSEC = { bucketSync: "everysec" } as const;
const OTHER_SECRET = "the secret of somebody else";

const serve = (site: Site, flags: string[] = []) =>
  site.serve(["--dyn-listen", FREE, ...flags], { env });
const application = (site: Site, shutdown: string) =>
  site.spawn([site.url, SECRET, shutdown], { main });
const lastCount = (output: string) => Math.max(...output.match(/^\d+$/gm)!.map(Number));

async function ready(site: Site, ...options: Parameters<Site["instance"]>) {
  const instance = await site.instance(...options);
  await instance.ready();
  return instance;
}

describe.concurrent("instances with a home", () => {
  it("elect one owner, lose nothing when all stop, and start from nothing", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const all = [1, 2, 3].map(() => application(site, "finish"));
    for (const one of all) await one.find(/^\d+$/m);
    const roles = all.map(({ stdout }) => stdout.split("\n")[0]);
    expect(roles.sort()).toEqual(["owner", "standby", "standby"]);
    for (const one of all) one.process.kill("SIGTERM");
    const endings = await Promise.all(all.map(({ ended }) => ended));
    for (const { code, stderr } of endings) {
      expect(stderr).toMatch(/^Ringlet: .* is the home of the data/);
      expect(code, stderr).toBe(0);
    }
    const count = lastCount(endings.map(({ stdout }) => stdout).join(""));
    expect(await (await ready(site)).get("count", TEXT)).toBe(String(count));
    for (const name of readdirSync(site.path("my bucket/log"))) {
      expect(readFileSync(site.path(`my bucket/log/${name}`), "latin1")).not.toContain(SECRET);
    }
  });

  it("move their clients to a successor when the owner stops", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const { Queue, Worker } = loadPackage(context, "bullmq");
    const owner = serve(site);
    await owner.find(/home in a bucket \(owner\)/);
    const ask = readFileSync(site.path("my bucket/ask"));
    const lines: string[] = [];
    const [port] = await freePorts(1);
    const dynListen = `127.0.0.1:${port}`;
    const older = await ready(site, { listen: FREE, statsListen: FREE, dynListen }, lines);
    const newer = await ready(site);
    expect(await older.health()).toMatchObject({ status: "healthy", standbys: 2 });
    expect(await statsOf(older.statsAddress!, "/metrics")).toContain('role{role="standby"} 1');
    const { stdout } = await runInProcess(["status", "--instance", dynListen], { env });
    expect(stdout).toMatch(/^Healthy: the owner at \S+ is up, and has 2 standbys.*Home /s);

    const errors: unknown[] = [];
    const jobs: number[] = [];
    const connection = ioredisOptions(older);
    const queue = new Queue("numbers", { connection });
    const worker = new Worker("numbers", async ({ data }) => void jobs.push(data), { connection });
    for (const each of [queue, worker]) each.on("error", (error: unknown) => errors.push(error));
    const [blocked, subscriber] = [
      site.client(older.address.port),
      site.client(older.address.port),
    ];
    const popped = blocked.blpop("list", 0);
    const messages: number[] = [];
    await subscriber.on("message", (_, text) => messages.push(Number(text))).subscribe("news");
    const sent: number[] = [];
    let isDone = false;
    const writing = (async () => {
      for (; !isDone; await sleep(20)) {
        const count = await newer.execute(["INCR", "count"]);
        await newer.execute(["PUBLISH", "news", count]);
        await queue.add("number", count);
        sent.push(count);
      }
    })();
    await until(() => jobs.length > 2);
    expect(readFileSync(site.path("my bucket/ask"))).toEqual(ask);
    owner.process.kill("SIGTERM");
    expect((await owner.ended).code).toBe(0);
    const before = sent.length;
    await Promise.race([writing, until(() => sent.length > before + 3)]);
    isDone = true;
    await writing;

    expect([older.status().role, newer.status().role]).toEqual(["standby", "owner"]);
    expect(sent).toEqual(sent.map((_, i) => i + 1));
    await expect.poll(() => jobs).toEqual(sent);
    await expect.poll(() => messages).toEqual(sent);
    await newer.execute(["RPUSH", "list", "element"]);
    expect(await popped).toEqual(["list", "element"]);
    await worker.close();
    await queue.close();
    expect(errors).toEqual([]);
  });

  it("replace a killed owner, which a synchronous standby had made synchronous", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const owner = serve(site, ["--bucket-sync", "everysec"]);
    await owner.port();
    const standby = await ready(site, { strict: "all", statsListen: FREE });
    expect(await standby.execute(["INFO", "persistence"], TEXT)).toContain("bucket_sync:always");
    for (let i = 0; i < 10; i++) await standby.execute(["INCR", "count"]);
    owner.process.kill("SIGKILL");
    await until(() => standby.status().reason?.includes(`(pid ${owner.process.pid})`) === true);
    expect(await healthOf(standby)).toMatch(/^Unavailable: the instance has no owner/);
    const metrics = await statsOf(standby.statsAddress!, "/metrics");
    expect(metrics).toMatch(/role\{role="owner"\} 0.*ringlet_instance_ready 0/s);
    expect(await standby.execute(["INCR", "count"])).toBe(11);
    expect(await statsOf(standby.statsAddress!, "/readyz")).toBe("200 ready (owner)\n");
    expect(await statsOf(standby.statsAddress!, "/metrics")).toContain("ringlet_bucket_healthy 1");
  });

  it("replace a frozen owner, which serves nothing stale and becomes a standby", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const frozen = serve(site);
    const [reader, writer] = [await frozen.client(), await frozen.client()];
    const standby = await ready(site);
    await writer.set("key", "old");
    await reader.call("WAITAOF", 1, 0, 0);
    expect(await standby.get("key", TEXT)).toBe("old");
    frozen.process.kill("SIGSTOP");
    const late = [reader.get("key"), writer.set("key", "late")].map((one) =>
      one.catch(() => "closed"),
    );
    // The standby's client has its own link to the owner, which can outlast the one for the role.
    await expect(standby.set("key", "late")).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN" });
    await until(() => standby.status().role === "waiting");
    expect(await standby.execute(["GETSET", "key", "new"], TEXT)).toBe("old");
    frozen.process.kill("SIGCONT");
    expect(await Promise.all(late)).toEqual(["closed", "closed"]);
    await frozen.find(/This instance is a standby/);
    const again = await frozen.client();
    expect(await again.get("key")).toBe("new");
    await standby.close();
    expect(await again.get("key")).toBe("new");
  });

  it("move their idle clients away from an owner that has lost the bucket", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const CUT_OFF = site.path("cut off");
    const NODE_OPTIONS = `--import=${new URL("cut-off.mjs", import.meta.url)}`;
    await site.serve(["--dyn-listen", FREE], { env: { ...env, CUT_OFF, NODE_OPTIONS } }).port();
    const standbys = [await ready(site, { listen: FREE }), await ready(site, { listen: FREE })];
    const clients = standbys.map(({ address }) => site.client(address.port));
    const subscribers = standbys.map(({ address }) => site.client(address.port));
    const messages: string[] = [];
    for (const client of clients) await client.ping();
    for (const one of subscribers) {
      await one.on("message", (_, text) => messages.push(text)).subscribe("news");
    }

    // The former owner keeps running, and never learns that it has been replaced.
    writeFileSync(CUT_OFF, "");
    const roles = () => standbys.map((one) => one.status().role).sort();
    // The lease expires after 10 s, and the takeover needs another 11 s.
    await until(() => roles().join() !== "standby,standby");
    await until(() => roles().join() === "owner,standby");
    const fresh = site.client(standbys[0]!.address.port);
    await until(async () => (await fresh.pubsub("NUMSUB", "news"))[1] === 2);
    for (const client of clients) expect(await client.publish("news", "hello")).toBe(2);
    await until(() => messages.length === 4);
  });

  it("never let another secret take over, until a standalone node has run", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const first = await site.node();
    await first.set("key", "value");
    await first.close();
    const owner = serve(site);
    await owner.port();
    const lines: string[] = [];
    // close() waits only 1 s for its last upload, whose temporary file can outlast it.
    const objects = () =>
      readdirSync(site.path("my bucket"), { recursive: true, encoding: "utf8" }).filter(
        (name) => !name.startsWith(".tmp"),
      );
    // A process that competed for the bucket would ask or start at once.
    const startWrong = async () => {
      const before = objects();
      const wrong = await site.instance({ secret: OTHER_SECRET, bucketTakeover: true }, lines);
      // The start resolves after 3 s, even if the instance has not read the bucket by then.
      await until(() => wrong.status().reason?.includes("secret differs") === true);
      await expect(wrong.ready({ timeoutMs: 700 })).rejects.toThrow(/secret differs .* To change/);
      expect(objects()).toEqual(before);
      return wrong;
    };
    await (await startWrong()).close();
    expect(lines.join()).toContain("its secret differs");
    owner.process.kill("SIGKILL");
    await owner.ended;
    await (await startWrong()).close();
    await (await ready(site)).close();
    const wrong = await startWrong();

    await (await site.node({}, lines)).close();
    expect(lines.join()).toContain("accepts any secret afterwards");
    expect(await wrong.get("key", TEXT)).toBe("value");
  });

  it("send nothing to an impostor, and leave a live owner alone", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const [port] = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    const other = { bucket: site.urlOf("other"), secret: OTHER_SECRET, dynListen: address };
    const impostor = await ready(site, other);
    const owner = await ready(site, { dynAdvertise: address });
    const lines: string[] = [];
    const laptop = await site.instance({}, lines);
    const written = laptop.set("private", "value");
    await until(
      () => lines.join().includes("is in use by"),
      () => lines.join(),
    );
    const reason = `(pid ${process.pid}) at ${address}, which this instance cannot use (the process there has not proved the secret)`;
    expect(laptop.status()).toMatchObject({
      role: "waiting",
      reason: expect.stringContaining(reason),
    });
    await expect(laptop.ready({ timeoutMs: 12_000 })).rejects.toMatchObject({ code: "NOT_READY" });
    expect(await impostor.execute(["DBSIZE"])).toBe(0);
    expect(await owner.execute(["DBSIZE"])).toBe(0);
    await owner.close();
    await written;
  });

  it("do not forward from a copy of the bucket to the owner of the original", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const production = await ready(site);
    cpSync(site.path("my bucket/log"), site.path("copy/log"), { recursive: true });
    const staging = await ready(site, { bucket: site.urlOf("copy") });
    await staging.set("key", "value");
    expect(await production.execute(["DBSIZE"])).toBe(0);
  });

  it("take over from a standalone node with bucketTakeover", async (context) => {
    const site = new Site(context);
    await (await site.node(EVERYSEC)).set("key", "value");
    const instance = await site.instance({ bucketTakeover: true });
    context.expect(await instance.get("key", TEXT)).toBe("value");
  });

  it("report a failing bucket, recover, and report a stop without it", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const ports = { ...EVERYSEC, listen: FREE, statsListen: FREE, requirepass: "password" };
    const owner = await ready(site, ports);
    const standby = await ready(site, ports);
    // With a change from the start still pending, the owner would be ready before it accepts writes.
    await owner.execute(["SAVE"]);
    const reconnect = site.cutOff();
    await until(async () => /^Degraded: the owner .* cannot reach/.test(await healthOf(standby)));
    await until(() => !owner.status().isReady && !standby.status().isReady);
    expect(await healthOf(standby)).toMatch(/^Unavailable/);
    for (const report of await Promise.all(
      [owner, standby].map((one) =>
        statusAt("--node", one.address, { RINGLET_PASSWORD: "password" }),
      ),
    )) {
      expect(report).toMatch(/^2 .*reaches no owner.* (the|its) bucket/);
    }
    expect(await statusAt("--stats", owner.statsAddress!)).toMatch(/^0 Unavailable.* bucket/);
    expect(await statusAt("--stats", standby.statsAddress!)).toMatch(/not ready: .* bucket/);
    reconnect();
    await standby.ready();
    await standby.set("key", "value");
    await standby.close();

    site.cutOff();
    await owner.set("key", "other");
    await expect(owner.close({ timeoutMs: 300 })).rejects.toMatchObject({ code: "BUCKET_UNSAVED" });
  });

  it("lose nothing if the owner is killed during a slow shutdown", async (context) => {
    const site = new Site(context);
    const owner = application(site, "hang");
    await owner.find(/^\d+$/m);
    owner.process.kill("SIGTERM");
    await owner.find(/uploads each write before its reply/);
    const count = lastCount(owner.stdout);
    await until(() => lastCount(owner.stdout) > count + 3);
    owner.process.kill("SIGKILL");
    const { stdout } = await owner.ended;
    const stored = Number(await (await ready(site)).get("count", TEXT));
    context.expect(stored).toBeGreaterThanOrEqual(lastCount(stdout));
  });

  it("release the bucket on a SIGTERM that the application does not handle", async (context) => {
    const site = new Site(context);
    const owner = application(site, "none");
    await owner.find(/^3$/m);
    owner.process.kill("SIGTERM");
    const { signal, stdout } = await owner.ended;
    const stored = Number(await (await ready(site)).get("count", TEXT));
    context.expect(stored).toBeGreaterThanOrEqual(lastCount(stdout));
    context.expect(signal).toBe("SIGTERM");
  });
});
