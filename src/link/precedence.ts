/**
 * The tie-break between two connections of the same pair of nodes. Both nodes reach the same
 * result.
 */
import { type Boot, isNewerBoot, isSameBoot } from "./hello.ts";

/** An authenticated connection between this node and a peer. */
export interface Contender {
  readonly dialledBy: "self" | "peer";
  /** The sequence number of the dial, assigned by the side that dialled. */
  readonly attempt: number;
  /** The run of the peer's process. */
  readonly peerBoot: Boot;
}

/**
 * Returns true if `candidate` should replace `present`. The rules apply in this order:
 * 1. The connection to the newer run of the peer's process wins.
 * 2. If the same node dialled both, the later dial wins, because a node dials only when it has no
 *    session.
 * 3. Otherwise the dial of the node with the lower link number wins.
 *
 * Admission resolves simultaneous dials, and refuses a second process at another address, before
 * this function is called.
 */
export function takesPlace(
  candidate: Contender,
  present: Contender,
  self: number,
  peer: number,
): boolean {
  if (!isSameBoot(candidate.peerBoot, present.peerBoot)) {
    return isNewerBoot(candidate.peerBoot, present.peerBoot);
  }
  if (candidate.dialledBy === present.dialledBy) return candidate.attempt > present.attempt;
  return (candidate.dialledBy === "self") === self < peer;
}
