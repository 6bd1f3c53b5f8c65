/** Decides from the members' digests of one slice whose data is right. */
import { type Configuration, isAgreed } from "../../raft/configuration.ts";
import type { NodeId } from "../../raft/position.ts";

export interface Verdict {
  /** The members whose data counts as right. */
  readonly right: readonly NodeId[];
  /** False: no majority of the voters has matching digests, so the leader's data counts. */
  readonly hasMajority: boolean;
}

/**
 * Returns undefined while more digests could change the outcome.
 * `isFinal` says that no more digests will arrive.
 */
export function verdictOf(
  digests: ReadonlyMap<NodeId, bigint>,
  configuration: Configuration,
  leader: NodeId,
  isFinal: boolean,
): Verdict | undefined {
  const holdersOf = (digest: bigint | undefined) =>
    [...digests.keys()].filter((id) => digests.get(id) === digest);
  for (const digest of new Set(digests.values())) {
    const isMajority = isAgreed(configuration, (id) => digests.get(id) === digest);
    if (isMajority) return { right: holdersOf(digest), hasMajority: true };
  }
  if (!isFinal || !digests.has(leader)) return undefined;
  return { right: holdersOf(digests.get(leader)), hasMajority: false };
}
