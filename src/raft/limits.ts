/** Timeouts and size limits of a Raft member. The host decides how long a tick lasts. */

export interface RaftLimits {
  /**
   * The minimum election timeout in ticks. The actual timeout is random, up to twice this value.
   */
  readonly electionTicks: number;
  /** The heartbeat interval in ticks. */
  readonly heartbeatTicks: number;
  /** The maximum bytes of entries in one message. A single larger entry is still sent. */
  readonly maxAppendBytes: number;
  /** The maximum number of unacknowledged append messages per member. */
  readonly maxAppendsInFlight: number;
  /**
   * The maximum bytes of unacknowledged entries per member. Without this limit, a returning member
   * would get its whole backlog at once while clients wait.
   */
  readonly maxBytesInFlight: number;
  /** The maximum bytes of uncommitted entries. Further proposals are refused. */
  readonly maxUncommittedBytes: number;
  /** The maximum bytes of committed entries in one Ready. */
  readonly maxAppliedBytes: number;
  /**
   * The maximum bytes of entries held back, until Raft.sendDeferred(), from a member that the last
   * commit did not need. 0 disables holding back.
   */
  readonly maxHeldBytes: number;
}

/**
 * A larger entry takes long to reach a member. The leader sends it only when it knows that the
 * member's log matches, and only once unless it is lost.
 */
export const LARGE_ENTRY_BYTES = 1024 * 1024;

export const DEFAULT_RAFT_LIMITS: RaftLimits = {
  electionTicks: 10,
  heartbeatTicks: 1,
  maxAppendBytes: 256 * 1024,
  maxAppendsInFlight: 256,
  maxBytesInFlight: 2 * 1024 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
  maxAppliedBytes: 4 * 1024 * 1024,
  maxHeldBytes: 0,
};
