// Tests when a follower gets its commits in batches, and when it gets them at once.
import { expect, test } from "vitest";
import { Cluster, proposalOf, type Seat } from "../cluster-under-test.ts";

const HEARTBEAT_MS = 200;
/** Longer than a follower takes to become idle. */
const IDLE_MS = 30 * HEARTBEAT_MS;
/** Enough for a commit notice, and much shorter than HEARTBEAT_MS. */
const PROMPT_MS = 20;

async function start() {
  const settings = { groupHeartbeatMs: HEARTBEAT_MS, groupElectionMs: 6 * HEARTBEAT_MS };
  const cluster = await Cluster.start({ settings });
  const { leader } = cluster;
  const [follower, other] = cluster.followers as [Seat, Seat];
  const lag = ({ machine }: Seat) => leader.machine.index - machine.index;
  const becomeIdle = () => cluster.advance(IDLE_MS);
  /** Writes right after a heartbeat, and waits for less than the next heartbeat. */
  const write = async () => {
    await cluster.run(leader, "INCR", "count");
    const answers = () => leader.member.own.raft!.answersOf(other.member.own.raft!.id);
    await cluster.until(() => lag(follower) + lag(other) === 0);
    await cluster.advance(PROMPT_MS);
    const before = answers();
    await cluster.until(() => answers() !== before);
    await cluster.advance(PROMPT_MS);
    const reply = await cluster.run(leader, "INCR", "count");
    await cluster.advance(PROMPT_MS);
    return reply;
  };
  return { cluster, follower, other, lag, becomeIdle, write };
}

test("followers without clients apply entries with the next heartbeat", async () => {
  const { cluster, follower, other, lag, becomeIdle, write } = await start();
  await becomeIdle();
  await write();
  expect([lag(follower), lag(other)]).toEqual([1, 1]);
  await cluster.advance(HEARTBEAT_MS);
  expect([lag(follower), lag(other)]).toEqual([0, 0]);
});

test("a follower whose state is observed applies each entry at once", async () => {
  const { follower, other, lag, becomeIdle, write } = await start();
  follower.member.observers.push(() => true);
  await becomeIdle();
  await write();
  expect([lag(follower), lag(other)]).toEqual([0, 1]);
});

test.each([
  ["write", proposalOf(["SET", "key", "value"])],
  ["read", proposalOf(["GET", "count"], true)],
  ["stale read", { ...proposalOf(["GET", "count"], true), reads: "here" as const }],
])("after a %s of its client, a follower applies each entry at once", async (_, proposal) => {
  const { cluster, follower, lag, becomeIdle, write } = await start();
  await becomeIdle();
  await cluster.send(follower, proposal)();
  await write();
  expect(lag(follower)).toBe(0);
});

test("a read at an idle follower sees the last write", async () => {
  const { cluster, follower, becomeIdle, write } = await start();
  await becomeIdle();
  expect(await write()).toBe(":2");
  expect(await cluster.send(follower, proposalOf(["GET", "count"], true))()).toBe("$1 2");
});

test("the idle followers of a leader that has crashed have all acknowledged writes", async () => {
  const { cluster, follower, becomeIdle, write } = await start();
  await becomeIdle();
  await write();
  cluster.leader.node.crash();
  await cluster.ready();
  expect(await cluster.run(follower, "INCR", "count")).toBe(":3");
});
