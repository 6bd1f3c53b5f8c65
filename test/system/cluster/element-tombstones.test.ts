// Tests what an operator sees of element tombstones while a replica is away,
// and that removing the member frees them.
import { expect, test } from "vitest";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { startInProcess } from "./in-process.ts";

const COUNT = 100_000;
const FLAGS = ["--repair-settle-ms=800", "--repair-interval-ms=100", "--max-stamp-ahead-ms=200"];

async function tombstonesOf(member: ClusterMember): Promise<number> {
  const metrics = await member.page("/metrics");
  return Number(/^ringlet_repair_element_tombstones (\d+)$/m.exec(metrics)![1]);
}

test("element tombstones are reported while a member is down, and freed when it is removed", async () => {
  const cluster = await startInProcess({ places: places(3), processes: [2], flags: FLAGS });
  await cluster.ready();
  const [one, two, gone] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await one.send(["SADD", "early", "a", "b"], ["SREM", "early", "a"]);
  await cluster.equal();
  for (const member of cluster.members) await until(async () => (await tombstonesOf(member)) === 0);

  await gone.kill();
  await until(async () => (await one.send(["INFO", "ring"]))[0]!.includes("members_up:2"));
  const items = Array.from({ length: COUNT / 10 }, () => "job");
  const batch = [
    ["RPUSH", "queue", ...items],
    ["LTRIM", "queue", 0, 0],
  ];
  await one.send(
    ["RPUSH", "queue", "kept"],
    ["SADD", "set", "a", "b"],
    ["SET", "deleted", "value"],
    ["DEL", "deleted"],
    ...Array.from({ length: 10 }, () => batch).flat(),
  );
  await one.logs("Tombstones of deleted keys or elements are piling up");
  expect(await tombstonesOf(one)).toBe(COUNT);
  expect((await one.send(["INFO", "ring"]))[0]).toContain(`element_tombstones:${COUNT}\r\n`);
  expect(await one.page("/metrics")).toMatch(/^ringlet_repair_key_tombstones 1$/m);
  const { stdout } = await runInProcess(["status", "--stats", new URL(one.statsUrl).host]);
  expect(stdout.replace(/\s+/g, " ")).toMatch(
    new RegExp(`elements: ${COUNT}\\. Freeing them is overdue .*:${gone.peerPort}\\.`),
  );
  expect(stdout.replace(/\s+/g, " ")).toMatch(/memory will be full in about \d+/);

  // The tombstones alone exceed this limit.
  for (const member of [one, two]) await member.send(["CONFIG", "SET", "maxmemory", "3mb"]);
  const [added, removed] = await one.send(["SADD", "set", "c"], ["SREM", "set", "a"]);
  expect(added).toMatch(/^-OOM/);
  expect(removed).toBe(":1\r\n");

  const [, printed] = /`ringlet (member remove [^`]*)`/.exec(stdout)!;
  expect(printed).toContain(`:${gone.peerPort} --lose-copy dc1/r3 --node 127.0.0.1:`);
  expect(await runRinglet(printed!.split(" "))).toMatchObject({ code: 0 });
  await until(async () => (await tombstonesOf(one)) + (await tombstonesOf(two)) === 0);
  expect(await two.send(["LRANGE", "queue", 0, -1])).toEqual(["*1\r\n$4\r\nkept\r\n"]);
});
