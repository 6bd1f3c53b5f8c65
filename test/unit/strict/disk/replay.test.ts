/** Tests that a restarted member replays its log from the disk, with only its end in memory. */
import { expect, it } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { Cluster, type ClusterOptions, proposalOf, type Seat } from "../cluster-under-test.ts";

const KIB = 1024;
const WRITES = 40;
const PADDING = "x".repeat(KIB);
/** Its outcome is in a later entry, because no other member could compute it. */
const SCRIPT = "redis.call('APPEND', 'seen', tostring({})) return redis.call('INCR', 'n')";

async function written(options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await Cluster.start({ durable: true, maxLoadedBytes: 1, ...options });
  await write(cluster);
  return cluster;
}

async function write(cluster: Cluster): Promise<void> {
  for (let at = 0; at < WRITES; at++) await cluster.run(cluster.leader, "RPUSH", "list", PADDING);
  await cluster.ready();
}

/** Starts a member, and calls `then` once it has joined with entries left on its disk. */
async function startWith(cluster: Cluster, seat: Seat, then: () => void): Promise<void> {
  let isDone = false;
  seat.onRead = () => {
    if (isDone || seat.member.own.raft === undefined) return;
    isDone = true;
    then();
  };
  seat.node.start();
  await cluster.until(() => isDone);
}

/** Starts a member whose replay is very slow until the returned function is called. */
async function startStalled(cluster: Cluster, seat: Seat): Promise<() => void> {
  seat.turnMs = 200;
  await startWith(cluster, seat, () => {});
  return () => {
    seat.turnMs = 0;
  };
}

it("replays without a leader, and reads no piece before it is needed", async () => {
  const cluster = await written();
  const seat = cluster.leader;
  for (let at = 0; at < WRITES; at++) await cluster.run(seat, "EVAL", SCRIPT, "0");
  const seen = seat.holds("GET", "seen");
  await write(cluster);
  const applied = seat.machine.index;
  for (const { node } of cluster.seats) node.crash();
  const readAt: number[] = [];
  seat.onRead = () => seat.member.own.raft && readAt.push(seat.machine.index);
  seat.node.start();
  await cluster.until(() => seat.machine.index >= applied - 1);
  expect(seat.member.leader).toBeUndefined();
  expect(seat.member.log!.entries).toBeLessThan(4);
  expect(readAt.length).toBeGreaterThan(4 * WRITES - 4);
  const ahead = readAt.map((index, piece) => piece - (index - readAt[0]!));
  expect(Math.max(...ahead)).toBeLessThan(3);
  expect([seat.holds("GET", "n"), seat.holds("GET", "seen")]).toEqual([`$2 ${WRITES}`, seen]);
});

it("applies new entries after the old ones, and is not ready before", async () => {
  const cluster = await written();
  const seat = cluster.followers[0]!;
  seat.node.crash();
  const resume = await startStalled(cluster, seat);
  await cluster.run(cluster.leader, "RPUSH", "list", "last");
  await cluster.until(() => seat.member.own.raft!.log.committed === cluster.leader.machine.index);
  expect(seat.machine.index).toBeLessThan(seat.member.own.raft!.log.start.index);
  expect(seat.member.isReady).toBe(false);
  resume();
  await cluster.ready();
  expect(seat.holds("LRANGE", "list", WRITES, -1)).toBe("*1 $4 last");
  expect(seat.member.takenStates).toBe(0);
});

it("takes a bounded amount of new entries during the replay, and catches up afterwards", async () => {
  const cluster = await written();
  const seat = cluster.followers[0]!;
  seat.node.crash();
  seat.maxLogBytes = 2 * KIB;
  const resume = await startStalled(cluster, seat);
  for (let at = 0; at < WRITES; at++) await cluster.run(cluster.leader, "RPUSH", "list", PADDING);
  await cluster.advance(300);
  const { log } = seat.member.own.raft!;
  expect(seat.machine.index).toBeLessThan(log.start.index);
  expect(log.bytes).toBeLessThan(WRITES * KIB);
  resume();
  await cluster.ready();
  expect(seat.holds("LLEN", "list")).toBe(`:${2 * WRITES}`);
});

it("gives a snapshot to a follower that needs entries from the disk", async () => {
  const cluster = await written();
  const [late, gone] = cluster.followers as [Seat, Seat];
  const { leader } = cluster;
  late.node.crash();
  await write(cluster);
  for (const { node } of [leader, gone]) node.crash();
  late.node.start();
  const resume = await startStalled(cluster, leader);
  await cluster.until(() => leader.member.leads);
  resume();
  await cluster.ready();
  expect(late.member.takenStates).toBe(1);
  expect(await cluster.run(late, "RPUSH", "list", "last")).toBe(`:${2 * WRITES + 1}`);
});

it("loads the entries after a script without an outcome, because a follower may need them", async () => {
  const cluster = await written();
  const [late, gone] = cluster.followers as [Seat, Seat];
  const { leader } = cluster;
  late.node.crash();
  await cluster.advance(1000);
  // The leader answers a repeatable script at once, and logs its outcome later.
  for (const { machine } of [leader, gone]) machine.unlogged.submit = () => {};
  expect(await cluster.run(leader, "EVAL", "return redis.call('INCR', 'n')", "0")).toBe(":1");
  await write(cluster);
  for (const { node } of [leader, gone]) node.crash();
  for (const { node } of [leader, late]) node.start();
  await cluster.ready();
  expect(await cluster.run(late, "INCR", "n")).toBe(":2");
});

it("abandons the replay for a snapshot", async () => {
  const cluster = await written();
  const seat = cluster.followers[0]!;
  seat.node.crash();
  await write(cluster);
  for (const { node } of cluster.running) {
    node.crash();
    node.start();
  }
  await cluster.ready();
  await startStalled(cluster, seat);
  await cluster.until(() => seat.member.takenStates === 1);
  await cluster.ready();
  expect(seat.holds("LLEN", "list")).toBe(`:${2 * WRITES}`);
  expect(seat.logged).toEqual([]);
});

it("continues the replay when the disk can be read again", async () => {
  const cluster = await written({ nodes: 1 });
  const seat = cluster.leader;
  seat.node.crash();
  await startWith(cluster, seat, () => {
    seat.onRead = (name) => {
      throw new RingletError("TOO_MANY_OPEN_FILES", name);
    };
  });
  await cluster.until(() => seat.member.hasFailed);
  expect(await cluster.send(seat, proposalOf(["LLEN", "list"], true))()).toMatch(/file descriptor/);
  seat.onRead = () => {};
  await cluster.ready();
  expect(await cluster.run(seat, "LLEN", "list")).toBe(`:${WRITES}`);
});

it("leaves if a file is damaged during the replay, and copies the state at its next start", async () => {
  const cluster = await written();
  const seat = cluster.followers[0]!;
  seat.node.crash();
  await startWith(cluster, seat, () => seat.disk.damage("strict-log-00000001", 20 * KIB));
  await cluster.until(() => seat.member.isClosed);
  expect(seat.logged.join()).toMatch(/strict-log-00000001 is damaged from byte/);
  seat.node.crash();
  seat.node.start();
  await cluster.ready();
  expect(seat.holds("LLEN", "list")).toBe(`:${WRITES}`);
});
