// Tests how the replicas of a ring replicate, store and merge Bloom filters.
import { expect, it } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import { startRing } from "./commands/simulated-ring.ts";

const items = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`).join(" ");

async function start(settings: Partial<SettingValues> = {}) {
  const ring = await startRing({
    disks: true,
    settings: { readConsistency: "dc_one", writeConsistency: "dc_one", ...settings },
  });
  const [one, two, alone] = ring.nodes;
  const run = (node: SimNode, ...lines: string[]) =>
    ring.ask(node, ...lines.map((line) => line.split(" ")));
  const versionAt = ({ served }: SimNode) => {
    const { store } = served!.node;
    return store.kernel.keyVersion(0, store.place(Uint8Array.of(102)).pointer, 1, 1);
  };
  const areEqual = () => new Set(ring.nodes.map(versionAt)).size === 1;
  /** Runs commands on two sides of a partition, and waits until the replicas are equal again. */
  async function split(first: string[], second: string[]) {
    await ring.until(areEqual);
    const heals = [ring.separate(one, alone), ring.separate(two, alone)];
    await ring.world.advance(1000);
    const replies = [await run(one, ...first), await run(alone, ...second)];
    for (const heal of heals) heal();
    await ring.until(areEqual);
    return replies.flat(2);
  }
  async function expectEverywhere(line: string, reply: unknown) {
    for (const node of ring.nodes) expect(await run(node, line)).toEqual([reply]);
  }
  return { ...ring, one, run, split, areEqual, expectEverywhere };
}

it.for([
  ["hints", {}],
  ["copies", { hintBytes: 0 }],
] as const)(
  "unites filters that both sides have created and grown, by %s",
  async ([, settings]) => {
    const { split, expectEverywhere, nodes, whole, world } = await start(settings);
    const [first, second] = [items("a", 4000), items("b", 250)];
    const replies = await split([`BF.MADD f ${first}`], [`BF.MADD f ${second}`]);
    const check = async () => {
      await expectEverywhere(`BF.MEXISTS f ${first} ${second}`, Array(4250).fill(1));
      await expectEverywhere("BF.CARD f", replies.filter((reply) => reply === 1).length);
    };
    await check();
    await world.advance(1500);
    for (const node of nodes) node.crash("process");
    for (const node of nodes) node.start();
    await whole();
    await check();
  },
);

const warningsOf = ({ cluster }: Awaited<ReturnType<typeof start>>) =>
  cluster.log.filter(({ message }) => message.includes("Bloom filter beyond its capacity"));

it("warns once on each member when a merge overfills a filter", async () => {
  const ring = await start();
  await ring.split([`BF.MADD f ${items("a", 250)}`], [`BF.MADD f ${items("b", 250)}`]);
  await ring.world.advance(1000);
  const warning = { level: "warn", fields: { database: 0, key: "f", filters: 1 } };
  expect(warningsOf(ring)).toMatchObject([warning, warning, warning]);

  // The next warning is due in ten minutes, so the kernels still hold what they have listed.
  await ring.run(ring.one, "BF.ADD f later");
  await ring.until(ring.areEqual);
  expect(ring.nodes.map(({ served }) => served!.node.store.kernel.overfilledTake())).toEqual([
    0, 0, 0,
  ]);

  await ring.split(
    [`BF.MADD g ${items("a", 250)}`],
    [`BF.MADD g ${items("b", 250)}`, "BF.ADD f last"],
  );
  await ring.world.advance(1000);
  expect(warningsOf(ring)).toHaveLength(3);
});

it("does not warn of a filter that has grown, or has the capacity for both sides", async () => {
  const ring = await start();
  // The first layer is full, and the second has room for 200 items.
  await ring.run(ring.one, `BF.MADD f ${items("old", 110)}`);
  await ring.split([`BF.MADD f ${items("a", 95)}`], [`BF.MADD f ${items("b", 95)}`]);
  await ring.world.advance(1000);
  expect(warningsOf(ring)).toEqual([]);
});

it("lets the later of two filters with different parameters win", async () => {
  const { split, expectEverywhere } = await start();
  await split(["BF.INSERT f CAPACITY 100 EXPANSION 3 ITEMS a"], ["BF.ADD f b"]);
  await expectEverywhere("BF.MEXISTS f a b", [0, 1]);
  await expectEverywhere("BF.INFO f EXPANSION", [2]);
});

it("keeps an item that is added after a concurrent deletion", async () => {
  const { one, run, split, expectEverywhere } = await start();
  await run(one, `BF.INSERT f CAPACITY 100000 ITEMS ${items("old", 500)}`);
  await split(["DEL f"], ["BF.ADD f new"]);
  await expectEverywhere("BF.MEXISTS f new old1", [1, 0]);
  await expectEverywhere("BF.SCANDUMP f 1", (await run(one, "BF.SCANDUMP f 1"))[0]);
});

it("replicates no item of a filter that its transaction has replaced", async () => {
  const { one, run, world, areEqual, expectEverywhere } = await start();
  await run(one, "MULTI", "BF.ADD f old", "DEL f", "BF.ADD f new", "EXEC");
  await world.advance(50);
  expect(areEqual()).toBe(true);
  await expectEverywhere("BF.MEXISTS f old new", [0, 1]);
});

it("replicates less than a kilobyte for an item in a filter of 100 MB", async () => {
  const { one, run, world, areEqual, nodes } = await start();
  await run(one, "BF.RESERVE f 0.001 52000000");
  await world.advance(50);
  const sizes = nodes.map(({ served }) => {
    const size = { bytes: 0 };
    const changed = (frames: Uint8Array) => {
      size.bytes += frames.length;
    };
    served!.node.store.changes.add({
      later: (task) => served!.node.runtime.endOfTurn(task),
      changed,
      missed() {},
    });
    return size;
  });
  await run(one, "BF.ADD f a");
  await world.advance(50);
  expect(areEqual()).toBe(true);
  expect(sizes.map(({ bytes }) => bytes > 0 && bytes < 1000)).toEqual([true, true, true]);
});

it("repairs blocks that have the same stamp and different bits", async () => {
  const { one, nodes, run, network, world, areEqual, until } = await start({ hintBytes: 0 });
  await run(one, "BF.ADD f old");
  await until(areEqual);
  // The deletion reaches the other replicas before the later item, and the writer after it.
  network.block(nodes[1].host, one.host);
  await run(nodes[1], "DEL f");
  await world.advance(5);
  await run(one, "BF.ADD f new");
  network.unblock(nodes[1].host, one.host);
  await until(areEqual);
  const [dump] = await run(one, "BF.SCANDUMP f 1");
  for (const node of nodes) expect(await run(node, "BF.SCANDUMP f 1")).toEqual([dump]);
});
