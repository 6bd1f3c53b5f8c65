/** Tests how strict databases report and correct an offset from the members' clocks. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { encodeRewind } from "../../../../src/strict/log/entry.ts";
import { Cluster, type Seat } from "../cluster-under-test.ts";
import { Member } from "../machine-under-test.ts";

const HOUR_MS = 3_600_000;
const settings = { strictClock: "step" } as const;
const NO_REPLIES = { repliesTo: () => undefined };

async function step(cluster: Cluster, hours: number, seats = cluster.running): Promise<void> {
  for (const { node } of seats)
    node.process!.clock.jump(cluster.group.world.nowMs, hours * HOUR_MS);
  await cluster.advance(4500);
}

/** Returns how far the time of a script is ahead of a member's clock, in seconds. */
async function aheadOf(cluster: Cluster, seat: Seat): Promise<number> {
  const script = "local t = redis.call('TIME') return t[1] * 1000 + t[2] / 1000";
  const reply = await cluster.run(seat, "EVAL", script, "0");
  return (Number(reply.slice(1)) - seat.node.process!.now()) / 1000;
}

it.each([
  [8, "8 h behind"],
  [-8, "8 h ahead of"],
])("by default, each idle member logs a step of %i hours once", async (hours, text) => {
  const cluster = await Cluster.start({ nodes: 4 });
  await step(cluster, hours);
  for (const { logged } of cluster.seats) {
    expect(logged).toEqual([expect.stringMatching(`${text} .* CONFIG SET strict-clock step`)]);
  }
  expect((await aheadOf(cluster, cluster.leader)) / 3600).toBeCloseTo(-hours);
});

it.each([8, -8])("the time ignores a step of %i hours at the leader alone", async (hours) => {
  const cluster = await Cluster.start({ settings });
  await step(cluster, hours, [cluster.leader]);
  await cluster.advance(20_000);
  expect(await aheadOf(cluster, cluster.followers[0]!)).toBeCloseTo(0, 0);
  expect(cluster.seats.flatMap(({ logged }) => logged)).toEqual([]);
});

it.each([8, -8])("the time follows a step of %i hours at both followers", async (hours) => {
  const cluster = await Cluster.start({ settings });
  await step(cluster, hours, cluster.followers);
  expect(await aheadOf(cluster, cluster.followers[0]!)).toBeCloseTo(0, 0);
});

it("neither learners nor stopped voters confirm a step", async () => {
  const cluster = await Cluster.start({ nodes: 5, settings });
  const [right, stopped, ...learners] = cluster.followers;
  stopped!.node.crash();
  await step(cluster, 8, [cluster.leader, ...learners]);
  expect(await aheadOf(cluster, right!)).toBeCloseTo(0, 0);
  expect(right!.logged).toEqual([expect.stringContaining("synchronize the voters' clocks")]);
});

it("before log version 7, the time steps only forward", async () => {
  const cluster = await Cluster.start({ settings, versions: [LOG_VERSION.waitInScripts] });
  await step(cluster, 8);
  expect(await aheadOf(cluster, cluster.leader)).toBeCloseTo(0, 0);
  await step(cluster, -8);
  expect((await aheadOf(cluster, cluster.leader)) / 3600).toBeCloseTo(8);
  expect(cluster.leader.logged.at(-1)).toContain("finish the upgrade");
});

it.each([
  ["the log", 2 ** 20],
  ["a snapshot", 512],
])("a member that has missed a step back gets it from %s, and can lead", async (_, maxLogBytes) => {
  const cluster = await Cluster.start({ settings, durable: true, maxLogBytes });
  await step(cluster, 8);
  const [absent, other] = cluster.followers as [Seat, Seat];
  cluster.group.partition([absent.node], [other.node, cluster.leader.node]);
  await step(cluster, -8);
  for (let i = 0; i < 20; i++) await cluster.run(other, "SET", "lock", "1", "EX", "60");
  await cluster.advance(200);
  cluster.group.heal();
  await cluster.ready();
  expect(absent.member.takenStates > 0).toBe(maxLogBytes === 512);
  await cluster.settle(absent.member.manage("lead", absent.node.name));
  expect(await cluster.run(absent, "TTL", "lock")).toMatch(/^:(5\d|60)$/);
  for (const { node } of cluster.seats) node.crash();
  for (const { node } of cluster.seats) node.start();
  await cluster.ready();
  expect(await cluster.run(absent, "TTL", "lock")).toMatch(/^:5\d$/);
});

function rewind({ machine }: Member, time: number, totalMs: number) {
  const entry = encodeRewind(time, machine.of, totalMs);
  return [...machine.steps(entry, machine.index + 1, NO_REPLIES, undefined, () => true)];
}

it("a step back removes everything that has expired, in several slices", () => {
  const member = new Member().begin().switchTo(LOG_VERSION.rewinds);
  member.run(...Array.from({ length: 60_000 }, (_, at) => `SET key${at} 1 PXAT 5000`));
  member.run("HSET hash a 1 b 2", "HPEXPIREAT hash 9000 FIELDS 1 a", "SET stays 1 PXAT 9001");
  expect(rewind(member, 9000, 8000).length).toBeGreaterThan(1);
  expect(member.run("DBSIZE", "HLEN hash", "PTTL stays")).toBe(":2\r\n:1\r\n:8001\r\n");
});

it("a step back cancels a snapshot in progress", () => {
  const member = new Member().begin().switchTo(LOG_VERSION.rewinds);
  const state = member.machine.moving()!;
  expect(state.end()).toBeDefined();
  rewind(member, 9000, 8000);
  expect(state.end()).toBeUndefined();
});
