// A member that is cut off must not name itself, or an outdated leader, to Sentinel clients.
import { expect, it } from "vitest";
import { PartitionedCluster } from "../cluster/partitions.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";

const ask = (member: ClusterMember) =>
  member.send(
    ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"],
    ["SENTINEL", "MASTER", "mymaster"],
    ["SENTINEL", "MASTERS"],
  );
const REFUSAL = expect.stringMatching(/^-IDONTKNOW /);
const UNKNOWN = [REFUSAL, REFUSAL, expect.stringContaining("s_down,master")];

it("a leader or follower that is cut off sends Sentinel clients to the next Sentinel", async () => {
  const network = await PartitionedCluster.start(
    places(3),
    ["--strict", "all", "--answer-as", "any"],
    undefined,
    [],
  );
  const { members } = network.cluster;
  for (const isLeader of [true, false]) {
    const [address, ...descriptions] = await ask(members[0]!);
    expect(descriptions.join()).not.toMatch(/s_down|IDONTKNOW/);
    const cutOff = members.findIndex(({ port }) => address!.includes(`${port}`) === isLeader);
    await network.partition([cutOff]);
    await expect.poll(() => ask(members[cutOff]!)).toEqual(UNKNOWN);
    await network.heal();
  }
});
