/** Limits for dnode connections. */

const MIB = 1024 * 1024;

export interface DnodeLimits {
  /** Maximum payload length of a frame, in bytes. */
  readonly maxPayloadBytes: number;
  /**
   * Maximum number of outstanding requests on one connection. As in Dynomite, exceeding the limit
   * closes the connection.
   */
  readonly maxOutstanding: number;
}

export const DNODE_LIMITS: DnodeLimits = {
  maxPayloadBytes: 72 * MIB,
  maxOutstanding: 20_000,
};
