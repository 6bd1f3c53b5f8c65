// The scenario of a member that first runs out of memory, and then loses its data directory.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { startInProcess } from "./in-process.ts";

const VALUE = "x".repeat(100_000);
const HEALTHY = 'ringlet_cluster_health{status="healthy"} 1';

/** `flags` select the mode. Returns what `ringlet status` said while the member was full. */
export async function fillAndDelete(flags: readonly string[]) {
  const folder = testDirectory();
  const cluster = await startInProcess({
    places: places(3),
    processes: [2],
    // A member that keeps stalling is slow, so the cluster would not become healthy again.
    runOf: () => ({ withoutStalls: true }),
    flags: [...flags, "--disk-reserve", "1mb"],
    flagsOf: (i) => ["--data", join(folder, `${i}`), "--memory-ceiling", i === 2 ? "24mb" : "1gb"],
  });
  await cluster.ready();
  const [first, , small] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const status = async () =>
    (await runInProcess(["status", "--stats", first.statsUrl])).stdout.replace(/\s+/g, " ");
  const metrics = () => first.page("/metrics");
  // New members are ready before they can vote on membership changes.
  await expect.poll(metrics).toContain(HEALTHY);
  for (let key = 0; key < 230; key++) {
    expect(await first.send(["SET", key, VALUE])).toEqual(["+OK\r\n"]);
  }
  await small.logs("This node is out of memory");
  let whenFull = "";
  await expect
    .poll(async () => (whenFull = await status()))
    .toContain(`127.0.0.1:${small.port} is out of memory (`);
  expect(await small.page("/metrics")).toContain("ringlet_memory_full 1");
  expect(await metrics()).toContain("ringlet_memory_full 0");
  expect(await small.status("/readyz")).toBe(200);
  const usedBytes = Number(/used_memory:(\d+)/.exec((await small.send(["INFO"]))[0]!)![1]);
  const target = [join(folder, "dump.rdb"), "--node", `127.0.0.1:${small.port}`];
  const { stdout, stderr } = await runInProcess(["snapshot", "export", ...target]);
  expect(stdout, stderr).toContain("exported 230 keys");

  await first.send(["FLUSHALL"]);
  await expect.poll(metrics).toContain(HEALTHY);

  rmSync(join(folder, "2"), { recursive: true });
  await expect
    .poll(status)
    .toContain(`${small.port} cannot write to its disk. Availability: cannot`);
  expect(await small.page("/metrics")).toContain("ringlet_disk_refusing 1");
  expect((await small.send(["SET", "key", 1]))[0]).toMatch(/^-MISCONF/);
  const [written, synced] = await first.send(["SET", "key", 1], ["WAITAOF", 0, 2, 300]);
  expect([written, synced]).toEqual(["+OK\r\n", expect.stringMatching(/:[01]\r\n$/)]);
  await expect.poll(() => small.status("/readyz")).toBe(503);
  expect(await small.stop()).toMatchObject({ code: 0 });
  await cluster.stop();
  return { whenFull, usedBytes };
}
