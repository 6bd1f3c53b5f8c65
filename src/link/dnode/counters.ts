/** Counters for a node's dnode connections, reported as metrics. */

/** Except for `open`, the counters only increase during the lifetime of the node. */
export interface DnodeCounters {
  /** Incoming connections that are currently open. */
  open: number;
  /** Requests received from peers, and replies sent to them. */
  requestsIn: number;
  answersOut: number;
  /**
   * Requests sent to peers, replies received, and requests that a peer skipped by replying to a
   * later request.
   */
  requestsOut: number;
  answersIn: number;
  unanswered: number;
  /** Gossip messages received, rejected as invalid, and sent. */
  gossipIn: number;
  gossipRefused: number;
  gossipOut: number;
  /** Bytes skipped because they were not part of any frame. */
  skippedBytes: number;
  /** Frames of unhandled types, and replies that arrived too late. */
  ignoredFrames: number;
  decryptFailures: number;
  /** Connections closed because of invalid input, by error code. */
  closed: Record<string, number>;
}

export function newDnodeCounters(): DnodeCounters {
  return {
    open: 0,
    requestsIn: 0,
    answersOut: 0,
    requestsOut: 0,
    answersIn: 0,
    unanswered: 0,
    gossipIn: 0,
    gossipRefused: 0,
    gossipOut: 0,
    skippedBytes: 0,
    ignoredFrames: 0,
    decryptFailures: 0,
    closed: {},
  };
}
