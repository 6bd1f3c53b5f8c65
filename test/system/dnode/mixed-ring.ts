/** Starts rings in which Dynomite nodes replace some members. */
import type { Cluster, ClusterMember } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { FakeCNode } from "./fake-c-node.ts";

/** Flags for a cluster whose members are replaced later. A cluster that has switched refuses that. */
export const REPLACEABLE = ["--format-upgrade", "postpone"];

export interface MixedRing {
  readonly ours: readonly ClusterMember[];
  readonly theirs: readonly FakeCNode[];
}

/**
 * Replaces the members from index `from` on with fake Dynomite nodes. Resolves when the remaining
 * members serve clients together with them. `pem` is the key that encrypts all connections.
 */
export async function replacedByC(
  cluster: Cluster,
  from: number,
  pem?: string,
): Promise<MixedRing> {
  const ours = cluster.members.slice(0, from);
  const theirs: FakeCNode[] = [];
  for (const member of cluster.members.slice(from)) {
    await member.kill();
    theirs.push(await FakeCNode.listen(member.peerPort, pem));
  }
  for (const member of ours) await sees(member, theirs.length);
  for (const member of ours) await member.ready();
  return { ours, theirs };
}

/** Waits until a member is linked with `count` Dynomite nodes. */
export async function sees(member: ClusterMember, count: number): Promise<void> {
  let info = "";
  await until(
    async () => {
      [info = ""] = await member.send(["INFO", "ring"]);
      return info.includes(`members_of_c_engine:${count}\r\n`);
    },
    () => `${info}\n${member.log}`,
  );
}

/** Returns the commands that a node has received. */
export const argsOf = (node: FakeCNode): string[] =>
  node.received.map(({ args }) => args.join(" "));
