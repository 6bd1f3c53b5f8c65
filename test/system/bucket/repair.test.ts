// Nodes of the built package whose objects are deleted or changed.
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { describe, it } from "vitest";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { FREE, healthOf, Site, statusAt, TEXT } from "./nodes.ts";

const ALWAYS = { bucketSync: "always" } as const;

function record(site: Site, at: number): string {
  const names = readdirSync(site.path("my bucket/log")).sort();
  return site.path(`my bucket/log/${names.at(at)}`);
}

const cutShort = (path: string) => writeFileSync(path, readFileSync(path).subarray(0, -1));
const untilLogged = (lines: string[], text: string) =>
  until(
    () => lines.some((line) => line.includes(text)),
    () => lines.join("\n"),
  );

async function run(site: Site, action: string, ...flags: string[]): Promise<string> {
  const { stdout, stderr } = await runInProcess(["bucket", action, site.url, ...flags]);
  return (stdout + stderr).replace(/\s+/g, " ");
}

describe.concurrent("a damaged bucket", () => {
  it("fails --verify-latest while no writer repairs it", async (context) => {
    const site = new Site(context);
    const node = await site.node(ALWAYS);
    await node.set("key", "value");
    const written = record(site, -1);
    await node.close();
    writeFileSync(written, "damaged");
    const { code, stdout } = await runInProcess(["bucket", "status", site.url, "--verify-latest"]);
    context.expect(`${code} ${stdout}`).toMatch(/^1 Damaged/);
  });

  it.for([
    ["deleted", rmSync],
    ["changed", cutShort],
  ] as const)("survives a deployment with its last record %s", async ([, damage], context) => {
    const site = new Site(context);
    const owner = await site.instance(ALWAYS);
    const standby = await site.instance(ALWAYS);
    await standby.set("key", "value");
    damage(record(site, -1));
    await owner.close();
    context.expect(await standby.get("key", TEXT)).toBe("value");
  });

  it("admits a new standby", async (context) => {
    const site = new Site(context);
    await (await site.instance(ALWAYS)).set("key", "value");
    cutShort(record(site, -1));
    context.expect(await (await site.instance(ALWAYS)).get("key", TEXT)).toBe("value");
  });

  it.for([
    ["deleted", rmSync],
    ["changed", cutShort],
  ] as const)(
    "is repaired after a verification finds its last record %s",
    async ([, damage], context) => {
      const { expect } = context;
      const site = new Site(context);
      const lines: string[] = [];
      const node = await site.node(ALWAYS, lines);
      await node.set("first", "value");
      await node.set("key", "value");
      await node.execute(["SAVE"]);
      damage(record(site, -1));
      // The writer can finish its repair before the verification lists the objects.
      expect(await run(site, "status", "--verify-latest")).toMatch(
        /^Damaged|^Latest state verified.* Damaged log.* Repaired /,
      );
      await untilLogged(lines, "has the current data again");
      const report = await run(site, "status", "--verify");
      expect(report).toMatch(
        /^Damaged.*The latest data can be restored, but.* Damaged \S+ to .*Repaired/,
      );
      expect(report).not.toMatch(/Gap|all can be loaded/);
      expect(await runInProcess(["bucket", "status", site.url, "--verify-latest"])).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/^Latest state verified/),
      });
    },
  );

  it("is repaired before a restore", async (context) => {
    const site = new Site(context);
    const node = await site.node(ALWAYS);
    await node.set("key", "value");
    await node.execute(["SAVE"]);
    rmSync(record(site, -1));
    const summary = await run(site, "restore", "--to", site.path("dump.rdb"));
    context.expect(summary).toMatch(/^Restored 1 key .*The writer is still running/);
  });

  it("is described without a writer", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const node = await site.node(ALWAYS);
    await node.set("key", "value");
    await node.close();
    rmSync(record(site, -1));
    const report = await run(site, "status", "--verify");
    expect(report).toMatch(/^Damaged.*restorable times below.*Damaged since/);
    expect(report).not.toMatch(/--verify|all can be loaded/);
    // Without the ask, the log looks like that of a writer that has crashed.
    rmSync(site.path("my bucket/ask"));
    const summary = await run(site, "restore", "--to", site.path("dump.rdb"));
    expect(summary).toMatch(/not end with a clean stop.*after the last upload at \S+Z/);
  });

  it("is repaired by BGSAVE in a home", async (context) => {
    const site = new Site(context);
    const lines: string[] = [];
    const node = await site.node(ALWAYS, lines);
    await node.set("key", "value");
    cutShort(record(site, -1));
    await node.execute(["BGSAVE"]);
    await untilLogged(lines, "has the current data again");
    context.expect(await healthOf(node)).toMatch(/^Healthy/);
  });

  it("is repaired by BGSAVE in a backup", async (context) => {
    const site = new Site(context);
    const lines: string[] = [];
    const node = await site.node({ data: site.path("data") }, lines);
    await untilLogged(lines, "The backup is up to date");
    rmSync(site.path("my bucket/manifests"), { recursive: true });
    await node.execute(["BGSAVE"]);
    await untilLogged(lines, "has the current data again");
    context.expect(readdirSync(site.path("my bucket/manifests"))).toHaveLength(1);
  });

  it("is repaired before SAVE replies", async (context) => {
    const site = new Site(context);
    const node = await site.node(ALWAYS);
    await node.set("key", "value");
    rmSync(record(site, -1));
    await node.execute(["SAVE"]);
    context.expect(readdirSync(site.path("my bucket/manifests"))).toHaveLength(1);
  });

  it("fails the stop if another home has replaced it", async (context) => {
    const { expect } = context;
    const [site, other] = [new Site(context), new Site(context)];
    const lines: string[] = [];
    const node = await site.node({ ...ALWAYS, listen: FREE, requirepass: "right" }, lines);
    await node.set("key", "value");
    await (await other.node()).close();
    const names = readdirSync(other.path("my bucket/log"));
    for (const name of [...names.map((each) => `log/${each}`), "ask"]) {
      writeFileSync(site.path(`my bucket/${name}`), readFileSync(other.path(`my bucket/${name}`)));
    }
    await untilLogged(lines, "stop the other process and empty the prefix");
    expect(await healthOf(node)).toMatch(/^Unavailable.*Only its memory has its data/);
    const logins = [{ RINGLET_PASSWORD: "right" }, { RINGLET_PASSWORD: "wrong" }, {}];
    expect(await Promise.all(logins.map((env) => statusAt("--node", node.address, env)))).toEqual([
      expect.stringMatching(/^0 Unavailable.*Only its memory has its data/),
      expect.stringMatching(/^2 .*WRONGPASS/),
      expect.stringMatching(/^2 .*NOAUTH/),
    ]);
    await expect(node.close()).rejects.toMatchObject({ code: "BUCKET_UNSAVED" });
    expect(readdirSync(site.path("my bucket/log"))).toEqual(names);
  });

  it("fails the stop if it no longer exists", async (context) => {
    const site = new Site(context);
    const node = await site.node(ALWAYS);
    await node.set("key", "value");
    site.cutOff();
    await context.expect(node.close()).rejects.toThrow("no longer exists");
  });
});
