// Tests hinted handoff between real processes. Writes for a paused or killed member are queued,
// visible to operators, and delivered when it returns.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import type { RingDescription } from "../../../src/cluster/report/view.ts";
import { parseOpenMetrics } from "../../reference/open-metrics.ts";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";

const run = promisify(execFile);
const KEYS = 20_000;

async function startThree() {
  const flags = ["--read-consistency", "dc_one", "--write-consistency", "dc_one"];
  const cluster = await startCluster({ places: places(3), flags });
  await cluster.ready();
  const [one, two, away] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  return { cluster, one, two, away };
}

/** Sets KEYS keys, each another one. */
async function load(program: string, { port }: ClusterMember): Promise<void> {
  await run(program, [
    ...["-p", String(port), "-q", "-t", "set", "-P", "16", "-d", "30"],
    ...["-r", "1000000000", "-n", String(KEYS)],
  ]);
}

async function metric(member: ClusterMember, name: string, reason?: string): Promise<number> {
  const { samples } = parseOpenMetrics(await member.page("/metrics")).get(`ringlet_ring_${name}`)!;
  const meant = samples.filter(({ labels }) => reason === undefined || labels.reason === reason);
  return meant.reduce((sum, { value }) => sum + value, 0);
}

/** Waits until a member keeps no hints any more. */
async function deliveredBy(member: ClusterMember): Promise<void> {
  await until(
    async () => (await metric(member, "hints_waiting")) === 0,
    () => "hints are left",
  );
}

it("a member that was paused receives the missed writes as hints", async (context) => {
  const program = requireProgram(context, "redis-benchmark");
  const { cluster, one, two, away } = await startThree();
  away.pause();
  await one.logs("A node of the cluster is down.");
  await two.logs("A node of the cluster is down.");
  await Promise.all([load(program, one), load(program, two)]);

  const waiting = await metric(one, "hints_waiting");
  expect(waiting).toBeGreaterThanOrEqual(KEYS);
  const { members } = JSON.parse(await one.page("/ring")) as RingDescription;
  expect(members[2]).toMatchObject({ state: "down", hints: waiting });
  expect(members[2]!.hintBytes).toBeGreaterThan(KEYS * 30);
  const { stdout } = await runRinglet(["status", "--stats", new URL(one.statsUrl).host]);
  const kept = new RegExp(
    `down .*; ${waiting} writes queued for it on this node, the oldest for \\d+ s`,
  );
  expect(stdout.replace(/\s+/g, " ")).toMatch(kept);
  const [info] = await one.send(["INFO", "ring"]);
  expect(info).toContain(`hints_waiting:${waiting}\r\n`);
  expect(info).toContain(`hints_for_2:member=127.0.0.1:${away.peerPort},hints=${waiting},`);

  away.goOn();
  await cluster.equal();
  for (const member of [one, two]) {
    await deliveredBy(member);
    expect(await metric(member, "hints_delivered")).toBe(await metric(member, "hints_kept"));
    expect(await metric(member, "hints_dropped")).toBe(0);
  }
});

it("a killed member without a disk copies all data, and its hints are dropped", async (context) => {
  const program = requireProgram(context, "redis-benchmark");
  const { cluster, one, away } = await startThree();
  await load(program, one);
  await away.kill();
  await one.logs("A node of the cluster is down.");
  await load(program, one);
  const waiting = await metric(one, "hints_waiting");
  expect(waiting).toBeGreaterThanOrEqual(KEYS);

  await away.start();
  await cluster.ready();
  await cluster.equal();
  await deliveredBy(one);
  expect(await metric(one, "hints_dropped", "forgotten")).toBe(waiting);
  expect(await metric(away, "copied_records")).toBeGreaterThanOrEqual(2 * KEYS);
});
