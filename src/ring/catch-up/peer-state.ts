/** What a peer says of itself. */
export interface PeerState {
  /**
   * It lost its memory and has not got it back. Any other holds what it has acknowledged, also
   * while it is fenced.
   */
  readonly forgetful: boolean;
  /** It knew this node with another store epoch than the present one. */
  readonly remembersLoss: boolean;
  /**
   * It began to answer reads when most replicas held no state, this node, as it is now, among them.
   */
  readonly startedWithUs: boolean;
  /** The newest stamp that it has minted or seen. */
  readonly stamp: bigint;
}

/** Whether a peer holds all that it has acknowledged, from before this node began, too. */
export const isKeeper = ({ forgetful, startedWithUs }: PeerState): boolean =>
  !forgetful && !startedWithUs;
