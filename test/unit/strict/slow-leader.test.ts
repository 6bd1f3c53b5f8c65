// Tests that a slow leader of strict databases does not slow down the clients of other members.
import { expect, it } from "vitest";
import { STABLE_MS } from "../../../src/base/slowness.ts";
import {
  PreferredLeader,
  type PreferredParts,
} from "../../../src/strict/shards/preferred-leader.ts";
import { Cluster, proposalOf, type Seat } from "./cluster-under-test.ts";

type Fault = (cluster: Cluster, slow: Seat) => void;

/** Delays a member's links. The delay grows during `rampMs`, so that no heartbeat is missed. */
const delayed =
  (ms: number, rampMs = 1): Fault =>
  ({ group }, { node }) => {
    const since = group.world.nowMs;
    group.delayOf = (from, to) =>
      from === node || to === node ? ms * Math.min(1, (group.world.nowMs - since) / rampMs) : 0;
  };

const throttled =
  (periodMs: number): Fault =>
  ({ group }, { node }) => {
    const scheduler = group.world.process("scheduler");
    scheduler.every(periodMs, () => {
      node.process!.pause();
      scheduler.after(0.95 * periodMs, () => node.process!.resume());
    });
  };

const FAULTS: Record<string, Fault> = {
  "is delayed by 150 ms": delayed(150, 200),
  "is delayed by 700 ms": delayed(700),
  "is gradually delayed by 400 ms": delayed(400, 1000),
  "runs for 5 of 100 ms": throttled(100),
  "runs for 50 of 1000 ms": throttled(1000),
  "can only send": ({ group }, { node }) => {
    group.delayOf = (_, to) => (to === node ? 600_000 : 0);
  },
  "has a slow disk": (_, { node, store }) => {
    const sync = store!.sync.bind(store);
    store!.sync = () => new Promise<void>((done) => node.process!.after(200, done)).then(sync);
  },
};

it.each(Object.keys(FAULTS))("a leader that %s is replaced within 5 s", async (fault) => {
  const cluster = await Cluster.start({ durable: true });
  const { leader, followers, group } = cluster;
  let count = 0;
  /** Writes on the healthy members for `ms` of virtual time, and returns the median latency. */
  async function write(ms: number): Promise<number> {
    const times: number[] = [];
    for (const end = group.world.nowMs + ms; group.world.nowMs < end; await cluster.advance(37)) {
      const sentAt = group.world.nowMs;
      expect(await cluster.run(followers[count % 2]!, "INCR", "n")).toBe(`:${++count}`);
      times.push(group.world.nowMs - sentAt);
    }
    return times.sort((a, b) => a - b)[times.length >> 1]!;
  }
  const healthyMs = await write(2000);
  FAULTS[fault]!(cluster, leader);
  await write(5000);
  expect(followers.some(({ member }) => member.leads)).toBe(true);
  expect(await write(2000)).toBeLessThan(2 * healthyMs);
});

it("a leader that lags during a long script stays the leader", async () => {
  const cluster = await Cluster.start();
  const { leader } = cluster;
  cluster.send(leader, proposalOf(["EVAL", "while true do end", "0"]));
  delayed(50)(cluster, leader);
  await cluster.advance(4000);
  expect([leader.member.busy !== undefined, leader.member.leads]).toEqual([true, true]);
});

it("the preferred leader of a shard returns only after a stable period", async () => {
  const cluster = await Cluster.start();
  const { leader, group } = cluster;
  const { member, node } = leader;
  const preferred = new PreferredLeader({
    map: { self: node.name, own: { number: 0 }, members: [{ place: node.name }] },
    who: () => ({ candidates: [node.name] }),
    isFull: () => false,
    runtime: node.process,
    member,
  } as unknown as PreferredParts);
  node.process!.every(100, () => preferred.tick());
  const { term } = member.status!;
  delayed(50)(cluster, leader);
  await cluster.advance(20_000);
  group.delayOf = () => 0;
  await cluster.advance(STABLE_MS - 1000);
  expect(member.status!.term).toBe(term + 1);
  await cluster.until(() => member.leads);
});
