// Tests that large values cause no election at the default timeout. Runs alone.
import { expect, it } from "vitest";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { pinLeader } from "./pin-leader.ts";

async function termOf(member: ClusterMember): Promise<string> {
  const [info] = await member.send(["RINGLET", "GROUP", "STATUS", "strict"]);
  return /term: (\d+)/.exec(info!)![1]!;
}

it("twenty SETs of 50 MB at the leader and at a follower succeed in one term", async () => {
  const cluster = await startCluster({
    places: places(3),
    flags: ["--strict", "all"],
    flagsOf: () => ["--data", temporaryFolder()],
    secretOf: () => "a secret that makes the members encrypt their links",
  });
  await cluster.ready();
  const leader = await pinLeader(cluster, 0);
  const term = await termOf(leader);
  for (const member of [leader, cluster.members[1]!]) {
    for (let n = 0; n < 20; n++) {
      expect(await member.send(["SET", "k", "v".repeat(50e6 + n)])).toEqual(["+OK\r\n"]);
      expect(await cluster.members[2]!.send(["STRLEN", "k"])).toEqual([`:${50e6 + n}\r\n`]);
    }
  }
  expect(await termOf(leader)).toBe(term);
}, 300_000);
