// Tests the copy of a large Bloom filter in a ring, which replicas merge in slices.
import { expect, it } from "vitest";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { places } from "../../../../src/sim/cluster.ts";
import { fillFilter, ITEMS, itemsOf, UNHELD } from "../../store/large-filter.ts";
import { storedSize, words } from "./large-collections.ts";
import { restart } from "./removal-crashes.ts";
import { type RingOptions, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

/** The first member owns almost the whole ring. */
const SOLE = {
  places: TWO_PER_RACK.slice(0, 2).map((place, i) => ({ ...place, tokens: String(i) })),
};
const DC_ONE = { readConsistency: "dc_one", writeConsistency: "dc_one" } as const;
const isLocked = ({ served }: SimNode) => !served!.node.ring!.claims!.locks.isEmpty;

async function start(options: RingOptions = {}, fill = fillFilter("from")) {
  const ring = await startRing(options);
  const [executor, ...others] = ring.replicasOf("k") as [SimNode, ...SimNode[]];
  await ring.ask(executor, fill);
  const [send, other] = [await ring.connect(ring.nodes.at(-1)!), await ring.connect(executor)];
  async function countAt(node: SimNode, items = ITEMS) {
    const [found] = await ring.ask(node, ["BF.MEXISTS", "k", ...items]);
    return (found as number[]).filter(Boolean).length;
  }
  return { ring, executor, others, send, other, countAt };
}

it.for([
  ["at quorum", {}],
  ["at DC_ONE in two datacenters", { places: places({ dc1: 2, dc2: 2 }), settings: DC_ONE }],
  ["on a sole replica", SOLE],
] as const)("replaces the target in slices that no client sees, %s", async ([, options]) => {
  const { ring, executor, send, other, countAt } = await start(options);
  const old = itemsOf("old", 3);
  await ring.ask(executor, fillFilter("k", old), words("EXPIREAT from 4000000000"));
  await ring.world.advance(500);
  const replies = send(...["COPY from k", "COPY from k REPLACE", "DEL from"].map(words));
  await ring.until(() => storedSize(executor) > 100);
  expect(storedSize(executor)).toBeLessThan(600);
  expect(await ring.finish(other(words("BF.CARD k")))).toEqual([ITEMS.length]);
  expect(await ring.finish(replies)).toEqual([0, 1, 1]);
  for (const node of ring.nodes) {
    expect([await countAt(node), await countAt(node, old)]).toEqual([ITEMS.length, 0]);
    expect(await ring.ask(node, words("EXPIRETIME k"))).toEqual([4e9]);
  }
});

it("completes the copy after all replicas have crashed during the merge", async () => {
  const { ring, executor, others, send, countAt } = await start({ disks: true, settings: DC_ONE });
  await ring.world.advance(500);
  void send(words("COPY from k"));
  await ring.until(() => storedSize(executor) > 100);
  for (const node of ring.nodes) node.end();
  await restart(ring, others[0]!);
  expect(storedSize(others[0]!)).toBeGreaterThan(1100);
  for (const node of [executor, others[1]!]) await restart(ring, node);
  await ring.whole();
  for (const node of ring.nodes) expect(await countAt(node)).toBe(ITEMS.length);
});

it("writes nothing if the source is deleted while it is being read", async () => {
  const { ring, executor, send, other } = await start({}, fillFilter("from", ...UNHELD));
  const replies = send(words("COPY from k"));
  await ring.until(() => isLocked(executor));
  expect(await ring.finish(other(words("DEL from")))).toEqual([1]);
  expect(await ring.finish(replies)).toEqual([0]);
  await ring.until(() => !ring.nodes.some(isLocked));
  expect(ring.nodes.map(storedSize)).toEqual([0, 0, 0]);
});

it.for(["ALL", "KEY"])(
  "finishes before its client's DEL of the source, in pipeline order %s",
  async (order) => {
    const { ring, executor, send, other } = await start({}, fillFilter("from", ...UNHELD));
    for (const [client, from, to] of [
      [send, "from", "next"],
      [other, "next", "k"],
    ] as const) {
      const first = client(["RINGLET", "PIPELINE-ORDER", order], ["COPY", from, to]);
      await ring.until(() => isLocked(executor));
      const second = await ring.finish(client(["DEL", from], ["BF.CARD", to]));
      expect([...(await first), ...second]).toEqual(["OK", 1, 1, UNHELD[0].length]);
    }
  },
);

it("keeps the copy if newer tombstones are freed in the meantime", async () => {
  const { ring, executor, send, countAt } = await start(SOLE);
  const replies = send(words("COPY from k"));
  await ring.until(() => isLocked(executor));
  const { store } = executor.served!.node;
  for (const range of [0, 1]) store.kernel.noteGrave(range, store.newestStamp);
  expect([await ring.finish(replies), await countAt(executor)]).toEqual([[1], ITEMS.length]);
});

it("lets only one of two concurrent copies create a key in another database", async () => {
  const { ring, send, other } = await start();
  const both = Promise.all([send, other].map((client) => client(words("COPY from k DB 1"))));
  expect((await ring.finish(both)).flat().sort()).toEqual([0, 1]);
  const replies = await ring.finish(send(...["EXISTS k", "SELECT 1", "BF.CARD k"].map(words)));
  expect([replies[0], replies[2]]).toEqual([0, ITEMS.length]);
});

it("refuses a copy that exceeds maxmemory before it changes the target", async () => {
  const { ring, send } = await start({ settings: { maxMemoryBytes: 2e6 } });
  const [refusal] = await ring.finish(send(words("COPY from k")));
  expect(JSON.stringify(refusal)).toContain("OOM");
  expect(ring.nodes.map(storedSize)).toEqual([0, 0, 0]);
});
