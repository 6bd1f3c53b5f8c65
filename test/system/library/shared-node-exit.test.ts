// A shared node lets its process exit unless the application waits for it, and loses nothing then.
import { symlinkSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, it, type TestContext } from "vitest";
import { breadth } from "../../breadth.ts";
import { DATA_RIGHTS, inBun, inDeno, requireNode } from "../../long/package/runtimes.ts";
import { FaultyProxy } from "../bucket/faulty-proxy.ts";
import { PACKAGE, Site, TEXT } from "../bucket/nodes.ts";
import { ENVIRONMENT, sharedS3Server } from "../bucket/s3-servers.ts";
import type { RunOptions } from "../helpers/harness.ts";

const MODULES = fileURLToPath(new URL("../../../node_modules", import.meta.url));
const s3Server = sharedS3Server("minio");

/** Starts a program that has `getNode` and `sleep`. `later` does not keep its process alive. */
function start(site: Site, options: object, program: string, run: RunOptions = {}) {
  const main = site.path("app.mjs");
  // Deno uses the folder node_modules only beside a package.json.
  writeFileSync(site.path("package.json"), "{}");
  symlinkSync(MODULES, site.path("node_modules"), "junction");
  const shared = JSON.stringify({ listen: false, as: "plain", ...options });
  writeFileSync(
    main,
    `import { setTimeout } from "node:timers";
    import { setTimeout as sleep } from "node:timers/promises";
    import { sharedNode } from "${PACKAGE}";
    const getNode = () => sharedNode(${shared});
    const later = (task) => setTimeout(task, 30).unref();
    ${program}`,
  );
  return site.spawn([], { ...run, main });
}

async function outcomeOf(started: ReturnType<typeof start>) {
  await started.ended;
  return { code: started.process.exitCode, stdout: started.stdout.trim(), stderr: started.stderr };
}

const RUNTIMES: Record<string, (context: TestContext, site: Site) => RunOptions> = {
  "Node.js": () => ({}),
  ...breadth(
    {},
    {
      "Node.js 20": (context: TestContext) => ({ node: requireNode(context, 20) }),
      Bun: inBun,
      Deno: (context: TestContext, site: Site) => inDeno(context, site.folder, DATA_RIGHTS),
    },
  ),
};

const STORES: Record<string, (site: Site) => object> = {
  "a directory": (site) => ({ data: site.path("data"), fsync: "no" }),
  "a home": (site) => ({ bucket: site.url }),
  "a home with everysec": (site) => ({ bucket: site.url, bucketSync: "everysec" }),
  ...breadth(
    {},
    {
      "a backup": (site: Site) => ({ data: site.path("data"), bucket: site.url }),
      "a strict database": (site: Site) => ({ data: site.path("data"), strict: true }),
      "an RDB file": (site: Site) => ({ dir: site.folder, rdbInterval: 3600 }),
    },
  ),
};

describe.concurrent.for(Object.entries(RUNTIMES))("in %s", ([, runtimeOf]) => {
  it("keeps the process alive only while the application waits", async (context) => {
    const site = new Site(context);
    const app = start(site, { notifyKeyspaceEvents: "Ex" }, WAITS, runtimeOf(context, site));
    context.expect(await outcomeOf(app)).toEqual({ code: 0, stdout: "done\nexit", stderr: "" });
  });

  it.for(Object.entries(STORES))(
    "stores the writes of beforeExit handlers in %s",
    async ([, storeOf], context) => {
      const site = new Site(context);
      const app = start(site, storeOf(site), LAST_WRITES, runtimeOf(context, site));
      context.expect(await outcomeOf(app)).toMatchObject({ code: 0, stdout: "closed" });
      const lines: string[] = [];
      const next = await site.node({ bucket: undefined, ...storeOf(site) }, lines);
      const stored = await next.execute(["LRANGE", "steps", 0, -1], TEXT);
      context.expect(stored).toEqual(["main", "at once", "round 1", "round 2", "round 3"]);
      context.expect(lines.join("\n")).not.toMatch(/has not released/);
    },
  );

  it("exits although handlers use the node or are slow in every round", async (context) => {
    const site = new Site(context);
    const program = `await getNode();
      process.on("beforeExit", async () => (await getNode()).set("last", "write"));
      const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
      process.prependListener("beforeExit", block);`;
    const data = site.path("data");
    const app = start(site, { data }, program, runtimeOf(context, site));
    context.expect(await outcomeOf(app)).toEqual({ code: 0, stdout: "", stderr: "" });
    const next = await site.node({ bucket: undefined, data });
    context.expect(await next.get("last", TEXT)).toBe("write");
  });
});

const entry = (name: string) => new URL(`${name}.js`, PACKAGE).href;

/** Each wait ends through a timer that would not fire if the node let the process exit. */
const WAITS = `
  import { Redis } from "ioredis";
  import { ioredisOptions, upstashRequester } from "${entry("adapters")}";
  import { defineCell } from "${entry("collections")}";
  process.on("beforeExit", () => console.log("exit"));
  const node = await getNode();
  await node.set("key", "value", { expiresInMs: 3_600_000 });
  await node.execute(["BLPOP", "list", 0.03]);
  await node.execute(["BLPOP", "list", 0], { timeoutMs: 30 }).catch(() => {});

  const expired = node.subscribe("__keyevent@0__:expired");
  await expired.ready;
  await node.set("brief", "value", { expiresInMs: 30 });
  for await (const _ of expired) break;

  later(() => node.set("changed", "value"));
  for await (const { kind } of node.changes({ prefix: "changed" })) if (kind === "set") break;

  const redis = new Redis(ioredisOptions(node));
  await redis.ping();
  await new Promise(later);
  redis.disconnect();
  await upstashRequester(node).request({ body: ["BLPOP", "list", 0.03] });

  const cell = await defineCell({ name: "cell", type: "number@1" }).writer(node);
  later(() => cell.set(1));
  await cell.when.is((value) => value === 1);
  const unsubscribe = cell.subscribe(() => {});
  await new Promise(later);
  unsubscribe();

  const other = await sharedNode({ listen: false }, "other");
  later(other.close);
  await other.closed;
  node.closed.catch(() => {});
  console.log("done");`;

const LAST_WRITES = `
  const push = async (step) => (await getNode()).execute(["RPUSH", "steps", step]);
  await push("main");
  let round = 0;
  process.once("beforeExit", () => push("at once"));
  process.on("beforeExit", async () => {
    if (++round > 3) return;
    await sleep(round === 1 ? 30 : 0);
    await push("round " + round);
  });
  // This timer also fires while the node closes.
  const node = await getNode();
  const tick = () => setTimeout(() => (tick(), node.served.isDraining && node.get("key"))).unref();
  tick();
  process.on("exit", () => node.served.isDraining && console.log("closed"));`;

describe.concurrent("a failed last write", () => {
  it.for([
    ["a directory", "data", "may lack the last writes"],
    ["a home with everysec", "my bucket", "may lack its last writes"],
  ])("to %s gives the exit code 1", async ([store, folder, message], context) => {
    const site = new Site(context);
    const program = `import { renameSync } from "node:fs";
      await (await getNode()).set("key", "value");
      renameSync(...${JSON.stringify([site.path(folder!), site.path("away")])});`;
    const options = STORES[store!]!(site);
    const timeout = "bucket" in options && { leaveTimeoutMs: 300 };
    const { code, stderr } = await outcomeOf(start(site, { ...options, ...timeout }, program));
    context.expect([code, stderr]).toEqual([1, context.expect.stringContaining(message!)]);
  });

  it.runIf(breadth(false, true))("to a silent S3 store ends the process too", async (context) => {
    const site = new Site(context);
    const server = await s3Server(context);
    const proxy = await FaultyProxy.start(context, server);
    const bucket = await server.freshBucket(proxy.endpoint);
    const program = `const node = await getNode();
      console.log("started");
      await sleep(500);
      await node.set("key", "value");
      await sleep(1500);`;
    const app = start(site, { bucket, bucketSync: "everysec", leaveTimeoutMs: 300 }, program, {
      env: ENVIRONMENT,
    });
    await app.find(/started/);
    proxy.faults = { blackhole: 1 };
    const { code, stderr } = await outcomeOf(app);
    context.expect([code, stderr]).toEqual([1, context.expect.stringContaining("may lack")]);
  });
});
