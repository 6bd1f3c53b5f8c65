// Tests what clients see when a node replaces a Dynomite node while its neighbours keep running.
import { expect, it } from "vitest";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { REPLACEABLE, replacedByC } from "./mixed-ring.ts";

it("answers the first commands after its start", async () => {
  const flags = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
  const cluster = await startCluster({ places: places(3), flags: [...flags, ...REPLACEABLE] });
  const { ours, theirs } = await replacedByC(cluster, 1);
  const [one] = ours as [ClusterMember];
  await one.kill();
  await one.start();
  // The others have not been found yet.
  expect(await one.send(["SET", "k", "v"], ["INCR", "n"], ["GET", "k"])).toEqual([
    "+OK\r\n",
    ":1\r\n",
    "$1\r\nv\r\n",
  ]);
  for (const node of theirs) expect(node.strings.get("k")).toBe("v");
});
