// Tests that large entries and long commands cause no election, with whole nodes in virtual time.
import { describe, expect, it } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import { CALM_PATH } from "../../../src/sim/network.ts";
import { groupOf, strictRing } from "../cluster/membership/strict-ring.ts";
import { keepSending, runLongCommand, warningsOf, work } from "../ring/blocked-member.ts";
import { THREE } from "../ring/simulated-ring.ts";

const VALUE = "v".repeat(1_500_000);
/** With this many bytes per ms, the value needs ten election timeouts to cross a link. */
const SLOW_PATH = { ...CALM_PATH, bandwidth: 500, windowBytes: 32 * 1024 };
/** Twice the election timeout, and a few round trips and ticks. */
const FAILOVER_MS = 800;

async function start(settings: Partial<SettingValues> = {}) {
  const ring = await strictRing(THREE, { requestTimeoutMs: 2000, ...settings }, { disks: false });
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  const followers = ring.nodes.filter((node) => node !== leader) as [SimNode, SimNode];
  const isMember = (host: string) => ring.nodes.some((node) => node.host === host);
  const terms = () => ring.nodes.map((node) => groupOf(node).own.raft!.term);
  const [termsBefore, since] = [terms(), ring.world.nowMs];
  const sentBytes = () => ring.nodes.map(({ served }) => served!.node.ring!.linkCounters.bytesOut);
  return {
    ring,
    leader,
    followers,
    slowDown() {
      ring.network.path = (from, to) => (isMember(from) && isMember(to) ? SLOW_PATH : CALM_PATH);
    },
    /** Returns how many copies of the value all members have sent. */
    copies: () => Math.floor(sentBytes().reduce((sum, bytes) => sum + bytes) / VALUE.length),
    expectSameTerm: () => expect(terms()).toEqual(termsBefore),
    expectCalm() {
      expect(terms()).toEqual(termsBefore);
      // The ring rightly warns of full or slow links, and of slow members.
      expect(
        warningsOf(ring, since).filter(
          (text) => !/ is slow: |link to a member is slow|arrive too late/.test(text),
        ),
      ).toEqual([]);
    },
    async expectFailover() {
      await ring.settle(FAILOVER_MS);
      expect(followers.some((node) => groupOf(node).leads)).toBe(true);
    },
  };
}

describe("on slow links", () => {
  it.each([
    { at: "the leader", copies: 2 },
    { at: "a follower", copies: 3 },
  ])("a large value at $at crosses each link once", async (row) => {
    const { ring, leader, followers, slowDown, copies, expectCalm } = await start();
    const client = await ring.connect(row.at === "the leader" ? leader : followers[0]);
    const stop = await keepSending(ring, ["INCR n", "GET n"]);
    slowDown();
    client.sendWords(["SET", "k", VALUE]);
    expect(await client.read()).toBe("OK");
    expect(await stop()).toEqual([]);
    await ring.settle(2000);
    for (const node of ring.nodes) {
      expect((await (await ring.connect(node)).run("GET k")) === VALUE).toBe(true);
    }
    expect(copies()).toBe(row.copies);
    expectCalm();
  });

  it("heartbeats pass a large entry, so the leader keeps serving reads", async () => {
    const { ring, leader, slowDown } = await start();
    const [writer, reader] = [await ring.connect(leader), await ring.connect(leader)];
    slowDown();
    writer.sendWords(["SET", "k", VALUE]);
    await ring.settle(1000);
    expect(await reader.run("STRLEN k")).toBe(0);
    expect(writer.replies).toEqual([]);
  });

  it("a large value in a ring database causes no election", async () => {
    const { ring, leader, slowDown, expectSameTerm } = await start({ strictDatabases: "1" });
    const client = await ring.connect(leader);
    slowDown();
    client.sendWords(["SET", "k", VALUE]);
    await ring.settle(4000);
    expectSameTerm();
  });

  it("a member that returns gets a large entry once", async () => {
    const { ring, leader, followers, slowDown, copies } = await start();
    await ring.cutOff(followers[0]);
    const client = await ring.connect(leader);
    client.sendWords(["SET", "k", VALUE]);
    await client.read();
    slowDown();
    ring.partition("unblock", followers[0]);
    await ring.until(() => groupOf(followers[0]).own.raft!.log.lastLarge !== 0);
    await ring.settle(4000);
    expect(copies()).toBe(2);
  });

  it("a leader that freezes while it sends a large entry is replaced as usual", async () => {
    const { ring, leader, slowDown, expectFailover } = await start();
    const client = await ring.connect(leader);
    slowDown();
    client.sendWords(["SET", "k", VALUE]);
    await ring.settle(1000);
    // The send queue of a simulated process would drain even while the process is paused.
    leader.pause();
    ring.partition("block", leader);
    await expectFailover();
  });
});

describe("a message of 20 MB", () => {
  const PUBLISH = ["PUBLISH", "channel", "m".repeat(20e6)];
  const awaited = (node: SimNode, from: SimNode) =>
    node.served!.node.ring!.awaitedBytes(from.served!.node.ring!.topology.self);

  it("is announced by its sender and its receivers before they copy it", async () => {
    const { ring, leader, followers, expectSameTerm } = await start();
    const announcing = new Set<SimNode>();
    for (const node of ring.nodes) {
      const { hub } = node.served!.node.ring!;
      const keepAlive = hub.keepAlive.bind(hub);
      hub.keepAlive = (frame) => {
        keepAlive(frame);
        if (frame.silentMs >= 500) announcing.add(node);
      };
    }
    const client = await ring.connect(leader);
    client.sendWords(PUBLISH);
    await client.read();
    await ring.until(() => followers.every((node) => announcing.has(node)));
    expect(announcing.has(leader)).toBe(true);
    expectSameTerm();
  });

  it("delays an election by 30 ms per MB if the leader is silent in the middle of it", async () => {
    const { ring, leader, followers, slowDown, expectSameTerm, expectFailover } = await start();
    const client = await ring.connect(leader);
    slowDown();
    client.sendWords(PUBLISH);
    await ring.until(() => followers.every((node) => awaited(node, leader) > 20e6));
    leader.pause();
    ring.partition("block", leader);
    await ring.settle(800);
    expectSameTerm();
    await expectFailover();
  });
});

describe("during a long command", () => {
  it("no member is replaced or declared dead, and no client gets an error", async () => {
    const { ring, leader, followers, expectCalm } = await start();
    const stop = await keepSending(ring, ["INCR n", "GET n"]);
    await runLongCommand(ring, [leader], 6000);
    await runLongCommand(ring, followers, 20_000);
    await ring.settle(3000);
    expect(await stop()).toEqual([]);
    expectCalm();
  });

  it("the leader waits for followers that cannot report the same command", async () => {
    const { ring, leader, followers, expectCalm } = await start();
    await runLongCommand(ring, [leader], 600);
    for (const node of followers) node.pause();
    await ring.settle(900);
    for (const node of followers) node.resume();
    await ring.settle(1000);
    expectCalm();
  });

  it("the leader's lease expires", async () => {
    const { ring, leader, followers } = await start();
    expect(groupOf(leader).isLinearizable).toBe(true);
    await work(ring, followers, 400);
    expect([groupOf(leader).leads, groupOf(leader).isLinearizable]).toEqual([true, false]);
  });

  it("a leader that freezes is replaced as usual", async () => {
    const { ring, leader, expectFailover } = await start();
    await work(ring, [leader], 2000);
    await expectFailover();
  });

  it("a leader that has stepped down is replaced, although it stays busy", async () => {
    const { ring, leader, followers, expectFailover } = await start();
    const { longCommands } = leader.served!.node.ring!;
    for (const { host } of followers) ring.network.block(host, leader.host);
    ring.world.process("work").every(40, () => longCommands.commandRuns(0));
    await ring.until(() => groupOf(leader).own.raft!.role === "candidate");
    await expectFailover();
  });
});
