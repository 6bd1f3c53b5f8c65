// `ringlet bucket restore --at` after a writer that was blocked, or whose clock was ahead.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { bucketAt, homeIn } from "./bucket-writers.ts";
import { healthOf, Site } from "./nodes.ts";

it("refuses a time that is dated late, unless older data is allowed", async () => {
  const folder = temporaryFolder();
  const url = pathToFileURL(join(folder, "bucket")).href;
  for (const aheadMs of [0, 600_000]) {
    const runtime = { ...nodeRuntime, now: () => Date.now() + aheadMs };
    const { home, client } = await homeIn(new Bucket({ ...(await bucketAt(url)), runtime }));
    await client.set(`key:${aheadMs}`, "value");
    await home.release();
  }
  const restore = ["bucket", "restore", url, "--at", "0s ago", "--to", join(folder, "dump.rdb")];
  expect(await runInProcess(restore)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/BUCKET_TIME.*a clock was wrong.*--allow-older/),
  });
  expect((await runInProcess([...restore, "--allow-older"])).stdout).toContain("Restored 1 key ");
  expect((await runInProcess(["bucket", "status", url])).stdout).toMatch(/Dated late +\S+ to /);
});

it("notices a write before synchronous work", async (context) => {
  const site = new Site(context);
  const modes = {
    home: { bucketSync: "everysec" },
    backup: { data: site.path("data") },
    strict: { data: site.path("strict data"), strict: "all" },
    idle: { bucketSync: "everysec" },
  } as const;
  const nodes = await Promise.all(
    Object.entries(modes).map(([name, more]) => site.node({ ...more, bucket: site.urlOf(name) })),
  );
  const [home, backup, strict, idle] = nodes;
  const restore = async (name: string, at: number) => {
    const flags = ["--at", new Date(at).toISOString(), "--to", site.path(`${name}-${at}.rdb`)];
    const { code, stdout, stderr } = await runInProcess([
      "bucket",
      "restore",
      site.urlOf(name),
      ...flags,
    ]);
    return `${code} ${stdout}${stderr}`;
  };
  for (const node of nodes) {
    await until(async () => (await healthOf(node)).startsWith("Healthy"));
    await node.get("key");
  }
  for (const node of [home, idle]) await node.execute(["SAVE"]);

  for (const node of [strict, backup, home]) await node.set("key", "value");
  const blockedAt = Date.now() + 2100;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2300);
  await idle.set("key", "value");
  await Promise.all(nodes.map((node) => node.close()));

  expect(await restore("idle", blockedAt)).toMatch(/^0 Restored 0 keys/);
  for (const name of ["home", "backup", "strict"]) {
    expect(await restore(name, blockedAt), name).toMatch(
      /^0 Restored 1 key |^1 .*BUCKET_TIME.*paused/,
    );
  }
});
