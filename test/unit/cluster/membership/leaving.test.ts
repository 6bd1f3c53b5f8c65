// The outcomes of a handover, as the leaving member and RINGLET MEMBER WAIT report them.
import { expect, it } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { handOver } from "../../../../src/cluster/membership/leaving.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { QUORUM, SIX, SimulatedRing, THREE } from "../../ring/simulated-ring.ts";
import { dismiss, outcomeOf, ringOf } from "./changing-ring.ts";

const leave = (node: SimNode, timeoutMs = 30_000) =>
  handOver({ ring: ringOf(node), runtime: node.process!, log: SILENT }, timeoutMs);

it("refuses to remove a copy that no joining member would restore", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  await expect(outcomeOf(ring, leave(ring.nodes[0]!))).rejects.toThrow("--lose-copy dc1/rack1");
});

it("continues a handover after a timeout", async () => {
  const ring = await SimulatedRing.start(SIX, QUORUM);
  const [staying, leaving] = ring.nodes as [SimNode, SimNode];
  await expect(outcomeOf(ring, leave(leaving, 1))).rejects.toMatchObject({
    code: "LEAVE_TIMEOUT",
    message: expect.stringContaining("The handover continues"),
  });
  const client = await ring.connect(staying);
  client.send("RINGLET MEMBER WAIT");
  await dismiss(ring, leaving);
  expect(await client.read()).toBe("the change is complete");
});

it("reports a cancelled handover", async () => {
  const ring = await SimulatedRing.start(SIX, QUORUM);
  const [heir, leaving, other] = ring.nodes as [SimNode, SimNode, SimNode];
  const left = leave(leaving).catch(String);
  await ring.until(() => ringOf(other).keeper.document.change !== undefined);
  heir.crash("process");
  const client = await ring.connect(other);
  client.send("RINGLET MEMBER WAIT");
  await ring.settle(1000);
  await outcomeOf(ring, ringOf(other).keeper.memberRequests.cancel());
  expect(await outcomeOf(ring, left)).toContain("the handover was cancelled");
  expect(JSON.stringify(await client.read())).toContain("the change was cancelled");
});
