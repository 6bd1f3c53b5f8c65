// Tests how simulated nodes with `--peers` learn that their cluster has formed.
import { expect, it } from "vitest";
import { RuleRing } from "../ring/rules/ring-under-rule.ts";

it("the cluster has formed once a founder has linked, even if that founder stops at once", async () => {
  const ring = await RuleRing.whole({
    disks: true,
    areChanging: true,
    settings: { strictDatabases: "" },
  });
  const { nodes, network } = ring.cluster;
  for (const node of nodes) {
    node.empty();
    node.peers = nodes.map(({ host }) => host);
  }
  const [last, ...waiting] = nodes;
  for (const node of waiting) node.start();
  await ring.world.advance(3000);
  const rings = waiting.map((node) => node.served!.node.ring!);
  expect(rings.map(({ isFounding }) => isFounding)).toEqual([true, true]);

  // The last founder can dial the others, but their surveys never reach it.
  network.setRefusing(last!.host, true);
  last!.start();
  await ring.until(() => rings.some(({ peers }) => peers.some(({ session }) => session)));
  last!.crash("process");
  await ring.world.advance(3000);
  expect(rings.map(({ isFounding }) => isFounding)).toEqual([false, false]);

  // The membership is stored, so a majority is enough after a restart.
  for (const node of waiting) node.start();
  await ring.world.advance(5000);
  for (const node of waiting) expect(node.served!.node.ring!.refusal).toBeUndefined();
});
