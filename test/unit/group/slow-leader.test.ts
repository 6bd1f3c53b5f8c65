// Tests when the leadership of a group moves away from a slow member, and when it stays.
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { STABLE_MS } from "../../../src/base/slowness.ts";
import { VoterDelays } from "../../../src/group/slowness/voter-delays.ts";
import type { GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import { add, begin, done } from "./counting-group.ts";

const termOf = (group: GroupWorld) => group.leader!.group!.status!.term;
const around = (slow: GroupNode | undefined, ms: number) => (from: GroupNode, to: GroupNode) =>
  from === slow || to === slow ? ms : 0;
const far = (from: GroupNode, to: GroupNode) => (from.name[0] === to.name[0] ? 0 : 60);

async function lead(group: GroupWorld, node: GroupNode): Promise<void> {
  await done(group, node.group!.own.manage("lead", node.name));
}

describe("leadership moves", () => {
  it.each([3, 5])("once, away from a delayed leader of %i voters", async (nodes) => {
    const group = await begin({ nodes });
    const [slow, term] = [group.leader!, termOf(group)];
    group.delayOf = around(slow, 100);
    await group.world.advance(5000);
    expect(group.leader).not.toBe(slow);
    expect(await done(group, add(slow, 1))).toBe(1);
    group.delayOf = () => 0;
    await group.world.advance(STABLE_MS - 1000);
    expect(group.nodes.filter((node) => node.group!.own.isSlow)).toEqual([slow]);
    await group.world.advance(6000);
    expect([slow.group!.own.isSlow, termOf(group)]).toEqual([false, term + 1]);
  });

  it("each time when the members are slow in turn", async () => {
    const group = await begin();
    for (let turn = 0; turn < 4; turn++) {
      const slow = group.leader!;
      group.delayOf = around(slow, 100);
      await group.world.advance(8000);
      expect(group.leader?.name).not.toBe(slow.name);
    }
  });

  it("away from a leader that becomes slow just as a slow follower recovers", async () => {
    const group = await begin();
    const leader = group.leader!;
    const follower = group.nodes.find((node) => node !== leader)!;
    group.delayOf = around(follower, 100);
    await group.world.advance(3000);
    expect(follower.group!.own.isSlow).toBe(true);
    group.delayOf = around(leader, 100);
    await group.world.advance(5000);
    expect(group.leader!.name).not.toBe(leader.name);
  });

  it("once to a slow voter if an operator requests it, and once back", async () => {
    const group = await begin();
    const term = termOf(group);
    const slow = group.nodes.find((node) => node !== group.leader)!;
    group.delayOf = around(slow, 15);
    await group.world.advance(3000);
    expect(slow.group!.own.isSlow).toBe(true);
    await lead(group, slow);
    expect(group.leader?.name).toBe(slow.name);
    await group.world.advance(5000);
    expect(group.leader!.name).not.toBe(slow.name);
    expect(termOf(group)).toBe(term + 2);
  });

  it("at most twice if the load makes every leader slow", async () => {
    const group = await begin();
    const term = termOf(group);
    for (let ms = 0; ms < 300_000; ms += 100) {
      group.delayOf = around(group.leader, 30 + (ms % 700) / 20);
      await group.world.advance(100);
    }
    expect(termOf(group) - term).toBeLessThanOrEqual(2);
  });
});

describe("leadership stays", () => {
  it.each(["all members are", "a follower is"])("if %s slow", async (who) => {
    const group = await begin();
    const term = termOf(group);
    const follower = group.nodes.find((node) => node !== group.leader);
    group.delayOf = who === "a follower is" ? around(follower, 100) : () => 100;
    await group.world.advance(20_000);
    expect(termOf(group)).toBe(term);
  });

  it("after a delay of one second", async () => {
    const group = await begin();
    const term = termOf(group);
    group.delayOf = around(group.leader, 100);
    await group.world.advance(1000);
    group.delayOf = () => 0;
    await group.world.advance(5000);
    expect(termOf(group)).toBe(term);
  });

  it.each([[["a/r/1", "b/r/1", "b/r/2"]], [["a/r/1", "b/r/1", "c/r/1"]]])(
    "with a distant voter of %j, until that voter is slow",
    async (names) => {
      const group = await begin({ names, settings: { groupElectionMs: 1000 } });
      group.delayOf = far;
      for (const node of group.nodes) node.crash();
      await group.start();
      const distant = group.node(0);
      await lead(group, distant);
      await group.world.advance(20_000);
      expect(group.leader?.name).toBe(distant.name);
      group.delayOf = (from, to) => far(from, to) + around(distant, 150)(from, to);
      await group.world.advance(5000);
      expect(group.leader!.name).not.toBe(distant.name);
    },
  );
});

describe("the voters of an idle group", () => {
  it("report their delays once a second, and at the full rate after writes or a lag", async () => {
    const group = await begin();
    const received = vi.spyOn(VoterDelays.prototype, "received");
    onTestFinished(() => received.mockRestore());
    /** Returns the average number of reports that one voter sends to another in a second. */
    const countReports = async () => {
      received.mockClear();
      await group.world.advance(1000);
      return received.mock.calls.length / 6;
    };
    await group.world.advance(5000);
    expect(await countReports()).toBeLessThan(1.5);
    const leader = group.leader!;
    for (let write = 0; write < 3; write++) await done(group, add(leader, 1));
    expect(await countReports()).toBeGreaterThan(5);
    await group.world.advance(3000);
    expect(await countReports()).toBeLessThan(1.5);
    group.delayOf = around(leader, 100);
    await group.world.advance(1200);
    expect(await countReports()).toBeGreaterThan(6);
    await group.world.advance(2000);
    expect(group.leader!.name).not.toBe(leader.name);
  });
});
