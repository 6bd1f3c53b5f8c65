// A home whose writers are replaced, killed or cut off from the bucket. The tests mostly wait for
// leases to expire, so they run concurrently.
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Redis } from "ioredis";
import { describe, it } from "vitest";
import { WebSocket } from "ws";
import { ioredisOptions } from "../../../src/adapters/node-adapters.ts";
import { DATA_RIGHTS, inBun, inDeno } from "../../long/package/runtimes.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { FaultyProxy } from "./faulty-proxy.ts";
import { FREE, healthOf, PACKAGE, SECRET, Site, statsOf, statusAt, TEXT } from "./nodes.ts";
import { CREDENTIALS, ENVIRONMENT, sharedS3Server } from "./s3-servers.ts";

const serverOf = sharedS3Server("minio");
const EVERYSEC = ["--bucket-sync", "everysec"];
const main = fileURLToPath(new URL("application.mjs", import.meta.url));

describe.concurrent("a home", () => {
  it.for(["ringlet serve", "ringlet serve with a secret", "createNode", "joinCluster"])(
    "loses no acknowledged write in a crash with the defaults of %s",
    async (way, context) => {
      const site = new Site(context);
      const isShared = /secret|joinCluster/.test(way);
      const options = {
        bucket: site.url,
        listen: FREE,
        ...(isShared && { secret: SECRET, dynListen: FREE }),
      };
      const program = `const node = await (await import("${PACKAGE}")).${way}(${JSON.stringify(options)});
        await node.ready();
        console.log("ready on", node.url);`;
      const env = isShared ? { RINGLET_CLUSTER_SECRET: SECRET } : {};
      const writer = way.startsWith("ringlet")
        ? site.serve(isShared ? ["--dyn-listen", FREE] : [], { env })
        : site.spawn([program], { nodeFlags: ["--input-type=module"], main: "--eval" });
      const client = site.client(Number((await writer.find(/ready on \S+:(\d+)/))[1]));
      const jobs = Array.from({ length: 20 }, (_, index) => `job ${index}`);
      for (const job of jobs) await client.rpush("jobs", job);
      writer.process.kill("SIGKILL");
      const successor = await (isShared ? site.instance() : site.node());
      context.expect(await successor.execute(["LRANGE", "jobs", 0, -1], TEXT)).toEqual(jobs);
    },
  );

  it("is handed to a new deployment, and taken back when that crashes", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const address = `127.0.0.1:${await freePorts(1)}`;
    const old = await site.node({
      bucketSync: "everysec",
      listen: address,
      statsListen: FREE,
      webListen: FREE,
    });
    const adapter = site.keep(new Redis({ ...ioredisOptions(old), maxRetriesPerRequest: null }));
    const news = old.subscribe("news");
    await news.ready;
    await old.execute(["CONFIG", "SET", "maxclients", "77"]);
    let acknowledged = 0;
    const writing = (async () => {
      for (; ; await sleep(5)) acknowledged = await old.execute(["INCR", "visits"]);
    })().catch((error) => error.code);

    // The new process needs the old one's port.
    const listen = ["--listen", address];
    const next = site.serve([...listen, "--bucket-takeover", "yes"]);
    const client = await next.client();
    expect(await writing).toMatch(/^(CLOSED|NOT_READY)$/);
    expect(await client.incr("visits")).toBe(acknowledged + 1);
    const writer = `(pid ${next.process.pid})`;
    await until(async () => (await healthOf(old)).includes(writer));
    expect(await statsOf(old.statsAddress!, "/readyz")).toMatch(/^503 Unavailable: .* waiting for/);
    expect(await statsOf(old.statsAddress!, "/healthz")).toMatch(/^200/);
    await expect(old.get("visits")).rejects.toMatchObject({ code: "NOT_READY" });
    const waited = adapter.get("visits");

    next.process.kill("SIGKILL");
    await old.ready();
    const visits = String(acknowledged + 1);
    expect(await old.get("visits", TEXT)).toBe(visits);
    expect(await waited).toBe(visits);
    const again = site.client(old.address.port);
    expect(await again.config("GET", "maxclients")).toEqual(["maxclients", "77"]);
    expect(await statsOf(old.webAddress!, "/get/visits")).toContain(visits);
    expect(await statsOf(old.statsAddress!, "/readyz")).toMatch(/^200/);
    await until(async () => (await again.publish("news", "back")) === 1);
    expect((await news[Symbol.asyncIterator]().next()).value.channel).toBe("news");
  });

  it("serves nothing stale when its frozen writer wakes", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const frozen = site.serve();
    const client = await frozen.client();
    await client.set("key", "old");
    await client.call("WAITAOF", 1, 0, 0);
    frozen.process.kill("SIGSTOP");
    const stale = client.get("key").catch(() => "closed");
    const successor = await site.node();
    expect(await successor.execute(["GETSET", "key", "new"], TEXT)).toBe("old");
    frozen.process.kill("SIGCONT");
    expect(await stale).toBe("closed");
    await frozen.find(/Another process has taken over the bucket/);
    await successor.close();
    await frozen.find(/is now the writer/);
    expect(await (await frozen.client()).get("key")).toBe("new");
  });

  it.for(["always", "everysec"] as const)(
    "holds the output of every door while the bucket is down (%s)",
    async (bucketSync, context) => {
      const { expect } = context;
      const site = new Site(context);
      const doors = { listen: FREE, webListen: FREE, memcachedListen: FREE, statsListen: FREE };
      const node = await site.node({ bucketSync, ...doors });
      const [redis, subscriber] = [site.client(node.address.port), site.client(node.address.port)];
      const memcached = connect(node.memcachedAddress!.port, "127.0.0.1");
      const socket = new WebSocket(`ws://127.0.0.1:${node.webAddress!.port}`);
      const changes = node.changes({ prefix: "key" });
      await Promise.all([
        ...[redis.ping(), subscriber.subscribe("news"), changes.next()],
        ...[once(memcached, "connect"), once(socket, "open")],
      ]);
      // A change from the start that is still pending would make the node refuse writes instead.
      await node.execute(["SAVE"]);

      const reconnect = site.cutOff();
      const status = () => statsOf(node.statsAddress!, "/readyz");
      if (bucketSync === "everysec") await until(async () => /^503.* lease/.test(await status()));
      const outputs = {
        embedded: node.set("key", "value"),
        changes: changes.next(),
        messages: once(subscriber, "message"),
        resp: redis.multi().get("key").publish("news", "text").exec(),
        memcached: once(memcached.end("get key\r\n"), "data"),
        http: statsOf(node.webAddress!, "/get/key"),
        webSocket: once(socket, "message"),
      };
      socket.send(Buffer.from("*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n"));
      const arrived: string[] = [];
      for (const [name, output] of Object.entries(outputs)) output.then(() => arrived.push(name));
      await until(async () => /^(Degraded|Unavailable)/.test(await healthOf(node)));
      const addresses = [node.address, `http://127.0.0.1:${node.webAddress!.port}`];
      for (const report of await Promise.all(addresses.map((at) => statusAt("--node", at)))) {
        expect(report).toMatch(/^0 (Degraded|Unavailable): .* bucket.* Home /);
      }
      expect(arrived).toEqual([]);
      reconnect();
      await Promise.all(Object.values(outputs));
      await until(async () => /^Healthy/.test(await healthOf(node)));
    },
  );

  it("answers probes and stops on SIGTERM while it waits", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    await site.node();
    const [port] = await freePorts(1);
    const waiting = site.serve(["--stats-listen", `127.0.0.1:${port}`]);
    await waiting.find(/is in use by .*--bucket-takeover/);
    expect(await statsOf({ port }, "/healthz")).toMatch(/^200/);
    expect(await statsOf({ port }, "/metrics")).toContain('{role="home",state="waiting"} 1');
    const { stderr } = await runInProcess(["status", "--stats", `127.0.0.1:${port}`]);
    expect(stderr).toContain(`(pid ${process.pid})`);
    waiting.process.kill("SIGTERM");
    expect(await waiting.ended).toMatchObject({ code: 0, stdout: "" });
  });

  it("stops cleanly on SIGTERM after a new deployment has taken its bucket", async (context) => {
    const site = new Site(context);
    const old = site.serve([]);
    await old.client();
    await site.node({ bucketTakeover: true });
    old.process.kill("SIGTERM");
    context.expect(await old.ended).toMatchObject({ code: 0 });
  });

  it("reports a stop without the last writes", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const server = site.serve([...EVERYSEC, "--leave-timeout-ms", "300"]);
    const client = await server.client();
    site.cutOff();
    await client.set("key", "value");
    server.process.kill("SIGTERM");
    expect(await server.ended).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("may lack its last writes"),
    });

    const other = new Site(context);
    const node = await other.node({ bucketSync: "everysec", leaveTimeoutMs: 300 });
    other.cutOff();
    await node.set("key", "value");
    await expect(node.close()).rejects.toMatchObject({ code: "BUCKET_UNSAVED" });
  });

  it.for(["Node.js", "Deno", "Bun"])(
    "is released on a SIGTERM that the application does not handle, in %s",
    async (name, context) => {
      const { expect } = context;
      const site = new Site(context);
      const runtime =
        name === "Deno"
          ? inDeno(context, site.folder, DATA_RIGHTS)
          : name === "Bun"
            ? inBun(context)
            : {};
      const app = site.spawn([site.url, "run"], { main, ...runtime });
      await app.find(/ready/);
      app.process.kill("SIGTERM");
      const { code, signal, stderr } = await app.ended;
      expect(signal ?? code).toBe(name === "Deno" ? 143 : "SIGTERM");
      expect(stderr).toMatch(
        /^Ringlet: .* is the home of the data.*\n.* 7 days.*\n.* new home.*\n$/,
      );
      const lines: string[] = [];
      const next = await site.node({ bucketSync: "everysec" }, lines);
      expect(await next.get("last", TEXT)).toBe("write");
      expect(lines).toEqual([
        expect.stringContaining("is the home"),
        expect.stringMatching(/^Loaded/),
      ]);
    },
  );

  it("warns if the application exits without close()", async (context) => {
    const site = new Site(context);
    const { stderr } = await site.spawn([site.url, "exit"], { main }).ended;
    context.expect(stderr).toMatch(/exiting without releasing .* last writes may be lost/);
  });

  it("refuses writes while S3 rejects uploads, and loses none to a crash", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const server = await serverOf(context);
    const serve = async (flags: string[], proxy: FaultyProxy) => {
      const bucket = ["--bucket", await server.freshBucket(proxy.endpoint), ...flags];
      return { bucket, first: site.serve(bucket, { env: ENVIRONMENT }) };
    };
    const refusing = async () => {
      const proxy = await FaultyProxy.start(context, server);
      const { first } = await serve(EVERYSEC, proxy);
      const client = await first.client();
      proxy.choose = (method) => (method === "PUT" ? "fail" : undefined);
      await client.set("key", "value");
      await first.find(/rejects writes/);
      await expect(client.set("key", "other")).rejects.toThrow(/^MISCONF the bucket s3:/);
      expect(await client.get("key")).toBe("value");
      const { stdout } = await runInProcess([
        "status",
        "--node",
        `127.0.0.1:${await first.port()}`,
      ]);
      expect(stdout).toMatch(/^Degraded: .*its\s+bucket.*Home .*State refusing-writes/s);
      proxy.choose = undefined;
      await first.find(/works again/);
      await client.set("key", "other");
      expect(first.stderr + (await client.info())).not.toContain(CREDENTIALS.secretAccessKey);
    };
    const crashing = async () => {
      const proxy = await FaultyProxy.start(context, server);
      const { bucket, first } = await serve([], proxy);
      const client = await first.client();
      proxy.maxDelayMs = 100;
      proxy.faults = { delay: 0.1, dropRequest: 0.05, dropReply: 0.1, fail: 0.05, failAfter: 0.1 };
      for (let count = 1; count <= 20; count++) expect(await client.incr("count")).toBe(count);
      first.process.kill("SIGKILL");
      proxy.faults = {};
      const wrong = site.serve(bucket, { env: { ...ENVIRONMENT, AWS_SECRET_ACCESS_KEY: "wrong" } });
      expect(await wrong.ended).toMatchObject({
        code: 2,
        stderr: expect.stringContaining("AWS_SECRET_ACCESS_KEY"),
      });
      const second = await site.serve(bucket, { env: ENVIRONMENT }).client();
      expect(await second.get("count")).toBe("20");
      expect(proxy.injected).toBeGreaterThan(0);
    };
    await Promise.all([refusing(), crashing()]);
  });
});
