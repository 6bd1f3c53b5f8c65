/**
 * Tests Raft groups over links and disks in virtual time: the results that applications get, and
 * the members' state changes.
 */

import { describe, expect, it, vi } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { decodePacket } from "../../../src/group/links/packets.ts";
import type {
  GroupNode,
  GroupWorld,
  GroupWorldOptions,
} from "../../../src/sim/group/group-world.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";
import { breadth } from "../../breadth.ts";
import { RandomSource } from "../store/random-source.ts";
import { COUNTER, type Counter } from "./counter.ts";
import { add, begin, counterOf, done, machinesOf } from "./counting-group.ts";

const votersOf = (group: GroupWorld): readonly string[] =>
  group
    .leader!.group!.status!.members.filter(({ role }) => role === "votes")
    .map(({ node }) => node)
    .sort();

const closedBy = ({ group }: GroupNode): Promise<void> =>
  new Promise((resolve) => group!.watch(({ type }) => type === "closed" && resolve()));

const OFFLINE = { code: "GROUP_OFFLINE", outcome: "none" };

describe("a group", () => {
  it("applies the commands of all nodes in a single order", async () => {
    const group = await begin();
    const sums = await done(
      group,
      Promise.all(group.nodes.flatMap((node) => [add(node, 1), add(node, 1), add(node, 1)])),
    );
    expect([...sums].sort((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
    await group.world.advance(1000);
    expect(group.nodes.map((node) => counterOf(node).sum)).toEqual([9, 9, 9]);
  });

  it("stops while the disks are full, and continues without a restart", async () => {
    const group = await begin({ durable: true });
    const write = vi.spyOn(MemoryPersistence.prototype, "write");
    write.mockRejectedValue(new RingletError("DISK_FULL", "the disk is full"));
    await expect(done(group, add(group.node(0), 0))).rejects.toMatchObject({ outcome: "unknown" });
    expect(group.node(0).group!.unavailableReason).toContain("its disk is full");
    write.mockRestore();
    await group.world.advance(3000);
    expect(await done(group, add(group.node(0), 5))).toBe(5);
  });

  it("applies the commands of one node in call order, despite packet loss", async () => {
    const group = await begin({ loss: 0.05 });
    const values = Array.from({ length: 200 }, (_, at) => at);
    const sums = values.map((value) => add(group.node(1), value));
    await done(group, Promise.all(sums));
    expect(counterOf(group.node(1)).added).toEqual(values);
  });

  it("continues after its leader crashes, and applies each command once", async () => {
    const group = await begin({ loss: 0.01 });
    const { leader } = group;
    const others = group.nodes.filter((node) => node !== leader);
    const sums: Promise<number>[] = [];
    for (let round = 0; round < 50; round++) {
      sums.push(...others.map((node) => add(node, 1)));
      if (round === 25) leader!.crash();
      await group.world.advance(20);
    }
    await done(group, Promise.all(sums));
    expect(others.map((node) => counterOf(node).sum)).toEqual([100, 100]);
    leader!.start();
    await group.world.advance(3000);
    expect(counterOf(leader!).sum).toBe(100);
    expect(group.world.failures).toEqual([]);
  });

  it("fails commands on a node that is cut off from the majority, until the partition heals", async () => {
    const group = await begin();
    const leader = group.leader!;
    const others = group.nodes.filter((node) => node !== leader);
    group.partition([leader], others);
    // A command that the leader accepted before it noticed may still be applied.
    const taken = add(leader, 1);
    await expect(done(group, taken)).rejects.toMatchObject({ outcome: "unknown" });
    await expect(done(group, add(leader, 1))).rejects.toMatchObject(OFFLINE);
    await expect(done(group, leader.group!.catchUp())).rejects.toMatchObject(OFFLINE);
    expect(leader.group!.isOnline).toBe(false);
    expect(await done(group, add(others[0]!, 7))).toBe(7);
    group.heal();
    await group.world.advance(3000);
    expect(new Set(group.nodes.map((node) => counterOf(node).sum)).size).toBe(1);
    expect(leader.group!.isOnline).toBe(true);
  });

  it("accepts a command from a node that was idle while thousands of other sessions were opened", async () => {
    const group = await begin();
    const [node, leader] = [group.node(0), group.leader!];
    await done(group, add(node, 1));
    const commands = [{ machine: 1, command: Uint8Array.of(0) }];
    for (let session = 1n; session <= 5000n; session++) {
      leader.group!.forward({ session, since: 1, floor: 1, first: 1, commands });
      if (session % 100n === 0n) await group.world.advance(100);
    }
    expect(await done(group, add(node, 1))).toBe(2);
  });

  it("restores its state after all nodes crash", async () => {
    const group = await begin({ settings: { groupSnapshotEntries: 100 } });
    for (let round = 0; round < 250; round++) await done(group, add(group.node(round % 3), 1));
    for (const node of group.nodes) node.crash();
    await group.start();
    await group.world.advance(1000);
    expect(group.nodes.map((node) => counterOf(node).sum)).toEqual([250, 250, 250]);
  });
});

describe("a node whose disk is damaged", () => {
  it("rejoins and converges with the others after a random bit flip", async () => {
    const random = new RandomSource(3);
    for (let round = 0; round < breadth(2, 8); round++) {
      const group = await begin({ settings: { groupSnapshotEntries: 100 } });
      for (let i = 1; i <= 120; i++) await done(group, add(group.node(0), 1));
      const node = group.node(2);
      await node.damageDisk((below) => random.below(below));
      await done(group, add(group.node(0), 1));
      node.start();
      await group.world.until(() => node.group!.isOnline && votersOf(group).length === 3, 20_000);
      await group.world.advance(1000);
      expect(group.nodes.map((each) => counterOf(each).sum)).toEqual([121, 121, 121]);
      expect(group.world.failures).toEqual([]);
    }
  });
});

describe("a node that joins without data", () => {
  const LATE: Partial<GroupWorldOptions> = {
    nodes: 4,
    voters: 3,
    settings: { groupSnapshotEntries: 100 },
  };

  async function countTo(group: Awaited<ReturnType<typeof begin>>, count: number): Promise<void> {
    for (let left = count; left > 0; left -= 5) {
      await done(group, Promise.all(Array.from({ length: 5 }, () => add(group.node(0), 1))));
    }
  }

  it("receives a snapshot and continues from it", async () => {
    const group = await begin(LATE);
    const late = group.node(3);
    late.loseDisk();
    await countTo(group, 1500);
    late.start();
    await group.world.until(() => late.group!.isOnline, 10_000);
    expect(counterOf(late).sum).toBe(1500);
    expect(await done(group, add(late, 1))).toBe(1501);
    expect(group.leader!.group!.transferCounts.offers).toBeGreaterThan(0);
  });

  it("fetches the snapshot from all members that have it, and discards damaged parts", async () => {
    const group = await begin(LATE);
    const late = group.node(3);
    late.loseDisk();
    await countTo(group, 1500);
    const [broken, other] = group.nodes.filter((node) => ![late, group.leader].includes(node));
    const arrive = late.arrive.bind(late);
    late.arrive = (from, name, packet) => {
      const isDamaged = from === broken && decodePacket(packet).type === "part";
      arrive(from, name, isDamaged ? packet.with(-1, packet.at(-1)! ^ 1) : packet);
    };
    late.start();
    await group.world.until(() => late.group!.isOnline, 10_000);
    expect(counterOf(late).sum).toBe(1500);
    expect(late.group!.transferCounts).toMatchObject({ taken: 1, damagedParts: 1 });
    for (const node of [broken!, other!, group.leader!]) {
      expect(node.group!.transferCounts.sentBytes).toBeGreaterThan(0);
    }
  });

  it("is offered a snapshot again if every member sent a damaged part", async () => {
    const group = await begin(LATE);
    const late = group.node(3);
    late.loseDisk();
    await countTo(group, 1500);
    const arrive = late.arrive.bind(late);
    const givers = new Set<GroupNode>();
    late.arrive = (from, name, packet) => {
      const isDamaged = decodePacket(packet).type === "part" && givers.size < 3;
      if (isDamaged) givers.add(from);
      arrive(from, name, isDamaged ? packet.with(-1, packet.at(-1)! ^ 1) : packet);
    };
    late.start();
    await group.world.until(() => late.group!.isOnline, 10_000);
    expect(late.group!.transferCounts).toMatchObject({ taken: 1, damagedParts: 3 });
    expect(counterOf(late).sum).toBe(1500);
  });

  it("regains its vote if it was a voter before it lost its disk", async () => {
    const group = await begin(LATE);
    const voter = group.nodes.find((node) => node !== group.leader && node.name !== "n3")!;
    voter.loseDisk();
    await group.world.advance(1000);
    const isReturning = () => voter.group?.status?.role === "returns";
    voter.start();
    // Until then the group needs both others, and says so everywhere.
    expect(await group.world.until(isReturning, 5000)).toBe(true);
    for (const { group: held } of [voter, group.leader!]) {
      const { votes, members } = held!.status!;
      expect(votes).toEqual({ all: 3, present: 2, needed: 2 });
      expect(members.find(({ node }) => node === voter.name)?.role).toBe("returns");
    }
    await group.world.advance(5000);
    expect(isReturning()).toBe(false);
    expect(voter.group!.status!.votes).toEqual({ all: 3, present: 3, needed: 2 });
    expect(votersOf(group)).toEqual(["n0", "n1", "n2"]);
    expect(group.leader!.group!.status!.members).toHaveLength(4);
    // It counts: without the other one that did not lead, there is a majority.
    const third = group.nodes.find((node) => ![voter, group.leader, group.node(3)].includes(node))!;
    third.crash();
    expect(await done(group, add(voter, 1))).toBe(1);
  });
});

describe("an operator", () => {
  it("can add and remove voters and transfer leadership through any node", async () => {
    const group = await begin({ nodes: 4, voters: 3 });
    const asked = group.node(3).group!;
    await done(group, asked.manage("add", "n3"));
    expect(votersOf(group)).toEqual(["n0", "n1", "n2", "n3"]);
    await done(group, asked.manage("lead", "n3"));
    expect(group.leader).toBe(group.node(3));
    await done(group, asked.manage("remove", "n3"));
    expect(votersOf(group)).toEqual(["n0", "n1", "n2"]);
    expect(await done(group, add(group.node(3), 5))).toBe(5);
  });

  it("can repeat a transfer as soon as the first leader leads again", async () => {
    const group = await begin();
    const first = group.leader!;
    const other = group.nodes.find((node) => node !== first)!;
    // The first leader counts more replies in this term than its next term has before a timeout.
    for (let round = 0; round < 300; round++) await done(group, add(other, 1));
    for (const next of [other, first, other]) {
      await done(group, next.group!.manage("lead", next.name));
      expect(group.leader).toBe(next);
    }
  });

  it.each(["add", "remove", "lead"] as const)(
    "cannot %s a node that is no member",
    async (action) => {
      const group = await begin();
      const asked = group.node(0).group!;
      for (const name of ["10.0.0.2:8101", "N1", " n1", ""]) {
        // No virtual time passes, so the request does not wait for its timeout.
        await expect(asked.manage(action, name)).rejects.toMatchObject({
          code: "GROUP_NOT_MEMBER",
          message: expect.stringMatching(/nothing was changed.* such as n\d$/),
        });
      }
      await asked.manage("remove", "dc1/rack1/former");
      expect(votersOf(group)).toEqual(["n0", "n1", "n2"]);
    },
  );

  it("must run recover() before a group that lost most voters accepts commands again", async () => {
    const group = await begin();
    await done(group, add(group.node(0), 5));
    await group.world.advance(1000);
    for (const lost of [group.node(1), group.node(2)]) {
      lost.loseDisk();
      lost.start();
    }
    await group.world.advance(20_000);
    expect(group.nodes.map((node) => node.group!.isOnline)).toEqual([false, false, false]);
    group.node(0).group!.recover();
    expect(await done(group, add(group.node(2), 1))).toBe(6);
    await done(group, group.node(1).group!.manage("add", "n1"));
    expect(votersOf(group)).toEqual(["n0", "n1"]);
  });

  it("who runs recover() while the other voters are alive makes them leave, avoiding split brain", async () => {
    const group = await begin();
    const [one, ...others] = group.nodes as [GroupNode, GroupNode, GroupNode];
    group.partition([one], others);
    await group.world.advance(1000);
    await done(group, add(others[0], 5));
    one.group!.recover();
    await done(group, add(one, 7));
    const ends = others.map((node) => done(group, closedBy(node)));
    group.heal();
    await Promise.all(ends);
    await expect(add(others[0], 1)).rejects.toMatchObject({ code: "GROUP_CLOSED" });
    expect(group.world.failures).toEqual([]);
    // A member that restarts empty rejoins the group.
    others[0].loseDisk();
    others[0].start();
    await group.world.until(() => others[0].group!.isOnline, 10_000);
    expect(await done(group, add(others[0], 1))).toBe(8);
  });

  it("cannot change the voters so that the group loses its majority", async () => {
    const group = await begin({ nodes: 4, voters: 3 });
    const [one, two, three, four] = group.nodes as [GroupNode, GroupNode, GroupNode, GroupNode];
    const refused = { code: "GROUP_STANDSTILL", outcome: "none" };
    const lost = [one, two].find((node) => node !== group.leader)!;
    const other = [one, two].find((node) => node !== lost)!;
    lost.crash();
    await group.world.advance(1000);
    const asked = three.group!;
    await expect(done(group, asked.manage("remove", other.name))).rejects.toMatchObject(refused);
    await done(group, asked.manage("remove", lost.name));
    four.crash();
    await group.world.advance(100);
    await expect(done(group, asked.manage("remove", three.name))).resolves.toBeUndefined();
    await expect(done(group, asked.manage("remove", other.name))).rejects.toMatchObject(refused);
    await expect(done(group, asked.manage("add", four.name))).rejects.toMatchObject(refused);
    expect(await done(group, add(three, 3))).toBe(3);
  });

  it("cannot transfer leadership to a member that is leaving, and causes no election", async () => {
    const group = await begin({ spares: 0 });
    const { term } = group.leader!.group!.status!;
    const leaving = group.nodes.find((node) => node !== group.leader)!;
    group.setMembers(group.nodes, { going: [leaving] });
    await group.world.advance(1000);
    await expect(done(group, leaving.group!.manage("lead", leaving.name))).rejects.toMatchObject({
      code: "GROUP_STANDSTILL",
      message: `${leaving.name} is leaving the cluster; nothing was changed`,
    });
    expect(group.leader!.group!.status!.term).toBe(term);
  });

  it("gets GROUP_OUTCOME_UNKNOWN if a requested change does not take effect", async () => {
    const group = await begin();
    const absent = group.nodes.find((node) => node !== group.leader)!;
    absent.crash();
    await expect(
      done(group, group.leader!.group!.manage("lead", absent.name)),
    ).rejects.toMatchObject({
      code: "GROUP_OUTCOME_UNKNOWN",
      outcome: "unknown",
    });
  });
});

describe("a replicated state machine", () => {
  it("has the same state on every node that opens it by name", async () => {
    const group = await begin();
    const identity = { name: "other", type: "n" };
    const [one, other] = await done(
      group,
      Promise.all([0, 1].map((at) => machinesOf(group.node(at)).open(COUNTER, identity))),
    );
    const { version } = await done(group, one!.propose(Uint8Array.of(3)));
    await done(group, other!.catchUp());
    expect(other!.version).toBeGreaterThanOrEqual(version);
    expect((other!.machine as Counter).sum).toBe(3);
  });

  it("cannot be created beyond groupMaxCollections, but existing machines can be opened", async () => {
    const group = await begin({ settings: { groupMaxCollections: 3 } });
    const open = (name: string) =>
      done(group, machinesOf(group.node(0)).open(COUNTER, { name, type: "" }));
    await open("one");
    await open("two");
    await expect(open("three")).rejects.toMatchObject({ code: "GROUP_FULL", outcome: "none" });
    await open("one");
  });

  it("cannot be opened with a different type", async () => {
    const group = await begin();
    const open = (node: GroupNode, type: string) =>
      done(group, machinesOf(node).open(COUNTER, { name: "x", type }));
    await open(group.node(0), "one");
    for (const node of group.nodes) {
      await expect(open(node, "two")).rejects.toMatchObject({ code: "GROUP_TYPE_MISMATCH" });
    }
  });
});
