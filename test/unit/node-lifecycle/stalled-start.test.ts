// Tests a simulated member whose process stalls while it asks the other nodes at its start.
import { expect, it, onTestFinished } from "vitest";
import { SimNode } from "../../../src/sim/cluster.ts";
import { RuleRing } from "../ring/rules/ring-under-rule.ts";

it("recognizes that it is a copy of a running member, although it stalls during the handshake", async () => {
  const ring = RuleRing.begin({
    disks: true,
    areChanging: true,
    settings: { strictDatabases: "" },
  });
  for (const node of ring.cluster.nodes) {
    node.peers = ring.cluster.nodes.map(({ host }) => host);
    node.start();
  }
  await ring.isWhole();
  await ring.world.advance(1000);
  const original = ring.node(2);
  const copy = new SimNode(ring.cluster, { ...original.place, host: "10.0.9.9" });
  onTestFinished(() => copy.end());
  await copy.restoreDisk(await original.copyDisk());
  copy.peers = [...ring.cluster.nodes, copy].map(({ host }) => host);
  const accepts = () => original.served!.node.ring!.linkCounters.accepts;
  const before = accepts();
  copy.start();
  await ring.until(() => accepts() > before);
  copy.pause();
  await ring.world.advance(2600);
  copy.resume();
  await ring.world.advance(500);
  expect(copy.refusal?.code).toBe("DUPLICATE_MEMBER");
});
