// Tests in virtual time that members stay while no other member would serve their clients better.
import { expect, it } from "vitest";
import { totalOf } from "../../../../src/doors/metrics/totals.ts";
import { slowDisk } from "../../../../src/sim/faults/degrade.ts";
import { FAULTS } from "./faults.ts";
import { fillDisk, Scene, whyNotReady } from "./scene.ts";

const MODES = ["strict", "ring"] as const;

it.each(MODES)(
  "%s: no member steps aside if all disks hang, or all links are slow",
  async (mode) => {
    const scene = await Scene.start(mode);
    const { nodes } = scene;
    await scene.write();
    const undos = nodes.map((node) => slowDisk(node, 5000));
    await scene.run(4500, nodes[0]);
    for (const undo of undos) undo();
    await scene.run(3000, nodes[0]);
    const undo = scene.onLinks(nodes, nodes, { delayMs: 1200 });
    await scene.run(6000, nodes[0]);
    undo();
    await scene.run(3000, nodes[0]);
    expect(scene.steppedAside.size).toBe(0);
  },
);

it.each(MODES)("%s: a pause of the process or of the clients is no reason", async (mode) => {
  const scene = await Scene.start(mode);
  const [first, , last] = scene.nodes;
  await scene.write();
  await scene.connect(last, "CLIENT PAUSE 4000");
  await scene.connect(last, "BLPOP jobs 0");
  await scene.run(4500, last);
  for (const node of [last, first]) {
    await scene.run(500, node);
    node.pause();
    await scene.run(4000, node);
    node.resume();
    await scene.run(2000, node);
  }
  expect(scene.steppedAside.size).toBe(0);
});

it.each([
  ["at quorum levels, if pings take under 4 s", {}, 1500],
  ["at DC_ONE", { readConsistency: "dc_one", writeConsistency: "dc_one" }, 2500],
] as const)("a ring whose links are all slow stays ready %s", async (_, levels, delayMs) => {
  const scene = await Scene.start("ring", levels, { older: [0, 1] });
  await scene.write();
  scene.onLinks(scene.nodes, scene.nodes, { delayMs });
  expect(await scene.run(9000, scene.nodes[2])).toMatch(/^r+$/);
});

it("ring members stay ready if the disks of two of the three are full", async () => {
  const scene = await Scene.start("ring", { diskReserveBytes: 65_536 });
  const [sound, first, second] = scene.nodes;
  await scene.write(scene.nodes, 20_000);
  for (const node of [first, second]) fillDisk(node);
  await scene.run(7000, sound);
  expect([first, second].map(({ served }) => served!.ring!.writeRefusal)).not.toContain(undefined);
  expect(scene.steppedAside.size).toBe(0);
  expect(scene.nodes.map(whyNotReady)).toEqual([undefined, undefined, undefined]);
});

it("the silence of older members is no confirmation that they serve", async () => {
  const scene = await Scene.start("ring", {}, { older: [0, 1] });
  const victim = scene.nodes[2];
  await scene.write();
  FAULTS["delayed links"](scene, victim);
  expect(await scene.run(6000, victim)).toMatch(/^r+$/);
});

it.each(MODES)("%s: probes change no data, and stop when the trouble has ended", async (mode) => {
  const scene = await Scene.start(mode);
  const victim = scene.nodes[2];
  const work = () =>
    scene.nodes.map(({ served }) => [
      served!.dispatcher.strict?.group.status?.committed,
      served!.ring!.latencies().map(({ counts }) => counts.sumSeconds),
    ]);
  const data = () =>
    scene.nodes.map(({ served }) => [
      totalOf(served!.metrics, "ringlet_keys"),
      served!.node.ring!.tombstones.keys,
      served!.ring!.counter("quorumsRefused"),
      served!.dispatcher.statistics.commands("total"),
    ]);
  const before = data();
  const undo = FAULTS["delayed links"](scene, victim);
  expect(await scene.run(6000, victim)).toMatch(/a$/);
  undo();
  expect(await scene.run(8000, victim)).toMatch(/r$/);
  const idle = work();
  await scene.run(3000, victim);
  expect(work()).toEqual(idle);
  expect(data()).toEqual(before);
});
