/** Tests that the time of strict databases survives restarts, copies and changes of the leader. */
import { expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { START_MS } from "../../../../src/sim/process.ts";
import { TIME_CHANNEL, type TimeAnswer } from "../../../../src/strict/log/time-polls.ts";
import { Cluster, proposalOf, type Seat } from "../cluster-under-test.ts";

const HOUR_MS = 3_600_000;
const QUIET_MS = 5000;

function jump({ group }: Cluster, { node }: Seat, byMs: number): void {
  node.process!.clock.jump(group.world.nowMs, byMs);
}

function boot(cluster: Cluster, seat: Seat, clockOffMs = 0): void {
  seat.node.crash();
  seat.node.start();
  jump(cluster, seat, clockOffMs);
}

async function lead(cluster: Cluster, seat: Seat): Promise<void> {
  await cluster.ready();
  await cluster.settle(seat.member.manage("lead", seat.node.name));
}

/** Returns how far the time of a command is ahead of the true time, in seconds. */
async function ahead(cluster: Cluster): Promise<number> {
  const { world } = cluster.group;
  const reply = await cluster.run(cluster.leader, "XADD", `s${world.nowMs}`, "*", "f", "1");
  return (Number(/(\d+)-/.exec(reply)![1]) - START_MS - world.nowMs) / 1000;
}

/** Changes a member's answers to polls, or drops them if `change` returns undefined. */
function answer({ node }: Seat, change: (answer: TimeAnswer, to: string) => object | undefined) {
  const send = node.send.bind(node);
  node.send = (to, channel, bytes) => {
    const packet = channel.endsWith(TIME_CHANNEL) ? JSON.parse(latin1(bytes)) : {};
    if (!("answers" in packet)) return send(to, channel, bytes);
    const changed = change(packet, to);
    if (changed !== undefined) send(to, channel, fromLatin1(JSON.stringify(changed)));
  };
}

/** Returns a cluster that has been stopped for a while. Of its first two members, the first will lead. */
async function stopped(...write: string[]): Promise<[Cluster, Seat, Seat, Seat]> {
  const cluster = await Cluster.start({ durable: true });
  const { leader } = cluster;
  const [lagging, third] = cluster.followers as [Seat, Seat];
  lagging.node.crash();
  await cluster.run(leader, ...write);
  for (const { node } of cluster.seats) node.crash();
  await cluster.advance(30_000);
  return [cluster, leader, lagging, third];
}

const LOCK = ["SET", "lock", "1", "EX", "600"];

it.each([
  ["the log", { durable: false }],
  ["a snapshot", { durable: false, maxLogBytes: 64 }],
  ["its disk", { durable: true }],
])("each member of a quiet cluster restarts from %s, and leads", async (_, options) => {
  const cluster = await Cluster.start(options);
  await cluster.run(cluster.leader, "SET", "key", "1");
  await cluster.advance(QUIET_MS);
  for (const seat of cluster.seats) {
    // Only the members that keep running know the true time.
    boot(cluster, seat, HOUR_MS);
    await lead(cluster, seat);
  }
  expect(await ahead(cluster)).toBeCloseTo(0, 0);
});

it("a member that was paused with packets in its sockets leads", async () => {
  const cluster = await Cluster.start();
  const [{ leader }, paused] = [cluster, cluster.followers[0]!];
  paused.node.process!.pause();
  await cluster.run(leader, "SET", "key", "1");
  await cluster.advance(QUIET_MS);
  paused.node.process!.resume();
  await lead(cluster, paused);
  expect(await ahead(cluster)).toBeCloseTo(0, 0);
});

it("a leader that does not know the time prefers a running member to stepped clocks", async () => {
  const cluster = await Cluster.start({ durable: true });
  const [{ leader }, restarted] = [cluster, cluster.followers[0]!];
  answer(leader, (given) => (leader.member.leads ? undefined : given));
  for (const seat of cluster.followers) boot(cluster, seat, HOUR_MS);
  // The other restarted member completes a majority long before this one answers.
  leader.node.networkDelayMs = 50;
  await lead(cluster, restarted);
  expect(await ahead(cluster)).toBeCloseTo(0, 0);
});

it.each([
  [0, 0],
  [1, 0],
  [-1, 0],
  [0, 1],
  [0, -1],
])("two members restart with clocks that are off by %i and %i hours", async (first, second) => {
  const [cluster, leader, lagging] = await stopped(...LOCK);
  boot(cluster, leader, first * HOUR_MS);
  boot(cluster, lagging, second * HOUR_MS);
  await cluster.ready();
  expect(await ahead(cluster)).toBeCloseTo(0, 0);
  await lead(cluster, lagging);
  await cluster.advance(15_000);
  expect(await ahead(cluster)).toBeCloseTo(0, 0);
  expect(await cluster.run(leader, "TTL", "lock")).toMatch(/^:55\d$/);
});

it("commands wait until a majority has reported its clocks in time", async () => {
  const [cluster, leader, other] = await stopped(...LOCK);
  let isLate = true;
  answer(other, (given) => (isLate ? { ...given, answers: -20_000, wall: 0 } : given));
  boot(cluster, leader, HOUR_MS);
  boot(cluster, other);
  await cluster.until(() => leader.member.leadsEntry);
  const { index } = leader.machine;
  const replies = [leader, other].map((seat) => cluster.send(seat, proposalOf(["TTL", "lock"])));
  await cluster.advance(600);
  expect(leader.machine.index).toBe(index);
  isLate = false;
  for (const reply of replies) expect(await reply()).toMatch(/^:56\d$/);
});

it("a start from a slow clock is corrected once no key can expire early", async () => {
  const [cluster, leader, slow, third] = await stopped(...LOCK);
  boot(cluster, leader);
  boot(cluster, slow, -20_000);
  await cluster.ready();
  expect(await ahead(cluster)).toBeCloseTo(-20, 0);
  expect(leader.logged).toContainEqual(expect.stringContaining("clocks disagree"));
  boot(cluster, third);
  await lead(cluster, third);
  await cluster.advance(2500);
  expect(await ahead(cluster)).toBeCloseTo(-20, 0);
  await cluster.run(third, "DEL", "lock");
  await cluster.advance(2500);
  expect(await ahead(cluster)).toBeCloseTo(0, 0);
  for (const seat of cluster.seats) jump(cluster, seat, HOUR_MS);
  await cluster.advance(2500);
  expect(await ahead(cluster)).toBeCloseTo(0, 0);
});

it("a leader ignores the time of a log with a step back that its own log lacks", async () => {
  const [cluster, leader, other] = await stopped(...LOCK);
  answer(other, (given) => ({
    ...given,
    clock: { time: given.wall + HOUR_MS, rewoundMs: HOUR_MS, isGuess: false },
  }));
  for (const seat of [leader, other]) boot(cluster, seat);
  await cluster.ready();
  expect(await ahead(cluster)).toBeCloseTo(0, 0);
});
