// Restores old disks in a simulated cluster that has a ring database (0) and a strict database (1).
import { describe, expect, it } from "vitest";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { MAJORITY_WAIT_MS } from "../../../../src/ring/old-directories/decision.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { breadth } from "../../../breadth.ts";
import { groupOf, SLOW_RAFT, strictRing } from "../../cluster/membership/strict-ring.ts";
import { QUORUM, SIX, SimulatedRing, THREE } from "../simulated-ring.ts";

const QUICK = { repairSettleMs: 6000, maxStampAheadMs: 1000, repairIntervalMs: 1000 };
/** The time in which repair spreads a key that has returned. */
const SPREAD_MS = breadth(1500, 3000);

/**
 * Lets a minute pass, which a member waits for a restore of all members (RESTORE_WAIT_MS). Its
 * decision changes only after MAJORITY_WAIT_MS and at the end, so all members pause in between.
 */
async function passRestoreWait(ring: SimulatedRing): Promise<void> {
  const runningMs = breadth(MAJORITY_WAIT_MS + 2000, 57_000);
  await ring.settle(runningMs);
  for (const node of ring.nodes) node.pause();
  await ring.settle(57_000 - runningMs);
  for (const node of ring.nodes) node.resume();
  await ring.settle(3000);
}

async function scene(settings: Partial<SettingValues> = {}, shape = THREE) {
  const ring = await strictRing(shape, {
    ...QUORUM,
    ...QUICK,
    ...SLOW_RAFT,
    strictDatabases: "1",
    ...settings,
  });
  const [a, b, c] = ring.nodes as [SimNode, SimNode, SimNode];
  const inBoth = async (node: SimNode, line: string) => {
    const client = await ring.connect(node);
    return [await client.run(line), await client.run("SELECT 1", line)];
  };
  const whole = async () => {
    await ring.whole();
    await ring.until(() => ring.nodes.every((node) => node.isWhole && groupOf(node).isReady));
  };
  const logged = (text: string) =>
    ring.nodes.filter(({ host }) =>
      ring.cluster.log.some(({ node, message }) => node === host && message.includes(text)),
    );
  await inBoth(a, "SET deleted 1");
  await ring.settle(1500);
  return {
    ring,
    a,
    b,
    c,
    inBoth,
    whole,
    /** Returns the numbers of the nodes that have logged a text. */
    logged: (text: string) => logged(text).map((node) => ring.nodes.indexOf(node)),
    /** Deletes a key and adds one. Unless `ms` is given, waits until the tombstone is freed. */
    async change(ms?: number) {
      expect(await inBoth(a, "DEL deleted")).toEqual([1, 1]);
      await inBoth(a, "SET added 1");
      await ring.settle(ms ?? 1000);
      const isFreed = ({ served }: SimNode) => served!.node.ring!.tombstones.keys === 0;
      if (ms === undefined) await ring.until(() => ring.nodes.every(isFreed));
    },
    async expectCurrent() {
      await whole();
      await ring.settle(SPREAD_MS);
      for (const node of ring.nodes) {
        expect(await inBoth(node, "EXISTS deleted")).toEqual([0, 0]);
        expect(await inBoth(node, "EXISTS added")).toEqual([1, 1]);
      }
    },
  };
}

describe("one member on an old disk", () => {
  it("copies the data again, each time that it is restored", async () => {
    const { c, change, expectCurrent, logged } = await scene({}, breadth(THREE, SIX));
    const image = await c.copyDisk();
    await change();
    for (const starts of [3, 5]) {
      await c.restoreDisk(image);
      c.start();
      await expectCurrent();
      expect(c.starts).toBe(starts);
    }
    expect(logged("DATA_REPLACED")).toEqual([2]);
  });

  it("delivers no old hint, although it starts first and repeatedly, and the others have restarted", async () => {
    const { ring, a, b, c, inBoth, whole, change, expectCurrent, logged } = await scene();
    b.crash("process");
    await ring.settle(2000);
    await (await ring.connect(c)).run("RINGLET CONSISTENCY DC_ONE", "SET deleted hinted");
    await inBoth(c, "SET other 1");
    await ring.settle(1500);
    expect(c.served!.node.ring!.hints.oldestOf(1)).toBeDefined();
    c.crash("process");
    const image = await c.copyDisk();
    for (const node of [b, c]) node.start();
    await whole();
    await change();
    for (const node of [a, b]) node.crash("process");
    await c.restoreDisk(image);
    for (let i = 0; i < 3; i++) {
      c.start();
      await ring.settle(3000);
    }
    for (const node of [a, b]) node.start();
    await expectCurrent();
    expect(logged("DATA_REPLACED")).toEqual([2]);
  });

  it("forms no majority with a member that has missed a write, and has only heard of its marks", async () => {
    const { ring, a, b, c, change, expectCurrent, logged } = await scene();
    b.crash("process");
    await ring.settle(3000);
    const image = await c.copyDisk();
    await change(6000);
    await c.restoreDisk(image);
    b.start();
    await ring.until(() => b.served?.node.ring?.peers[0]?.session !== undefined);
    a.crash("process");
    c.start();
    // The only witness has restarted, so the member waits for a restore of all members.
    await passRestoreWait(ring);
    await ring.until(() => logged("DATA_OLD").length > 0);
    expect(groupOf(b).own.raft!.leader).toBeUndefined();
    for (const node of [a, c]) node.start();
    await expectCurrent();
    expect(logged("DATA_REPLACED")).toEqual([2]);
  });

  it("is recognized by its Raft log if the image is newer than its last mark", async () => {
    const { ring, change, expectCurrent, logged } = await scene();
    const follower = ring.nodes.findLast((node) => groupOf(node).own.raft!.role !== "leader")!;
    follower.served!.node.ring!.rollback.tick = () => {};
    await ring.settle();
    const image = await follower.copyDisk();
    await change(200);
    await follower.restoreDisk(image);
    follower.start();
    await expectCurrent();
    expect(logged("its Raft log lacks entries")).toEqual([ring.nodes.indexOf(follower)]);
  });
});

it.each(["a leader", "the users", "the topology"])(
  "a disk from just before a vote on %s is old",
  async (subject) => {
    const { ring, whole, logged } = await scene();
    const voter = ring.nodes.findLast((node) => groupOf(node).own.raft!.role !== "leader")!;
    const other = ring.nodes.find((node) => node !== voter)!;
    const { rollback, keeper } = voter.served!.node.ring!;
    rollback.tick = () => {};
    await ring.settle();
    const image = await voter.copyDisk();
    if (subject === "a leader") {
      const rafts = ring.nodes
        .filter((node) => node !== voter)
        .map((node) => groupOf(node).own.raft!);
      const successor = rafts.find(({ role }) => role !== "leader")!;
      rafts.find(({ role }) => role === "leader")!.transfer(successor.id);
      await ring.until(() => successor.role === "leader");
    } else if (subject === "the users") {
      await (await ring.connect(other)).run("ACL SETUSER added");
    } else {
      const ballot = { round: 1, by: 0 };
      void keeper.decisions.vote({
        type: "promise",
        version: keeper.version + 1,
        ballot,
        knows: "",
      });
    }
    await ring.settle(50);
    await voter.restoreDisk(image);
    voter.start();
    await whole();
    expect(logged("has seen this member with data")).toEqual([ring.nodes.indexOf(voter)]);
  },
);

it("a sole replica serves its old disk with a warning", async () => {
  const ring = await SimulatedRing.start(SIX.slice(0, 2), QUICK, {
    disks: true,
    areChanging: true,
  });
  const [a, b] = ring.nodes as [SimNode, SimNode];
  const keys = Array.from({ length: 20 }, (_, n) => `key${n}`);
  const client = await ring.connect(a);
  await client.run(...keys.map((key) => `SET ${key} 1`));
  await ring.settle(1500);
  const held = b.served!.node.store.databases[0]!.size;
  expect(held).toBeGreaterThan(0);
  const image = await b.copyDisk();
  await client.run(`DEL ${keys.join(" ")}`);
  await ring.settle(10_000);
  await b.restoreDisk(image);
  b.start();
  await ring.whole();
  expect(await client.run(`EXISTS ${keys.join(" ")}`)).toBe(held);
  expect(ring.cluster.log.map(({ message }) => message).join()).toContain(
    "no other member has its keys",
  );
});

it("an old majority that has accepted writes stops when the intact member restarts", async () => {
  const { ring, a, b, c, inBoth, change, logged } = await scene();
  const images = [await b.copyDisk(), await c.copyDisk()];
  await change();
  a.crash("process");
  for (const node of [b, c]) await node.restoreDisk(images.shift()!);
  for (const node of [b, c]) node.start();
  await ring.settle(5000);
  await inBoth(b, "SET diverged 1");
  a.start();
  await passRestoreWait(ring);
  await ring.settle(5000);
  expect(logged("DATA_OLD")).toEqual([1, 2]);
});

it("two of three members on old disks stop, until the operator accepts the loss", async () => {
  const { ring, a, b, c, inBoth, whole, change, logged } = await scene();
  const images = [await b.copyDisk(), await c.copyDisk()];
  await change();
  for (const node of [b, c]) await node.restoreDisk(images.shift()!);
  for (const node of [b, c]) node.start();
  await ring.until(() => logged("DATA_OLD").length === 2);
  expect(ring.nodes.map(({ isRunning }) => isRunning)).toEqual([true, false, false]);
  const client = await ring.connect(a);
  expect(await client.run("RINGLET CONSISTENCY DC_ONE", "EXISTS deleted")).toBe(0);

  Object.assign(ring.cluster.facts.settings, { acceptDataLoss: true });
  for (const node of [b, c]) node.start();
  await whole();
  await ring.settle(SPREAD_MS);
  // The key returns in the ring, which shows that the other tests would notice that.
  expect(await inBoth(a, "EXISTS deleted")).toEqual([1, 0]);
  expect(await inBoth(c, "EXISTS added")).toEqual([1, 1]);
});

describe("no disk counts as old", () => {
  it.each([
    ["always", 1],
    ["everysec", 101],
    ["no", 1003],
  ] as const)("after power losses with fsync %s", async (fsync, delayMs) => {
    const { ring, a, c, inBoth, whole, change, expectCurrent, logged } = await scene({ fsync });
    await change(100);
    for (const ms of breadth([delayMs], [1, 101, 1003])) {
      await inBoth(a, "INCR count");
      await ring.settle(ms);
      c.crash("power");
      c.start();
      await whole();
      await ring.settle(1000);
    }
    await expectCurrent();
    expect(logged("back in time")).toEqual([]);
  });

  it("after a long outage, a move, or the loss of the disk", async () => {
    const { ring, c, whole, change, expectCurrent, logged } = await scene();
    c.crash("process");
    await ring.settle(2000);
    await change(breadth(2, 5) * QUICK.repairSettleMs);
    c.start();
    await expectCurrent();
    const move = () => {
      c.moveTo("10.0.7.7");
      Object.assign(ring.cluster.facts, { places: ring.nodes.map(({ place }) => place) });
    };
    for (const action of [() => c.empty(), () => c.crash("process"), move]) {
      action();
      c.start();
      await whole();
      await ring.settle(1000);
    }
    await expectCurrent();
    expect(logged("back in time")).toEqual([]);
  });
});

describe("a restore of all members", () => {
  it.each([
    { name: "three", shape: THREE, strictDatabases: "1" },
    { name: "three strict", shape: THREE, strictDatabases: "all" },
    ...breadth([], [{ name: "six", shape: SIX, strictDatabases: "1" }]),
  ])("takes the newest of distant copies of $name members", async ({ shape, strictDatabases }) => {
    const { ring, a, change, expectCurrent, logged } = await scene({ strictDatabases }, shape);
    const keys = Array.from({ length: 20 }, (_, n) => `key${n}`);
    const client = await ring.connect(a);
    await client.run(...keys.map((key) => `SET ${key} 1`));
    const images = [];
    for (const node of ring.nodes) {
      // Only the copies of the last rack have the changes.
      if (images.length === (shape.length * 2) / 3) {
        await client.run(`DEL ${keys.slice(10).join(" ")}`);
        await change();
      }
      await ring.settle(images.length === 0 ? 1500 : 7000);
      images.push(await node.copyDisk());
    }
    for (const node of ring.nodes) await node.restoreDisk(images.shift()!);
    for (const node of ring.nodes) node.start();
    await expectCurrent();
    expect(await (await ring.connect(a)).run(`EXISTS ${keys.join(" ")}`)).toBe(10);
    expect(logged("DATA_OLD")).toEqual([]);
  });

  it.each([
    { apartMs: 0, startsApartMs: 0 },
    ...breadth([], [{ apartMs: 2200, startsApartMs: 0 }]),
    { apartMs: 2200, startsApartMs: 12_000 },
    { apartMs: 20, startsApartMs: 3000 },
  ])("works with %o", async ({ apartMs, startsApartMs }) => {
    const { ring, a, inBoth, change, expectCurrent, logged } = await scene();
    await change(300);
    const images = [];
    for (const node of ring.nodes) {
      if (apartMs > 0) await inBoth(a, "INCR count");
      await ring.settle(apartMs);
      images.push(await node.copyDisk());
    }
    await inBoth(a, "FLUSHDB");
    await ring.settle(2000);
    for (const node of ring.nodes) await node.restoreDisk(images.shift()!);
    for (const node of ring.nodes) {
      if (node !== a) await ring.settle(startsApartMs);
      node.start();
    }
    await expectCurrent();
    expect(logged("DATA_OLD")).toEqual([]);
    if (apartMs === 0) expect(logged("back in time")).toEqual([]);
    const counts = await inBoth(a, "INCRBY count 0");
    // A member takes up to a second to write a mark, and the others another second to store it.
    if (apartMs > 2000) expect(counts).toEqual([3, 3]);
    for (const node of ring.nodes) expect(await inBoth(node, "INCRBY count 0")).toEqual(counts);
  });
});
