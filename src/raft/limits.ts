/** What a group may be set to. Ticks are told to it: how long one is, its host decides. */

export interface RaftLimits {
  /** Ticks without a word of the leader after which a member stands for election: drawn anew each time, up to twice as many. */
  readonly electionTicks: number;
  /** Ticks between two heartbeats of the leader. */
  readonly heartbeatTicks: number;
  /** Bytes of entries in one message, unless one entry is longer. */
  readonly maxAppendBytes: number;
  /** Messages with entries that a member has not answered, at most. */
  readonly maxAppendsInFlight: number;
  /** The same in bytes of entries. A member that returns would else get all that it lacks in one go, while clients wait. */
  readonly maxBytesInFlight: number;
  /** Bytes of proposals that are not committed, at most; beyond, proposals are refused. */
  readonly maxUncommittedBytes: number;
  /** Bytes of committed entries that are handed out at a time. */
  readonly maxAppliedBytes: number;
  /** Bytes of entries that wait for a member without which the last ones were committed, until Raft.tellAll(); 0: none do. */
  readonly maxHeldBytes: number;
}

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
