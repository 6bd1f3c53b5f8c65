// An operator finds a slow disk and maxclients in the status, metrics and log of a real server.
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { joinCluster } from "../../../src/runtime/node/instance/join-cluster.ts";
import { accepts, OK, page, STATS, session } from "../descriptors/scenarios.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";

it("reports the files of strict databases, a slow disk and maxclients, and stays ready", async () => {
  const [data, slow] = [temporaryFolder(), join(temporaryFolder(), "slow")];
  const node = await startNode({
    main: join(import.meta.dirname, "../helpers/slow-disk.mjs"),
    env: { SLOW_DISK_FILE: slow },
    flags: [...STATS, "--data", data, "--strict", "all"],
  });
  const send = await session(node.port);
  const metric = async (name: string) => {
    const lines = (await page(`${node.statsUrl}/metrics`)).split("\n");
    return Number(lines.find((line) => line.startsWith(`ringlet_${name} `))!.split(" ")[1]);
  };
  const status = async () => {
    const { stdout, stderr } = await runRinglet(["status", "--node", `127.0.0.1:${node.port}`]);
    return (stdout + stderr).replaceAll("\n", " ");
  };

  await expect.poll(() => send(`SET large ${"x".repeat(100_000)}`)).toBe(OK);
  const log = readdirSync(data).find((name) => name.startsWith("strict-log-"))!;
  const { size } = statSync(join(data, log));
  const inInfo = Number(/aof_current_size:(\d+)/.exec(await send("INFO persistence"))![1]);
  const sizes = [inInfo, await metric("disk_kept_bytes"), await metric("disk_written_bytes_total")];
  expect(Math.min(...sizes)).toBeGreaterThanOrEqual(Math.max(size, 100_000));
  expect(await metric("disk_sync_duration_seconds_count")).toBeGreaterThan(0);

  writeFileSync(slow, "");
  for (let i = 0; i < 2; i++) expect(await send("SET key 1")).toMatch(/^-/);
  await until(() => /"warn".*Writes at this node time out\. The disk is slow/.test(node.stderr));
  expect(await status()).toMatch(/^Degraded: writes time out .* it has a slow disk.*IOPS/);
  expect(await metric('slow_writes{cause="disk"}')).toBe(1);
  expect(await send("INFO persistence")).toMatch(/aof_delayed_fsync:[1-9]/);

  expect(await send("CONFIG SET maxclients 1")).toBe(OK);
  expect(await accepts(node.port)).toBe(false);
  expect(await metric("clients_limit_reached")).toBe(1);
  expect(await status()).toMatch(/is at maxclients/);
  expect(await page(`${node.statsUrl}/readyz`)).toBe("ready\n");
  node.process.kill("SIGKILL");
});

it("a node without a disk has the metrics of slow writes", async () => {
  const node = await createNode({ statsListen: "127.0.0.1:0" });
  onTestFinished(() => node.close());
  const metrics = await page(`http://127.0.0.1:${node.statsAddress!.port}/metrics`);
  expect(metrics).toContain('ringlet_slow_writes{cause="processor"} 0\n');
});

it("an instance reports that its own clients have reached maxclients", async () => {
  const [listen, statsListen] = ["127.0.0.1:0", "127.0.0.1:0"];
  const instance = await joinCluster({
    data: temporaryFolder(),
    listen,
    statsListen,
    maxclients: 1,
    logLevel: "error",
  });
  onTestFinished(() => instance.close());
  await session(instance.address!.port);
  expect(await accepts(instance.address!.port)).toBe(false);
  expect((await instance.health()).summary).toMatch(
    /^Degraded: this instance has reached maxclients/,
  );
  const metrics = await page(`http://127.0.0.1:${instance.statsAddress!.port}/metrics`);
  expect(metrics).toContain("ringlet_instance_clients_limit_reached 1\n");
});
