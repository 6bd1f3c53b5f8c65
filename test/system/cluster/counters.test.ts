// Tests declared and undeclared counters in a ring. Partitioned members keep counting, and the
// total includes every increment. Runs alone, because the link timeout is short.
import { expect, it } from "vitest";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { PartitionedCluster } from "./partitions.ts";

const FLAGS = ["--counters", "visits:*,total", "--link-timeout-ms", "1000"];

it("--counters sums the increments that members made while they were separated", async () => {
  const ring = await PartitionedCluster.start(places(3), FLAGS, undefined, []);
  const { cluster } = ring;
  await cluster.ready();
  const [one, two] = cluster.members as [ClusterMember, ClusterMember];
  const add = async (member: ClusterMember, by: number): Promise<string[]> =>
    member.sendAtOne(["INCRBY", "visits:1", `${by}`], ["INCRBY", "other", `${by}`]);
  expect(await add(one, 10)).toEqual([":10\r\n", ":10\r\n"]);
  await cluster.equal();

  await ring.partition([0]);
  expect(await add(one, 1)).toEqual([":11\r\n", ":11\r\n"]);
  expect(await add(two, 100)).toEqual([":110\r\n", ":110\r\n"]);
  await ring.heal();
  await cluster.ready();
  await cluster.equal();
  for (const member of cluster.members) {
    expect(await member.sendAtOne(["GET", "visits:1"], ["GET", "other"])).toEqual([
      "$3\r\n111\r\n",
      "$3\r\n111\r\n",
    ]);
  }
});
