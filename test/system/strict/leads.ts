// Finds the leader of the strict databases. ROLE cannot, because every plain member is a master.
import type { RingDescription } from "../../../src/cluster/report/view.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import type { ClusterMember } from "../helpers/cluster-harness.ts";

/** Returns true if a member leads the strict databases, or its shard. */
export async function leads(member: Pick<ClusterMember, "send">): Promise<boolean> {
  const [reply] = await member.send(["RINGLET", "DESCRIBE"]);
  if (reply!.startsWith("-")) return false;
  const { strict } = JSON.parse(String(decodeReply(reply!))) as RingDescription;
  return strict !== undefined && strict.leader !== null && strict.leader === strict.self;
}

/** Returns the index of the leader, or -1 if there is none. */
export const leaderIndex = async (members: readonly ClusterMember[]): Promise<number> =>
  (await Promise.all(members.map(leads))).indexOf(true);
