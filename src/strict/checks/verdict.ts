/** Decides which members have correct data, given their digests of one slice. */
import { type Configuration, isAgreed } from "../../raft/configuration.ts";
import type { NodeId } from "../../raft/position.ts";

export interface Verdict {
  /** The members whose data is considered correct. */
  readonly right: readonly NodeId[];
  /**
   * False if no majority of the voters has matching digests, in which case the leader's data wins.
   */
  readonly hasMajority: boolean;
}

/**
 * Returns the verdict, or undefined while more digests could change it. `isFinal` is true if no
 * more digests will arrive.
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
