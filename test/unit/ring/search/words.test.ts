// Tests how a ring replicates synonyms and dictionaries.
import { expect, it, vi } from "vitest";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import type { Ring } from "../../../../src/ring/ring.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { QUORUM, type SimulatedRing, THREE } from "../simulated-ring.ts";
import { startSearchRing } from "./searching-ring.ts";

const CREATE = "FT.CREATE i SCHEMA t TEXT";
const WORDS = Array.from({ length: 5000 }, (_, i) => `w${i}`).sort();

const run = async (ring: SimulatedRing, node: SimNode, ...lines: string[]) =>
  (await ring.connect(node)).run(...lines);
const recordsOn = ({ served }: SimNode) =>
  served!.dispatcher.ring!.search!.catalog.replicated.records.size;

it("concurrent changes through different members keep all terms", async () => {
  const ring = await startSearchRing(THREE, QUORUM);
  await run(ring, ring.nodes[0]!, CREATE, "FT.DICTADD d old");
  const clients = [];
  for (const node of ring.nodes) clients.push(await ring.connect(node));
  for (const [i, client] of clients.entries()) {
    client.send(`FT.SYNUPDATE i g s${i}`, `FT.DICTADD d w${i}`, "FT.DICTDEL d old");
  }
  for (const client of clients) await ring.until(() => client.replies.length === 3);
  for (const node of ring.nodes) {
    expect(await run(ring, node, "FT.DICTDUMP d")).toEqual(["w0", "w1", "w2"]);
    expect(await run(ring, node, "FT.SYNDUMP i")).toEqual(["s0", ["g"], "s1", ["g"], "s2", ["g"]]);
  }
});

it("a member that missed a drop or a flush does not bring terms back", async () => {
  const ring = await startSearchRing(THREE, QUORUM);
  const [away, other] = ring.nodes as [SimNode, SimNode];
  await run(ring, away, CREATE, "FT.SYNUPDATE i g old", "SELECT 1", "FT.DICTADD d old gone");
  ring.partition("block", away);
  await ring.settle(15_000);
  await run(ring, other, "FT.DROPINDEX i", CREATE, "FT.SYNUPDATE i g new");
  await run(ring, other, "SELECT 1", "FT.DICTDEL d gone", "FLUSHDB", "FT.DICTADD d new");
  ring.partition("unblock", away);
  await ring.whole();
  for (const node of ring.nodes) {
    expect(await run(ring, node, "FT.SYNDUMP i")).toEqual(["new", ["g"]]);
    expect(await run(ring, node, "SELECT 1", "FT.DICTDUMP d")).toEqual(["new"]);
  }
  // The index, the deletion of its earlier synonyms, and two words remain.
  expect(ring.nodes.map(recordsOn)).toEqual([4, 4, 4]);
});

it("a new member gets a large dictionary, and a member that missed one word gets a small part", async () => {
  const ring = await startSearchRing(THREE, QUORUM, { disks: true, areChanging: true });
  const [first, away] = ring.nodes as [SimNode, SimNode];
  await run(ring, first, `FT.DICTADD d ${WORDS.join(" ")}`);
  const joined = ring.cluster.join({ ...first.place, host: "10.0.8.1" });
  await ring.whole();
  expect(await run(ring, joined, "FT.DICTDUMP d")).toEqual(WORDS);

  ring.partition("block", away);
  await ring.settle(15_000);
  const requests = vi.spyOn(away.served!.node.ring as Ring, "request");
  expect(await run(ring, first, "FT.DICTADD d x")).toBe(1);
  ring.partition("unblock", away);
  await ring.whole();
  expect(await run(ring, away, "FT.DICTDUMP d")).toEqual([...WORDS, "x"]);
  const sizes = requests.mock.settledResults.flatMap(({ type, value }, i) =>
    type === "fulfilled" && requests.mock.calls[i]![1] === REQUEST_KIND.searchCatalog
      ? value.length
      : [],
  );
  expect(Math.max(...sizes)).toBeGreaterThan(20);
  expect(Math.max(...sizes)).toBeLessThan(2000);
});
