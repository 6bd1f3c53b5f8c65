// Makes a given member the leader, so that only this member needs a process to be killed.
import type { Cluster, ClusterMember } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { leads } from "./leads.ts";

/**
 * Transfers the leadership of the strict databases in a cluster of `places(n)`, and waits until all
 * members know the new leader.
 */
export async function pinLeader({ members }: Cluster, index: number): Promise<ClusterMember> {
  const leader = members[index]!;
  const follows = async (member: ClusterMember) => {
    const [reply] = await member.send(["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "any"]);
    return reply!.endsWith(`\r\n${leader.port}\r\n`);
  };
  await until(async () => {
    if (await leads(leader)) return !(await Promise.all(members.map(follows))).includes(false);
    await leader.send(["RINGLET", "GROUP", "LEAD", `dc1/r${index + 1}/0`, "strict"]);
    return false;
  });
  return leader;
}
