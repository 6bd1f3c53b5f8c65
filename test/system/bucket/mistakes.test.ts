// Starts with a forgotten option, an unset variable or an old copy of the data directory.
import { cpSync, readdirSync } from "node:fs";
import { describe, it } from "vitest";
import type { CreateNodeOptions, Node } from "../../../src/runtime/node/exports.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { FREE, healthOf, Site, TEXT } from "./nodes.ts";

const untilHealth = (node: Node, pattern: RegExp) =>
  until(async () => pattern.test(await healthOf(node)));

describe.concurrent("a start", () => {
  it("logs the loaded keys, a changed retention and a changed bucketSync", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const logOf = async (options: CreateNodeOptions) => {
      const lines: string[] = [];
      const node = await site.node(options, lines);
      await node.execute(["MSET", "a", 1, "b", 2]);
      await node.close();
      return lines.join("\n");
    };
    const first = await logOf({ bucketRetentionDays: 90 });
    expect(first).toContain("Created a new home");
    const forgetful = await logOf({ bucketSync: "everysec" });
    expect(forgetful).toMatch(/last written with bucketSync always.*Loaded 2 keys/s);
    expect(forgetful).not.toMatch(/retention|Created/);
    const shorter = await logOf({ bucketRetentionDays: 7 });
    expect(shorter).toContain("retention changes from 90 days to 7 days");
    expect(shorter).toMatch(/last written with bucketSync everysec.*more requests/);
    expect(first + (await logOf({}))).not.toContain("bucketSync");
  });

  it("as a standby warns of a weaker bucketSync than the owner's", async (context) => {
    const [site, lines] = [new Site(context), [] as string[]];
    await (await site.instance()).ready();
    await (await site.instance({ bucketSync: "everysec" }, lines)).ready();
    await until(() => lines.join().includes("last written with bucketSync always"));
  });

  it("on a restored prefix keeps the retention of the source", async (context) => {
    const site = new Site(context);
    const bucket = site.urlOf("restored");
    await (await site.node({ bucketRetentionDays: 90 })).close();
    await runInProcess(["bucket", "restore", site.url, "--to", bucket]);
    await (await site.node({ bucket })).close();
    const { stdout } = await runInProcess(["bucket", "status", bucket]);
    context.expect(stdout).toMatch(/^Retention +90 days$/m);
  });

  it("with an empty URL warns that it has no backup, and does not start as a home", async (context) => {
    const [site, lines] = [new Site(context), [] as string[]];
    for (const [at, bucket] of ["", undefined, site.url].entries()) {
      await site.node({ bucket, data: site.path(`data${at}`) }, lines);
    }
    const shared = { data: site.path("data"), secret: undefined, dynListen: undefined };
    await site.instance({ ...shared, bucket: "" }, lines);
    const effects = lines.join().match(/(?<=no bucket is used, and the data is )[^.]*/g);
    context.expect(effects).toEqual(Array(3).fill("not backed up"));
    const home = await runInProcess(["serve", "--listen", FREE], { env: { RINGLET_BUCKET: "" } });
    context.expect(home.stderr).toContain("RINGLET_BUCKET) is empty");
  });
});

describe.concurrent.for([{}, { strict: "all" }] as const)("a backup with %o", (options) => {
  it("is not replaced from an old copy of the data directory", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const start = (name: string, bucket = site.url) =>
      site.node({ ...options, bucket, data: site.path(name) });
    const run = async (name: string, ...command: [string, ...string[]]) => {
      const node = await start(name);
      await untilHealth(node, /^Healthy/);
      await node.execute(command);
      await node.close();
    };
    await run("old", "MSET", "kept", "1", "deleted", "2");
    cpSync(site.path("old"), site.path("moved"), { recursive: true });
    // A run without writes does not make the copy old.
    await run("old", "GET", "kept");
    await run("moved", "DEL", "deleted");

    const records = readdirSync(site.path("my bucket/log"));
    // Neither its own writes nor a restart make the old directory look current.
    for (const value of ["first", "second"]) {
      const old = await start("old");
      await untilHealth(old, /^Degraded: .*never had.*bucket restore.*new prefix/);
      for (let i = 0; i < 10; i++) await old.set("own", value);
      expect(await old.get("deleted", TEXT)).toBe("2");
      await old.close();
    }
    expect(readdirSync(site.path("my bucket/log"))).toEqual(records);
    await untilHealth(await start("old", site.urlOf("new")), /^Healthy/);
    await run("moved", "GET", "kept");
  });
});
