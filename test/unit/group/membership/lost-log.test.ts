/**
 * Tests groups whose voters restart without their logs. A group continues if any member has the
 * log, and starts over only if none has.
 */
import { describe, expect, it } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { collectionMachines } from "../../../../src/collections/machines.ts";
import { defineMap } from "../../../../src/collections/map.ts";
import type {
  GroupNode,
  GroupWorld,
  GroupWorldOptions,
} from "../../../../src/sim/group/group-world.ts";
import { COUNTER } from "../counter.ts";
import { add, begin, done, machinesOf } from "../counting-group.ts";

/** A group without disks, which has counted to 5, and all that its nodes warn of. */
async function beginInMemory(options: Partial<GroupWorldOptions> = {}) {
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  const group = await begin({ durable: false, logOf: () => ({ ...SILENT, warn }), ...options });
  await done(group, add(group.node(0), 5));
  await group.world.advance(1000);
  return { group, warnings };
}

async function restart({ world }: GroupWorld, nodes: readonly GroupNode[], ms = 2000) {
  for (const node of nodes) node.crash();
  await world.advance(100);
  for (const node of nodes) node.start();
  await world.advance(ms);
}

const isOnline = ({ nodes }: GroupWorld) => nodes.every(({ group }) => group?.isOnline === true);

describe("an in-memory group whose voters restart", () => {
  it("is unavailable and suggests recovery while one member has the log, and starts empty once that member restarts", async () => {
    const { group, warnings } = await beginInMemory();
    const [zero, one, two] = group.nodes as [GroupNode, GroupNode, GroupNode];
    await restart(group, [one, two], 60_000);
    expect(group.nodes.map((node) => node.group!.isOnline)).toEqual([false, false, false]);
    for (const { group: held } of group.nodes) {
      expect(held!.unavailableReason).toContain(
        "n1 and n2 restarted without the log, and so without their votes",
      );
      expect(held!.unavailableReason).toContain(
        "`ringlet group recover` at n0, which has the newest log",
      );
    }
    expect(new Set(warnings).size).toBe(1);
    const { version } = zero.group!;
    await restart(group, [zero]);
    expect(await group.world.until(() => isOnline(group), 10_000)).toBe(true);
    expect(
      warnings.filter((warning) => warning.includes("because no member has kept its log")),
    ).toHaveLength(1);
    await done(group, machinesOf(one).open(COUNTER, { name: "counter", type: "" }));
    expect(await done(group, add(two, 1))).toBe(1);
    expect(one.group!.version).toBeGreaterThan(version);
    // It decides as any other.
    one.crash();
    expect(await done(group, add(two, 1))).toBe(2);
  });

  it("continues by itself if one of two voters restarts, because the other has every write", async () => {
    const { group } = await beginInMemory({ nodes: 2, voters: 2 });
    for (const node of group.nodes) {
      await restart(group, [node]);
      expect(await group.world.until(() => isOnline(group), 10_000)).toBe(true);
    }
    expect(await done(group, add(group.node(0), 1))).toBe(6);
  });

  it("gets the last log from a member that stops in order", async () => {
    const { group } = await beginInMemory();
    const [last, ...restarted] = group.nodes as [GroupNode, GroupNode, GroupNode];
    await restart(group, restarted, 5000);
    const request = { timeoutMs: 10_000, absentMs: 1000, standingOf: () => "serving" as const };
    await done(group, last.group!.own.lastCopy.wait(request)!);
    last.crash();
    expect(await done(group, add(restarted[0], 1))).toBe(6);
  });

  it("continues from the last remaining log after recover()", async () => {
    const { group } = await beginInMemory();
    await restart(group, [group.node(1), group.node(2)], 10_000);
    group.node(0).group!.recover();
    expect(await done(group, add(group.node(2), 1))).toBe(6);
  });

  it.each([
    { how: "together", together: true },
    { how: "one after the other", together: false },
  ])("$how does not start empty while a learner has the log", async ({ together }) => {
    const { group } = await beginInMemory({ nodes: 4, voters: 3 });
    const learner = group.node(3);
    const voters = group.nodes.slice(0, 3);
    if (together) await restart(group, voters);
    else for (const voter of voters) await restart(group, [voter], 20);
    await group.world.advance(60_000);
    expect(group.nodes.some((node) => node.group!.isOnline)).toBe(false);
    expect(group.node(0).group!.unavailableReason).toContain("`ringlet group recover` at n3");
    learner.group!.recover();
    expect(await done(group, add(voters[0]!, 1))).toBe(6);
  });

  it("waits for a learner that may have the log, and names it", async () => {
    const { group } = await beginInMemory({ nodes: 4, voters: 3 });
    group.node(3).crash();
    for (const voter of group.nodes.slice(0, 3)) await restart(group, [voter], 20);
    await group.world.advance(60_000);
    expect(group.node(0).group!.isOnline).toBe(false);
    expect(group.node(0).group!.unavailableReason).toContain("Start n3, which may have the log");
    group.node(3).start();
    expect(await group.world.until(() => isOnline(group), 15_000)).toBe(true);
  });

  it("starts without a learner that has never connected", async () => {
    const { group } = await beginInMemory({ nodes: 4, voters: 3 });
    for (const node of group.nodes) node.crash();
    for (const node of group.nodes.slice(0, 3)) node.start();
    await group.world.advance(1000);
    expect(group.node(0).group!.unavailableReason).toBe(
      "the group default has not started: it is waiting for n3",
    );
    expect(await group.world.until(() => group.node(0).group!.isOnline, 10_000)).toBe(true);
  });

  it("sends a reset to change streams that resume from before the log was lost", async () => {
    const { group } = await beginInMemory({ kinds: [COUNTER, ...collectionMachines()] });
    const stock = defineMap<string, number>({ name: "stock", type: "count@1" });
    const open = (node: GroupNode) => done(group, stock.writer({ group: machinesOf(node) }));
    const { version } = await done(group, (await open(group.node(0))).set("pear", 1));
    for (const node of group.nodes) await restart(group, [node], 20);
    expect(await group.world.until(() => isOnline(group), 20_000)).toBe(true);
    const map = await open(group.node(0));
    // More than there were before.
    for (let at = 0; at < 20; at++) await done(group, map.set("apple", at));
    for (const node of group.nodes) {
      const reader = await open(node);
      await done(group, reader.catchUp());
      const next = await done(group, reader.changes({ from: version }).next());
      expect(next.value).toMatchObject({ type: "reset" });
      expect([...(next.value as { state: Iterable<unknown> }).state]).toEqual([["apple", 19]]);
    }
  });
});
