// Tests in virtual time that a member whose commands stall steps aside, and returns afterwards.
import { expect, it } from "vitest";
import { totalOf } from "../../../../src/doors/metrics/totals.ts";
import { breadth } from "../../../breadth.ts";
import { bothWays, FAULTS } from "./faults.ts";
import { fillDisk, hangDisk, isAside, Scene, whyNotReady } from "./scene.ts";

const DC_ONE = { readConsistency: "dc_one", writeConsistency: "dc_one" } as const;

// The victim 0 is the leader or the executor.
it.each([
  ["strict", 0, "a hung disk", {}],
  ["strict", 2, "saturated links", {}],
  ["ring", 0, "a hung disk", DC_ONE],
  ["ring", 2, "one saturated link", {}],
  ...breadth([], [
    ["strict", 0, "saturated links", {}],
    ["strict", 0, "links that only receive", {}],
    ["strict", 2, "delayed links", {}],
    ["strict", 2, "one saturated link", {}],
    ["ring", 0, "saturated links", {}],
    ["ring", 0, "delayed links", {}],
    ["ring", 2, "a hung disk", {}],
    ["ring", 2, "links that only receive", {}],
    ["shards", 5, "delayed links", {}],
  ] as const),
] as const)(
  "%s: member %i steps aside with %s, and stays away",
  async (mode, index, fault, settings) => {
    const scene = await Scene.start(mode, settings);
    const victim = scene.nodes[index]!;
    const subscriber = await scene.connect(victim, "SUBSCRIBE news");
    const worker = await scene.connect(victim, "BLPOP jobs 0");
    const idle = await scene.connect(victim, "PING");
    const inMulti = await scene.connect(victim, "MULTI");
    const elsewhere = await scene.connect(scene.nodes[1], "SUBSCRIBE news");
    await scene.write(scene.nodes, 20_000);
    await scene.run(1000, victim);

    const undo = FAULTS[fault](scene, victim);
    await scene.run(8000, victim, () => isAside(victim));
    expect(await scene.run(4000, victim)).toMatch(/^a+$/);
    expect(whyNotReady(victim)).toBeDefined();
    expect(totalOf(victim.served!.metrics, "ringlet_stepped_aside")).toBe(1);
    const clients = [subscriber, worker, idle, inMulti, elsewhere];
    expect(clients.map(({ isClosed }) => isClosed)).toEqual([true, true, false, false, false]);

    // The proof of progress needs no clients.
    scene.stopWriting();
    undo();
    await scene.run(20_000, victim, () => !isAside(victim));
    expect(await scene.run(1000, victim)).toMatch(/^r+$/);
    expect(scene.steppedAside).toEqual(new Set([victim]));
  },
);

it("an idle follower that reaches only the other follower closes its subscribers", async () => {
  const scene = await Scene.start("strict");
  const victim = scene.nodes[2];
  const subscriber = await scene.connect(victim, "SUBSCRIBE news");
  FAULTS["one broken link"](scene, victim);
  await scene.run(6000, victim);
  expect([isAside(victim), subscriber.isClosed]).toEqual([true, true]);
  const { summary } = scene.nodes[1].served!.clusterHealth!();
  expect(summary).toMatch(new RegExp(`^Degraded: .*${victim.host}:8102 has stepped aside`));
});

it("a ring member that has stepped aside names another member to Sentinel clients", async () => {
  const scene = await Scene.start("ring");
  const victim = scene.nodes[2];
  FAULTS["delayed links"](scene, victim);
  expect(await scene.run(6000, victim)).toMatch(/aa$/);
  const client = await scene.ring.connect(victim);
  const [host] = (await client.run("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")) as string[];
  expect(scene.others(victim).map((node) => node.host)).toContain(host);
});

it("a ring member that refuses writes for a full disk closes its subscribers", async () => {
  const scene = await Scene.start("ring", { diskReserveBytes: 65_536 });
  const victim = scene.nodes[2];
  const subscriber = await scene.connect(victim, "SUBSCRIBE news");
  await scene.write(scene.others(victim), 20_000);
  fillDisk(victim);
  await scene.run(8000, victim, () => subscriber.isClosed);
  expect(whyNotReady(victim)).toMatch(/^disk: /);
  expect([subscriber.isClosed, scene.steppedAside]).toEqual([true, new Set([victim])]);
});

it("a ring member with a full disk steps aside although it cannot reach one of the others", async () => {
  const scene = await Scene.start("ring", { diskReserveBytes: 65_536 });
  const [, apart, victim] = scene.nodes;
  await scene.write(scene.nodes, 20_000);
  scene.onLinks([victim], [apart], "block");
  await scene.run(3500, victim);
  const subscriber = await scene.connect(victim, "SUBSCRIBE news");
  fillDisk(victim);
  await scene.run(8000, victim, () => isAside(victim));
  expect(await scene.run(3000, victim)).toMatch(/^a+$/);
  expect([subscriber.isClosed, scene.steppedAside]).toEqual([true, new Set([victim])]);
});

it.each([
  ["everysec", "is not ready, because the others acknowledge writes", "has a disk", /^[au]+$/],
  ["always", "stays ready, because no member can complete a write", "is down", /^r+$/],
] as const)(
  "with --fsync %s and another member's disk hung, a ring member with a full disk %s",
  async (fsync, _, finding, states) => {
    const scene = await Scene.start("ring", { fsync, diskReserveBytes: 65_536 });
    const [sound, hung, victim] = scene.nodes;
    await scene.write(scene.nodes, 20_000);
    hangDisk(hung);
    await scene.run(10_000, victim);
    expect(sound.served!.clusterHealth!().summary).toContain(finding);
    fillDisk(victim);
    await scene.connect(victim, `SET other ${"v".repeat(20_000)}`);
    await scene.run(8000, victim);
    expect(victim.served!.ring!.writeRefusal).toBeDefined();
    expect(await scene.run(3000, victim)).toMatch(states);
  },
);

it("a member without a leader closes its subscribers even if no report reaches it", async () => {
  const scene = await Scene.start("strict", {}, { older: [0, 1] });
  const victim = scene.nodes[2];
  const subscriber = await scene.connect(victim, "SUBSCRIBE news");
  FAULTS["one broken link"](scene, victim);
  await scene.run(4000, victim);
  expect(subscriber.isClosed).toBe(false);
  await scene.run(3000, victim);
  expect([isAside(victim), subscriber.isClosed]).toEqual([false, true]);
});

it("a throttled member that no report reaches does not flap between ready and unready", async () => {
  const scene = await Scene.start("strict", {}, { older: [0, 1] });
  const victim = scene.nodes[2];
  await scene.write(scene.nodes, 20_000);
  const undo = scene.onLinks(scene.others(victim), [victim], { bytesPerSecond: 30_000 });
  await scene.run(7000, victim);
  expect(await scene.run(3000, victim)).toMatch(/^u+$/);
  scene.stopWriting();
  undo();
  await scene.run(20_000, victim, () => whyNotReady(victim) === undefined);
  expect(await scene.run(3000, victim)).toMatch(/r$/);
});

it("a ring member whose links are too full for any report is cut off, and the others are not", async () => {
  const scene = await Scene.start("ring");
  const victim = scene.nodes[2];
  const subscriber = await scene.connect(victim, "SUBSCRIBE news");
  await scene.write(scene.nodes, 600_000);
  const undo = bothWays({ bytesPerSecond: 30_000 })(scene, victim);
  await scene.run(7000, victim);
  expect(await scene.run(2000, victim)).toMatch(/^u+$/);
  expect(whyNotReady(victim)).toMatch(/^stalled: /);
  expect(subscriber.isClosed).toBe(true);
  expect(scene.others(victim).map(whyNotReady)).toEqual([undefined, undefined]);
  scene.stopWriting();
  undo();
  expect(await scene.run(60_000, victim, () => whyNotReady(victim) === undefined)).toMatch(/r$/);
});

it("a reply that waits for a hung disk does not keep its connection open", async () => {
  const scene = await Scene.start("ring");
  const victim = scene.nodes[2];
  await scene.write(scene.others(victim));
  FAULTS["a hung disk"](scene, victim);
  await scene.run(250, victim);
  const writer = await scene.connect(victim, "SET other 1");
  await scene.run(7000, victim);
  expect([writer.text, writer.isClosed]).toEqual(["", true]);
});
