// The part of a peer's status report that catching up depends on.

export interface PeerState {
  /**
   * True if the peer has lost its data and has not recovered it yet. Otherwise it holds all that it
   * has acknowledged, even while it is fenced.
   */
  readonly forgetful: boolean;
  /** True if the peer serves no reads, and therefore cannot compare ranges. */
  readonly fenced?: boolean;
  /** True if the peer knew this node under an earlier store epoch. */
  readonly remembersLoss: boolean;
  /**
   * True if the peer began to serve reads while most replicas had no data, including this node in
   * its current epoch.
   */
  readonly startedWithUs: boolean;
  /** The newest stamp that the peer has generated or seen. */
  readonly stamp: bigint;
}

/**
 * Returns true if a peer still holds every write that it has acknowledged, including those from
 * before this node started.
 */
export const isKeeper = ({ forgetful, startedWithUs }: PeerState): boolean =>
  !forgetful && !startedWithUs;
