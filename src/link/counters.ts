/** Counters for a node's links, reported as metrics. */

import { ownValue } from "../base/own-value.ts";
import { type DnodeCounters, newDnodeCounters } from "./dnode/counters.ts";

/** The counters only increase during the lifetime of the hub. */
export interface LinkCounters {
  /** Outgoing connection attempts, and the attempts that failed. */
  dials: number;
  dialFailures: number;
  /** Incoming connections, and the connections closed because too many handshakes were pending. */
  accepts: number;
  acceptsRefused: number;
  sessionsOpened: number;
  /** Closed sessions, by the first word of the reason. */
  sessionsClosed: Record<string, number>;
  /** Refusals sent by this node and refusals received from peers, by code. */
  refusals: Record<string, number>;
  refusalsByPeers: Record<string, number>;
  /**
   * Connections that failed during the handshake, by reason: PEER_VERSION_1, SILENT, BROKEN,
   * TIMEOUT or LOST.
   */
  handshakeFailures: Record<string, number>;
  /** Frame bytes received and sent on sessions, excluding encryption overhead. */
  bytesIn: number;
  bytesOut: number;
  /** Invalid frames or other invalid input that ended a session or a handshake. */
  framesRejected: number;
  decryptFailures: number;
  /** Counters for dnode (framing version 1) connections. */
  readonly dnode: DnodeCounters;
}

export function newLinkCounters(): LinkCounters {
  return {
    dials: 0,
    dialFailures: 0,
    accepts: 0,
    acceptsRefused: 0,
    sessionsOpened: 0,
    sessionsClosed: {},
    refusals: {},
    refusalsByPeers: {},
    handshakeFailures: {},
    bytesIn: 0,
    bytesOut: 0,
    framesRejected: 0,
    decryptFailures: 0,
    dnode: newDnodeCounters(),
  };
}

export function countOne(counts: Record<string, number>, key: string): void {
  counts[key] = (ownValue(counts, key) ?? 0) + 1;
}
