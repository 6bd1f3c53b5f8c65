// Tests which replicas are the first executors, in founded and in grown rings.
import { describe, expect, it } from "vitest";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import { nextStep } from "../../../../src/cluster/membership/edits.ts";
import { foundingTopology } from "../../../../src/cluster/membership/founding.ts";
import { topologyFrom } from "../../../../src/cluster/membership/from-document.ts";
import { withMember } from "../../../../src/cluster/membership/plans.ts";
import { executorOrder } from "../../../../src/cluster/placement/executors.ts";
import { buildPlacement } from "../../../../src/cluster/placement/placement.ts";
import { codec } from "../../codec/codec-under-test.ts";
import { startRing, TWO_PER_RACK } from "../../ring/commands/simulated-ring.ts";

const addressOf = (n: number) => ({ host: "10.0.0.1", port: 1000 + n });

function ringOf(founders: number, members: number): TopologyDocument {
  const peers = Array.from({ length: founders }, (_, n) => ({ address: addressOf(n) }));
  const options = { tokens: "", listen: addressOf(0) };
  let { document } = foundingTopology(options, { peers, replicas: 3 }, addressOf(0));
  for (let n = founders; n < members; n++) {
    document = withMember(document, { address: addressOf(n) }, { id: `${n}`, since: 0 });
    while (document.change !== undefined) document = nextStep(document);
  }
  return document;
}

function executorsPerRack(document: TopologyDocument, spreadsExecutors: boolean): number[] {
  const { sets } = buildPlacement(topologyFrom(document, 0), codec.hashKey);
  const executors = new Set(
    sets.map(({ local }) => executorOrder(local, { spreadsExecutors })[0]!),
  );
  return ["rack1", "rack2", "rack3"].map(
    (name) => [...executors].filter(({ rack }) => rack === name).length,
  );
}

describe("executors", () => {
  it.each([
    [6, 6],
    [9, 9],
    [12, 12],
    [24, 24],
    [3, 6],
    [3, 12],
    [6, 12],
  ])("differ by at most one between racks with %i founders and %i members", (founders, members) => {
    const counts = executorsPerRack(ringOf(founders, members), true);
    expect(counts[0]! + counts[1]! + counts[2]!).toBe(members / 3);
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
  });

  it("keep the order of earlier releases before ring format 4", () => {
    expect(executorsPerRack(ringOf(12, 12), false)).toEqual([4, 0, 0]);
  });

  it("generate the stream IDs of Redis after the format switch, in both racks", async () => {
    const { ask, replicasOf } = await startRing({ places: TWO_PER_RACK });
    const racks = new Set<string>();
    for (const key of "abcdefgh") {
      const [executor, other] = replicasOf(key);
      racks.add(executor!.served!.node.ring!.topology.self.rack);
      expect(await ask(other!, ["XADD", key, "5-*", "f", "v"])).toEqual(["5-0"]);
    }
    expect([...racks].sort()).toEqual(["rack1", "rack2"]);
  });
});
