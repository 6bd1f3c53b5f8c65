/** Decides whether a majority of the members is in this member's reach. */
import type { Member, ReplicaSet } from "../cluster/placement/topology.ts";
import { isMajority } from "../cluster/quorum/levels.ts";
import type { Ring } from "../ring/ring.ts";

/** A member whose ping takes this many ms is too far away for any command. */
const UNANSWERED_MS = 4000;

/** An open link can be so full that data arrives, and yet no answer is prompt. */
export type Evidence = "answering" | "prompt";

/** Counts the members of this datacenter, or with shards, whose voters can be anywhere, all members. */
export function reachOf(ring: Ring, evidence: Evidence, hasShards: boolean) {
  const { self, members } = ring.topology;
  const isInReach = (member: Member) => {
    if (evidence === "answering") return ring.isUp(member) && !ring.responsiveness.isSilent(member);
    const link = ring.linkTo(member);
    return member === self || (link !== undefined && (link.delayMs ?? 0) < UNANSWERED_MS);
  };
  const countsAll = hasShards && evidence === "answering";
  const near = members.filter(({ datacenter }) => countsAll || datacenter === self.datacenter);
  const lostCount = near.filter((member) => !isInReach(member)).length;
  const lacksQuorum = ({ local }: ReplicaSet) =>
    !isMajority(local.filter(isInReach).length, local.length);
  const isSmallerPart = isMajority(lostCount, near.length);
  const lacksRanges = () => ring.sets[isSmallerPart ? "some" : "every"](lacksQuorum);
  /** Some keys lack a quorum here, and most other members may well have one. */
  const isMinority = hasShards ? isSmallerPart : lostCount > 0 && lacksRanges();
  return { isSmallerPart, isMinority };
}
