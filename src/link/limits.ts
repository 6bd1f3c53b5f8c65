/** Timeouts and size limits for links. The `limits` option of LinkHub can override each of them. */

const KIB = 1024;
const MIB = 1024 * KIB;

export interface LinkLimits {
  /** Timeout for establishing a connection, in ms. */
  readonly dialTimeoutMs: number;
  /** Time to wait for the peer's advertisement before treating it as a dnode peer, in ms. */
  readonly advertisementTimeoutMs: number;
  /** Timeout for the whole handshake, in ms. */
  readonly handshakeTimeoutMs: number;
  /**
   * Interval between pings, in ms. It is shortened if necessary to fit two pings in linkTimeoutMs.
   */
  readonly pingIntervalMs: number;
  /**
   * A session closes after receiving nothing for this long, in ms. The time is counted in beats
   * (beat.ts), so pauses of this process are excluded.
   */
  readonly linkTimeoutMs: number;
  /**
   * Time that an existing session has to show activity after its peer opens a second connection, in
   * ms.
   */
  readonly probeTimeoutMs: number;
  /** Upper bound of the first reconnect delay, in ms. The bound doubles with each failure. */
  readonly reconnectMinMs: number;
  /** Maximum reconnect delay, in ms. */
  readonly reconnectMaxMs: number;
  /** A session that lasts this long resets the reconnect backoff, in ms. */
  readonly stableAfterMs: number;
  /**
   * Time that the node with the higher link number waits for the other node to dial first, in ms.
   */
  readonly yieldMs: number;
  /** Time that a closing connection has to flush its remaining data, in ms. */
  readonly closeGraceMs: number;
  /** Maximum frame length in bytes, including the header. */
  readonly maxFrameBytes: number;
  /**
   * Maximum size of a session's send queue in bytes, not counting the longest frames. Sending to a
   * fuller queue closes the session with the reason "overflow".
   */
  readonly maxLinkQueueBytes: number;
  /**
   * Maximum length of a hello, and of every other handshake frame except CAPABILITIES, in bytes.
   */
  readonly maxHelloBytes: number;
  /** Maximum number of version 1 bytes before framing version 2 starts. */
  readonly maxOpeningBytes: number;
  /** Maximum number of incoming connections in the handshake. Further connections are closed. */
  readonly maxPendingHandshakes: number;
  /** Number of records encrypted with one key before the next key is derived from it. */
  readonly rekeyAfterRecords: number;
  /** Maximum number of host requests in flight on one session, in each direction. */
  readonly maxRequestsPerLink: number;
}

export const LINK_LIMITS: LinkLimits = {
  dialTimeoutMs: 2000,
  advertisementTimeoutMs: 2000,
  handshakeTimeoutMs: 5000,
  pingIntervalMs: 1000,
  linkTimeoutMs: 5000,
  probeTimeoutMs: 1000,
  reconnectMinMs: 100,
  reconnectMaxMs: 5000,
  stableAfterMs: 5000,
  yieldMs: 200,
  closeGraceMs: 1000,
  maxFrameBytes: 72 * MIB,
  maxLinkQueueBytes: 64 * MIB,
  maxHelloBytes: 128 * KIB,
  maxOpeningBytes: 4 * KIB,
  maxPendingHandshakes: 64,
  rekeyAfterRecords: 2 ** 24,
  maxRequestsPerLink: 16 * KIB,
};
