/**
 * Tests that a leader sends entries immediately to the followers needed for a commit, and in
 * batches to the others. A lagging follower catches up at a limited rate.
 */

import { expect, test } from "vitest";
import { bytesOf } from "../../../src/raft/entry.ts";
import type { RaftLimits } from "../../../src/raft/limits.ts";
import type { Message } from "../../../src/raft/message.ts";
import { Pace } from "../../../src/raft/pace.ts";
import { Raft } from "../../../src/raft/raft.ts";
import { Group, text } from "./group.ts";

/** "a" leads, and has committed its last entry with "b". */
function begin(limits: Partial<RaftLimits> = { maxHeldBytes: 1000 }) {
  const configuration = { voters: ["a", "b", "c"], outgoing: [], learners: [] };
  const clock = { now: 1000 };
  const lease = { ms: 300, now: () => clock.now };
  const on = new Group({ raft: Raft, configuration, isVolatile: true, lease, limits });
  on.elect("a");
  const [a, b, c] = ["a", "b", "c"].map((id) => on.member(id).raft) as [Raft, Raft, Raft];
  a.sendDeferred();
  on.settle();
  const write = (command = "x", isCut: Parameters<Group["settle"]>[0] = undefined) => {
    a.propose([text(command)]);
    on.settle(isCut);
  };
  const lacks = ({ log }: Raft) => a.log.last.index - log.last.index;
  return { on, a, b, c, write, lacks, clock };
}

test("a follower outside the quorum gets deferred entries in a single message", () => {
  const { on, a, b, c, write, lacks } = begin();
  for (let n = 0; n < 5; n++) write();
  expect([a.log.committed, lacks(b), lacks(c)]).toEqual([a.log.last.index, 0, 5]);
  expect(a.hasDeferred).toBe(true);
  a.sendDeferred();
  on.handleAll();
  expect(on.network.filter(({ to }) => to === "c")).toHaveLength(1);
  on.settle();
  expect([c.log.committed, a.hasDeferred]).toEqual([a.log.last.index, false]);
});

test("deferred entries are sent when they exceed the size limit", () => {
  const { c, write, lacks } = begin();
  write("x".repeat(600));
  expect(lacks(c)).toBe(1);
  write("x".repeat(600));
  expect(lacks(c)).toBe(0);
});

test("a deferred follower replaces an unresponsive follower in the quorum", () => {
  const { on, a, write } = begin();
  const isOfB = ({ to }: { to: string }) => to === "b";
  write("x", isOfB);
  expect([a.log.last.index - a.log.committed, a.hasDeferred]).toEqual([1, true]);
  a.sendDeferred();
  on.settle(isOfB);
  expect(a.log.committed).toBe(a.log.last.index);
  write("y", isOfB);
  expect(a.log.committed).toBe(a.log.last.index);
});

test.each<[string, (raft: Record<"a" | "c", Raft>) => void]>([
  ["one of its clients writes", ({ a }) => a.hurry("c")],
  ["one of its clients reads", ({ c }) => c.readIndex(1)],
  ["leadership is transferred to it", ({ a }) => a.transfer("c")],
  ["it has answered a heartbeat", ({ a }) => a.tick()],
])("a follower's deferred entries are sent when %s", (_, happen) => {
  const { on, a, c, write } = begin();
  write();
  const { index } = a.log.last;
  happen({ a, c });
  on.settle();
  expect(c.log.last.index).toBeGreaterThanOrEqual(index);
});

test("a follower outside the quorum never lacks enough entries to count as lagging", () => {
  const { c, write, lacks } = begin({ maxHeldBytes: 1_000_000 });
  for (let n = 0; n < 300; n++) write();
  expect(lacks(c)).toBe(300 - 257);
});

test("a follower with a longer log stands as soon as it refuses a pre-vote", () => {
  const { on, b, c, write, clock } = begin();
  write();
  clock.now += 300;
  b.lost("a");
  c.campaign();
  on.settle(({ from, to }) => from === "a" || to === "a");
  expect(b.role).toBe("leader");
});

/** Both followers are idle for ten ticks. */
function beginIdle() {
  const all = begin({ maxHeldBytes: 1_000_000, electionTicks: 100 });
  for (const id of ["b", "c"]) all.a.setIdle(id, 10);
  const behind = ({ log }: Raft) => all.a.log.committed - log.committed;
  return { ...all, behind };
}

test("idle followers get commits and held entries with the next heartbeat", () => {
  const { on, a, b, c, write, lacks, behind } = beginIdle();
  for (let n = 0; n < 5; n++) write();
  a.sendDeferred(false);
  on.settle();
  expect([a.hasDeferred, lacks(b), behind(b), lacks(c)]).toEqual([false, 0, 5, 5]);
  a.tick();
  on.settle();
  expect([behind(b), behind(c)]).toEqual([0, 0]);
});

test.each([
  ["entries", 33, "x"],
  ["bytes", 5, "x".repeat(10_000)],
])(
  "an idle follower in the quorum has a limit for the %s that it has yet to apply",
  (_, count, command) => {
    const { b, write, behind } = beginIdle();
    for (let n = 1; n < count; n++) write(command);
    expect(behind(b)).toBe(count - 1);
    write(command);
    expect(behind(b)).toBe(1);
  },
);

test.each<[string, (raft: Record<"a" | "c", Raft>) => void]>([
  ["it is no longer idle", ({ a }) => a.setIdle("c", 0)],
  ["one of its clients writes", ({ a }) => a.hurry("c")],
  ["one of its clients reads", ({ c }) => c.readIndex(1)],
  ["the host asks for it", ({ a }) => a.sendDeferred()],
])("an idle follower gets all commits when %s", (_, happen) => {
  const { on, a, c, write, behind } = beginIdle();
  write();
  happen({ a, c });
  on.settle();
  expect(behind(c)).toBe(0);
});

test("an idle follower replaces a follower whose link is lost at once", () => {
  const { on, a, write } = beginIdle();
  const isOfB = ({ to }: Message) => to === "b";
  write();
  write("y", isOfB);
  expect(a.hasReserve).toBe(true);
  a.lost("b");
  on.settle(isOfB);
  expect(a.log.committed).toBe(a.log.last.index);
});

test.each<[string, (leader: Raft) => void]>([
  ["its link is lost", (a) => a.lost("b")],
  ["its report has expired", (a) => Array.from({ length: 10 }, () => a.tick())],
])("a follower is no longer idle when %s", (_, happen) => {
  const { on, a, b, write, behind } = beginIdle();
  happen(a);
  on.settle();
  write();
  a.sendDeferred(false);
  on.settle();
  expect(behind(b)).toBe(0);
});

/** "c" is back, and lacks 100 entries of 100 bytes. */
function beginBehind() {
  const all = begin({ maxHeldBytes: 0, maxAppendBytes: 200, maxBytesInFlight: 1000 });
  const { on, a, write } = all;
  for (let n = 0; n < 100; n++) write(ENTRY, ({ to }) => to === "c");
  a.lost("c");
  return { ...all, bytesToC: () => bytesIn(on.network.filter(({ to }) => to === "c")) };
}

const ENTRY = "x".repeat(76);
const bytesIn = (messages: readonly Message[]): number =>
  bytesOf(messages.flatMap((message) => (message.type === "append" ? message.entries : [])));

test("a lagging follower has bounded data in flight, and catches up at once if there are no writes", () => {
  const { on, a, c, lacks, bytesToC } = beginBehind();
  a.tick();
  let most = 0;
  on.settle(() => {
    most = Math.max(most, bytesToC());
    return false;
  });
  expect(lacks(c)).toBe(0);
  expect(most).toBeGreaterThan(500);
  expect(most).toBeLessThanOrEqual(1200);
});

test("a lagging follower catches up at twice the rate of client writes", () => {
  const { c, write, lacks } = beginBehind();
  for (let n = 0; n < 50; n++) write(ENTRY);
  expect(lacks(c)).toBeGreaterThan(40);
  expect(lacks(c)).toBeLessThanOrEqual(50);
  for (let n = 0; n < 50; n++) write(ENTRY);
  expect(lacks(c)).toBe(0);
});

test("the catch-up rate grows to four times the write rate over time, and then resets", () => {
  const pace = new Pace(0);
  const allowedAfter = (ticks: number, catchesUp: boolean): number => {
    for (let n = 0; n < ticks; n++) {
      if (catchesUp) pace.sent(1);
      pace.tick(true);
    }
    pace.appended(100);
    return pace.bytes;
  };
  expect([0, 60, 60, 60].map((ticks) => allowedAfter(ticks, true))).toEqual([200, 300, 400, 400]);
  expect(allowedAfter(10, false)).toBe(200);
});

test("a lagging follower is not throttled if it is needed to commit", () => {
  const { on, a, write } = beginBehind();
  const isOfB = ({ to }: Message) => to === "b";
  write(ENTRY);
  for (let tick = 0; tick < 2; tick++) {
    a.tick();
    write(ENTRY, isOfB);
  }
  on.settle(isOfB);
  expect(a.log.committed).toBe(a.log.last.index);
});
