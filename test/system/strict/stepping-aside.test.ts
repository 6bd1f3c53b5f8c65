// A real leader whose disk hangs sends its clients away, and returns when the disk works again.
// Runs alone, because it needs the default election timeout.
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { textClient, untilServedBy } from "../abandoned/clients.ts";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { leaderIndex } from "./leads.ts";

it("a member with a hung disk steps aside, and returns without clients", async () => {
  const folder = temporaryFolder();
  const slowFile = (index: number) => join(folder, `slow${index}`);
  const cluster = await startCluster({
    places: places(3),
    flags: ["--strict", "all"],
    flagsOf: (index) => ["--data", join(folder, `data${index}`)],
    runOf: (index) => ({
      main: join(import.meta.dirname, "../helpers/slow-disk.mjs"),
      env: { SLOW_DISK_FILE: slowFile(index) },
    }),
  });
  onTestFinished(() => cluster.stop());
  await cluster.ready();
  const { members } = cluster;
  let index = -1;
  await until(async () => {
    index = await leaderIndex(members);
    return index !== -1;
  });
  const [victim, other] = [members[index]!, members[(index + 1) % 3]!];
  const [subscriber, writer] = [await textClient(victim.port), await textClient(victim.port)];
  await subscriber.ask("SUBSCRIBE news\r\n", ":1\r\n");

  writeFileSync(slowFile(index), "");
  // Writes succeed until the leadership has moved, because the followers commit them.
  await until(async () => {
    writer.socket.write("SET key 1\r\n");
    return (await victim.page("/readyz")).startsWith("stepped aside: ");
  });
  writer.socket.destroy();
  expect(await victim.status("/readyz")).toBe(503);
  expect(await victim.status("/healthz")).toBe(200);
  expect(await victim.page("/metrics")).toContain("ringlet_stepped_aside 1\n");
  const status = ["status", "--node", `127.0.0.1:${other.port}`];
  await until(async () => {
    const { stdout, stderr } = await runInProcess(status);
    const text = (stdout + stderr).replaceAll("\n", " ");
    return new RegExp(`^Degraded: .*:${victim.port} has stepped aside`).test(text);
  });
  expect(await subscriber.rest()).toBe("");
  expect(await other.status("/readyz")).toBe(200);

  rmSync(slowFile(index));
  await victim.ready();
  expect(await untilServedBy(victim)("SET", "key", "2")).toBe("+OK\r\n");
  expect(victim.log).toMatch(/This member steps aside.*it has returned/s);
});
